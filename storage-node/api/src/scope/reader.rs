//! The part of a scope that the storage client implements.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

use crate::metadata::{QueryError, Rows, Statement};
use crate::order::{Answer, Query, ReadError};
use crate::{ReadPoint, Slot};

/// The needs of a request.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// The greatest age of its data while a quorum can be reached; zero for exact reads.
    pub max_age: Duration,
    /// Whether it may read repositories, whose groups are then confirmed together with the metadata.
    pub expects_repositories: bool,
}

/// The place of a process in its cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Location {
    /// The cluster has no home region.
    #[default]
    Anywhere,
    /// It is in the home region, or does not name its region.
    Home,
    /// It is in another region.
    Remote,
}

/// A source of readers.
pub trait Readers: Debug + Send + Sync {
    /// Creates the reader of one attempt.
    fn reader(&self, options: Options) -> Arc<dyn Reader>;

    /// Returns whether the process serves offline reads, because the metadata has no quorum for it.
    fn is_offline(&self) -> bool;

    /// Returns where the process is.
    fn location(&self) -> Location;
}

/// The reads of one attempt. Those of one group never go backwards.
#[async_trait]
pub trait Reader: Send + Sync {
    /// Runs a `SELECT`.
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError>;

    /// Reads from a slot's group.
    async fn read(&self, slot: Slot, point: ReadPoint, query: Query) -> Result<Answer, ReadError>;

    /// Starts to confirm the groups that the request expects to read, while another database is confirmed.
    fn prepare(&self);

    /// Returns the longest chain of confirmations that it has waited for one after another.
    fn rounds(&self) -> u32;

    /// Returns whether its reads are bounded or offline.
    fn is_stale(&self) -> bool;

    /// Returns the greatest age of a group that it has read offline.
    fn offline_age(&self) -> Option<Duration>;

    /// Makes later reads exact, unless they are offline.
    fn catch_up(&self);

    /// Returns whether the stale statements so far still hold in metadata that is as new as all content
    /// that was read. If not, access may have been revoked before that content was written.
    async fn is_ordered(&self) -> bool;

    /// Returns whether a repository's group has changed since it was read, so that a row may name a ref or
    /// an object that the attempt has missed.
    async fn has_missed_content(&self) -> bool;
}
