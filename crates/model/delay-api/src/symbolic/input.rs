//! The types that can be inputs.

use super::{Integer, Sym, controlled, integer::each_integer};
use delay_formats::site::Site;
use delay_symbolic::Sort;
use std::ops::Deref;

/// Any value of a type. Reports and traces give it under `name`.
///
/// Each call makes a new input. A repeated name gets a number, and one of a spawned task gets the task's number: `vote@2#3`.
///
/// # Panics
/// Outside a test.
#[track_caller]
pub fn input<T: Input>(name: &str) -> T {
    T::input(name)
}

/// A type whose values a search can try: [`Sym`], `bool`, `Option`, arrays, tuples, [`UpTo`], and structs and enums of these by
/// `#[derive(Input)]`. A plain integer is one too, but as [`Sym::get`] has it: only some values of a wide one are tried.
pub trait Input: Sized {
    /// Makes one from its parts, which it names after `name`.
    #[track_caller]
    fn input(name: &str) -> Self;
}

impl<T: Integer> Input for Sym<T> {
    fn input(name: &str) -> Self {
        Self::of(controlled::declare(name, T::SORT, &[], Site::caller()))
    }
}

macro_rules! plain {
    ($type:ty) => {
        impl Input for $type {
            fn input(name: &str) -> Self {
                Sym::input(name).get()
            }
        }
    };
}

each_integer!(plain);

/// The index of one of these variants.
#[track_caller]
pub fn variant(name: &str, labels: &'static [&'static str]) -> usize {
    below(name, labels.len(), labels)
}

#[track_caller]
fn below(name: &str, count: usize, labels: &'static [&'static str]) -> usize {
    let bits = count.next_power_of_two().ilog2().next_power_of_two();
    controlled::below(
        controlled::declare(name, Sort { bits, is_signed: false }, labels, Site::caller()),
        count,
        Site::caller(),
    )
}

impl Input for bool {
    fn input(name: &str) -> Self {
        variant(name, &["false", "true"]) == 1
    }
}

impl<T: Input> Input for Option<T> {
    fn input(name: &str) -> Self {
        if variant(name, &["None", "Some"]) == 0 { None } else { Some(T::input(&format!("{name}.0"))) }
    }
}

#[track_caller]
fn elements<T: Input>(name: &str, length: usize) -> Vec<T> {
    // No closure, which would be the caller in reports.
    let mut elements = Vec::with_capacity(length);
    for index in 0..length {
        elements.push(T::input(&format!("{name}[{index}]")));
    }
    elements
}

impl<T: Input, const N: usize> Input for [T; N] {
    fn input(name: &str) -> Self {
        elements(name, N).try_into().unwrap_or_else(|_| crate::bug!("there are so many"))
    }
}

macro_rules! tuples {
    ($(($($type:ident $index:tt),*))*) => {$(
        impl<$($type: Input),*> Input for ($($type,)*) {
            fn input(name: &str) -> Self {
                ($($type::input(&format!("{name}.{}", $index)),)*)
            }
        }
    )*};
}

tuples!((A 0, B 1) (A 0, B 1, C 2) (A 0, B 1, C 2, D 3));

/// A list of at most `N` inputs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct UpTo<T, const N: usize>(pub Vec<T>);

impl<T: Input, const N: usize> Input for UpTo<T, N> {
    fn input(name: &str) -> Self {
        Self(elements(name, below(&format!("{name}.len"), N + 1, &[])))
    }
}

impl<T, const N: usize> Deref for UpTo<T, N> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.0
    }
}

impl<T, const N: usize> IntoIterator for UpTo<T, N> {
    type IntoIter = std::vec::IntoIter<T>;
    type Item = T;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}
