//! All that the driver may rely on, of the board and the bus that leads to it.

use super::{Message, Progress, Status, Transfer};
use delay::{
    announce, checkpoint,
    net::{Address, Endpoint},
    task,
};

/// A board that knows no time: a transfer may end at any moment, unless an abort or the pulling of the cable comes first.
///
/// The board reports its switches with or without power, as a board that can wake its host does.
///
/// # Panics
/// If a transfer begins before the last has ended, or on a message that is not for a device.
pub async fn device(mut endpoint: Endpoint<Message>, driver: Address) {
    let (mut current, mut is_plugged) = (None, true);
    loop {
        checkpoint(&(current, is_plugged));
        let message = if current.is_some() {
            delay::select! {
                envelope = endpoint.recv() => Some(envelope.message),
                () = task::yield_now() => None,
            }
        } else {
            Some(endpoint.recv().await.message)
        };
        let report = match message {
            None => current.take().map(|transfer| end(transfer, is_plugged)),
            Some(Message::Begin(transfer)) => {
                assert_eq!(current.replace(transfer), None, "{transfer:?} begins during another transfer");
                announce(Progress::Accessed);
                None
            }
            Some(Message::Abort) => current.take().map(|_| Message::Ended(Status::Cancelled)),
            Some(Message::Switched(switches)) => is_plugged.then(|| {
                announce(Progress::Switched(switches));
                Message::Switched(switches)
            }),
            Some(Message::Unplugged) => {
                is_plugged = false;
                None
            }
            Some(other) => panic!("{other:?} is not for a device"),
        };
        if let Some(report) = report {
            endpoint.send(driver, report).await.expect("the driver stays");
        }
    }
}

fn end(transfer: Transfer, is_plugged: bool) -> Message {
    announce(Progress::Accessed);
    if !is_plugged {
        return Message::Ended(Status::NoDevice);
    }
    if let Transfer::Show(lights) = transfer {
        announce(Progress::Shown(lights));
    }
    Message::Ended(Status::Done)
}
