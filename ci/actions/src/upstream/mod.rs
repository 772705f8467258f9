//! The cache of the upstream's repositories, as archives in the blob store.
//!
//! An address is `URL/OWNER/NAME@REF`. That of an archive ends in its commit, and is the holder of its
//! blob. A row of a tag or a branch names an archive that is stored. Without an upstream, the URL is empty, and
//! only what was imported is served.

mod client;
mod files;
mod portable;

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use ci_engine::Engine;
use domain::Accounts;
use git_id::{ObjectId, RefName};
use platform_blobs::{Blob, Blobs, Reference};
use platform_db::{Batch, Db, Statement, ToValue, sql};
use platform_jobs::{Job, JobError, Progress};
use platform_outbound::HttpClient;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::error::{Error, Result};
use crate::limits::{ARCHIVE_LIFETIME, BATCH_ROWS, CACHE_BYTES, DAY, NAME_BYTES, REF_LIFETIME};

const BLOB_KIND: &str = "ci.action";

/// The upstream and its cache. It does not hold the engine, which holds it.
#[derive(Clone, Debug)]
pub(crate) struct Upstream {
    /// Its URL without a trailing slash; empty if there is none.
    pub(crate) url: String,
    pub(crate) db: Db,
    pub(crate) accounts: Accounts,
    blobs: Blobs,
    http: HttpClient,
    /// A lock for each repository that this frontend is fetching.
    flights: Arc<Mutex<HashMap<String, Weak<tokio::sync::Mutex<()>>>>>,
}

pub(crate) struct Archive {
    pub(crate) commit: String,
    pub(crate) blob: Blob,
}

impl Upstream {
    pub(crate) fn new(engine: &Engine, http: HttpClient) -> Self {
        Self {
            url: engine
                .config
                .actions_upstream
                .trim_end_matches('/')
                .to_owned(),
            db: engine.db.clone(),
            accounts: engine.state.forge.accounts.clone(),
            blobs: engine.state.forge.blobs.clone(),
            http,
            flights: Arc::default(),
        }
    }

    /// Returns whether `OWNER/NAME` can come from here: from the upstream or, if there is none, from an import.
    pub(crate) async fn may_have(&self, repository: &str) -> Result<bool> {
        let is_valid = is_repository_name(repository);
        if !is_valid || !self.url.is_empty() {
            return Ok(is_valid);
        }
        // `A` follows `@`.
        let [start, end] = ['@', 'A'].map(|it| format!("/{}{it}", repository.to_ascii_lowercase()));
        let select =
            "SELECT address FROM ci_action_archives WHERE address > $1 AND address < $2 LIMIT 1";
        let found: Option<String> = self.db.fetch_optional(sql!(select, start, end)).await?;
        Ok(found.is_some())
    }

    /// Returns the archive of `owner/name` at a tag, a branch or a commit.
    pub(crate) async fn archive(&self, repository: &str, reference: &str) -> Result<Archive> {
        if !self.may_have(repository).await? {
            return Err(Error::no_repository());
        }
        if reference.len() > NAME_BYTES || RefName::tag(reference).is_err() {
            return Err(Error::no_reference());
        }
        let url = format!("{}/{}", self.url, repository.to_ascii_lowercase());
        match self.lookup(&url, reference).await? {
            Some((archive, is_fresh)) if is_fresh || self.url.is_empty() => return Ok(archive),
            None if self.url.is_empty() => return Err(Error::no_reference()),
            _ => {}
        }
        let _flight = self.flight(&url).lock_owned().await;
        let stale = match self.lookup(&url, reference).await? {
            Some((archive, true)) => return Ok(archive),
            stale => stale.map(|(archive, _)| archive),
        };
        if let Ok(commit) = reference.parse::<ObjectId>() {
            return self.obtain(&url, commit.to_string()).await;
        }
        let current = async {
            self.obtain(&url, self.resolve(&url, reference).await?)
                .await
        };
        let archive = match (Box::pin(current).await, stale) {
            // The old commit counts as checked, so that not every job waits for the time limit.
            (Err(error), Some(stale)) if error.status.is_server_error() => {
                tracing::warn!(
                    repository,
                    error = error.message,
                    "cannot revalidate an action, using the cached one"
                );
                stale
            }
            (current, _) => current?,
        };
        let upsert = self.ref_statement(&url, reference, &archive.commit);
        self.db.execute(upsert).await?;
        Ok(archive)
    }

    /// Returns the statement that lets a tag or a branch name the archive of a commit.
    fn ref_statement(&self, url: &str, reference: &str, commit: &str) -> Statement {
        let upsert = "INSERT INTO ci_action_refs (address, archive, checked) VALUES ($1, $2, $3) \
                      ON CONFLICT (address) DO UPDATE SET archive = $2, checked = $3";
        let addresses = [reference, commit].map(|name| format!("{url}@{name}"));
        sql!(upsert, addresses[0], addresses[1], self.db.now())
    }

