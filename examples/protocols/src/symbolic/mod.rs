//! Protocols that are tested for all inputs and all schedules. Their numbers are [`delay::Sym`]s.
//!
//! All but [`commit`] are the case studies of K. Sen, G. Agha, "Automated systematic testing of open distributed programs", FASE 2006.
//! The paper prints only [`figure_5`]; the others are written from the algorithms that it names.

pub mod commit;
pub mod election;
pub mod figure_5;
pub mod shortest_paths;
pub mod sorting;
