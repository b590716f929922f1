//! Random inputs in place of symbolic ones. As in property tests, they favour small values and the ends of their range.

use crate::run::Run;
use madsim::rand::{GlobalRng, Rng};
use std::{
    array,
    cmp::Ordering,
    ops::{Add, Sub},
};

#[derive(Clone, Copy, PartialEq, PartialOrd, Debug)]
pub struct Sym<T>(T);

impl Sym<i32> {
    pub fn new(value: i32) -> Self {
        Self(value)
    }

    pub fn wrapping_add(self, other: Self) -> Self {
        Self(self.0.wrapping_add(other.0))
    }
}

impl Add for Sym<i32> {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self(self.0 + other.0)
    }
}

impl Sub for Sym<i32> {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        self - other.0
    }
}

impl Sub<i32> for Sym<i32> {
    type Output = Self;

    fn sub(self, other: i32) -> Self {
        Self(self.0 - other)
    }
}

impl PartialEq<i32> for Sym<i32> {
    fn eq(&self, other: &i32) -> bool {
        self.0 == *other
    }
}

impl PartialOrd<i32> for Sym<i32> {
    fn partial_cmp(&self, other: &i32) -> Option<Ordering> {
        self.0.partial_cmp(other)
    }
}

pub trait Input {
    fn draw(random: &mut GlobalRng) -> Self;
}

impl Input for Sym<i32> {
    fn draw(random: &mut GlobalRng) -> Self {
        let bits = random.gen_range(1..=12);
        let small = random.gen_range(0..1 << bits);
        Self(match random.gen_range(0..8) {
            0 => i32::MIN + small,
            1 => i32::MAX - small,
            2 => -small,
            3 => random.gen_range(i32::MIN..=i32::MAX),
            _ => small,
        })
    }
}

impl<T: Input, const N: usize> Input for [T; N] {
    fn draw(random: &mut GlobalRng) -> Self {
        array::from_fn(|_| T::draw(random))
    }
}

pub fn input<T: Input>(_name: &str) -> T {
    Run::with(|run| T::draw(&mut run.plan.random))
}

/// Ends and discards the run unless the condition holds.
pub fn assume(condition: impl FnOnce() -> bool) {
    if !condition() {
        Run::with(|run| {
            run.is_discarded = true;
            run.end();
        });
    }
}