    /// Returns the statements that replace an archive, without the reference to its blob.
    fn archive_batch(&self, address: &str, size: u64, used: Timestamp) -> Batch {
        let mut batch = Batch::from(self.blobs.release(BLOB_KIND, "$1", [address.to_value()]));
        let upsert = "INSERT INTO ci_action_archives (address, size, used) VALUES ($1, $2, $3) \
                      ON CONFLICT (address) DO UPDATE SET size = $2, used = $3";
        batch.push(sql!(upsert, address, size, used));
        batch
    }

    fn flight(&self, url: &str) -> Arc<tokio::sync::Mutex<()>> {
        let mut flights = self.flights.lock().unwrap_or_else(PoisonError::into_inner);
        flights.retain(|_, flight| flight.strong_count() > 0);
        let flight = flights.get(url).and_then(Weak::upgrade).unwrap_or_default();
        flights.insert(url.to_owned(), Arc::downgrade(&flight));
        flight
    }

    /// Returns the cached archive of a reference, and whether it needs no revalidation.
    async fn lookup(&self, url: &str, reference: &str) -> Result<Option<(Archive, bool)>> {
        if let Ok(commit) = reference.parse::<ObjectId>() {
            return Ok(self
                .cached(&format!("{url}@{commit}"))
                .await?
                .map(|archive| (archive, true)));
        }
        let query = sql!(
            "SELECT archive, checked FROM ci_action_refs WHERE address = $1",
            format!("{url}@{reference}")
        );
        let Some((address, checked)) = self.db.fetch_optional::<(String, Timestamp)>(query).await?
        else {
            return Ok(None);
        };
        let is_fresh = self.db.now().since(checked) < REF_LIFETIME;
        Ok(self
            .cached(&address)
            .await?
            .map(|archive| (archive, is_fresh)))
    }

    /// Returns a stored archive, and records its use once a day.
    async fn cached(&self, address: &str) -> Result<Option<Archive>> {
        let query = sql!(
            "SELECT used FROM ci_action_archives WHERE address = $1",
            address
        );
        let Some(used) = self.db.fetch_optional::<Timestamp>(query).await? else {
            return Ok(None);
        };
        if self.db.now().since(used) > DAY {
            let update = "UPDATE ci_action_archives SET used = $2 WHERE address = $1";
            self.db
                .execute(sql!(update, address, self.db.now()))
                .await?;
        }
        let reference = Reference::new(BLOB_KIND, address);
        if self.blobs.is_lost(&reference).await? {
            return Ok(None);
        }
        let blob = self.blobs.find_referenced(&reference).await?;
        let commit = address.rsplit('@').next().unwrap_or_default().to_owned();
        Ok(blob.map(|blob| Archive { commit, blob }))
    }

    /// Returns the archive of a commit from the cache, or downloads it.
    async fn obtain(&self, url: &str, commit: String) -> Result<Archive> {
        let address = format!("{url}@{commit}");
        if let Some(archive) = self.cached(&address).await? {
            return Ok(archive);
        }
        let staged = Box::pin(self.download(url, &commit)).await?;
        // Another frontend may have stored the commit meanwhile, with other compression.
        let batch = self.archive_batch(&address, staged.blob.size, self.db.now());
        self.blobs
            .commit(&staged, &Reference::new(BLOB_KIND, address), batch)
            .await?;
        Ok(Archive {
            commit,
            blob: staged.blob,
        })
    }
}

/// Returns whether text has the form `OWNER/NAME` and is safe in a URL.
pub(crate) fn is_repository_name(text: &str) -> bool {
    let is_name = |name: &str| {
        let is_plain = name
            .chars()
            .all(|it| it.is_ascii_alphanumeric() || "._-".contains(it));
        is_plain && name.len() <= NAME_BYTES && !matches!(name, "" | "." | "..")
    };
    text.split_once('/')
        .is_some_and(|(owner, name)| is_name(owner) && is_name(name))
}

/// Removes unused archives, and the least recently used while the cache is too large.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Sweep;

impl Job for Sweep {
    const NAME: &'static str = "ci.sweep_actions";
}

pub(crate) async fn sweep(
    Upstream { db, blobs, .. }: Upstream,
    _: Sweep,
) -> Result<Progress, JobError> {
    let mut total: u64 = db
        .fetch_one(sql!(
            "SELECT CAST(coalesce(sum(size), 0) AS BIGINT) AS total FROM ci_action_archives"
        ))
        .await?;
    let oldest = sql!(
        "SELECT address, size, used FROM ci_action_archives ORDER BY used LIMIT $1",
        BATCH_ROWS / 4
    );
    let mut batch = Batch::new();
    for (address, size, used) in db.fetch_all::<(String, u64, Timestamp)>(oldest).await? {
        if total > CACHE_BYTES || db.now().since(used) > ARCHIVE_LIFETIME {
            total = total.saturating_sub(size);
            batch.extend(blobs.release(BLOB_KIND, "$1", [address.to_value()]));
            batch.push(sql!(
                "DELETE FROM ci_action_refs WHERE archive = $1",
                address
            ));
            batch.push(sql!(
                "DELETE FROM ci_action_archives WHERE address = $1",
                address
            ));
        }
    }
    if batch.is_empty() {
        return Ok(Progress::Done);
    }
    db.execute(batch).await?;
    Ok(Progress::More)
}
