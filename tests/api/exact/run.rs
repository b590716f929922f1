//! A program as async Rust. Outside a check the same code runs on tokio's own types.

use super::program::{By, CLOSED, DONE, Line, Logs, NOT_NOW, Now, Program, TASKS, Wait};
use delay::{
    select,
    sync::{
        Notify, Semaphore,
        mpsc::{
            self,
            error::{TryRecvError, TrySendError},
        },
        watch,
    },
    task::{self, AbortHandle},
    time::{Duration, sleep},
};
use futures::{
    FutureExt,
    future::{self, BoxFuture},
};
use std::{
    sync::{Arc, Mutex},
    task::{Context, Waker},
};

/// What outlives the tasks, so that a handle goes only where a line says so.
pub(crate) struct Run {
    program: Program,
    logs: Mutex<Logs>,
    handles: [futures::lock::Mutex<Handles>; TASKS],
    permits: Semaphore,
    notify: Notify,
    value: watch::Sender<u8>,
    /// Called before each line.
    dawdle: fn(),
}

struct Handles {
    unbounded: Option<mpsc::UnboundedSender<u8>>,
    bounded: Option<mpsc::Sender<u8>>,
    inbox: Inbox,
    watcher: watch::Receiver<u8>,
}

enum Inbox {
    None,
    Unbounded(mpsc::UnboundedReceiver<u8>),
    Bounded(mpsc::Receiver<u8>),
}

impl Run {
    pub(crate) fn start(program: &Program, dawdle: fn()) -> (Arc<Self>, [AbortHandle; TASKS]) {
        let ((unbounded, first), (bounded, second)) = (mpsc::unbounded_channel(), mpsc::channel(1));
        let value = watch::Sender::new(0);
        let handles = [Inbox::None, Inbox::Unbounded(first), Inbox::Bounded(second)].map(|inbox| {
            Handles {
                unbounded: Some(unbounded.clone()),
                bounded: Some(bounded.clone()),
                inbox,
                watcher: value.subscribe(),
            }
            .into()
        });
        drop((unbounded, bounded));
        let (permits, notify) = (Semaphore::new(1), Notify::new());
        let run = Arc::new(Self {
            program: program.clone(),
            logs: Mutex::default(),
            handles,
            permits,
            notify,
            value,
            dawdle,
        });
        // Each in a place of its own: splits go by that.
        let one = task::spawn(Arc::clone(&run).task(1, Vec::new())).abort_handle();
        let two = task::spawn(Arc::clone(&run).task(2, Vec::new())).abort_handle();
        let zero = task::spawn(Arc::clone(&run).task(0, vec![one.clone(), two.clone()])).abort_handle();
        (run, [zero, one, two])
    }

    pub(crate) fn logs(&self) -> Logs {
        self.logs.lock().expect("no task panics").clone()
    }

    async fn task(self: Arc<Self>, me: usize, others: Vec<AbortHandle>) {
        let mut handles = self.handles[me].try_lock().expect("they are its own");
        for line in &self.program[me] {
            (self.dawdle)();
            let seen = match line {
                Line::Now(now) => vec![self.now(*now, &mut handles, &others)],
                Line::Poll(by, waits) => poll(*by, self.futures(waits, &mut handles)).await.to_vec(),
                Line::Yield => task::yield_now().map(|()| Vec::new()).await,
            };
            self.logs.lock().expect("no task panics")[me].extend(seen);
            if matches!(line, Line::Poll(By::Spent, _)) {
                task::yield_now().await;
            }
        }
    }

