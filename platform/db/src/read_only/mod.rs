//! Read-only windows, which an administrator opens for the site or for one owner.
//!
//! Each request and job runs in a [`Gate`]. Permission checks [note](note_owner) the owners whose data it may change, and
//! every SQL batch and Raft command of the task is refused while the site or one of them is read-only. Work that only
//! reads is never refused, whatever its route.
//!
//! Each process keeps the [`Windows`] in memory and follows their changes. The query that loads an account also returns
//! their [revision](note_revision), so a signed-in client's next request sees a change on every frontend.

mod gate;
mod windows;

pub(crate) use gate::admits_write;
pub use gate::{Gate, exempt, inherit, note_owner, note_revision, refusal, set_enforced};
pub use windows::{SITE, Window, Windows, writable_condition};
