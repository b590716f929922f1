//! Formats counts and sizes for people, and parses the sizes and durations that people write.

/// `1 state`, `1,234 states`.
pub fn count(n: u64, noun: &str) -> String {
    let plural = if n == 1 { "" } else { "s" };
    format!("{} {noun}{plural}", grouped(n))
}

const UNITS: [(&str, u64); 3] = [("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)];

/// The bytes of `512MiB`, `2GiB` or `64KiB`; at least one.
pub fn parse_bytes(text: &str) -> Option<u64> {
    let text = text.trim();
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit())?);
    let (_, bytes) = UNITS.into_iter().find(|(name, _)| *name == unit.trim_start())?;
    number.parse::<u64>().ok()?.checked_mul(bytes).filter(|bytes| *bytes > 0)
}

/// The milliseconds of `500ms`, `10s`, `5m` or `1h`. The error says what is wrong with the text.
pub fn parse_milliseconds(text: &str) -> Result<u64, String> {
    let text = text.trim();
    let (number, unit) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
    let number: u64 = number.parse().map_err(|_| "expected a number with a unit, such as 10s".to_owned())?;
    let factor = match unit.trim_start() {
        "ms" => 1,
        "s" => 1_000,
        "m" => 60_000,
        "h" => 3_600_000,
        "" => return Err(format!("a time needs a unit: {number}ms, {number}s, {number}m or {number}h")),
        unit => return Err(format!("unknown unit `{unit}`, expected ms, s, m or h")),
    };
    number.checked_mul(factor).ok_or_else(|| "longer than can be counted".to_owned())
}

/// `512 MiB`, in the largest unit of which it is a whole number.
pub fn bytes(n: u64) -> String {
    let unit = UNITS.into_iter().find(|(_, bytes)| n > 0 && n.is_multiple_of(*bytes));
    unit.map_or_else(|| count(n, "byte"), |(name, bytes)| format!("{} {name}", grouped(n / bytes)))
}

/// `1234567` as `1,234,567`.
pub fn grouped(n: u64) -> String {
    let digits = n.to_string();
    let mut text = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// A measured size, rounded: `2.9 MiB`.
pub fn about_bytes(n: u64) -> String {
    let Some((name, unit)) = UNITS.into_iter().find(|(_, unit)| n >= *unit) else { return count(n, "byte") };
    let digits = usize::from(n < 10 * unit && !n.is_multiple_of(unit));
    format!("{:.digits$} {name}", n as f64 / unit as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_have_a_unit() {
        for (text, milliseconds) in [("500ms", 500), ("10s", 10_000), (" 2 m ", 120_000), ("1h", 3_600_000)] {
            assert_eq!(parse_milliseconds(text), Ok(milliseconds));
        }
        for bad in ["", "10", "s", "-1s", "1.5s", "1d", "18446744073709551615h", "99999999999999999999h"] {
            assert!(parse_milliseconds(bad).is_err(), "{bad}");
        }
        assert!(parse_milliseconds("10").unwrap_err().contains("needs a unit: 10ms, 10s"));
        assert!(parse_milliseconds("s").unwrap_err().contains("such as 10s"));
    }

    #[test]
    fn bytes_have_a_unit() {
        for (text, number) in [("64KiB", 64 << 10), ("512 MiB", 512 << 20), ("3GiB", 3 << 30)] {
            assert_eq!(parse_bytes(text), Some(number));
        }
        for bad in ["", "512", "512M", "512MB", "MiB", "-1MiB", "0MiB", "1.5GiB", "99999999999999999999GiB"] {
            assert_eq!(parse_bytes(bad), None, "{bad}");
        }
        assert_eq!(bytes(512 << 20), "512 MiB");
        assert_eq!(bytes(4096 << 20), "4 GiB");
        assert_eq!(bytes(1_500 << 10), "1,500 KiB");
        assert_eq!(bytes(1_001), "1,001 bytes");
    }
}
