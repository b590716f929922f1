//! `>` marks the announcements that conflict and the faults that are needed, and no routine messages.

use delay::{
    Checker, Mode, Time, invariant, monitor,
    net::{Delivery, Network},
    prelude::*,
    sync::mpsc,
    time::{Duration, sleep, timeout},
};
use delay_core::live::{Live, Options};
use delay_explorers::{
    any::AnyExplorer,
    round_robin::RoundRobin,
    search::{budget::Budget, execution::driven::Driven},
};
use delay_formats::settings::Limits;
use delay_harness::{
    harness::{Erased, failure},
    replay::story::Story,
};
use std::{collections::BTreeSet, sync::atomic::AtomicBool};

const TICK: Duration = Duration::from_millis(100);
const CHECKER: Checker = Checker::new().budget(Duration::from_hours(1)).mode(Mode::Ses).time(Time::Ordered);

#[derive(Clone, Copy, Debug)]
enum Seen {
    Leads(u8),
    Resigns(u8),
    Idles,
}
use Seen::{Idles, Leads, Resigns};

#[derive(Hash, Default)]
struct OneLeader {
    leaders: BTreeSet<u8>,
    heard: usize,
}

impl Monitor for OneLeader {
    type Event = Seen;
    fn on(&mut self, seen: &Seen) -> Result<(), String> {
        self.heard += 1;
        match seen {
            Leads(id) => _ = self.leaders.insert(*id),
            Resigns(id) => _ = self.leaders.remove(id),
            Idles => {}
        }
        if self.leaders.len() > 1 { Err(format!("two leaders after {} events", self.heard)) } else { Ok(()) }
    }
}

/// Rejects a leader that resigns without having led.
#[derive(Hash, Default)]
struct Paired(Option<u8>);

impl Monitor for Paired {
    type Event = Seen;
    fn on(&mut self, seen: &Seen) -> Result<(), String> {
        match *seen {
            Leads(id) => self.0 = Some(id),
            Resigns(id) if self.0 != Some(id) => return Err(format!("the leader is {:?}", self.0)),
            Resigns(_) | Idles => {}
        }
        Ok(())
    }
}

fn report<F: Future<Output = ()>>(checker: Checker, body: impl Fn() -> F + Send + Sync) -> String {
    let text = failure::report_within(120, &checker.check(body).failure.expect("it fails"), "found", None).to_string();
    assert!(text.lines().count() < 60, "{text}");
    text
}

/// For each row of the schedule that contains these words, whether it is marked.
fn marks(report: &str, words: &str) -> Vec<bool> {
    let rows = report.lines().skip_while(|line| !line.starts_with("schedule:")).take_while(|line| !line.is_empty());
    rows.filter(|row| row.contains(words)).map(|row| row.starts_with('>')).collect()
}

fn report_of<M: Monitor + Default>(history: &[Seen]) -> String {
    report(CHECKER, || async {
        monitor::register(M::default());
        for seen in history {
            announce(*seen);
        }
    })
}

#[test]
fn the_conflict_is_the_announcement_that_is_still_in_force() {
    let text = report_of::<OneLeader>(&[Leads(1), Resigns(1), Leads(1), Idles, Idles, Leads(2), Idles]);
    assert_eq!(marks(&text, "announces"), [false, false, true, false, false, true, false], "{text}");
}

#[test]
fn a_fact_that_is_announced_twice_is_marked_once() {
    let text = report_of::<OneLeader>(&[Idles, Leads(1), Idles, Leads(1), Leads(2)]);
    assert_eq!(marks(&text, "announces"), [false, true, false, false, true], "{text}");
}

#[test]
fn a_monitor_that_always_objects_is_judged_by_its_message() {
    let text = report_of::<Paired>(&[Leads(1), Idles, Resigns(2)]);
    assert_eq!(marks(&text, "announces"), [true, false, true], "{text}");
    let text = report_of::<Paired>(&[Idles, Resigns(2)]);
    assert_eq!(marks(&text, "announces Idles"), [false], "{text}");
}

#[test]
fn an_early_conflict_is_shown_among_hundreds_of_announcements() {
    let text = report_of::<OneLeader>(&[&[Leads(1)][..], &[Idles, Resigns(3)].repeat(150), &[Leads(2)]].concat());
    assert_eq!(marks(&text, "announces Leads"), [true, true], "{text}");
}

