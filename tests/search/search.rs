//! What the searches visit, leave out and claim: against brute force, published counts and exact probabilities.

mod canaries;
mod ground_truth;
mod inputs;
mod learned;
mod pitfalls;
mod published_counts;
mod reduction;
mod resume;
mod shards;
mod statistics;
mod strategies;
mod symmetry;
#[path = "../verdicts/mod.rs"]
mod verdicts;
