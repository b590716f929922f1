//! What is left without the controlled side.

mod api;
mod identity;
mod items;
mod observed;
