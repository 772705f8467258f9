//! Reading a text of many rows in pages, to find those that SQL cannot select.

use storage_node_api::metadata::{Statement, Value};

use crate::{Batch, Db, DbError, ToValue};

/// The number of ids that one query lists.
const IDS_PER_QUERY: i64 = 5000;

/// Describes how to read and remove some rows. In `texts` and `removal`, `{ids}` stands for a list of their ids.
#[derive(Clone, Copy, Debug)]
pub struct RowScan {
    /// Selects an integer named `id` for each row to examine. It has one parameter, such as a repository.
    pub candidates: &'static str,
    /// Selects the id and a text that is never null.
    pub texts: &'static str,
    /// The statements that delete or blank rows. Afterwards the rows must no longer be found.
    pub removal: &'static [&'static str],
    /// The number of texts that one query reads.
    pub rows_per_query: usize,
}

impl RowScan {
    /// A value of `rows_per_query` for texts such as a commit id.
    pub const SHORT_TEXTS: usize = 200;
    /// A value of `rows_per_query` for texts that may nearly fill a batch.
    pub const LONG_TEXTS: usize = 8;

    /// Starts a scan with the parameter of `candidates`.
    pub fn start(&self, parameter: &dyn ToValue) -> ScanCursor {
        ScanCursor {
            scan: *self,
            parameter: parameter.to_value(),
            unread: Vec::new(),
            after: Some(i64::MIN),
        }
    }

    /// Returns the statements of `removal` for some rows, of which there must be at least one.
    pub fn remove(&self, ids: &[i64]) -> Batch {
        let statements = self.removal.iter().map(|sql| Self::with_ids(sql, ids));
        Batch::from(Vec::from_iter(statements))
    }

    /// Puts a list of ids in the place of each `{ids}`.
    pub fn with_ids(sql: &str, ids: &[i64]) -> Statement {
        let list = Vec::from_iter(ids.iter().map(i64::to_string)).join(", ");
        Statement::new(sql.replace("{ids}", &list), Vec::<Value>::new())
    }
}

/// The position of a [`RowScan`]. Rows may be changed or deleted between its steps.
#[derive(Debug)]
pub struct ScanCursor {
    scan: RowScan,
    parameter: Value,
    /// The listed ids whose texts are still to be read.
    unread: Vec<i64>,
    /// The last listed id, or `None` once all are listed.
    after: Option<i64>,
}

impl ScanCursor {
    /// Returns the next rows of `texts`, or `None` at the end.
    #[boxed::future]
    pub async fn next(&mut self, db: &Db) -> Result<Option<Vec<(i64, String)>>, DbError> {
        if let Some(after) = self.after.filter(|_| self.unread.is_empty()) {
            let page = format!(
                "SELECT id FROM ({}) AS candidates WHERE id > $2 ORDER BY id LIMIT $3",
                self.scan.candidates
            );
            let params = [
                self.parameter.clone(),
                after.to_value(),
                IDS_PER_QUERY.to_value(),
            ];
            self.unread = db.fetch_all(Statement::new(page, params)).await?;
            let is_full = self.unread.len() as i64 == IDS_PER_QUERY;
            self.after = self.unread.last().copied().filter(|_| is_full);
        }
        if self.unread.is_empty() {
            return Ok(None);
        }
        let rest = self.unread.len().saturating_sub(self.scan.rows_per_query);
        let select = RowScan::with_ids(self.scan.texts, &self.unread.split_off(rest));
        db.fetch_all(select).await.map(Some)
    }
}
