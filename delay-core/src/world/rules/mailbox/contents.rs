//! Fingerprints of what is queued in a mailbox.

use crate::ids::Process;
use delay_formats::{
    hash::{Domain, Fingerprint, Sequence},
    settings::Delivery,
};

/// What the future depends on of the contents, in the order the delivery leaves visible. Of each message its sender and what it is.
pub(in crate::world) fn print_of_queue(
    delivery: Delivery,
    queue: impl Iterator<Item = (Process, Fingerprint)> + Clone,
    name: Fingerprint,
    name_of: impl Fn(Process) -> Fingerprint,
) -> Fingerprint {
    let count = queue.clone().count() as u64;
    // Pitfall B.7: in order where the order is visible, counted where it is not, never combined by XOR.
    let bag = match delivery {
        Delivery::Fifo => return print_of_sequence(name, count, Sequence::of(queue.map(|(_, id)| id))),
        Delivery::Unordered => queue.fold(Fingerprint::default(), |bag, (_, id)| bag.plus(in_bag(id))),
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
    print_of_bag(name, count, bag)
}

/// What a message adds to the bag that an unordered mailbox is.
#[inline]
pub(crate) fn in_bag(id: Fingerprint) -> Fingerprint {
    Fingerprint::of(Domain::Mailbox).and(id)
}

/// Contents that are a sum.
#[inline]
pub(crate) fn print_of_bag(name: Fingerprint, count: u64, bag: Fingerprint) -> Fingerprint {
    Fingerprint::of(Domain::Queue).and(name).with(count).and(bag)
}

/// The contents of a FIFO mailbox.
#[inline]
pub(crate) fn print_of_sequence(name: Fingerprint, count: u64, sequence: Sequence) -> Fingerprint {
    name.with(count ^ ((Domain::Queue as u64) << 32)).and(sequence.print())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_is_in_the_fingerprint_only_where_it_is_visible() {
        let print = |delivery, messages: &[(u32, u64)]| {
            let queue =
                messages.iter().map(|(sender, id)| (Process::new(*sender), Fingerprint::of(Domain::Message).with(*id)));
            print_of_queue(delivery, queue, Fingerprint::default(), |sender| {
                Fingerprint::default().with(sender.number().into())
            })
        };
        let (one, two, same) = ([(0, 1), (1, 2)], [(1, 2), (0, 1)], [(0, 1), (0, 1)]);
        for delivery in [Delivery::Fifo, Delivery::PerSender, Delivery::Unordered] {
            assert_eq!(print(delivery, &one) == print(delivery, &two), delivery != Delivery::Fifo);
            assert_ne!(print(delivery, &same), print(delivery, &[]));
            assert_ne!(print(delivery, &same), print(delivery, &same[..1]));
        }
    }
}
