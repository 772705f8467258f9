//! The versions of actions that each repository's jobs use, and their security scans.
//!
//! An address is `SOURCE@COMMIT`, where the source is a repository's key or its URL on the upstream.
//! `provider_id` is that key, or 0.

pub(crate) mod scan;
mod scanner;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Mutex, PoisonError};

use ci_engine::Json;
use domain::{AccountId, RepositoryKey};
use platform_db::{Batch, Db, DbError, Page, Slice, SqlBuilder, sql};
use platform_jobs::Job as _;
use serde::Serialize;
use utoipa::ToSchema;

use self::scan::ScanAction;
pub use self::scanner::{ActionFiles, ActionFinding, ActionScan, ActionScanner, ScanError};
use crate::limits::{BATCH_ROWS, DAY, PENDING_COUNTS, USAGE_DAYS};
use crate::marketplace::today;

/// The repositories whose jobs count.
#[derive(Clone, Copy, Debug)]
pub enum UsageScope {
    /// All.
    Site,
    /// Those of a user or an organisation.
    Owner(AccountId),
    /// One.
    Repository(RepositoryKey),
}

/// A commit of an action that jobs downloaded in the last 30 days.
#[derive(Debug, Serialize, ToSchema)]
pub struct ActionUsage {
    /// `OWNER/NAME@REF`, as in `uses`.
    pub action: String,
    /// The commit to which the reference led.
    pub commit: String,
    /// Whether it came from the upstream, and not from this server.
    pub is_upstream: bool,
    /// The number of downloads.
    pub uses: u64,
    /// The number of repositories whose jobs downloaded it.
    pub repositories: u64,
    /// Its security scan; null until that has run.
    pub scan: Option<ActionScan>,
}

/// Lists the actions that a scope's jobs have used, the most used first.
#[boxed::future]
pub async fn list_usage(
    db: &Db,
    scope: UsageScope,
    slice: Slice,
) -> Result<Page<ActionUsage>, DbError> {
    let select = "SELECT name, address, provider_id, CAST(sum(uses) AS BIGINT) AS total, \
                  count(DISTINCT repository_id) AS users FROM ci_action_usage WHERE day_number > $1";
    let mut query = SqlBuilder::new(sql!(select, today(db).saturating_sub(USAGE_DAYS)));
    query.push(match scope {
        UsageScope::Site => sql!(""),
        UsageScope::Owner(id) => sql!(
            "AND repository_id IN (SELECT id FROM repositories WHERE owner_id = $1)",
            id
        ),
        UsageScope::Repository(key) => sql!("AND repository_id = $1", key),
    });
    query.push(sql!(
        "GROUP BY name, address, provider_id ORDER BY total DESC, name, address"
    ));
    let page: Page<(String, String, i64, u64, u64)> = db.fetch_page(query.build(), slice).await?;
    let scans = SqlBuilder::new(sql!("SELECT address, report FROM ci_action_scans"))
        .push_in("WHERE address", page.items.iter().map(|row| &row.1))
        .build();
    let scans: Vec<(String, Json<ActionScan>)> = db.fetch_all(scans).await?;
    let scans: HashMap<_, _> = scans.into_iter().collect();
    let items =
        page.items.into_iter().map(
            |(action, address, provider, uses, repositories)| ActionUsage {
                action,
                commit: address.rsplit('@').next().unwrap_or_default().to_owned(),
                is_upstream: provider == 0,
                uses,
                repositories,
                scan: scans.get(&address).map(|scan| scan.0.clone()),
            },
        );
    Ok(Page {
        items: items.collect(),
        total: page.total,
    })
}

