//! Facts in SQL: one read and one atomic batch, no interactive transactions.
//!
//! What must be decided between statements is written as SQL or as a [`Guard`]
//! with retry. The same portable SQL runs on every backend; ids and times are
//! parameters, never functions.

use std::fmt::Debug;
use std::time::Duration;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use crate::dump::Dump;
use crate::limits::{MAX_BATCH_LIFETIME, MAX_MODULE_BYTES, MAX_TOPIC_BYTES, MAX_TOPICS};
pub use crate::value::Value;
use crate::{Effect, ReadPoint, RequestId, Retry, Timestamp, Token, migrations};

/// The facts.
#[async_trait]
pub trait Metadata: Debug + Send + Sync {
    /// Runs one `SELECT` at the given point. At most
    /// [`limits::MAX_ROWS`](crate::limits::MAX_ROWS) rows: page beyond that.
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError>;

    /// Runs all statements in one transaction, or none of them. A retry with
    /// the same [`Batch::id`] answers the first result without running again,
    /// or is refused for its [`Batch::deadline`].
    async fn execute(&self, batch: Batch) -> Result<Executed, ExecuteError>;

    /// Begins to read all facts at one point, at least as new as everything
    /// acknowledged before. A backend without it is never ready.
    async fn dump(&self) -> Result<Box<dyn Dump>, QueryError> {
        Err(QueryError::Unavailable)
    }

    /// Brings the schema to the last of these migrations. Numbered from 1
    /// without holes; those applied before are checked to be the same text.
    /// Applied migrations beyond the list are tolerated, so that an older
    /// program still starts. Several programs may call it at once.
    async fn migrate(&self, migrations: &[Migration]) -> Result<(), MigrateError> {
        migrations::bring_up_to_date(self, None, migrations).await
    }

    /// Like [`migrate`](Self::migrate), for the separately numbered migrations of one module.
    async fn migrate_module(
        &self,
        module: &str,
        migrations: &[Migration],
    ) -> Result<(), MigrateError> {
        migrations::bring_up_to_date(self, Some(module), migrations).await
    }

    /// Waits until a batch that names `topic` has committed after the cursor, or for `timeout`.
    /// Returns the cursor for the next call, which is `after` on a timeout.
    ///
    /// This is a hint: wake-ups may be spurious or missed, so the caller reads after every
    /// return. A backend that cannot watch waits for the timeout.
    async fn watch(&self, _topic: &str, after: WatchCursor, timeout: Duration) -> WatchCursor {
        tokio::time::sleep(timeout).await;
        after
    }
}

/// A position among committed batches, valid on every replica. The default is before all of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct WatchCursor(pub u64);

/// One parameterised statement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Statement {
    /// Portable SQL with `$1`, `$2` … for parameters.
    pub sql: String,
    /// The parameters, in order.
    pub params: Vec<Value>,
    /// What must hold for the batch to commit.
    pub guard: Option<Guard>,
}

/// What the outcome of a statement must be.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Guard {
    /// Exactly this many rows returned (by `SELECT` or `RETURNING`), or else changed.
    Rows(u64),
    /// At least this many.
    AtLeast(u64),
    /// Rows with this [digest](Rows::digest), or any rows for `None`. The statement's result is one row with
    /// the digest.
    Digest(Option<i64>),
}

/// Statements that commit together.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch {
    /// The same in every retry.
    pub id: RequestId,
    /// In order. At most [`limits::MAX_STATEMENTS`](crate::limits::MAX_STATEMENTS).
    pub statements: Vec<Statement>,
    /// A step of the schema instead of statements: the only way to change it.
    /// Made by [`Migration::into_batch`]; idempotent by its number, so that the
    /// id is not remembered.
    pub migration: Option<Migration>,
    /// The module that `migration` belongs to; `None` for the base schema.
    pub module: Option<String>,
    /// The topics whose watchers wake when the batch commits. See [`Metadata::watch`].
    pub topics: Vec<String>,
    /// The time on the database's clock after which the batch does not run. A migration ignores it.
    ///
    /// A database keeps these rules, so that no batch runs twice at any rate or with any clock:
    ///
    /// 1. If it remembers the id, it returns the first result, whatever the deadline is.
    /// 2. Otherwise it applies [`check_deadline`], and does not remember that refusal.
    /// 3. It keeps an id for [`BATCH_RETENTION`](crate::limits::BATCH_RETENTION) after the deadline.
    /// 4. Its clock never returns to the deadline of a forgotten id, even if the machine's clock does.
    ///
    /// The sender's clock need not agree: a refusal tells the database's time. The sender may then set a new
    /// deadline under the same id, but only if no earlier attempt can have run.
    ///
    /// A batch without a deadline is never refused for it. Its id is kept as if the deadline were
    /// [`BATCH_LIFETIME`](crate::limits::BATCH_LIFETIME) after it ran.
    ///
    /// The field is not serialized, because 1.1.0 reads the encoding of a batch: send it beside the batch.
    #[serde(skip)]
    pub deadline: Option<Timestamp>,
}

