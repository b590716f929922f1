//! What is left of `delay` without its feature `controlled`: nothing here, the tests of this package check it.
//!
//! Run the tests with `cargo test -p delay-plain --features alone`, and the benchmark with `cargo bench -p delay-plain`.
