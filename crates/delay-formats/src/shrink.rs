//! Delta debugging, by which both engines take deviations out of a failing schedule.
//!
//! Source: Zeller and Hildebrandt, "Simplifying and isolating failure-inducing input" (TSE 2002), with complements only.

/// Removes halves of the `items` while the rest `still_fails`, then quarters, and so on until no single item can be removed.
pub fn remove_unneeded<T: Clone, E>(
    mut items: Vec<T>,
    mut still_fails: impl FnMut(&[T]) -> Result<bool, E>,
) -> Result<Vec<T>, E> {
    let mut chunk = items.len();
    loop {
        let (length_before, mut start) = (items.len(), 0);
        chunk = chunk.min(length_before).div_ceil(2);
        while start < items.len() {
            let rest = [&items[..start], &items[items.len().min(start + chunk)..]].concat();
            // The empty list seldom fails, so it is tried last.
            if (chunk == 1 || !rest.is_empty()) && still_fails(&rest)? {
                items = rest;
            } else {
                start += chunk;
            }
        }
        if chunk <= 1 && items.len() == length_before {
            return Ok(items);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_few_among_a_thousand_take_two_tries_for_each_halving() {
        for needed in [&[][..], &[0], &[999], &[17, 640], &[3, 500, 998]] {
            let mut tries = 0;
            let fails = |rest: &[u32]| {
                tries += 1;
                Ok::<_, ()>(needed.iter().all(|item| rest.contains(item)))
            };
            assert_eq!(remove_unneeded((0..1000).collect(), fails).unwrap(), needed);
            assert!(tries <= 21 * needed.len().max(1), "{needed:?}: {tries}");
        }
    }

    #[test]
    fn no_single_item_of_the_result_can_be_removed() {
        // Each bit of the table says whether one subset of four items fails. The whole set always does.
        for table in 0x8000..=0xffff_u32 {
            let fails = |items: &[u32]| table & (1 << items.iter().map(|item| 1 << item).sum::<u32>()) != 0;
            let result = remove_unneeded(vec![0, 1, 2, 3], |items| Ok::<_, ()>(fails(items))).unwrap();
            let without = |index: usize| [&result[..index], &result[index + 1..]].concat();
            assert!(fails(&result) && (0..result.len()).all(|index| !fails(&without(index))), "{table:#x}");
        }
    }
}
