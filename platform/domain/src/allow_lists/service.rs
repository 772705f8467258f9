use std::net::IpAddr;
use std::sync::Arc;

use platform_db::{Db, DbError, sql};

use crate::accounts::Owner;
use crate::allow_lists::origin::Client;
use crate::allow_lists::{AllowList, AllowListError};
use crate::audit::Event;
use crate::limits::ALLOW_LISTS;
use crate::organizations::Change;
use crate::permissions::Rights;
use crate::{AccountId, Live, Viewer};

/// Reads, changes and applies allow lists. Cheap to clone.
#[derive(Clone, Debug)]
pub struct AllowLists {
    db: Db,
    cache: Live<Arc<Snapshot>>,
}

/// All lists of the site at one revision.
#[derive(Debug, Default)]
struct Snapshot {
    revision: i64,
    lists: Vec<(AccountId, AllowList)>,
}

impl AllowLists {
    pub(crate) fn new(db: Db) -> Self {
        Self {
            db,
            cache: Live::default(),
        }
    }

    /// Returns an owner's list.
    #[boxed::future]
    pub async fn get(&self, owner: AccountId) -> Result<AllowList, DbError> {
        let select = "SELECT networks FROM allow_lists WHERE organization_id = $1";
        match self.db.query(select, [owner.into()]).await?.pop() {
            Some(mut row) => row.parsed(AllowList::from_text),
            None => Ok(AllowList::default()),
        }
    }

    /// Replaces an organisation's list, which must admit the client that saves it.
    #[boxed::future]
    pub async fn set(
        &self,
        organization: &Owner,
        list: &AllowList,
        client: IpAddr,
    ) -> Result<(), AllowListError> {
        if !list.admits(client) {
            return Err(AllowListError::ExcludesClient(client.to_canonical()));
        }
        let id = organization.id;
        let old = self.get(id).await?;
        if old == *list {
            return Ok(());
        }
        let mut change = Change::<AllowListError>::new();
        let exists = sql!("SELECT id FROM organizations WHERE id = $1", id);
        change.require(exists, AllowListError::NotFound);
        change.batch.push(sql!(
            "DELETE FROM allow_lists WHERE organization_id = $1",
            id
        ));
        if !list.is_empty() {
            let insert = "INSERT INTO allow_lists (organization_id, networks) VALUES ($1, $2)";
            change.batch.push(sql!(insert, id, list.to_text()));
            let excess = "SELECT organization_id FROM allow_lists ORDER BY organization_id LIMIT 1 OFFSET $1";
            change.forbid(sql!(excess, ALLOW_LISTS), AllowListError::TooManyLists);
        }
        // It is random, so that no restored database repeats the revision of other lists.
        let revision = (self.db.runtime().random.u64() >> 1) | 1;
        change.batch.push(sql!(
            "INSERT INTO allow_list_revision (id, revision) VALUES (1, $1) \
             ON CONFLICT (id) DO UPDATE SET revision = excluded.revision",
            revision
        ));
        let event = Event::new("organization.update_ip_allow_list", &organization.name)
            .owner(id)
            .detail("enabled", !list.is_empty())
            .detail("added", list.without(&old).to_text())
            .detail("removed", old.without(list).to_text());
        change.execute(&self.db, [event]).await
    }

    /// Binds a viewer who was just authenticated to the client's address, which is unspecified if it is unknown.
    #[boxed::future]
    pub async fn locate(&self, mut viewer: Viewer, address: IpAddr) -> Result<Viewer, DbError> {
        let Some(revision) = viewer.origin().map(|it| it.revision) else {
            return Ok(viewer);
        };
        let snapshot = self.snapshot(revision).await?;
        let refusing = snapshot
            .lists
            .iter()
            .filter(|(_, list)| !list.admits(address));
        let mut client = Client {
            address: address.to_canonical(),
            refused_by: refusing.map(|(id, _)| *id).collect(),
            withheld_job: None,
        };
        // Features read a job's grant directly, so it must be empty.
        if let Viewer::SignedIn(someone) = &mut viewer
            && let Some(job) = &mut someone.user.job
            && client.refused_by.contains(&job.owner)
        {
            client.withheld_job = Some(*job);
            job.rights = Rights::NONE;
            (job.may_set_statuses, job.may_upload_findings) = (false, false);
        }
        if let Some(origin) = viewer.origin_mut() {
            origin.client = Some(Arc::new(client));
        }
        Ok(viewer)
    }

    /// Returns the lists at a revision or later, and without one the current lists.
    async fn snapshot(&self, revision: Option<i64>) -> Result<Arc<Snapshot>, DbError> {
        let cached = Arc::clone(&*self.cache.get());
        if Some(cached.revision) == revision {
            return Ok(cached);
        }
        // One statement reads both, so the lists are those of the revision.
        let select = sql!(
            "SELECT r.revision, l.organization_id, COALESCE(l.networks, '') \
             FROM allow_list_revision r LEFT JOIN allow_lists l ON 1 = 1 \
             WHERE r.id = 1 ORDER BY l.organization_id"
        );
        let mut snapshot = Snapshot::default();
        for mut row in self.db.query(&select.sql, select.params).await? {
            snapshot.revision = row.integer()?;
            let id = row.optional_integer()?;
            let list = row.parsed(AllowList::from_text)?;
            snapshot.lists.extend(id.map(|id| (AccountId(id), list)));
        }
        let snapshot = Arc::new(snapshot);
        self.cache.set(Arc::clone(&snapshot));
        Ok(snapshot)
    }
}
