//! eventfd, with which a runtime wakes its I/O driver.

use super::{Kernel, Object};

const IN: u32 = libc::EPOLLIN as u32;
const OUT: u32 = libc::EPOLLOUT as u32;

/// The largest value of a counter.
const COUNT_MAX: u64 = u64::MAX - 1;

impl Kernel {
    pub(crate) fn add_counter(&mut self, count: u64) -> Object {
        self.counters.push(count);
        Object::Counter(self.counters.len() - 1)
    }

    pub(super) fn counter_events(&self, counter: usize) -> u32 {
        match self.counters[counter] {
            0 => OUT,
            COUNT_MAX => IN,
            _ => IN | OUT,
        }
    }

    /// Adds `amount` to the counter.
    pub(crate) fn write_counter(&mut self, counter: usize, amount: u64) -> Result<(), i32> {
        if amount > COUNT_MAX {
            return Err(libc::EINVAL);
        }
        let sum = self.counters[counter].checked_add(amount).filter(|sum| *sum <= COUNT_MAX);
        self.counters[counter] = sum.ok_or(libc::EAGAIN)?;
        self.wake(Object::Counter(counter), IN);
        Ok(())
    }

    /// Returns the counter, and resets it.
    pub(crate) fn read_counter(&mut self, counter: usize) -> Result<u64, i32> {
        let count @ 1.. = std::mem::take(&mut self.counters[counter]) else { return Err(libc::EAGAIN) };
        self.wake(Object::Counter(counter), OUT);
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_write_is_a_new_edge_and_a_full_counter_refuses_more() {
        let mut kernel = Kernel::default();
        let counter = kernel.add_counter(0);
        kernel.open(4, counter);
        kernel.open_epoll(3);
        kernel.set_interest(0, 4, Some((IN | libc::EPOLLET as u32, 7)));
        assert_eq!((kernel.take_events(0, 8), kernel.read_counter(0)), (vec![], Err(libc::EAGAIN)));
        for amount in [1, COUNT_MAX - 1] {
            assert_eq!(kernel.write_counter(0, amount), Ok(()));
            assert_eq!([kernel.take_events(0, 8), kernel.take_events(0, 8)], [vec![(IN, 7)], vec![]]);
        }
        assert_eq!([1, u64::MAX].map(|it| kernel.write_counter(0, it)), [Err(libc::EAGAIN), Err(libc::EINVAL)]);
        assert_eq!((kernel.read_counter(0), kernel.events(counter)), (Ok(COUNT_MAX), OUT));
    }
}
