//! Gives a function the same name with every compiler, as far as its symbol allows.
//!
//! Names decide whose code a function is, and saved traces hold them. The first traces were saved with Rust 1.95, so all
//! names keep the spelling of that release.
//!
//! From Rust 1.97 on, symbols are in the format `v0`, which has the types of each instance of a generic function. There, std's
//! `into_future` for a future of the user's is `<shop::Order as IntoFuture>::into_future`, and would count as the user's code.
//! The module of the `impl` is in the symbol too, but `rustc_demangle` does not print it.

/// Begins the name of a function that the compiler writes to drop a value. The type follows in angle brackets.
pub(crate) const DROP_GLUE: &str = "core::ptr::drop_in_place";

/// Paths in later releases of std, each with its path in Rust 1.95.
const MOVED: [(&str, &str); 2] = [("core::ptr::drop_glue", DROP_GLUE), ("alloc::rcs::arc::", "alloc::sync::")];

/// Where the code of a method is written.
enum Origin {
    /// The method is a default method of the trait, or a shim of the compiler's.
    Trait,
    Impl {
        module: String,
    },
}

pub fn demangle(symbol: &str) -> String {
    let name = format!("{:#}", rustc_demangle::demangle(symbol));
    let name = MOVED.iter().fold(name, |name, (new, old)| name.replace(new, old));
    let name = with_atomic_alias(&name).unwrap_or(name);
    let Some(path) = symbol.strip_prefix("_R") else { return name };
    if let Some(dropped) = name.strip_prefix(DROP_GLUE) {
        return format!("{DROP_GLUE}{}", dropped.trim_start_matches(':').replace(", ", ","));
    }
    let name = without_arguments(&name);
    origin(path).and_then(|origin| method_name(&name, &origin)).unwrap_or(name)
}

/// Writes `AtomicU32` for `Atomic<u32>`, if this is a method of such a type.
fn with_atomic_alias(name: &str) -> Option<String> {
    let rest = name.trim_start_matches('<').strip_prefix("core::sync::atomic::Atomic<")?;
    let start = name.strip_suffix(rest)?.trim_end_matches('<');
    if let Some(pointee) = rest.strip_prefix("*mut ") {
        return Some(format!("{start}Ptr<{pointee}"));
    }
    let (initial, rest) = rest.split_at_checked(1)?;
    Some(format!("{start}{}{}", initial.to_uppercase(), rest.replacen('>', "", 1)))
}

/// Removes generic arguments, and keeps the brackets of `<Type as Trait>`.
fn without_arguments(name: &str) -> String {
    let (mut bare, mut depth) = (String::new(), 0_u32);
    for letter in name.replace("->", "").replace("::<", "<").chars() {
        match letter {
            '<' if depth > 0 || bare.ends_with(|last: char| last.is_alphanumeric() || "_}".contains(last)) => {
                depth += 1;
            }
            '>' if depth > 0 => depth -= 1,
            _ if depth == 0 => bare.push(letter),
            _ => {}
        }
    }
    bare
}

/// Rewrites `<Type>::method` or `<Type as Trait>::method`, so that it begins with the module that has the code.
fn method_name(name: &str, origin: &Origin) -> Option<String> {
    let (head, method) = name.strip_prefix('<')?.rsplit_once(">::")?;
    let (owner, of_trait) = head.rsplit_once(" as ").map_or((head, None), |(owner, path)| (owner, Some(path)));
    let Origin::Impl { module } = origin else { return Some(format!("{}::{method}", of_trait?)) };
    let path = owner.trim_start_matches('&').trim_start_matches("mut ").trim_start_matches("dyn ");
    let (parent, last) = path.rsplit_once("::").unwrap_or_default();
    // Only a type parameter can stand for a function or a closure. The symbol lacks its name, which is mostly `F`.
    let is_function = last.starts_with(|first: char| first == '{' || first.is_lowercase());
    Some(match of_trait {
        None if parent == module => format!("{path}::{method}"),
        None => format!("{module}::<impl {owner}>::{method}"),
        Some(_) if parent == module => name.to_owned(),
        Some(of_trait) if is_function => format!("{module}::<impl {of_trait} for F>::{method}"),
        Some(of_trait) => format!("{module}::<impl {of_trait} for {owner}>::{method}"),
    })
}

