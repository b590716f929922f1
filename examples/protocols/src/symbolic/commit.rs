//! Two-phase commit with a deadline, for any votes, any deadline and any times of the votes.
//!
//! The coordinator commits if all vote yes by the deadline. A participant that votes no, or too late, need not wait for the decision.
//! Times are numbers in messages, since a timer cannot be set to an input.

use delay::{
    Payload, Sym, assume, input,
    net::{Address, Delivery, Endpoint, Network},
    task,
};

/// Milliseconds since the transaction began.
pub type Millis = Sym<u32>;

/// The mutation that a search must find.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Bug {
    /// The protocol as it should be.
    None,
    /// A participant takes the deadline itself to be too late, and the coordinator does not.
    GivesUpAtTheDeadline,
}

/// What the two sides tell each other.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Message {
    /// Whether a participant can commit, and when it knew.
    Vote(bool, Millis),
    /// Whether to commit.
    Decision(bool),
}

/// Returns whether it has committed.
pub async fn coordinator(mut endpoint: Endpoint<Message>, participants: &[Address], deadline: Millis) -> bool {
    let mut commits = true;
    for _ in participants {
        commits &= matches!(endpoint.recv().await.message, Message::Vote(true, at) if at <= deadline);
    }
    for participant in participants {
        // The participant may have aborted and left.
        let _ = endpoint.send(*participant, Message::Decision(commits)).await;
    }
    commits
}

/// Returns whether it has committed.
pub async fn participant(
    mut endpoint: Endpoint<Message>,
    coordinator: Address,
    (yes, at): (bool, Millis),
    deadline: Millis,
    bug: Bug,
) -> bool {
    endpoint.send(coordinator, Message::Vote(yes, at)).await.expect("the coordinator waits for all votes");
    let is_in_time = || if bug == Bug::GivesUpAtTheDeadline { at < deadline } else { at <= deadline };
    yes && is_in_time() && endpoint.recv().await.message == Message::Decision(true)
}

/// All come to the same end, for any deadline of a second or more.
pub async fn transaction(participants: usize, bug: Bug) {
    let deadline: Millis = input("deadline");
    assume(|| deadline >= 1_000);
    let net = Network::with_payload(Delivery::Unordered, Payload::visible());
    let endpoint = net.endpoint("coordinator");
    let (mut addresses, mut ends) = (Vec::new(), Vec::new());
    for number in 0..participants {
        let (name, vote) =
            (format!("participant {number}"), (input(&format!("yes[{number}]")), input(&format!("at[{number}]"))));
        addresses.push(net.address(&name));
        ends.push(task::spawn_named(
            name.clone(),
            participant(net.endpoint(&name), endpoint.address(), vote, deadline, bug),
        ));
    }
    let has_committed = coordinator(endpoint, &addresses, deadline).await;
    for end in ends {
        assert_eq!(end.await.ok(), Some(has_committed), "a participant and the coordinator disagree");
    }
}
