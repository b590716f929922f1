//! Fingerprints of what is queued in a mailbox.

use super::mailbox::Queued;
use crate::ids::Process;
use delay_formats::{
    hash::{Domain, Fingerprint, Sequence},
    settings::Delivery,
};

/// What the future depends on of the contents, in the order the delivery leaves visible. Of each message its sender and what it is.
pub(super) fn print_of_queue(
    delivery: Delivery,
    queue: impl Iterator<Item = (Process, Fingerprint)> + Clone,
    name: Fingerprint,
    name_of: impl Fn(Process) -> Fingerprint,
) -> Fingerprint {
    let count = queue.clone().count() as u64;
    // Pitfall B.7: in order where the order is visible, counted where it is not, never combined by XOR.
    let contents = match delivery {
        Delivery::Fifo => return print_of_sequence(name, count, Sequence::of(queue.map(|(_, id)| id))),
        Delivery::Unordered => {
            return print_of_bag(name, count, queue.fold(Fingerprint::default(), |bag, (_, id)| bag.plus(in_bag(id))));
        }
        Delivery::PerSender => {
            let mut bag = Fingerprint::default();
            for (place, (sender, _)) in queue.clone().enumerate() {
                let is_head = queue.clone().take(place).all(|(earlier, _)| earlier != sender);
                if is_head {
                    let own = queue.clone().skip(place).filter(|(of, _)| *of == sender);
                    let from = Fingerprint::of(Domain::Sender).and(name_of(sender));
                    bag = bag.plus(own.fold(from, |print, (_, id)| print.and(id)));
                }
            }
            bag
        }
    };
    print_of_bag(name, count, contents)
}

/// What a message adds to the bag that an unordered mailbox is.
#[inline]
pub(super) fn in_bag(id: Fingerprint) -> Fingerprint {
    Fingerprint::of(Domain::Mailbox).and(id)
}

/// Contents that are a sum.
#[inline]
pub(super) fn print_of_bag(name: Fingerprint, count: u64, bag: Fingerprint) -> Fingerprint {
    Fingerprint::of(Domain::Queue).and(name).with(count).and(bag)
}

/// The contents of a FIFO mailbox.
#[inline]
pub(super) fn print_of_sequence(name: Fingerprint, count: u64, sequence: Sequence) -> Fingerprint {
    name.with(count ^ ((Domain::Queue as u64) << 32)).and(sequence.print())
}

/// What a message adds to the bag that an unordered mailbox is.
#[inline]
pub fn print_in_bag(queued: &Queued) -> Fingerprint {
    in_bag(queued.id)
}

/// All that steps can tell of a message.
pub fn identity_of_message(queued: &Queued) -> Fingerprint {
    let Queued { message: _, arrival: _, sender, rule, id } = queued;
    Fingerprint::of_value(Domain::Part, &(sender.number(), rule)).and(*id)
}