/// Refuses a deadline that is before `now`, the database's time, or more than [`MAX_BATCH_LIFETIME`] after it.
pub fn check_deadline(deadline: Timestamp, now: Timestamp) -> Result<(), ExecuteError> {
    if (now..=now.plus(MAX_BATCH_LIFETIME)).contains(&deadline) {
        return Ok(());
    }
    let effect = Effect::None;
    Err(ExecuteError::Deadline { now, effect })
}

/// What a statement returned.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rows {
    /// The rows of a `SELECT`, in its order, or of `RETURNING`, in ascending
    /// order of their values.
    pub rows: Vec<Vec<Value>>,
    /// How many rows a writing statement changed.
    pub changed: u64,
}

/// A committed batch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Executed {
    /// Shows the batch to whoever reads at it.
    pub token: Token,
    /// One result per statement.
    pub results: Vec<Rows>,
}

/// One step of the schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Migration {
    /// Its number, from 1.
    pub number: u32,
    /// What it is for, in a few words.
    pub name: String,
    /// Statements separated by semicolons. Never edited after release.
    pub sql: String,
}

/// One step of a module's schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModuleMigration {
    /// The module's name.
    pub module: String,
    /// The step, numbered within the module.
    pub migration: Migration,
}

/// Why a query failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum QueryError {
    /// No replica could prove that it is fresh enough.
    #[error("query metadata: no replica is fresh enough; try again")]
    Unavailable,
    /// The statement is not one readable `SELECT`, or uses what is not portable.
    #[error("query metadata: {message}")]
    BadStatement {
        /// What the database said.
        message: String,
    },
    /// More rows than a read returns.
    #[error(
        "query metadata: more than {} rows; read in pages",
        crate::limits::MAX_ROWS
    )]
    TooManyRows,
}

/// Why a batch did not commit.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum ExecuteError {
    /// A guard did not hold.
    #[error("statement {statement} of the batch: its guard failed on a count of {found} rows")]
    Guard {
        /// The index of the statement.
        statement: usize,
        /// The rows there were.
        found: u64,
    },
    /// A constraint did not hold.
    #[error("statement {statement} of the batch: {kind} on {what}")]
    Constraint {
        /// The index of the statement.
        statement: usize,
        /// Which kind.
        kind: Constraint,
        /// The columns or constraint that the database names.
        what: String,
    },
    /// A statement that the database refuses, or that is not deterministic.
    #[error("statement {statement} of the batch: {message}")]
    BadStatement {
        /// The index of the statement.
        statement: usize,
        /// What the database said.
        message: String,
    },
    /// More statements or bytes than a batch may have.
    #[error("the batch is too large")]
    TooLarge,
    /// No leader was reached before anything was sent.
    #[error("commit metadata: no leader was found; try again")]
    NoLeader,
    /// The leader was lost while it worked.
    #[error(
        "commit metadata: the leader was lost, the write may have happened; retry with the same id"
    )]
    Interrupted,
    /// The disk is nearly full: only reads are served.
    #[error("commit metadata: the storage is full; free disk space or add nodes")]
    Full,
    /// The [deadline](Batch::deadline) has passed or is too far ahead, so this attempt did not run.
    #[error("commit metadata: the write missed its deadline{}", advice(.effect))]
    Deadline {
        /// The time on the database's clock.
        now: Timestamp,
        /// The effect of earlier attempts. A database cannot know it: see [`ExecuteError::after_unknown`].
        effect: Effect,
    },
}

fn advice(effect: &Effect) -> &'static str {
    match effect {
        Effect::None => "; try again",
        Effect::Unknown => ", and an earlier attempt may have happened",
    }
}

impl ExecuteError {
    /// Whether the batch may have been applied.
    pub fn effect(&self) -> Effect {
        match self {
            Self::Interrupted => Effect::Unknown,
            Self::Deadline { effect, .. } => *effect,
            _ => Effect::None,
        }
    }

    /// Returns the error to report if an earlier attempt may have been applied. Whatever repeats a batch must
    /// call this.
    #[must_use]
    pub fn after_unknown(self) -> Self {
        match self {
            Self::Deadline { now, .. } => Self::Deadline {
                now,
                effect: Effect::Unknown,
            },
            _ if self.is_answer() => self,
            _ => Self::Interrupted,
        }
    }

    /// Whether it is the group's answer to the batch, whatever became of earlier attempts.
    pub fn is_answer(&self) -> bool {
        matches!(
            self,
            Self::Guard { .. } | Self::Constraint { .. } | Self::BadStatement { .. }
        )
    }

    /// How to go on with the same batch.
    pub fn retry(&self) -> Retry {
        match self {
            Self::NoLeader | Self::Interrupted => Retry::After(Duration::from_millis(100)),
            _ => Retry::Never,
        }
    }
}

