//! Former names of accounts, and their reservation.
//!
//! A former name is a row of `user_redirects`. It is reserved if its account is in `publishers`,
//! because other people's builds may still fetch code from it. Both rows outlive the account.
//!
//! `publishers` is filled lazily: from the modules' tables when a name is given up, claimed or listed,
//! and by a module for what its tables do not show, such as a package that it purges.

use std::sync::PoisonError;

use platform_db::{DbError, Guard, SqlBuilder, Statement, sql, text_enum};
use serde::Deserialize;

use crate::accounts::{Accounts, User, is_plain};
use crate::audit::Event;
use crate::search::contains;
use crate::{AccountId, Page, Slice};

/// An SQL expression for the id of the account that has, or else last had, the lower-case name `$1`.
/// The account may be deleted.
pub const NAMED_OWNER: &str = "COALESCE((SELECT id FROM users WHERE name_key = $1), \
     (SELECT user_id FROM user_redirects WHERE name_key = $1))";

/// The accounts that one statement records as publishers.
const PUBLISHERS_PER_BATCH: usize = 200;

const RESERVED: &str = "SELECT d.name_key AS name, \
     CASE WHEN u.is_deleted = 0 THEN u.name END AS account, \
     (SELECT count(*) FROM publishers p WHERE p.account_id = u.id AND p.kind = 'packages') AS has_packages, \
     (SELECT count(*) FROM publishers p WHERE p.account_id = u.id AND p.kind = 'actions') AS has_actions \
     FROM user_redirects d JOIN users u ON u.id = d.user_id \
     WHERE EXISTS (SELECT 1 FROM publishers p WHERE p.account_id = d.user_id)";

text_enum! {
    /// A kind of content that reserves its owner's former names.
    pub enum Published {
        /// Packages, and remote or virtual registries.
        Packages = "packages",
        /// Actions and reusable workflows.
        Actions = "actions",
    }
}

impl Published {
    /// Returns the statement that records the accounts whose ids a query selects as publishers.
    pub fn record(self, accounts: Statement) -> Statement {
        let insert =
            "INSERT INTO publishers (account_id, kind) SELECT id, $1 FROM users WHERE id IN";
        SqlBuilder::new(sql!(insert, self))
            .push_subquery(accounts)
            .push(sql!("ON CONFLICT (account_id, kind) DO NOTHING"))
            .build()
    }
}

/// A former name that no other account may take.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct ReservedName {
    /// The name in lower case.
    pub name: String,
    /// The account's present name; `None` if it was deleted.
    pub account: Option<String>,
    /// Whether the account has or had packages.
    pub has_packages: bool,
    /// Whether the account has or had actions.
    pub has_actions: bool,
}

impl Accounts {
    /// Registers an SQL condition under which the account `u` has published content, for all clones
    /// of this service.
    pub fn add_publisher_condition(&self, kind: Published, condition: &'static str) {
        let conditions = self.publisher_conditions.write();
        conditions
            .unwrap_or_else(PoisonError::into_inner)
            .push((kind, condition));
    }

    /// Records that content was served under an account's present or former name. Only the first call
    /// for an account writes.
    #[boxed::future]
    pub async fn record_publisher(&self, name: &str, kind: Published) -> Result<(), DbError> {
        let named = sql!(format!("u.id = {NAMED_OWNER}"), name.to_ascii_lowercase());
        self.record_matching(kind, named).await
    }

    /// Returns an account's present and former names in lower case.
    #[boxed::future]
    pub async fn all_names(&self, account: AccountId) -> Result<Vec<String>, DbError> {
        let query = "SELECT name_key FROM users WHERE id = $1 \
             UNION ALL SELECT name_key FROM user_redirects WHERE user_id = $1";
        self.db.fetch_all(sql!(query, account)).await
    }

    /// Brings the reservations of all former names up to date, for programs that load no modules.
    #[boxed::future]
    pub async fn refresh_reservations(&self) -> Result<(), DbError> {
        self.refresh_publishers(sql!("u.id IN (SELECT user_id FROM user_redirects)"))
            .await
    }

    /// Lists the reserved names that contain `text`, in alphabetical order.
    #[boxed::future]
    pub async fn reserved_names(
        &self,
        text: &str,
        slice: Slice,
    ) -> Result<Page<ReservedName>, DbError> {
        self.refresh_reservations().await?;
        let mut query = SqlBuilder::new(sql!(RESERVED));
        if !text.is_empty() {
            query.push(sql!("AND")).push(contains("d.name_key", text));
        }
        query.push(sql!("ORDER BY d.name_key"));
        self.db.fetch_page(query.build(), slice).await
    }

