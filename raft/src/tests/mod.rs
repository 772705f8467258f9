//! Groups as their users see them, in one process.

pub(crate) mod cluster;
mod commit;
mod copy;
mod crash;
mod faults;
mod hibernate;
mod leave;
pub(crate) mod machine;
mod members;
mod memory;
mod rollback;
mod snapshot;
