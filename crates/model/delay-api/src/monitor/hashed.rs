//! Shows a monitor that need not be `Debug`, by the values that it hashes.

use std::hash::{Hash, Hasher};

const VALUES_MAX: usize = 32;

struct Values(Vec<String>);

pub(super) fn text(state: &impl Hash) -> String {
    let mut values = Values(Vec::new());
    state.hash(&mut values);
    format!("hashes [{}]", values.0.join(", "))
}

impl Values {
    fn push(&mut self, value: impl FnOnce() -> String) {
        match self.0.len() {
            ..VALUES_MAX => self.0.push(value()),
            VALUES_MAX => self.0.push("..".to_owned()),
            _ => {}
        }
    }
}

macro_rules! numbers {
    ($($write:ident $number:ty),*) => {
        $(fn $write(&mut self, number: $number) {
            self.push(|| number.to_string());
        })*
    };
}

impl Hasher for Values {
    numbers!( write_u16 u16, write_u32 u32, write_u64 u64, write_u128 u128, write_usize usize);
    numbers!(write_i8 i8, write_i16 i16, write_i32 i32, write_i64 i64, write_i128 i128, write_isize isize);

    fn write_u8(&mut self, number: u8) {
        // A `str` ends with this byte.
        if number != 0xff || !self.0.last().is_some_and(|last| last.starts_with('"')) {
            self.push(|| number.to_string());
        }
    }

    fn write(&mut self, bytes: &[u8]) {
        let more = if bytes.len() > VALUES_MAX { ".." } else { "" };
        self.push(|| format!("\"{}\"{more}", bytes[..bytes.len().min(VALUES_MAX)].escape_ascii()));
    }

    fn finish(&self) -> u64 {
        delay_formats::hash::PrintHasher::MARK
    }
}
