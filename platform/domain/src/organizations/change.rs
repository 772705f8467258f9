use platform_db::{Batch, Db, DbError, Guard, Statement};
use storage_node_api::metadata::ExecuteError;

use crate::audit::Event;
use crate::organizations::OrganizationError;

/// The end of the message with which the replicated database refuses a batch that needs too much work.
const WORK_EXCEEDED: &str = "takes too long";

/// A batch whose guards each have their own error.
#[derive(Debug)]
pub(crate) struct Change<E = OrganizationError> {
    pub(crate) batch: Batch,
    refusals: Vec<(usize, E)>,
}

impl<E: From<DbError>> Change<E> {
    pub(crate) fn new() -> Self {
        Self {
            batch: Batch::new(),
            refusals: Vec::new(),
        }
    }

    /// Adds a statement with a guard, and the error for a failure of that guard or of a constraint.
    pub(crate) fn guard(&mut self, statement: Statement, refusal: E) {
        self.refusals.push((self.batch.push(statement), refusal));
    }

    /// Adds a statement that must return or change a row.
    pub(crate) fn require(&mut self, statement: Statement, refusal: E) {
        self.guard(statement.guarded(Guard::AtLeast(1)), refusal);
    }

    /// Adds a query that must return no row.
    pub(crate) fn forbid(&mut self, statement: Statement, refusal: E) {
        self.guard(statement.guarded(Guard::Rows(0)), refusal);
    }

    /// Commits the batch together with its audit events.
    pub(crate) async fn execute(
        mut self,
        db: &Db,
        events: impl IntoIterator<Item = Event>,
    ) -> Result<(), E> {
        let events = events.into_iter().map(|event| event.statement(db));
        self.batch.extend(events);
        let Err(error) = db.execute(self.batch).await else {
            return Ok(());
        };
        let constraint = error.failed_constraint().map(|(index, _)| index);
        let failed = error.failed_guard().or(constraint);
        let mut refusals = self.refusals.into_iter();
        let refusal = refusals.find(|(index, _)| Some(*index) == failed);
        Err(refusal.map_or_else(|| error.into(), |(_, refusal)| refusal))
    }
}

impl Change {
    /// Commits the batch together with its audit event, and names an excess of work.
    pub(crate) async fn commit(self, db: &Db, event: Event) -> Result<(), OrganizationError> {
        self.execute(db, [event])
            .await
            .map_err(|error| match &error {
                OrganizationError::Db(DbError::Execute(ExecuteError::BadStatement {
                    message,
                    ..
                })) if message.ends_with(WORK_EXCEEDED) => OrganizationError::TooLarge,
                _ => error,
            })
    }
}