/// Returns the recent downloads of this server's action by each reference.
pub(crate) async fn uses_by_reference(
    db: &Db,
    provider: RepositoryKey,
) -> Result<HashMap<String, u64>, DbError> {
    let query = "SELECT name, CAST(sum(uses) AS BIGINT) AS total FROM ci_action_usage \
                 WHERE provider_id = $1 AND day_number > $2 GROUP BY name ORDER BY total DESC, name LIMIT 1000";
    let query = sql!(query, provider, today(db).saturating_sub(USAGE_DAYS));
    let mut uses = HashMap::new();
    for (name, count) in db.fetch_all::<(String, u64)>(query).await? {
        let reference = name.split_once('@').unwrap_or_default().1;
        *uses.entry(reference.to_owned()).or_default() += count;
    }
    Ok(uses)
}

/// A download by a job.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Download {
    pub(crate) repository: RepositoryKey,
    /// `OWNER/NAME@REF`.
    pub(crate) name: String,
    pub(crate) address: String,
    pub(crate) provider: RepositoryKey,
}

/// The downloads that this frontend has not yet written.
#[derive(Debug, Default)]
pub(crate) struct PendingDownloads(Mutex<BTreeMap<Download, u64>>);

impl PendingDownloads {
    pub(crate) fn add(&self, download: Download) {
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if counts.len() < PENDING_COUNTS || counts.contains_key(&download) {
            *counts.entry(download).or_default() += 1;
        }
    }

    /// Writes the counts, and requests the scans that are missing or a day old. A failure loses counts.
    pub(crate) async fn flush(&self, db: &Db) -> Result<(), DbError> {
        let counts = std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner));
        let counts = Vec::from_iter(counts);
        for chunk in counts.chunks(BATCH_ROWS) {
            write(db, chunk).await?;
        }
        Ok(())
    }
}

async fn write(db: &Db, counts: &[(Download, u64)]) -> Result<(), DbError> {
    let upsert = "INSERT INTO ci_action_usage (repository_id, day_number, name, address, provider_id, uses) \
        SELECT id, $2, $3, $4, $5, $6 FROM repositories WHERE id = $1 \
        ON CONFLICT (repository_id, day_number, name, address) DO UPDATE SET uses = ci_action_usage.uses + $6";
    let (mut batch, mut addresses) = (Batch::new(), BTreeSet::new());
    for (it, count) in counts {
        batch.push(sql!(
            upsert,
            it.repository,
            today(db),
            it.name,
            it.address,
            it.provider,
            count
        ));
        addresses.insert(it.address.clone());
    }
    let since = db.now().millis().saturating_sub(DAY.as_secs() * 1000);
    let fresh = SqlBuilder::new(sql!(
        "SELECT address FROM ci_action_scans WHERE scanned + 0 > $1",
        since
    ))
    .push_in("AND address", &addresses)
    .build();
    for address in db.fetch_all::<String>(fresh).await? {
        addresses.remove(&address);
    }
    for address in addresses {
        ScanAction { address }.enqueue(db, &mut batch)?;
    }
    db.execute(batch).await.map(drop)
}

/// Deletes some of the counts and scans that are too old to be shown. Returns whether more may remain.
pub(crate) async fn expire(db: &Db) -> Result<bool, DbError> {
    let counts = "DELETE FROM ci_action_usage WHERE day_number <= $1 AND repository_id IN (SELECT repository_id \
                  FROM ci_action_usage WHERE day_number <= $1 ORDER BY day_number, repository_id LIMIT $2)";
    let scans = "DELETE FROM ci_action_scans WHERE address IN \
                 (SELECT address FROM ci_action_scans WHERE scanned < $1 ORDER BY scanned LIMIT $2)";
    let last_day = today(db).saturating_sub(USAGE_DAYS);
    let oldest = last_day.saturating_sub(1) * DAY.as_secs() * 1000;
    let batch = vec![
        sql!(counts, last_day, BATCH_ROWS),
        sql!(scans, oldest, BATCH_ROWS),
    ];
    let results = db.execute(batch).await?;
    Ok(results.changed(0).max(results.changed(1)) >= BATCH_ROWS as u64)
}
