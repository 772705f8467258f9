use serde::de::DeserializeOwned;
use storage_node_api::metadata::{Rows, Statement};

use crate::DbError;
use crate::decode::{at_most_one, decode_rows, exactly_one};

/// Statements that commit together or not at all.
#[derive(Clone, Debug, Default)]
pub struct Batch {
    pub(crate) statements: Vec<Statement>,
    pub(crate) topics: Vec<String>,
}

impl Batch {
    /// Creates an empty batch.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a statement and returns its index, by which results and errors refer to it.
    pub fn push(&mut self, statement: Statement) -> usize {
        self.statements.push(statement);
        self.statements.len() - 1
    }

    /// Wakes the watchers of `topic` when the batch commits.
    pub fn notify(&mut self, topic: &str) {
        if !self.topics.iter().any(|known| known == topic) {
            self.topics.push(topic.to_owned());
        }
    }

    /// Adds the statements and topics of another batch.
    pub fn append(&mut self, other: Self) {
        self.statements.extend(other.statements);
        other.topics.iter().for_each(|topic| self.notify(topic));
    }

    /// Returns its statements without its topics, whose watchers then wait for their next poll.
    pub fn into_statements(self) -> Vec<Statement> {
        self.statements
    }

    /// Returns the number of statements.
    pub fn len(&self) -> usize {
        self.statements.len()
    }

    /// Returns whether there are no statements.
    pub fn is_empty(&self) -> bool {
        self.statements.is_empty()
    }
}

impl Extend<Statement> for Batch {
    fn extend<I: IntoIterator<Item = Statement>>(&mut self, statements: I) {
        self.statements.extend(statements);
    }
}

impl From<Vec<Statement>> for Batch {
    fn from(statements: Vec<Statement>) -> Self {
        Self {
            statements,
            topics: Vec::new(),
        }
    }
}

impl From<Statement> for Batch {
    fn from(statement: Statement) -> Self {
        vec![statement].into()
    }
}

/// The results of a committed batch. Methods take the index that [`Batch::push`] returned, and panic
/// if the batch had no such statement.
#[derive(Debug)]
pub struct BatchResults {
    pub(crate) sql: Vec<String>,
    pub(crate) results: Vec<Rows>,
}

impl BatchResults {
    /// Returns how many rows a statement inserted, updated or deleted.
    pub fn changed(&self, index: usize) -> u64 {
        self.results[index].changed
    }

    /// Decodes the rows of a `SELECT` or `RETURNING`.
    pub fn all<T: DeserializeOwned>(&self, index: usize) -> Result<Vec<T>, DbError> {
        decode_rows(&self.sql[index], self.results[index].rows.clone())
    }

    /// Decodes the row of a statement that returns at most one.
    pub fn optional<T: DeserializeOwned>(&self, index: usize) -> Result<Option<T>, DbError> {
        at_most_one(self.all(index)?)
    }

    /// Decodes the row of a statement that returns exactly one.
    pub fn one<T: DeserializeOwned>(&self, index: usize) -> Result<T, DbError> {
        exactly_one(self.all(index)?)
    }
}
