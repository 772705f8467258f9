//! The append-only audit log.
//!
//! Nothing changes an event's content. Only [`Retention`] deletes one; it outlives its account and repository.
//!
//! A use case adds an [`Event`] to the batch that makes its change, so both commit or neither does.
//! The [`Actor`] is not a parameter: each protocol runs its handlers inside [`Actor::scope`].
//! Git traffic makes no SQL batch, so its events go through the [`AuditBuffer`].
//! Those that must survive a crash are [`PendingEvents`].

mod actor;
mod buffer;
mod event;
mod git;
mod prepared;
mod queue;
mod retention;
mod search;

pub use actor::Actor;
pub use buffer::AuditBuffer;
pub use event::Event;
pub use prepared::{PendingEvents, PreparedEvent};
pub use queue::EventQueue;
pub use retention::Retention;
pub use search::{ActorFilter, AuditLog, Cursor, Entry, EntryPage, Filter, InvalidCursor, Scope};
