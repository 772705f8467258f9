//! The append-only audit log.
//!
//! A use case adds an [`Event`] to the batch that makes its change, so both commit or neither does.
//! The [`Actor`] is not a parameter: each protocol runs its handlers inside [`Actor::scope`].

mod actor;
mod event;

pub use actor::Actor;
pub use event::Event;
