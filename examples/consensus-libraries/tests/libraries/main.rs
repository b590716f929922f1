//! Three published sans-IO libraries, each in a cluster of three.

mod agreement;
mod foca;
mod omnipaxos;
mod raft;
