//! Refuses settings that cannot work together.

use super::config::{Config, Resolved};
use delay_formats::settings::{Algorithm, Cache, ConfigError, End, Inputs, Reduction};

impl Resolved {
    /// Whether the settings fit together.
    ///
    /// # Errors
    /// Two that do not.
    pub(super) fn fits(&self) -> Result<(), ConfigError> {
        let Config { mode, temperature, reduction, cache, faults, end, shard, .. } = self.config;
        if temperature.is_some() && mode != Algorithm::Random {
            let allowed = "\"random\", because `temperature` is set: other modes may starve a task, which would keep the monitor of a correct program hot";
            return Err(ConfigError::new("mode", mode.name(), allowed));
        }
        if reduction == Reduction::Dpor {
            let fits = |fits: bool, what, found, allowed| {
                if fits { Ok(()) } else { Err(ConfigError::new(what, found, allowed)) }
            };
            let is_exhaustive = matches!(mode, Algorithm::Ses | Algorithm::Concolic);
            fits(is_exhaustive, "mode", mode.name(), "\"ses\" or \"concolic\", because `reduction` is \"dpor\"")?;
            let none = |fits: bool, what: &str, why| {
                if fits { Ok(()) } else { Err(ConfigError::meaningless(what, "with reduction \"dpor\"", why)) }
            };
            none(cache == Cache::State, "cache", "that search stores no states")?;
            let whole =
                "\"quiescent\", because `reduction` is \"dpor\": that search needs every task to run to its end";
            fits(end == End::Quiescent, "end", "body", whole)?;
            none(!faults.is_any(), "faults", "that search does not support faults")?;
            none(
                self.config.inputs == Inputs::Delays,
                "inputs",
                "in that search, each outcome of a choice costs a delay",
            )?;
            none(shard.is_whole(), "shard", "that search cannot be divided")?;
        }
        if !shard.is_whole() && mode == Algorithm::SesSs {
            let allowed = "\"ses\", \"ss\" or \"random\", because the search is divided into shards: in ses+ss, each shard would end its exhaustive part at another point";
            return Err(ConfigError::new("mode", mode.name(), allowed));
        }
        let beside = format!("in mode \"{}\"", mode.name());
        let refuse = |what, why| Err(ConfigError::meaningless(what, &beside, why));
        let takes_max_delays = matches!(mode, Algorithm::Ses | Algorithm::Ss | Algorithm::SesSs | Algorithm::Random);
        if !takes_max_delays && self.config.max_delays.is_some() {
            return refuse("max_delays", "only \"ses\", \"ss\" and \"ses+ss\" keep to a delay bound");
        }
        match mode {
            Algorithm::Pb | Algorithm::Portfolio | Algorithm::Concolic if !shard.is_whole() => {
                refuse("shard", "it cannot be divided")
            }
            Algorithm::Pb | Algorithm::Portfolio | Algorithm::Concolic if self.place.is_some() => {
                refuse("checkpoint", "it cannot be saved")
            }
            _ => Ok(()),
        }
    }
}
