use platform_db::{DbError, SqlBuilder, Statement, sql};
use storage_node_api::{RepositoryId, Timestamp};

use crate::permissions::{Rights, Subject, authorize_as, chosen_repositories, granted_owners};
use crate::repositories::repository::{read_row, select_columns};
use crate::repositories::{Repositories, Repository};
use crate::tokens::{Level, TokenPermission};
use crate::{Access, AccountId, Action, Page, RepositoryKey, Slice, Viewer};

/// What repositories are called in table `removals`.
pub(super) const KIND: &str = "repository";

/// A repository that can be had back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemovedRepository {
    /// As it was.
    pub repository: Repository,
    /// When it was removed.
    pub removed: Timestamp,
    /// From when on it may be purged.
    pub until: Timestamp,
}

impl Repository {
    /// Decides whether the viewer may delete, restore or purge it.
    pub fn authorize_deletion(&self, viewer: &Viewer) -> Access {
        let needed = (Level::Write, TokenPermission::Deletion);
        authorize_as(viewer, Action::Own, Some(self.git_unit()), needed, self)
    }
}

impl RemovedRepository {
    /// Decides whether the viewer may restore or purge it. It is hidden from all but its owners.
    pub fn authorize(&self, viewer: &Viewer) -> Access {
        let rights = viewer.user().map(|user| self.repository.rights_of(user));
        match rights.is_some_and(|rights| rights.contains(Rights::OWN)) {
            true => self.repository.authorize_deletion(viewer),
            false => Access::Hidden,
        }
    }
}

const FROM: &str = "FROM removals m JOIN removed_repositories r ON r.id = m.thing \
     JOIN users u ON u.id = r.owner_id WHERE m.kind = 'repository'";

/// Returns a query for removed repositories `r` and their removals `m`, up to an `AND`.
pub(super) fn select_removed(subject: Subject<'_>) -> SqlBuilder {
    let mut query = select_columns("'active'", subject);
    query.push(sql!(format!(", m.removed, m.until {FROM}")));
    query
}

impl Repositories {
    /// Finds a removed repository that is not being purged, with the viewer's grant for
    /// [`RemovedRepository::authorize`].
    pub async fn removed_as<'a>(
        &self,
        subject: impl Into<Subject<'a>>,
        key: RepositoryKey,
    ) -> Result<Option<RemovedRepository>, DbError> {
        let condition = sql!("AND m.thing = $1 AND m.state = 'removed'", key);
        Ok(self.fetch_removed(subject.into(), condition).await?.pop())
    }

    /// Like [`removed_as`](Self::removed_as) without a grant.
    #[boxed::future]
    pub async fn removed(&self, key: RepositoryKey) -> Result<Option<RemovedRepository>, DbError> {
        self.removed_as(Subject::Nobody, key).await
    }

    /// Lists the removed repositories that the viewer owns, the most recently removed first. `owner`
    /// limits them to those of one account and of the organisations that it owns.
    #[boxed::future]
    pub async fn list_removed(
        &self,
        viewer: &Viewer,
        owner: Option<AccountId>,
        slice: Slice,
    ) -> Result<Page<RemovedRepository>, DbError> {
        let Some(someone) = viewer.signed_in() else {
            return Ok(Page {
                items: Vec::new(),
                total: 0,
            });
        };
        let mut condition = SqlBuilder::new(sql!("AND m.state = 'removed'"));
        if !someone.user.is_admin {
            let owned = granted_owners(someone.user.id, "r.owner_id", Rights::OWN);
            condition.push(sql!("AND")).push(owned);
        }
        if let Some(owner) = owner {
            let owned = granted_owners(owner, "r.owner_id", Rights::OWN);
            condition.push(sql!("AND")).push(owned);
        }
        if let Some(chosen) = chosen_repositories(viewer) {
            condition.push(sql!(format!("AND {chosen}")));
        }
        if someone.scopes.public_only() {
            condition.push(sql!("AND r.is_private = 0 AND u.visibility = 'public'"));
        }
        let count = SqlBuilder::new(sql!(format!("SELECT count(*) {FROM}")))
            .push(condition.build())
            .build();
        let order = "ORDER BY m.removed DESC, r.id LIMIT $1 OFFSET $2";
        condition.push(sql!(order, slice.limit, slice.offset));
        let items = self.fetch_removed(viewer.into(), condition.build());
        let (total, items) = tokio::try_join!(self.db.fetch_one(count), items)?;
        Ok(Page { items, total })
    }

    pub(super) async fn fetch_removed(
        &self,
        subject: Subject<'_>,
        condition: Statement,
    ) -> Result<Vec<RemovedRepository>, DbError> {
        let query = select_removed(subject).push(condition).build();
        let rows = self.db.query(&query.sql, query.params).await?;
        let read = |mut row: platform_db::Columns| {
            Ok(RemovedRepository {
                // A lock does not keep its owner from restoring or purging it.
                repository: Repository {
                    is_locked: false,
                    ..read_row(&mut row)?.repository
                },
                removed: row.time()?,
                until: row.time()?,
            })
        };
        rows.into_iter().map(read).collect()
    }

    /// The id in its group of a repository, removed or not. One query, so that
    /// one that moves between the tables is not missed.
    pub(super) async fn storage_of(
        &self,
        key: RepositoryKey,
    ) -> Result<Option<RepositoryId>, DbError> {
        let sql = "SELECT storage FROM repositories WHERE id = $1 \
                   UNION ALL SELECT storage FROM removed_repositories WHERE id = $1";
        let rows = self.db.query(sql, [key.into()]).await?;
        let mut row = rows.into_iter().next();
        row.as_mut()
            .map(|row| row.parsed(|text| text.parse().ok()))
            .transpose()
    }
}
