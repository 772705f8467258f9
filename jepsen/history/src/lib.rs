//! Histories of client operations, and their check for linearizability. The chaos tests and `devflow bench verify` share it.

mod event;
pub mod register;
mod registers;

pub use event::{Action, Event, Outcome};
pub use registers::{Registers, registers};