/// Reads the root of a mangled `path`. `None` for a free function, and for an `impl` inside a method or a non-ASCII module.
fn origin(path: &str) -> Option<Origin> {
    let (root, _) = root_of(path);
    if root.starts_with('Y') {
        return Some(Origin::Trait);
    }
    let (root, depth) = root_of(skip_disambiguator(root.strip_prefix(['M', 'X'])?));
    let (mut rest, mut module) = (root.strip_prefix('C')?, String::new());
    for _ in 0..=depth {
        let (name, after) = identifier(rest)?;
        module.extend([name, "::"]);
        rest = after;
    }
    let module = MOVED.iter().fold(module, |module, (new, old)| module.replace(new, old));
    Some(Origin::Impl { module: module.trim_end_matches(':').to_owned() })
}

/// Skips the tags before the root: `I` for generic arguments, and `N` with a namespace for each name. Also counts those names.
fn root_of(mut path: &str) -> (&str, usize) {
    let mut depth = 0;
    while let Some(rest) = path.trim_start_matches('I').strip_prefix('N').and_then(|rest| rest.get(1..)) {
        (path, depth) = (rest, depth + 1);
    }
    (path, depth)
}

fn skip_disambiguator(text: &str) -> &str {
    text.strip_prefix('s').and_then(|rest| rest.split_once('_')).map_or(text, |(_, rest)| rest)
}

/// Splits off a name, which follows its length and an optional `_`. A closure has the length 0.
fn identifier(text: &str) -> Option<(&str, &str)> {
    let text = skip_disambiguator(text);
    let digits = if text.starts_with('0') { 1 } else { text.find(|letter: char| !letter.is_ascii_digit())? };
    let (length, rest) = text.split_at(digits);
    rest.strip_prefix('_').unwrap_or(rest).split_at_checked(length.parse().ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_method_is_named_after_the_module_that_has_its_code() {
        for (symbol, name) in [
            ("_RINvC4shop8block_onFEhE", "shop::block_on"),
            ("_RNCNvMs_Cs1a_4shopINtC4shop4CarthE3pay0", "shop::Cart::pay::{closure#0}"),
            ("_RNvMNtC4shop4tillNtC4shop4Cart3pay", "shop::till::<impl shop::Cart>::pay"),
            ("_RNvXC4shopNtC4shop4CartNtC3web7Handler4call", "<shop::Cart as web::Handler>::call"),
            ("_RNvXC3webNtC4shop4CartNtC3web7Handler4call", "web::<impl web::Handler for shop::Cart>::call"),
            ("_RNvXC3webNCNvC4shop3pay0NtC3web7Handler4call", "web::<impl web::Handler for F>::call"),
            ("_RNvYNtC4shop4CartNtC3web7Handler4call", "web::Handler::call"),
            ("_RNvXC99web", "_RNvXC99web"),
            ("malloc", "malloc"),
        ] {
            assert_eq!(demangle(symbol), name);
        }
    }

    #[test]
    fn what_std_has_renamed_keeps_its_name() {
        for (symbol, name) in [
            ("_RINvNtC4core3ptr9drop_glueThNtC4shop4CartEE", "core::ptr::drop_in_place<(u8,shop::Cart)>"),
            ("_RNvMNtNtC5alloc3rcs3arcINtNtNtC5alloc3rcs3arc4WeakhE7upgrade", "alloc::sync::Weak::upgrade"),
            ("_ZN4core4sync6atomic17Atomic$LT$i32$GT$4loadE", "core::sync::atomic::AtomicI32::load"),
            (
                "_RNvMNtNtC4core4sync6atomicINtNtNtC4core4sync6atomic6AtomicbE4load",
                "core::sync::atomic::AtomicBool::load",
            ),
            (
                "_RNvMNtNtC4core4sync6atomicINtNtNtC4core4sync6atomic6AtomicOhE4load",
                "core::sync::atomic::AtomicPtr::load",
            ),
        ] {
            assert_eq!(demangle(symbol), name);
        }
    }
}
