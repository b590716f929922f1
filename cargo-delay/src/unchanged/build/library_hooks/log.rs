//! A logger that records events for a report, and passes them on to the program's logger. The command inserts this file into its copy of `log`.

use super::events::{Line, level};
use crate::{Log, Metadata, Ordering, Record};

pub(crate) struct Recorder;

/// The program's logger, if that wants events with this `metadata`.
fn own_logger(metadata: &Metadata<'_>) -> Option<&'static dyn Log> {
    let is_wanted = metadata.level() as usize <= crate::MAX_LOG_LEVEL_FILTER.load(Ordering::Relaxed);
    // SAFETY: as in `logger`.
    (is_wanted && crate::STATE.load(Ordering::Acquire) == crate::INITIALIZED).then(|| unsafe { crate::LOGGER })
}

pub(crate) fn max_level() -> crate::LevelFilter {
    let own = crate::MAX_LOG_LEVEL_FILTER.load(Ordering::Relaxed);
    crate::LevelFilter::from_usize(own.max(level())).unwrap_or(crate::LevelFilter::Trace)
}

impl Log for Recorder {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        own_logger(metadata).map_or(false, |logger| logger.enabled(metadata))
    }

    fn log(&self, record: &Record<'_>) {
        if record.level() as usize <= level() {
            let mut line = Line::new(record.level() as usize, record.target(), record.file(), record.line());
            let _ = core::fmt::write(&mut line, *record.args());
            line.send();
        }
        own_logger(record.metadata()).into_iter().for_each(|logger| logger.log(record));
    }

    fn flush(&self) {
        own_logger(&Metadata::builder().level(crate::Level::Error).build()).into_iter().for_each(Log::flush);
    }
}
