//! Stars and watches.

use std::collections::HashMap;

use platform_db::{DbError, SqlBuilder, Statement, sql};
use runtime::Timestamp;
use serde_json::json;

use crate::ObjectChanged;
use crate::accounts::{Owner, USER_IS_LISTED};
use crate::organizations::Change;
use crate::permissions::visible_repositories;
use crate::social::{Social, SocialError, exists, is_blocked};
use crate::{AccountId, Page, Repository, RepositoryKey, Slice, Viewer};

/// A user's mark on a repository.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    /// The user has starred it.
    Star,
    /// The user follows its activity.
    Watch,
}

impl Mark {
    pub(super) const ALL: [Self; 2] = [Self::Star, Self::Watch];

    pub(super) fn table(self) -> &'static str {
        match self {
            Self::Star => "stars",
            Self::Watch => "watches",
        }
    }

    fn count_column(self) -> &'static str {
        match self {
            Self::Star => "star_count",
            Self::Watch => "watcher_count",
        }
    }

    /// Returns the statements that add the mark unless it exists.
    pub(super) fn add(
        self,
        account: AccountId,
        repository: RepositoryKey,
        now: Timestamp,
    ) -> Vec<Statement> {
        let (table, count) = (self.table(), self.count_column());
        let is_new = format!(
            "NOT EXISTS (SELECT 1 FROM {table} WHERE account_id = $1 AND repository_id = $2)"
        );
        let mut counts = vec![format!(
            "UPDATE repositories SET {count} = {count} + 1 WHERE id = $2 AND {is_new}"
        )];
        if self == Self::Star {
            counts.push(format!(
                "UPDATE users SET starred_count = starred_count + 1 WHERE id = $1 AND {is_new}"
            ));
        }
        let insert = format!(
            "INSERT INTO {table} (account_id, repository_id, created) VALUES ($1, $2, $3) \
             ON CONFLICT DO NOTHING"
        );
        let counts = counts
            .into_iter()
            .map(|text| sql!(text, account, repository));
        counts
            .chain([sql!(insert, account, repository, now)])
            .collect()
    }

    /// Returns the statements that remove the marks of the account `$1` whose `repository_id` meets
    /// a condition, which may use `$2`.
    pub(super) fn remove(self, condition: &str, account: AccountId, second: i64) -> Vec<Statement> {
        let (table, count) = (self.table(), self.count_column());
        let rows = format!("FROM {table} WHERE account_id = $1 AND repository_id {condition}");
        let mut texts = vec![format!(
            "UPDATE repositories SET {count} = {count} - 1 WHERE id IN (SELECT repository_id {rows})"
        )];
        if self == Self::Star {
            texts.push(format!(
                "UPDATE users SET starred_count = starred_count - (SELECT count(*) {rows}) WHERE id = $1"
            ));
        }
        texts.push(format!("DELETE {rows}"));
        texts
            .into_iter()
            .map(|text| sql!(text, account, second))
            .collect()
    }
}

impl Social {
    /// Adds or removes a user's mark. Repeating it has no effect.
    #[boxed::future]
    pub async fn set_mark(
        &self,
        mark: Mark,
        account: AccountId,
        repository: &Repository,
        is_set: bool,
    ) -> Result<(), SocialError> {
        let key = repository.key;
        let mut change = Change::new();
        let is_active = sql!(
            "SELECT id FROM repositories WHERE id = $1 AND state = 'active'",
            key
        );
        change.require(is_active, SocialError::NotFound);
        if mark == Mark::Star {
            let is_starred = sql!(
                "SELECT 1 FROM stars WHERE account_id = $1 AND repository_id = $2",
                account,
                key
            );
            ObjectChanged::new(
                "star",
                if is_set { "created" } else { "deleted" },
                json!({}),
            )
            .of(repository)
            .if_exists(!is_set, is_starred)
            .add_to(&self.db, &mut change.batch)?;
        }
        if is_set {
            change.require(exists(account), SocialError::NotFound);
            change.forbid(
                is_blocked(repository.owner.id, account),
                SocialError::Blocked,
            );
            change.batch.extend(mark.add(account, key, self.db.now()));
        } else {
            change.batch.extend(mark.remove("= $2", account, key.0));
        }
        change.execute(&self.db, []).await
    }

    /// Returns a user's marks on a repository, with the times at which they were set.
    #[boxed::future]
    pub async fn marks(
        &self,
        account: AccountId,
        repository: RepositoryKey,
    ) -> Result<Vec<(Mark, Timestamp)>, DbError> {
        let query = sql!(
            "SELECT (SELECT created FROM stars WHERE account_id = $1 AND repository_id = $2) AS starred, \
             (SELECT created FROM watches WHERE account_id = $1 AND repository_id = $2) AS watched",
            account,
            repository
        );
        let (starred, watched): (Option<u64>, Option<u64>) = self.db.fetch_one(query).await?;
        let marks = Mark::ALL.into_iter().zip([starred, watched]);
        Ok(marks
            .filter_map(|(mark, time)| Some((mark, Timestamp(time?))))
            .collect())
    }

    /// Returns when any of these accounts marked any of these repositories.
    #[boxed::future]
    pub async fn mark_times(
        &self,
        mark: Mark,
        accounts: &[AccountId],
        repositories: &[RepositoryKey],
    ) -> Result<HashMap<(AccountId, RepositoryKey), Timestamp>, DbError> {
        let select = format!(
            "SELECT account_id, repository_id, created FROM {}",
            mark.table()
        );
        let query = SqlBuilder::new(sql!(select))
            .push_in("WHERE account_id", accounts)
            .push_in("AND repository_id", repositories)
            .build();
        let rows: Vec<(AccountId, RepositoryKey, u64)> = self.db.fetch_all(query).await?;
        let entry = |(account, repository, time)| ((account, repository), Timestamp(time));
        Ok(rows.into_iter().map(entry).collect())
    }

    /// Lists the users who have marked a repository.
    #[boxed::future]
    pub async fn marked_by(
        &self,
        viewer: &Viewer,
        mark: Mark,
        repository: RepositoryKey,
        slice: Slice,
    ) -> Result<Page<Owner>, DbError> {
        let ids = format!(
            "SELECT account_id FROM {} WHERE repository_id = $1",
            mark.table()
        );
        self.accounts(viewer, sql!(ids, repository), slice).await
    }

    /// Lists the repositories that a user has marked, the latest first.
    #[boxed::future]
    pub async fn marked(
        &self,
        viewer: &Viewer,
        mark: Mark,
        account: AccountId,
        slice: Slice,
    ) -> Result<Page<Repository>, DbError> {
        let select = format!(
            "SELECT r.id FROM {} m JOIN repositories r ON r.id = m.repository_id \
             JOIN users u ON u.id = r.owner_id \
             WHERE m.account_id = $1 AND r.state || '' = 'active' AND {USER_IS_LISTED} AND",
            mark.table()
        );
        let query = SqlBuilder::new(sql!(select, account))
            .push(visible_repositories(viewer))
            .push(sql!("ORDER BY m.created DESC, r.id"))
            .build();
        let keys: Page<RepositoryKey> = self.db.fetch_page(query, slice).await?;
        let mut items = self.repositories.visible(viewer, &keys.items).await?;
        items.sort_by_key(|item| keys.items.iter().position(|key| *key == item.key));
        let total = keys.total;
        Ok(Page { items, total })
    }
}
