//! IRS: random walks under a depth bound that rises.
//!
//! Source: Desai, Qadeer, Seshia, "Systematic testing of asynchronous reactive systems", FSE 2015, section 6.1. Iteration i takes
//! 100 + 3^i samples of at most 100 i steps. The paper does not say where i starts; here it starts at 1.

/// Returns the depth bound of the sample with this number.
pub(super) fn depth(mut number: u64) -> u32 {
    let mut iteration = 1;
    while let Some(later) = number.checked_sub(3u64.saturating_pow(iteration).saturating_add(100)) {
        (number, iteration) = (later, iteration + 1);
    }
    100 * iteration
}
