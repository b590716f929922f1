//! What a search asks about symbolic inputs.

use super::Live;
use delay_formats::{settings::Inputs, trace::Trace};

impl Live<'_> {
    /// Whether the present choice is the outcome of a condition on inputs.
    pub fn decides_input(&self) -> bool {
        let asker = self.outside().inputs.asker;
        asker.is_some() && self.world().state.choosing().map(|(process, _)| process) == asker
    }

    /// Whether the alternatives of the present choice cost no delays.
    #[inline]
    pub fn is_free_choice(&self) -> bool {
        self.options.inputs == Inputs::Free && self.decides_input()
    }

    /// The steps of this execution whose alternatives cost no delays.
    #[inline]
    pub fn free_steps(&self) -> &[u32] {
        if self.options.inputs == Inputs::Free { &self.outside().inputs.decisions } else { &[] }
    }

    /// Whether a failed assumption has ended this execution.
    pub fn is_discarded(&self) -> bool {
        self.outside().inputs.is_discarded
    }

    /// Has symbolic values shown as they are for the inputs of a trace.
    pub fn tell_inputs(&mut self, trace: &Trace) {
        self.outside_mut().inputs.told =
            trace.inputs().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    }
}
