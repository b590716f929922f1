//! What the driver must never do, and what it must do. All of it is seen from outside: the driver announces nothing.

use super::{Lights, Request, Status, Switches};
use delay::monitor::{Monitor, register};
use std::collections::BTreeMap;

/// Whether the driver may use the device.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Power {
    /// Not at first, and not from when it has agreed to a power-down.
    #[default]
    Down,
    /// From when the system tells it so.
    Up,
    /// Never again, from when it has acknowledged a removal. Before that it cannot know.
    Removed,
}

/// What system, application and device announce.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Progress {
    /// The system has changed the state of the device.
    Powered(Power),
    /// The application submits a request.
    Submitted(Request),
    /// The application cancels a request.
    Cancelled(Request),
    /// The application hears how a request has ended.
    Completed(Request, Status),
    /// A transfer begins, or runs to its end.
    Accessed,
    /// The switches have moved.
    Switched(Switches),
    /// The bar graph has changed.
    Shown(Lights),
}

/// Safety: a request is completed at most once, and as cancelled only if it was. Liveness: each is completed.
///
/// Requests wait while there is no power, so a scenario must end with power or with a removal.
#[derive(Clone, Hash, Debug, Default)]
pub struct ExactlyOnce {
    /// The open requests, and whether they were cancelled.
    open: BTreeMap<Request, bool>,
}

impl Monitor for ExactlyOnce {
    type Event = Progress;

    fn on(&mut self, event: &Progress) -> Result<(), String> {
        match *event {
            Progress::Submitted(request) => drop(self.open.insert(request, false)),
            Progress::Cancelled(request) => drop(self.open.entry(request).and_modify(|cancelled| *cancelled = true)),
            Progress::Completed(request, status) => match (self.open.remove(&request), status) {
                (None, _) => return Err(format!("request {request} is completed as {status:?}, but is not open")),
                (Some(false), Status::Cancelled) => return Err(format!("nobody has cancelled request {request}")),
                (Some(_), _) => {}
            },
            _ => {}
        }
        Ok(())
    }

    fn is_hot(&self) -> bool {
        !self.open.is_empty()
    }
}

/// Safety: the device is used only while it has power, and not after its removal.
#[derive(Clone, Hash, Debug, Default)]
pub struct HandsOff {
    power: Power,
}

impl Monitor for HandsOff {
    type Event = Progress;

    fn on(&mut self, event: &Progress) -> Result<(), String> {
        match (*event, self.power) {
            (Progress::Powered(power), _) => self.power = power,
            (Progress::Accessed, Power::Down) => return Err("the device is used without power".to_owned()),
            (Progress::Accessed, Power::Removed) => return Err("the device is used after its removal".to_owned()),
            _ => {}
        }
        Ok(())
    }
}

/// Liveness: while the device has power, the bar graph comes to show the switches.
#[derive(Clone, Hash, Debug)]
pub struct ShowsSwitches {
    power: Power,
    switches: Switches,
    lights: Lights,
}

impl Default for ShowsSwitches {
    fn default() -> Self {
        Self { power: Power::Down, switches: 0, lights: Lights::Steady(0) }
    }
}

impl Monitor for ShowsSwitches {
    type Event = Progress;

    fn on(&mut self, event: &Progress) -> Result<(), String> {
        match *event {
            Progress::Powered(power) => self.power = power,
            Progress::Switched(switches) => self.switches = switches,
            Progress::Shown(lights) => self.lights = lights,
            _ => {}
        }
        Ok(())
    }

    fn is_hot(&self) -> bool {
        self.power == Power::Up && self.lights != Lights::Steady(self.switches)
    }
}

/// Registers all three.
pub fn register_all() {
    register(ExactlyOnce::default());
    register(HandsOff::default());
    register(ShowsSwitches::default());
}
