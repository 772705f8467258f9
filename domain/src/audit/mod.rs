//! The append-only audit log.
//!
//! Nothing updates or deletes an event, not even the deletion of its account or repository.
//!
//! A use case adds an [`Event`] to the batch that makes its change, so both commit or neither does.
//! The [`Actor`] is not a parameter: each protocol runs its handlers inside [`Actor::scope`].

mod actor;
mod event;
mod search;

pub use actor::Actor;
pub use event::Event;
pub use search::{ActorFilter, AuditLog, Cursor, Entry, EntryPage, Filter, InvalidCursor, Scope};
