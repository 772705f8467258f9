//! Lost content: the search for it, the list that administrators see, and their notification.
//!
//! A search follows a read that has found a loss, a repair, and a change in the nodes' count of lost chunks.

mod names;
mod repacked;
mod repair;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use backup::{Holders, Silent, Taken};
use domain::Forge;
use frontend_core::admin_mail::mail_administrators;
use platform_blobs::FindLost;
use platform_db::{Batch, Db, DbError, Failure, SqlBuilder, sql};
use platform_jobs::{Job, JobError, Progress, Registry, Schedule};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

pub use self::names::Losses;
pub use self::repair::{RepairError, repair};

/// The most names on the administrators' list.
const LISTED_NAMES: usize = 500;

/// The most names in a mail or in the error of a backup.
const QUOTED_NAMES: usize = 20;

const CHECK_INTERVAL: Duration = Duration::from_secs(300);

/// How often a list is renewed whose entries may have been deleted.
const RENEW_INTERVAL: Duration = Duration::from_secs(3600);

/// The job that starts a search if the nodes report something new.
#[derive(Default, Serialize, Deserialize)]
struct CheckNodes;

impl Job for CheckNodes {
    const NAME: &'static str = "content.check_nodes";
}

/// The jobs that keep the list current.
#[derive(Debug)]
pub(crate) struct Search {
    pub(crate) forge: Forge,
    pub(crate) holders: Arc<dyn Holders>,
    /// The nodes' count of lost chunks when this frontend last started a search, and that time.
    pub(crate) last: Mutex<(u64, Timestamp)>,
}

impl Search {
    pub(crate) fn register(self: &Arc<Self>, registry: &mut Registry) {
        registry.register(Arc::clone(self), Self::run);
        registry.schedule(
            Schedule::every(CHECK_INTERVAL),
            Arc::clone(self),
            Self::check_nodes,
        );
    }

    async fn run(self: Arc<Self>, _: FindLost) -> Result<Progress, JobError> {
        let db = &self.forge.db;
        let (storage, runtime) = (Arc::clone(db.storage()), db.runtime().clone());
        let found = Box::pin(backup::lost(storage, runtime, &*self.holders, &Silent)).await?;
        let losses = Losses::of(&self.forge, &found.lost).await?;
        losses.record(&self.forge).await?;
        Ok(Progress::Done)
    }

    async fn check_nodes(self: Arc<Self>, _: CheckNodes) -> Result<Progress, JobError> {
        let (db, count) = (&self.forge.db, self.holders.lost_chunks().await);
        let last = || self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let (known, searched) = *last();
        let is_old = db.now().since(searched) >= RENEW_INTERVAL;
        if count != known || (is_old && !listed(db).await?.is_empty()) {
            start_search(db).await?;
            *last() = (count, db.now());
        }
        Ok(Progress::Done)
    }
}

async fn start_search(db: &Db) -> Result<(), DbError> {
    let mut batch = Batch::new();
    FindLost.enqueue(db, &mut batch)?;
    db.execute(batch).await.map(drop)
}

/// Returns the names that the last search has found.
pub(crate) async fn listed(db: &Db) -> Result<Vec<String>, DbError> {
    let select = "SELECT name FROM lost_content ORDER BY name LIMIT $1";
    db.fetch_all(sql!(select, LISTED_NAMES)).await
}

/// Joins the first of some names.
fn quote(names: &BTreeSet<&str>, separator: &str) -> String {
    let mut parts = Vec::from_iter(names.iter().take(QUOTED_NAMES).map(|it| (*it).to_owned()));
    if names.len() > QUOTED_NAMES {
        parts.push(format!("and {} more", names.len() - QUOTED_NAMES));
    }
    parts.join(separator)
}

impl Losses {
    /// Stores the result of a search of all content, and mails the administrators what is new in it.
    #[boxed::future]
    pub async fn record(&self, forge: &Forge) -> Result<(), DbError> {
        let db = &forge.db;
        forge.blobs.set_lost(&self.digests).await?;
        let (known, names) = (listed(db).await?, self.names().into_iter());
        let known = BTreeSet::from_iter(known.iter().map(String::as_str));
        let names = BTreeSet::from_iter(names.take(LISTED_NAMES));
        if names == known {
            return Ok(());
        }
        let mut delete = SqlBuilder::new(sql!("DELETE FROM lost_content"));
        let mut batch = Batch::from(delete.push_in("WHERE name", &known - &names).build());
        let new = &names - &known;
        if !new.is_empty() {
            let insert = "INSERT INTO lost_content (name) VALUES ($1)";
            batch.extend(new.iter().map(|name| sql!(insert, *name)));
            let text = format!(
                "No storage node has an intact copy of a part of the following:\n\n{}\n\n\
                 Run `devflow admin repair` with your backups, or have it pushed or published again.",
                quote(&new, "\n")
            );
            let path = crate::routes::PATH;
            mail_administrators(db, &mut batch, "Content is lost", &text, path).await?;
        }
        match db.execute(batch).await {
            // Another search was first.
            Err(error) if error.failure() == Failure::Conflict => Ok(()),
            result => result.map(drop),
        }
    }
}

/// Returns the error of a backup that lacks content which is in use.
#[boxed::future]
pub async fn incompleteness(forge: &Forge, taken: &Taken) -> Result<Option<String>, DbError> {
    let losses = Losses::of(forge, &taken.lost).await?;
    if losses.blobs.is_empty() {
        return Ok(None);
    }
    start_search(&forge.db).await?;
    Ok(Some(format!(
        "the backup is incomplete: it has everything but a lost part of {}; `devflow admin lost` lists these",
        quote(&losses.names(), "; ")
    )))
}