    fn futures<'a>(&'a self, waits: &[Wait], handles: &'a mut Handles) -> Vec<BoxFuture<'a, u8>> {
        let (mut inbox, mut watcher, bounded) =
            (Some(&mut handles.inbox), Some(&mut handles.watcher), handles.bounded.as_ref());
        let future = |wait: &Wait| match *wait {
            Wait::Ready => future::ready(DONE).boxed(),
            Wait::Sleep(hours) => sleep(Duration::from_hours(hours.into())).map(|()| DONE).boxed(),
            Wait::Forever => sleep(Duration::MAX).map(|()| DONE).boxed(),
            Wait::Send(value) => {
                bounded.expect("it is there").send(value).map(|sent| sent.map_or(CLOSED, |()| DONE)).boxed()
            }
            Wait::Recv => match inbox.take() {
                Some(Inbox::Unbounded(inbox)) => inbox.recv().map(|message| message.unwrap_or(CLOSED)).boxed(),
                Some(Inbox::Bounded(inbox)) => inbox.recv().map(|message| message.unwrap_or(CLOSED)).boxed(),
                _ => unreachable!("it has no receiver"),
            },
            Wait::Acquire => {
                self.permits.acquire().map(|permit| permit.expect("it is open").forget()).map(|()| DONE).boxed()
            }
            Wait::Notified => async { self.notify.notified().await }.map(|()| DONE).boxed(),
            Wait::Changed => watcher.take().expect("once a line").changed().map(|_| DONE).boxed(),
        };
        waits.iter().map(future).collect()
    }

    fn now(&self, now: Now, handles: &mut Handles, others: &[AbortHandle]) -> u8 {
        let unbounded = || handles.unbounded.as_ref().expect("it is there");
        let bounded = || handles.bounded.as_ref().expect("it is there");
        match now {
            Now::TrySend(0, value) => return unbounded().send(value).map_or(CLOSED, |()| DONE),
            Now::TrySend(_, value) => match bounded().try_send(value) {
                Ok(()) => {}
                Err(TrySendError::Full(_)) => return NOT_NOW,
                Err(TrySendError::Closed(_)) => return CLOSED,
            },
            Now::TryRecv => {
                let received = match &mut handles.inbox {
                    Inbox::Unbounded(inbox) => inbox.try_recv(),
                    Inbox::Bounded(inbox) => inbox.try_recv(),
                    Inbox::None => unreachable!("it has no receiver"),
                };
                return received.unwrap_or_else(|error| if error == TryRecvError::Empty { NOT_NOW } else { CLOSED });
            }
            Now::IsClosed(0) => return unbounded().is_closed().into(),
            Now::IsClosed(_) => return bounded().is_closed().into(),
            Now::TryAcquire => {
                return self.permits.try_acquire().map(delay::sync::SemaphorePermit::forget).is_ok().into();
            }
            Now::Get => return *handles.watcher.borrow(),
            Now::IsFinished(task) => return others[task - 1].is_finished().into(),
            Now::DropSender(0) => handles.unbounded = None,
            Now::DropSender(_) => handles.bounded = None,
            Now::DropReceiver => handles.inbox = Inbox::None,
            Now::AddPermit => self.permits.add_permits(1),
            Now::NotifyOne => self.notify.notify_one(),
            Now::NotifyAll => self.notify.notify_waiters(),
            Now::Set(value) => self.value.send(value).expect("it is watched"),
            Now::Abort(task) => others[task - 1].abort(),
        }
        DONE
    }
}

async fn poll(by: By, mut futures: Vec<BoxFuture<'_, u8>>) -> [u8; 2] {
    let mut first = futures.remove(0);
    match by {
        By::Await => [first.await, NOT_NOW],
        By::Once => [first.now_or_never().unwrap_or(NOT_NOW), NOT_NOW],
        By::Deaf => [future::poll_fn(|_| first.poll_unpin(&mut Context::from_waker(Waker::noop()))).await, NOT_NOW],
        // What the `blocking_` calls do, for any future and on any runtime.
        By::Blocking => [delay_core::live::point::block_on(first, delay_formats::site::Site::caller()), NOT_NOW],
        By::Spent => {
            // With ops, each of the 128 would be a step, and three tasks would have millions of orders.
            while task::coop::consume_budget().now_or_never().is_some() {}
            [first.now_or_never().unwrap_or(NOT_NOW), NOT_NOW]
        }
        By::Join => future::join(first, futures.remove(0)).await.into(),
        By::Select => select! { seen = first => [seen, NOT_NOW], seen = futures.remove(0) => [NOT_NOW, seen] },
        By::Biased => select! { biased; seen = first => [seen, NOT_NOW], seen = futures.remove(0) => [NOT_NOW, seen] },
    }
}