/// A kind of constraint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Constraint {
    /// `UNIQUE` or `PRIMARY KEY`.
    Unique,
    /// `REFERENCES`.
    ForeignKey,
    /// `NOT NULL`.
    NotNull,
    /// `CHECK`.
    Check,
}

impl std::fmt::Display for Constraint {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Unique => "a unique constraint",
            Self::ForeignKey => "a foreign key",
            Self::NotNull => "a missing value",
            Self::Check => "a check",
        })
    }
}

/// Why the schema could not be brought up to date.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MigrateError {
    /// A released migration has another text than when it was applied.
    #[error("migration {number} differs from the one that was applied")]
    Changed {
        /// Which.
        number: u32,
    },
    /// A step failed.
    #[error("migration {number}")]
    Failed {
        /// Which.
        number: u32,
        /// Why.
        #[source]
        source: ExecuteError,
    },
    /// The state of the schema could not be read.
    #[error("read which migrations were applied")]
    Read(#[from] QueryError),
}

impl Batch {
    /// A batch of statements.
    pub fn new(id: RequestId, statements: Vec<Statement>) -> Self {
        Self {
            id,
            statements,
            migration: None,
            module: None,
            topics: Vec::new(),
            deadline: None,
        }
    }

    /// Sets the [deadline](Self::deadline).
    #[must_use]
    pub fn with_deadline(mut self, deadline: Timestamp) -> Self {
        self.deadline = Some(deadline);
        self
    }

    /// Adds topics, skipping duplicates. A batch may have [`MAX_TOPICS`].
    #[must_use]
    pub fn with_topics(mut self, topics: impl IntoIterator<Item: Into<String>>) -> Self {
        self.topics.extend(topics.into_iter().map(Into::into));
        self.topics.sort_unstable();
        self.topics.dedup();
        self
    }

    /// Checks the topics and the module name, and that a migration comes without statements.
    pub fn validate(&self) -> Result<(), ExecuteError> {
        let is_name = |name: &str| {
            let allowed =
                |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'-' | b'.' | b'/');
            (1..=MAX_MODULE_BYTES).contains(&name.len()) && name.bytes().all(allowed)
        };
        let message = if self.migration.is_some() && !self.statements.is_empty() {
            "a migration is a batch of its own".to_owned()
        } else if self.module.is_some() && self.migration.is_none() {
            "only a migration belongs to a module".to_owned()
        } else if self.module.as_deref().is_some_and(|name| !is_name(name)) {
            format!("a module name has 1 to {MAX_MODULE_BYTES} characters of a-z, 0-9 and _-./")
        } else if self.topics.len() > MAX_TOPICS {
            format!("a batch names at most {MAX_TOPICS} topics")
        } else if self
            .topics
            .iter()
            .any(|topic| topic.len() > MAX_TOPIC_BYTES)
        {
            format!("a topic has at most {MAX_TOPIC_BYTES} bytes")
        } else {
            return Ok(());
        };
        Err(ExecuteError::BadStatement {
            statement: 0,
            message,
        })
    }
}

impl Statement {
    /// A statement without a guard.
    pub fn new(sql: impl Into<String>, params: impl IntoIterator<Item = Value>) -> Self {
        Self {
            sql: sql.into(),
            params: params.into_iter().collect(),
            guard: None,
        }
    }

    /// Returns whether its guard is a [`Guard::Digest`].
    pub fn is_digested(&self) -> bool {
        matches!(self.guard, Some(Guard::Digest(_)))
    }

    /// The same statement with a guard.
    #[must_use]
    pub fn guarded(mut self, guard: Guard) -> Self {
        self.guard = Some(guard);
        self
    }
}

impl Guard {
    /// Returns the result of a statement with these rows, or their count if the guard fails.
    pub fn check(self, mut result: Rows) -> Result<Rows, u64> {
        let count = match result.rows.len() {
            0 => result.changed,
            returned => returned as u64,
        };
        let holds = match self {
            Self::Rows(expected) => count == expected,
            Self::AtLeast(least) => count >= least,
            Self::Digest(expected) => {
                let digest = result.digest();
                result.rows = vec![vec![digest.into()]];
                expected.is_none_or(|expected| expected == digest)
            }
        };
        holds.then_some(result).ok_or(count)
    }
}

impl Rows {
    /// Returns a hash of the rows that does not depend on their order. Log entries hold it, so it never changes.
    pub fn digest(&self) -> i64 {
        let mut rows = Vec::from_iter(&self.rows);
        rows.sort_unstable();
        let bytes = postcard::to_vec(&rows).expect("postcard can write every value");
        let mut digest = [0; 8];
        digest.copy_from_slice(&blake3::hash(&bytes).as_bytes()[..8]);
        i64::from_le_bytes(digest)
    }
}
