//! Any bytes are either refused with a message, or a trace that survives printing and parsing.

#![no_main]

use delay_formats::{trace::{text::{parse, parse_bytes, print}}};

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    match parse_bytes(bytes) {
        Ok(trace) => assert_eq!(parse(&print(&trace)), Ok(trace)),
        Err(error) => assert!(!error.to_string().is_empty()),
    }
});
