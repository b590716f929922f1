//! The strategies and stages of the default search by name, so that the scoreboard can measure each of them.

/// A strategy, or a stage around the strategies' turns.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Part {
    /// One deviation of each kind at each place in the code.
    Baseline,
    /// Each fault at each step of the default schedule.
    Faults,
    /// Samples in which a few faults, pauses and slow links overlap.
    Incidents,
    /// SES, which can visit every state.
    Exhaustive,
    /// Every schedule with few delays, up to a virtual time.
    Bounded,
    /// Samples that continue earlier ones.
    Guided,
    /// Samples of PCTCP.
    Pctcp,
    /// The further explorers and samplers of `mode = "portfolio"`.
    Portfolio,
    /// The steps that the exhaustive strategy gets before the turns begin.
    HeadStart,
    /// The executions of the warm-up that look for a loop which polls for ever.
    PollingCheck,
    /// The search for a failure with fewer delays than a sample has spent.
    FewDelays,
    /// The closing search with futures that take what is ready when they are polled.
    Eager,
    /// The closing look at whether tasks change thread-locals.
    Locals,
    /// The closing random executions, which find races on memory that the search cannot see.
    Probes,
    /// The same with a step for every op.
    FineProbes,
}

impl Part {
    /// The strategies of the default search.
    pub const STRATEGIES: [(Self, &str); 7] = [
        (Self::Baseline, "baseline"),
        (Self::Faults, "faults"),
        (Self::Incidents, "incidents"),
        (Self::Exhaustive, "exhaustive"),
        (Self::Bounded, "bounded"),
        (Self::Guided, "guided"),
        (Self::Pctcp, "pctcp"),
    ];

    /// The stages before and after their turns.
    pub const STAGES: [(Self, &str); 7] = [
        (Self::HeadStart, "head-start"),
        (Self::PollingCheck, "polling-check"),
        (Self::FewDelays, "few-delays"),
        (Self::Eager, "eager"),
        (Self::Locals, "locals"),
        (Self::Probes, "probes"),
        (Self::FineProbes, "fine-probes"),
    ];
}

/// The parts that run. Only measurements and this repository's tests turn any off.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Parts(u32);

impl Parts {
    /// Every part.
    pub const ALL: Self = Self(u32::MAX);

    /// These parts but one.
    #[must_use]
    pub const fn without(self, part: Part) -> Self {
        Self(self.0 & !(1 << part as u32))
    }

    /// All stages, and a single strategy.
    pub fn only(strategy: Part) -> Self {
        let others = Part::STRATEGIES.into_iter().map(|(part, _)| part).filter(|part| *part != strategy);
        others.fold(Self::ALL, Self::without)
    }

    /// Whether a part runs.
    pub const fn has(self, part: Part) -> bool {
        self.0 & 1 << part as u32 != 0
    }
}
