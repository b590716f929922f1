//! `delay` finds the bugs of async protocols that only appear under rare message orders and failures.
//!
//! Protocol code uses the modules here in place of tokio's: names and signatures are the same. Inside a
//! `#[delay_test]` every task, message, choice and timer is controlled, and schedules are searched; outside one the
//! same code runs on tokio. [`guide`] starts from the first test.
//!
//! Without the default feature `controlled` nothing but that is left: tokio's own types, and ours on tokio.
#![warn(missing_docs)]

// Not `std`: beside `use delay::*` that name would make each `use std::..` ambiguous.
pub use delay_api::{
    checkpoint::{checkpoint, checkpoint_with},
    choose::{choose, fair_choose, fair_flip, flip},
    collections, inbox,
    invariant::{self, invariant, observe},
    join, linearizability,
    monitor::{self, announce},
    net, node,
    payload::Payload,
    pin,
    random::{DelayRng, rng},
    record, select, std as stdlib, storage, sync,
    task::{self, spawn},
    task_local, time, tokio_stream, tokio_util, try_join,
};
pub use delay_formats::settings::fault::{Faults, Time};
#[cfg(feature = "controlled")]
pub use delay_formats::{
    settings::{Algorithm, Cache, End, Execution, Fingerprints, Granularity, Inputs, Mode, Panics, Reduction, Waiting},
    verdict::Stop,
};
#[cfg(feature = "controlled")]
pub use delay_harness::harness::Checker;
#[cfg(feature = "controlled")]
pub use delay_harness::harness::{Expect, Flavor, Inconclusive, Measured, Outcome, Report, conformance};
pub use delay_macros::{delay_test, observer, test};

/// Writing an explorer of your own.
#[cfg(feature = "controlled")]
pub mod explorer {
    pub use delay_core::{
        explorer::{Event, Explorer},
        ids::Process,
        soundness::{Unsound, check as check_soundness},
    };
}

#[cfg(feature = "inputs")]
pub use symbolic::{Sym, assume, input};

/// Inputs that stand for all their values: see [the guide](guide::symbolic_inputs).
#[cfg(feature = "inputs")]
pub mod symbolic {
    pub use delay_api::symbolic::*;
    pub use delay_macros::Input;
}

mod receive;
pub mod sans_io;

#[cfg(feature = "controlled")]
#[doc(hidden)]
#[path = "private.rs"]
pub mod __private;

/// What most tests and protocols need: `use delay::prelude::*;`.
pub mod prelude {
    pub use crate::{
        Faults, Payload, Time, announce, choose, delay_test, flip, inbox::Inbox, monitor::Monitor, net, node::Node,
        observe, receive, sync, task, time,
    };
}

/// The guide, from the first test to moving a code base.
#[cfg(feature = "controlled")]
pub mod guide {
    #[doc = include_str!("../docs/guide/first-test.md")]
    pub mod first_test {}
    #[doc = include_str!("../docs/guide/what-is-controlled.md")]
    pub mod what_is_controlled {}
    #[doc = include_str!("../docs/guide/explorers-and-searches.md")]
    pub mod explorers_and_searches {}
    #[doc = include_str!("../docs/guide/traces-and-pins.md")]
    pub mod traces_and_pins {}
    #[doc = include_str!("../docs/guide/state-caching.md")]
    pub mod state_caching {}
    #[doc = include_str!("../docs/guide/from-tokio.md")]
    pub mod from_tokio {}
    #[doc = include_str!("../docs/guide/specifications.md")]
    pub mod specifications {}
    #[doc = include_str!("../docs/guide/faults.md")]
    pub mod faults {}
    #[doc = include_str!("../docs/guide/from-p.md")]
    pub mod from_p {}
    #[cfg(feature = "tcp")]
    #[doc = include_str!("../docs/guide/deploy.md")]
    pub mod deploy {}
    #[doc = include_str!("../docs/guide/observe.md")]
    pub mod observe {}
    #[doc = include_str!("../docs/guide/migrations.md")]
    pub mod migrations {}
    #[doc = include_str!("../docs/guide/long-searches.md")]
    pub mod long_searches {}
    #[doc = include_str!("../docs/guide/threads.md")]
    pub mod threads {}
    #[doc = include_str!("../docs/guide/unchanged-tests.md")]
    pub mod tokio_tests {}
    #[doc = include_str!("../docs/guide/consensus-libraries.md")]
    pub mod consensus_libraries {}
    #[cfg(feature = "inputs")]
    #[doc = include_str!("../docs/guide/symbolic-inputs.md")]
    pub mod symbolic_inputs {}
}

/// Compiles the README's programs.
#[cfg(all(doctest, feature = "controlled"))]
#[doc = include_str!("../README.md")]
pub mod readme {}