#[test]
fn the_observations_that_break_an_invariant_together_are_marked() {
    let text = report(CHECKER, || async {
        invariant("a minority is down", |seen| {
            if seen.all::<bool>().filter(|(_, down)| **down).count() > 2 { Err("three are".into()) } else { Ok(()) }
        });
        for (node, is_down) in [("a", true), ("b", false), ("c", true), ("d", false), ("e", true)] {
            sleep(TICK).await;
            observe(node, is_down);
        }
    });
    assert_eq!(marks(&text, "observes"), [true, false, true, false, true], "{text}");
}

/// The standby takes over when its pings end, unless it has heard of a leader. A bystander loses a message too.
async fn takeover() {
    monitor::register(OneLeader::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    let [leader, _, _, bystander] = ["leader", "standby", "pinger", "bystander"].map(|name| {
        let net = net.clone();
        Node::start(name, move || node(net.clone(), name))
    });
    leader.isolate().await;
    bystander.isolate().await;
}

async fn node(net: Network<&'static str>, name: &'static str) {
    let mut me = net.endpoint(name);
    sleep(TICK).await;
    match name {
        "leader" => {
            announce(Leads(1));
            let _ = me.send(net.address("standby"), "elected").await;
        }
        "standby" => {
            while let Ok(mail) = timeout(3 * TICK, me.recv()).await {
                if mail.message == "elected" {
                    return;
                }
            }
            announce(Leads(2));
        }
        "pinger" => {
            for _ in 0..25 {
                let _ = me.send(net.address("standby"), "ping").await;
                sleep(TICK).await;
            }
        }
        _ => _ = me.send(net.address("pinger"), "gossip").await,
    }
}

#[test]
fn a_timeout_is_blamed_instead_of_the_last_ping_and_the_lost_message_is_shown() {
    let text = report(CHECKER, takeover);
    assert!(text.contains("> marks causes") && !marks(&text, "\"ping\"").contains(&true), "{text}");
    assert_eq!(marks(&text, "announces Leads"), [true, true], "{text}");
    assert_eq!(marks(&text, "sees its timer fire").last(), Some(&true), "{text}");
    assert!(text.contains("\"elected\" in vain to standby") && !text.contains("gossip"), "{text}");
}

#[test]
fn the_chain_passes_a_sleep_and_a_timeout_after_a_single_request() {
    for (requests, is_timeout) in [(2, false), (1, true)] {
        let text = report(CHECKER, move || async move {
            let (tx, mut rx) = mpsc::channel_with(2, Payload::visible());
            task::spawn(async move {
                for request in 1..=requests {
                    tx.send(request).await.unwrap();
                }
                sleep(9 * TICK).await;
            });
            while rx.recv().await != Some(requests) {}
            if is_timeout {
                _ = timeout(TICK, rx.recv()).await;
            } else {
                sleep(TICK).await;
            }
            panic!("too late");
        });
        assert_eq!(marks(&text, "receives").last(), Some(&true), "{text}");
    }
}

#[test]
fn only_the_needed_faults_are_marked_among_many_delays() {
    let body = async || {
        let mut own = Network::with_payload(Delivery::Fifo, Payload::visible()).endpoint("own");
        let mut received = Vec::new();
        for value in 0..10 {
            own.send(own.address(), value).await.unwrap();
            received.extend(timeout(TICK, own.recv()).await.map(|mail| mail.message));
        }
        assert!(received.contains(&2) || received.contains(&7));
    };
    // The checker has to install its panic hook before the first `Live` of the process.
    assert!(!CHECKER.check(body).is_failure());
    let (erased, explorer) = (Erased(&body), AnyExplorer::Rr(RoundRobin::default()));
    let mut live = Live::new(&erased, Options { faults: Faults::NONE.drop(10), ..Options::default() });
    live.narrate();
    // A search would minimise the faults, so this schedule is made by losing every message.
    let mut driven = Driven::begin(&mut live, &explorer);
    while let Some(first) = driven.first() {
        let loss = driven.choices().find(|choice| driven.live.world().fairness().fault_of(*choice).is_some());
        driven.step(loss.unwrap_or(first));
    }
    let (mut story, interrupted) = (Story::of(driven.live, &driven.at.deviations), AtomicBool::new(false));
    story.explain(&mut live, &explorer, &mut Budget::start(Limits::default(), &interrupted, &|_, _| {}).meter());
    let marked = story.chain.iter().map(|at| &story.events[*at]).filter(|event| event.is_fault());
    assert_eq!(marked.map(|event| event.action.to_string()).collect::<Vec<_>>(), ["loses 2 to own", "loses 7 to own"]);
}

#[test]
fn a_scripted_crash_is_marked() {
    let text = report(CHECKER, || async {
        let node = Node::start("server", || sleep(TICK));
        node.crash().await;
        assert!(node.is_up());
    });
    assert_eq!(marks(&text, "crashes server"), [true], "{text}");
}
