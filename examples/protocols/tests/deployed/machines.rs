//! The state machines of the services, each alone.

mod lists {
    use delay_examples::services::machine::{
        Lists, Machine,
        lists::{Op, Ret},
    };

    #[test]
    fn a_long_list_is_read_in_parts() {
        let mut lists = Lists::default();
        for n in 0..5 {
            let length = lists.apply(&Op::Append("l".into(), n.to_string().repeat(30_000)));
            assert_eq!(length, Ret::Length(n + 1));
        }
        let mut read = Vec::new();
        while let Ret::Values(mut values) = lists.apply(&Op::Read("l".into(), read.len() as u64)) {
            if values.is_empty() {
                break;
            }
            assert!(values.len() < 5);
            read.append(&mut values);
        }
        let first: String = read.iter().map(|value| &value[..1]).collect();
        assert_eq!(first, "01234");
    }

    #[test]
    fn values_are_taken_in_the_order_in_which_they_came() {
        let mut lists = Lists::default();
        for value in ["a", "b"] {
            lists.apply(&Op::Append("l".into(), value.into()));
        }
        for popped in [Some("a".into()), Some("b".into()), None] {
            assert_eq!(lists.apply(&Op::Pop("l".into())), Ret::Popped(popped));
        }
        assert_eq!(lists, Lists::default());
    }
}

mod participant {
    use delay_examples::services::machine::{
        Machine, Participant,
        participant::{Op, Ret, Transaction},
    };

    fn transaction(number: u64) -> Transaction {
        Transaction { client: "ada".into(), session: 1, number }
    }

    fn open() -> Participant {
        let mut participant = Participant::default();
        assert_eq!(participant.apply(&Op::Open("a".into(), 100)), Ret::Opened(true));
        participant
    }

    #[test]
    fn what_is_promised_is_set_aside_and_comes_back() {
        let mut participant = open();
        let prepare = |n, amount| Op::Prepare(transaction(n), "a".into(), amount);
        assert_eq!(participant.apply(&prepare(1, -70)), Ret::Vote(true));
        assert_eq!(participant.apply(&prepare(2, -70)), Ret::Vote(false), "there are 30 left");
        assert_eq!(participant.apply(&Op::Total), Ret::Total(100));
        assert_eq!(participant.apply(&Op::Decide(transaction(1), false)), Ret::Decided(false));
        assert_eq!(participant.apply(&Op::Balance("a".into())), Ret::Balance(Some(100)));
        assert_eq!(participant.apply(&prepare(1, -70)), Ret::Vote(false), "it was decided");
    }

    #[test]
    fn the_first_decision_stands() {
        let mut participant = open();
        participant.apply(&Op::Prepare(transaction(1), "a".into(), 5));
        assert_eq!(participant.apply(&Op::Undecided(9)), Ret::Undecided(vec![transaction(1)]));
        assert_eq!(participant.apply(&Op::Decide(transaction(1), true)), Ret::Decided(true));
        assert_eq!(participant.apply(&Op::Decide(transaction(1), false)), Ret::Decided(true));
        assert_eq!(participant.apply(&Op::Balance("a".into())), Ret::Balance(Some(105)));
        assert_eq!(participant.apply(&Op::Undecided(9)), Ret::Undecided(vec![]));
    }
}

mod sessions {
    use delay_examples::services::{
        Request, Ticket,
        machine::{
            HashTable, Seen, Sessions,
            table::{Op, Ret},
        },
    };

    fn put(session: u64, number: u64, value: &str) -> Request<Op> {
        let ticket = Ticket { client: "ada".into(), session, number };
        Request { ticket, via: 0, op: Op::Cas("k".into(), None, value.into()) }
    }

    #[test]
    fn a_request_is_carried_out_once_and_answered_again() {
        let mut sessions = Sessions::<HashTable>::default();
        let first = sessions.apply(&put(1, 1, "a")).expect("it is new");
        assert_eq!(first.ret, Ret::Swapped(true));
        assert_eq!(sessions.apply(&put(1, 1, "a")), Some(first));
        assert_eq!(sessions.apply(&put(1, 2, "b")).expect("it is new").ret, Ret::Swapped(false));
        assert_eq!(sessions.apply(&put(1, 1, "a")), None, "the client has gone on");
    }

    #[test]
    fn a_client_that_starts_again_is_not_taken_for_what_it_was() {
        let mut sessions = Sessions::<HashTable>::default();
        sessions.apply(&put(1, 7, "a"));
        assert_eq!(sessions.seen(&put(2, 1, "b").ticket), Seen::New);
        sessions.apply(&put(2, 1, "b"));
        assert_eq!(sessions.seen(&put(1, 8, "c").ticket), Seen::Stale);
    }
}
