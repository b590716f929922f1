//! The driver of a USB board with switches and a bar graph: it shows the switches once they have stopped bouncing, and
//! serves a queue of requests, while the board is powered up and down, or unplugged.
//!
//! Source: the OSR USB FX2 learning kit, whose driver is an example of the P language (Desai, Gupta, Jackson, Qadeer,
//! Rajamani, Zufferey, "P: safe asynchronous event-driven programming", PLDI 2013). The states here are our own.
//!
//! [`protocol`] is the device's driver, [`timer`] its debounce timer, [`abstraction`] all that it may rely on of the
//! device, [`spec`] what must never happen and what must happen, [`bugs`] the mutations that a search must find,
//! [`driver`] the scenarios.

pub mod abstraction;
pub mod bugs;
pub mod driver;
pub mod message;
pub mod protocol;
pub mod spec;
pub mod timer;

pub use bugs::Bug;
pub use message::{Lights, Message, Request, Status, Switches, Transfer};
pub use protocol::{Fx2, Peers};
pub use spec::{Power, Progress};
