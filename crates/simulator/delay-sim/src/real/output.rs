//! What the test prints, and the panics that show there.

use super::{descriptor, driver};
use crate::{
    devices::{Devices, guards::FailurePlace},
    machine::frames,
    scheduler::{Scheduler, pair},
    wire::{Act, Fact, Kind, Site},
};

/// What a narrated execution may print, and beyond that after each panic. Any other prints to no file.
const OUTPUT_BYTES_MAX: usize = 1 << 20;
const PANIC_BYTES_MAX: usize = 16 << 10;

#[derive(Default)]
pub(crate) struct Output {
    /// How far the output may grow for the message of the last panic.
    printable: usize,
    /// The process and the step of the last panic that a program has printed to a stream of its own.
    echoed_panic: Option<(usize, u32)>,
}

fn is_panic(bytes: &[u8]) -> bool {
    bytes.windows(13).any(|words| words == b" panicked at ")
}

impl Output {
    /// Whether the `bytes` that a program writes to its standard error belong to the message of a panic. A long message comes in pieces.
    pub(crate) fn is_part_of_panic(&mut self, scheduler: &Scheduler, bytes: &[u8]) -> bool {
        let now = Some((scheduler.current, scheduler.steps));
        if is_panic(bytes) {
            self.echoed_panic = now;
        }
        self.echoed_panic == now
    }

    /// Printing is no step, so a trace survives an added `println!`.
    pub(crate) fn print(&mut self, scheduler: &mut Scheduler, devices: &mut Devices, fd: i32, bytes: &[u8]) -> isize {
        let offset = if scheduler.limits.is_narrated { descriptor::real_position(fd) } else { -1 };
        let offset = usize::try_from(offset).ok();
        if pair::hears_failure(scheduler, bytes) {
            driver::tell(Fact::FailsInPair.into());
        }
        if pair::is_progress(scheduler, bytes) {
            return bytes.len() as isize;
        }
        // Only the test's own failure counts, so a panic of its partner is only output.
        if is_panic(bytes) && !scheduler.me().is_partner {
            devices.footprint.keep_disturbances(&scheduler.history.taken);
            let site = Site { caller: frames::panicking(), ..Site::default() };
            if scheduler.limits.is_narrated {
                scheduler.set_stack(frames::panicking_stack());
            }
            scheduler.note(Kind::Panic, site, offset.unwrap_or(0), String::new());
            let calls = frames::panicking_calls();
            devices.guards.may_fail(
                scheduler,
                &devices.yields,
                FailurePlace { depth: calls.len().max(1), is_outermost: calls == [site.caller] },
            );
            scheduler.history.io_errors.judge_at_panic(scheduler.who(), &calls, &mut scheduler.facts);
            self.printable = offset.unwrap_or(0).min(2 * OUTPUT_BYTES_MAX) + PANIC_BYTES_MAX;
        }
        if fd == libc::STDERR_FILENO {
            devices.race.prints_error(scheduler, bytes);
        }
        let room = offset.map_or(bytes.len(), |offset| self.printable.max(OUTPUT_BYTES_MAX).saturating_sub(offset));
        let kept = bytes.len().min(room);
        // SAFETY: the call reads no more than `bytes` holds.
        let written = unsafe { libc::write(fd, bytes.as_ptr().cast(), kept) };
        if let Some(offset) = offset.filter(|_| kept > 0) {
            scheduler.note(Kind::Print, Site::default(), offset + kept, String::new());
            // `origin` is restored below, or the next event would be reported with the call stack of this print.
            let (host, origin) = (scheduler.me().host, scheduler.me().origin);
            scheduler.set_stack(frames::stack());
            if let Some(timeline) = scheduler.timeline() {
                timeline.add_bytes(Act::Print, (host, host), &bytes[..kept]).site = frames::site();
            }
            scheduler.me().origin = origin;
        }
        if written == kept as isize { bytes.len() as isize } else { written }
    }
}