    /// Finds a reserved name, in any case.
    #[boxed::future]
    pub async fn reserved_name(&self, name: &str) -> Result<Option<ReservedName>, DbError> {
        if !self.refresh_reservation(name).await? {
            return Ok(None);
        }
        let query = sql!(
            format!("{RESERVED} AND d.name_key = $1"),
            name.to_ascii_lowercase()
        );
        self.db.fetch_optional(query).await
    }

    /// Frees a reserved name, which ends its redirect. Returns whether it was reserved.
    #[boxed::future]
    pub async fn free_name(&self, name: &str) -> Result<bool, DbError> {
        let Some(reserved) = self.reserved_name(name).await? else {
            return Ok(false);
        };
        let delete = sql!(
            "DELETE FROM user_redirects WHERE name_key = $1",
            reserved.name
        );
        let event = Event::new("reserved_name.free", &reserved.name)
            .detail("account", reserved.account.unwrap_or_default());
        let history = crate::name_history::keep_redirect(&reserved.name);
        let batch = vec![
            history,
            delete.guarded(Guard::Rows(1)),
            event.statement(&self.db),
        ];
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard().is_some() => Ok(false),
            result => result.map(|_| true),
        }
    }

    /// Brings the reservation of a name up to date, which `Change::claim_name` relies on. Returns
    /// whether it is a former name.
    #[boxed::future]
    pub(crate) async fn refresh_reservation(&self, name: &str) -> Result<bool, DbError> {
        if !is_plain(name) {
            return Ok(false);
        }
        let query = "SELECT user_id FROM user_redirects WHERE name_key = $1";
        let query = sql!(query, name.to_ascii_lowercase());
        let Some(account) = self.db.fetch_optional::<AccountId>(query).await? else {
            return Ok(false);
        };
        self.refresh_publishers(sql!("u.id = $1", account)).await?;
        Ok(true)
    }

    /// Returns the statements that reserve all names of an account that is being deleted if it is a
    /// publisher, and otherwise free them.
    #[boxed::future]
    pub(super) async fn retire_names(&self, user: &User) -> Result<[Statement; 2], DbError> {
        self.refresh_publishers(sql!("u.id = $1", user.id)).await?;
        let free = "DELETE FROM user_redirects WHERE user_id = $1 \
             AND NOT EXISTS (SELECT 1 FROM publishers WHERE account_id = $1)";
        Ok([remember_name(user.id, &user.name), sql!(free, user.id)])
    }

    /// Records the publishers among the accounts `u` that meet a condition.
    #[boxed::future]
    pub(super) async fn refresh_publishers(&self, accounts: Statement) -> Result<(), DbError> {
        let conditions = self
            .publisher_conditions
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .clone();
        for (kind, condition) in conditions {
            let both = SqlBuilder::new(accounts.clone())
                .push(sql!(format!("AND ({condition})")))
                .build();
            self.record_matching(kind, both).await?;
        }
        Ok(())
    }

    async fn record_matching(&self, kind: Published, accounts: Statement) -> Result<(), DbError> {
        let unrecorded = "SELECT u.id FROM users u WHERE NOT EXISTS \
             (SELECT 1 FROM publishers p WHERE p.account_id = u.id AND p.kind = $1) AND";
        let query = SqlBuilder::new(sql!(unrecorded, kind))
            .push(accounts)
            .push(sql!("LIMIT $1", PUBLISHERS_PER_BATCH))
            .build();
        loop {
            let ids: Vec<AccountId> = self.db.fetch_all(query.clone()).await?;
            if ids.is_empty() {
                return Ok(());
            }
            let ids = SqlBuilder::new(sql!("SELECT id FROM users"))
                .push_in("WHERE id", &ids)
                .build();
            self.db.execute(kind.record(ids)).await?;
        }
    }
}

/// Returns the statement that makes `name` a former name of an account.
pub(super) fn remember_name(account: AccountId, name: &str) -> Statement {
    let upsert = "INSERT INTO user_redirects (name_key, user_id) VALUES ($1, $2) \
         ON CONFLICT (name_key) DO UPDATE SET user_id = excluded.user_id";
    sql!(upsert, name.to_ascii_lowercase(), account)
}

/// Returns a query that has a row if a lower-case name is reserved for another account.
pub(super) fn is_reserved_for_other(name: &str, account: AccountId) -> Statement {
    sql!(
        format!("{RESERVED} AND d.name_key = $1 AND d.user_id <> $2"),
        name,
        account
    )
}
