//! Random executions of a small cluster with all kinds of faults are read as interventions, and played again.

use super::{Effect, Matching, Pause, play, read};
use delay_api::{
    choose::choose,
    net::{Delivery, Network},
    node::Node,
    payload::Payload,
    time::{Duration, timeout},
};
use delay_core::{
    ids::Message,
    live::{BodyFuture, Live, Options},
    random::SplitMix64,
};
use delay_explorers::{registry, search::execution::driven::Driven};
use delay_formats::settings::fault::Faults;

const NAMES: [&str; 3] = ["a", "b", "c"];
const STEPS: u32 = 80;

fn start_cluster() {
    let net = Network::with_payload(Delivery::PerSender, Payload::visible().cloned());
    for name in NAMES {
        let net = net.clone();
        Node::start(name, move || {
            let mut endpoint = net.endpoint(name);
            async move {
                for round in 0..=u32::MAX {
                    let peer = endpoint.network().address(NAMES[choose(NAMES.len()).await]);
                    let _ = endpoint.send(peer, round / 2).await;
                    let _ = timeout(Duration::from_millis(100), endpoint.recv()).await;
                }
            }
        });
    }
}

#[test]
fn playing_what_was_read_repeats_the_execution() {
    let faults = Faults::NONE.drop(1).duplicate(1).delay(1).crash(1).restart(1).partition(1);
    let body = || -> BodyFuture<'_> {
        Box::pin(async {
            start_cluster();
            Ok(())
        })
    };
    let mut live = Live::new(&body, Options { faults, ..Options::default() });
    live.set_recording(true);
    let mut effects = [0; 4];
    for seed in 0..200 {
        let explorer = registry::by_name(["rtc", "rr"][seed % 2], 0).unwrap();
        let (mut driven, mut random) = (Driven::begin(&mut live, &explorer), SplitMix64::new(seed as u64));
        while driven.at.steps < STEPS && driven.first().is_some() {
            let mut choices: Vec<_> = driven.choices().collect();
            // Every third message is late: it mostly waits for as long as anything else can happen.
            let message_of = |choice| driven.live.world().fairness().preview(choice).and_then(|it| it.message);
            choices.sort_by_key(|choice| message_of(*choice).is_some_and(|Message(number)| number % 3 == 1));
            let index = if random.below(4) == 0 { random.below(choices.len()) } else { 0 };
            driven.step(choices[index]).unwrap();
        }
        let end = driven.at;
        let interventions = read(&mut live, &explorer, &end).unwrap();
        for intervention in &interventions {
            effects[match intervention.effect {
                Effect::Pause(Pause { input: Some(_), .. }) => 3,
                Effect::Pause(_) => 0,
                Effect::Replace(_) => 1,
                Effect::Insert(_) => 2,
            }] += 1;
        }
        for matching in [Matching::ByText, Matching::ByTime] {
            let mut driven = Driven::begin(&mut live, &explorer);
            play(&mut driven, &interventions, matching, end.steps);
            assert_eq!(driven.at, end, "seed {seed}, {matching:?}");
        }
    }
    assert!(effects.iter().all(|count| *count >= 60), "{effects:?}");
}
