//! Replaces accounts in a module's rows, such as placeholders with the users that they stand for.

use platform_db::{SqlBuilder, Statement, sql};

/// A mapping between accounts: a query with the columns `old_id` and `new_id`. An account is kept if
/// it has no row, or if `new_id` is `NULL`.
#[derive(Clone, Debug)]
pub struct AccountMapping(pub Statement);

impl AccountMapping {
    /// Returns an expression for the replacement of the account in a qualified column, or `NULL`.
    pub fn replacement(&self, column: &str) -> Statement {
        SqlBuilder::new(sql!("(SELECT m.new_id FROM"))
            .push_subquery(self.0.clone())
            .push(sql!(format!("AS m WHERE m.old_id = {column})")))
            .build()
    }

    /// Starts an update that replaces the accounts in a column of one of the caller's tables. Append
    /// conditions with `AND`.
    pub fn replace_in_column(&self, table: &str, column: &str) -> SqlBuilder {
        let account = self.replacement(&format!("{table}.{column}"));
        let mut update = SqlBuilder::new(sql!(format!("UPDATE {table} SET {column} =")));
        update.push(account.clone()).push(sql!("WHERE"));
        update.push(account).push(sql!("IS NOT NULL"));
        update
    }
}
