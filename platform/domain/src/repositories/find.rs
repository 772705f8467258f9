//! Looking up one repository. Reveal nothing of it before [`authorize`](crate::authorize) has granted
//! access.

use platform_db::{DbError, SqlBuilder, Statement, sql};
use storage_node_api::{ReadPoint, RepositoryId};

use crate::accounts::{NAMED_OWNER, USER_IS_LISTED, is_plain};
use crate::permissions::{Rights, Subject};
use crate::repositories::redirect::NAMED;
use crate::repositories::removed::select_removed;
use crate::repositories::repository::{Row, State, read_row, select_rows};
use crate::repositories::{Repositories, Repository};
use crate::{AccountId, RepositoryKey, Viewer};

impl Repositories {
    /// Finds a repository by its present or a former address, in any case, with the grant of a
    /// viewer (or another [`Subject`]). Only site administrators find one of a disabled user.
    pub async fn find_as<'a>(
        &self,
        subject: impl Into<Subject<'a>>,
        owner: &str,
        name: &str,
    ) -> Result<Option<Repository>, DbError> {
        if !is_plain(owner) || !is_plain(name) {
            return Ok(None);
        }
        let subject = subject.into();
        let condition =
            format!("WHERE r.id = (SELECT {NAMED} FROM users o WHERE o.id = {NAMED_OWNER}) AND");
        let [owner, name] = [owner, name].map(str::to_ascii_lowercase);
        let query = select_rows(subject)
            .push(sql!(condition, owner, name))
            .push(owner_is_listed(subject))
            .build();
        Ok(active(self.rows(query).await?))
    }

    /// Like [`find_as`](Self::find_as) without a grant: teams and collaborators get no access to
    /// the result. Requests use `find_as`.
    #[boxed::future]
    pub async fn find(&self, owner: &str, name: &str) -> Result<Option<Repository>, DbError> {
        self.find_as(Subject::Nobody, owner, name).await
    }

    /// Finds a repository by id, with the grant of a viewer (or another [`Subject`]).
    pub async fn by_key_as<'a>(
        &self,
        subject: impl Into<Subject<'a>>,
        key: RepositoryKey,
    ) -> Result<Option<Repository>, DbError> {
        let rows = self.rows_by_key(subject.into(), key, ReadPoint::Linearizable);
        Ok(active(rows.await?))
    }

    /// Like [`by_key_as`](Self::by_key_as) without a grant, for jobs.
    #[boxed::future]
    pub async fn by_key(&self, key: RepositoryKey) -> Result<Option<Repository>, DbError> {
        self.by_key_as(Subject::Nobody, key).await
    }

    /// Reads a repository again for a request that already has it. That includes the hidden one to
    /// which the request adds the first commit.
    #[boxed::future]
    pub(crate) async fn by_key_at(
        &self,
        subject: Subject<'_>,
        key: RepositoryKey,
        point: ReadPoint,
    ) -> Result<Option<Repository>, DbError> {
        let row = self.rows_by_key(subject, key, point).await?.pop();
        let row = row.filter(|row| matches!(row.state, State::Active | State::Importing));
        Ok(row.map(|row| row.repository))
    }

    #[boxed::future]
    async fn rows_by_key(
        &self,
        subject: Subject<'_>,
        key: RepositoryKey,
        point: ReadPoint,
    ) -> Result<Vec<Row>, DbError> {
        let Statement { sql, params, .. } = select_rows(subject)
            .push(sql!("WHERE r.id = $1", key))
            .build();
        let mut rows = self.db.query_at(point, &sql, params).await?;
        rows.iter_mut().map(read_row).collect()
    }

    /// Returns a repository that was looked up before its viewer was known, with that viewer's
    /// grant. It reads again only if the viewer has an account whose grant is missing and matters.
    #[boxed::future]
    pub async fn with_grant(
        &self,
        viewer: &Viewer,
        found: Option<Repository>,
    ) -> Result<Option<Repository>, DbError> {
        match (viewer.user(), &found) {
            (Some(user), Some(row))
                if !row.grant.is_of(user.id) && row.rights_of(user) != Rights::ALL =>
            {
                self.by_key_as(viewer, row.key).await
            }
            _ => Ok(found),
        }
    }

    /// Finds the repository with this id in the storage tier, in any state, also if it was removed.
    #[boxed::future]
    pub async fn by_storage(&self, id: RepositoryId) -> Result<Option<Repository>, DbError> {
        let (live, removed) = ("WHERE r.storage = $1", "AND r.storage = $1");
        self.first_row([
            (select_rows(Subject::Nobody), sql!(live, id.to_string())),
            (
                select_removed(Subject::Nobody),
                sql!(removed, id.to_string()),
            ),
        ])
        .await
    }

    /// Runs queries, each completed by its condition, until one finds a repository.
    pub(super) async fn first_row(
        &self,
        queries: [(SqlBuilder, Statement); 2],
    ) -> Result<Option<Repository>, DbError> {
        for (mut query, condition) in queries {
            if let Some(row) = self.rows(query.push(condition).build()).await?.pop() {
                return Ok(Some(row.repository));
            }
        }
        Ok(None)
    }

    /// Finds the row that has a name now, in any state.
    pub(super) async fn row(&self, owner: AccountId, name: &str) -> Result<Option<Row>, DbError> {
        let condition = "WHERE r.owner_id = $1 AND r.name_key = $2";
        let query = select_rows(Subject::Nobody)
            .push(sql!(condition, owner, name.to_ascii_lowercase()))
            .build();
        Ok(self.rows(query).await?.pop())
    }

    #[boxed::future]
    pub(super) async fn rows(&self, query: Statement) -> Result<Vec<Row>, DbError> {
        let mut rows = self.db.query(&query.sql, query.params).await?;
        rows.iter_mut().map(read_row).collect()
    }
}

/// Returns the condition that the owner `u` is not disabled, or the subject is a site administrator.
fn owner_is_listed(subject: Subject<'_>) -> Statement {
    let Subject::Account(account) = subject else {
        return sql!(USER_IS_LISTED);
    };
    let is_admin = "EXISTS (SELECT 1 FROM users v WHERE v.id = $1 AND v.is_admin = 1)";
    sql!(format!("({USER_IS_LISTED} OR {is_admin})"), account)
}

fn active(mut rows: Vec<Row>) -> Option<Repository> {
    let row = rows.pop().filter(|row| row.state == State::Active);
    row.map(|row| row.repository)
}
