//! The faults that a test causes itself, through the methods of `Node`.

use crate::{
    devices::{
        Devices,
        outages::{Outage, Source},
    },
    machine::frames,
    turns::{Sim, crashes::Node, incident::Faults},
    wire::{NEVER, Script},
};

/// Follows the `text` of a `Control::Script`. Returns `None` if the text is not understood.
pub(super) fn follow_script(sim: &mut Sim, text: &str) -> Option<()> {
    let (Devices { hosts, outages, kernel, .. }, mut words) = (&mut *sim.devices, text.split('\0'));
    let (script, site) = (words.next()?.parse().ok()?, frames::site());
    let host = hosts.named(words.next()?)?;
    let other = words.next().map_or(Some(host), |name| hosts.named(name))?;
    let (there, back) = ((host, other), (other, host));
    let concerned = match script {
        Script::Crash if outages.is_down(host) => vec![Outage::Down(host)],
        Script::Crash => {
            outages.begin(sim.scheduler, kernel, hosts, Outage::Down(host), Source::Script, site);
            Node { sim, host }.restart();
            Faults::of(sim).stop_with_host();
            return Some(());
        }
        Script::SetLatency => {
            let latency = words.next()?.parse::<u128>().ok()?.min(NEVER.into()) as u64;
            kernel.as_it_is(sim.scheduler).links.latencies.extend([(there, latency), (back, latency)]);
            return Some(());
        }
        Script::Isolate | Script::Rejoin => vec![Outage::Isolation(host)],
        Script::Partition | Script::Heal => vec![Outage::Cut(there), Outage::Cut(back)],
        Script::PartitionOneWay => vec![Outage::Cut(there)],
        Script::Hold | Script::Release => vec![Outage::Hold(there)],
        Script::Pause | Script::Resume => vec![Outage::Pause(host)],
    };
    if matches!(script, Script::Rejoin | Script::Heal | Script::Release | Script::Resume) {
        outages
            .end(sim.scheduler, kernel, hosts, site, |it, source| source == Source::Script && concerned.contains(it));
    } else {
        for outage in concerned {
            outages.begin(sim.scheduler, kernel, hosts, outage, Source::Script, site);
        }
    }
    sim.deliver();
    Faults::of(sim).stop_with_host();
    Some(())
}
