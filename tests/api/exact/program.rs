//! Small random programs, as data: three tasks over two channels, a semaphore, a `Notify` and a watched value.

pub(crate) const TASKS: usize = 3;

/// Channel 0 has no bound and channel 1 room for one message. Channel n is received by task n + 1.
pub(crate) type Channel = usize;

/// What each task has seen, a number for each result.
pub(crate) type Logs = [Vec<u8>; TASKS];

pub(crate) const DONE: u8 = 100;
pub(crate) const NOT_NOW: u8 = 101;
pub(crate) const CLOSED: u8 = 102;

/// An op that does not wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Now {
    TrySend(Channel, u8),
    TryRecv,
    IsClosed(Channel),
    DropSender(Channel),
    DropReceiver,
    TryAcquire,
    AddPermit,
    NotifyOne,
    NotifyAll,
    Set(u8),
    Get,
    /// By task 0 alone.
    Abort(usize),
    IsFinished(usize),
}

/// A future.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Wait {
    /// To channel 1.
    Send(u8),
    Recv,
    Acquire,
    Notified,
    Changed,
    Ready,
    /// For so many hours.
    Sleep(u8),
    /// For `Duration::MAX`.
    Forever,
}

/// How futures are polled.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum By {
    Await,
    Once,
    Join,
    Select,
    Biased,
    /// With a waker that wakes nothing.
    Deaf,
    /// Blocking the thread.
    Blocking,
    /// Once, when the cooperative budget is spent. The task yields after that.
    Spent,
}

#[derive(Clone, Debug)]
pub(crate) enum Line {
    Now(Now),
    Poll(By, Vec<Wait>),
    Yield,
}

pub(crate) type Program = [Vec<Line>; TASKS];

/// The program with this seed. It has two of the five kinds of objects at most, so that its tasks meet.
pub(crate) fn program(seed: u64) -> Program {
    let mut random = fastrand::Rng::with_seed(seed);
    let kinds = [random.usize(..5), random.usize(..6)];
    std::array::from_fn(|task| {
        let (mut lines, mut dropped) = (Vec::new(), Vec::new());
        for at in 0..random.u8(2..=3) {
            let (nows, mut waits) = menu(kinds, task, task as u8 * 10 + at + 1, &dropped);
            random.shuffle(&mut waits);
            let by = [By::Await, By::Await, By::Await, By::Once, By::Join, By::Select, By::Biased][random.usize(..7)];
            let count = if matches!(by, By::Await | By::Once) { 1 } else { 2 };
            lines.push(match random.choice(nows) {
                _ if random.u8(..12) == 0 => Line::Yield,
                _ if random.u8(..5) < 2 && waits.len() >= count => Line::Poll(by, waits[..count].to_vec()),
                Some(now) => {
                    dropped.push(now);
                    Line::Now(now)
                }
                None => Line::Yield,
            });
        }
        lines
    })
}

/// The same, and every other one with some of tokio's corners in it.
pub(crate) fn with_corners(seed: u64) -> Program {
    let (mut program, mut random) = (program(seed), fastrand::Rng::with_seed(!seed));
    let corner = random.u8(..32);
    for lines in &mut program {
        for line in lines.iter_mut().filter(|_| random.bool()) {
            let Line::Poll(by, waits) = line else { continue };
            match (corner, *by) {
                (0..4, _) => waits[0] = [Wait::Sleep(1), Wait::Sleep(2), Wait::Forever][seed as usize % 3],
                (8..12, By::Await | By::Once) => *by = By::Deaf,
                (12..15, By::Await | By::Once) if delay_core::live::native::platform::SEES_WAITS => *by = By::Blocking,
                // What a semaphore does then depends on the version of tokio.
                (15, By::Once | By::Await) if !matches!(waits[0], Wait::Send(_) | Wait::Acquire) => *by = By::Spent,
                _ => {}
            }
        }
        if corner < 8 && random.u8(..3) > 0 {
            lines.insert(random.usize(..2), Line::Poll(By::Await, vec![Wait::Sleep(1)]));
        }
    }
    program
}

/// What a task can do after what it has done.
fn menu(kinds: [usize; 2], task: usize, value: u8, done: &[Now]) -> (Vec<Now>, Vec<Wait>) {
    let (mut nows, mut waits) = (Vec::new(), Vec::new());
    let mut add = |is_there: bool, more_nows: &[Now], more_waits: &[Wait]| {
        if is_there {
            nows.extend(more_nows);
            waits.extend(more_waits);
        }
    };
    for channel in (0..2).filter(|channel| kinds.contains(channel)) {
        let (sends, send) = (!done.contains(&Now::DropSender(channel)), Now::TrySend(channel, value));
        add(sends, &[send, send, Now::IsClosed(channel), Now::DropSender(channel)], &[]);
        add(sends && channel == 1, &[], &[Wait::Send(value), Wait::Send(value + 50)]);
        let receives = task == channel + 1 && !done.contains(&Now::DropReceiver);
        add(receives, &[Now::TryRecv, Now::TryRecv, Now::DropReceiver], &[Wait::Recv]);
    }
    add(kinds.contains(&2), &[Now::TryAcquire, Now::AddPermit, Now::AddPermit], &[Wait::Acquire]);
    add(kinds.contains(&3), &[Now::NotifyOne, Now::NotifyOne, Now::NotifyAll], &[Wait::Notified]);
    add(kinds.contains(&4), &[Now::Set(value), Now::Get], &[Wait::Changed]);
    add(kinds.contains(&5) && task == 0, &[Now::Abort(1), Now::Abort(2), Now::IsFinished(1), Now::IsFinished(2)], &[]);
    add(value.is_multiple_of(3), &[], &[Wait::Ready]);
    (nows, waits)
}
