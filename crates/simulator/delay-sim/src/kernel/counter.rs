//! The counter of a simulated eventfd, with which a runtime wakes its I/O driver. `calls/descriptors.rs` handles its flags.

use super::{Kernel, Object};

const IN: u32 = libc::EPOLLIN as u32;
const OUT: u32 = libc::EPOLLOUT as u32;

/// The largest value of a counter.
const COUNT_MAX: u64 = u64::MAX - 1;

/// The events of an eventfd whose value is `count`.
pub(super) fn events(count: u64) -> u32 {
    match count {
        0 => OUT,
        COUNT_MAX => IN,
        _ => IN | OUT,
    }
}

/// An eventfd, for the time of one call.
pub(crate) struct Counter<'a> {
    pub(crate) kernel: &'a mut Kernel,
    pub(crate) index: usize,
}

impl Counter<'_> {
    pub(crate) fn create(kernel: &mut Kernel, count: u64) -> Object {
        kernel.counters.push(count);
        Object::Counter(kernel.counters.len() - 1)
    }

    /// Adds `amount` to the value.
    pub(crate) fn write(self, amount: u64) -> Result<(), i32> {
        if amount > COUNT_MAX {
            return Err(libc::EINVAL);
        }
        let count = &mut self.kernel.counters[self.index];
        *count = count.checked_add(amount).filter(|sum| *sum <= COUNT_MAX).ok_or(libc::EAGAIN)?;
        self.kernel.wake(Object::Counter(self.index), IN);
        Ok(())
    }

    /// Returns the value, and resets it.
    pub(crate) fn read(self) -> Result<u64, i32> {
        let count @ 1.. = std::mem::take(&mut self.kernel.counters[self.index]) else { return Err(libc::EAGAIN) };
        self.kernel.wake(Object::Counter(self.index), OUT);
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_write_is_a_new_edge_and_a_full_counter_refuses_more() {
        let mut kernel = Kernel::default();
        let read = |kernel: &mut Kernel| Counter { kernel, index: 0 }.read();
        let write = |kernel: &mut Kernel, amount| Counter { kernel, index: 0 }.write(amount);
        let counter = Counter::create(&mut kernel, 0);
        kernel.open(4, super::super::FdKind::Simulated(counter), 0);
        kernel.add_epoll();
        kernel.set_interest(0, 4, Some((IN | libc::EPOLLET as u32, 7)));
        assert_eq!((kernel.take_events(0, 8), read(&mut kernel)), (vec![], Err(libc::EAGAIN)));
        for amount in [1, COUNT_MAX - 1] {
            assert_eq!(write(&mut kernel, amount), Ok(()));
            assert_eq!([kernel.take_events(0, 8), kernel.take_events(0, 8)], [vec![(IN, 7)], vec![]]);
        }
        assert_eq!([1, u64::MAX].map(|it| write(&mut kernel, it)), [Err(libc::EAGAIN), Err(libc::EINVAL)]);
        assert_eq!((read(&mut kernel), kernel.events(counter)), (Ok(COUNT_MAX), OUT));
    }
}
