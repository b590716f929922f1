//! The hash function for labels (`history/labels.rs`), places (`history/places.rs`) and random draws.

/// SplitMix64's output function over two numbers. Saved traces depend on it, so it cannot come from a library that may change.
pub fn mix(a: u64, b: u64) -> u64 {
    let mut x = a.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ b;
    x = (x ^ (x >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    x = (x ^ (x >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    x ^ (x >> 31)
}

/// Mixes each of the `bytes` into `start`.
pub fn mix_bytes(start: u64, bytes: impl AsRef<[u8]>) -> u64 {
    bytes.as_ref().iter().fold(start, |hash, byte| mix(hash, (*byte).into()))
}
