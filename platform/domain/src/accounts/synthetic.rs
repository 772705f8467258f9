//! Accounts that appear as authors but cannot sign in: bots, and placeholders for imported authors.
//!
//! As in the row of a deleted account, an unused key is `/{id}`, which is no valid name or address.

use platform_db::{SqlBuilder, Statement, sql};
use storage_node_api::Timestamp;

use crate::{AccountId, Accounts};

impl Accounts {
    /// Returns the statement that creates a bot, unless its id or name is taken.
    pub fn create_bot(id: AccountId, name: &str, full_name: &str, now: Timestamp) -> Statement {
        sql!(
            "INSERT INTO users (id, name, name_key, email, email_key, full_name, password, is_admin, \
             is_active, created, updated) VALUES ($1, $2, $3, '', $4, $5, '', 0, 0, $6, $6) \
             ON CONFLICT DO NOTHING",
            id,
            name,
            name.to_ascii_lowercase(),
            format!("/{id}"),
            full_name,
            now
        )
    }

    /// Returns the statement that creates a placeholder for each `id` and `name` that a query selects.
    pub fn create_placeholders(authors: Statement, now: Timestamp) -> Statement {
        let insert = "INSERT INTO users (id, name, name_key, email, email_key, full_name, password, \
             is_admin, is_active, is_deleted, created, updated) \
             SELECT id, name, '/' || CAST(id AS TEXT), '', '/' || CAST(id AS TEXT), '', '', 0, 0, 1, \
             $1, $1 FROM";
        SqlBuilder::new(sql!(insert, now))
            .push_subquery(authors)
            .push(sql!("AS authors"))
            .build()
    }
}
