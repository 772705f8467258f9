//! Whether the advisories of each ecosystem are present and up to date.

use std::collections::{BTreeMap, BTreeSet};

use domain::DbError;
use platform_db::{SqlBuilder, sql};
use runtime::Timestamp;
use scan_core::{SkipReason, Skipped};

use crate::registries::Item;
use crate::store::base_name;
use crate::{Advisories, Config};

/// The name that stands for the ecosystems that an earlier release imported.
const UNTRACKED: &str = "*";
const DAY_MILLIS: u64 = 86_400_000;

/// Returns the time before which a sync or an uploaded file's newest record is stale.
fn oldest_fresh(now: Timestamp, config: &Config) -> Timestamp {
    match u64::from(config.max_age_days) {
        0 => Timestamp(0),
        days => Timestamp(now.millis().saturating_sub(days * DAY_MILLIS)),
    }
}

/// The state of the advisory database.
#[derive(Debug)]
pub struct Freshness<'a> {
    config: &'a Config,
    pub(crate) is_osv_enabled: bool,
    /// For each imported ecosystem, whether it is stale.
    ecosystems: BTreeMap<String, bool>,
}

impl<'a> Freshness<'a> {
    /// Selects each ecosystem with the time of its last refresh, and the OSV switch under an empty name.
    pub const QUERY: &'static str = "SELECT ecosystem, refreshed FROM advisory_ecosystems \
        UNION ALL SELECT '*', refreshed FROM advisory_revision WHERE refreshed IS NOT NULL \
        UNION ALL SELECT '', is_osv_enabled FROM advisory_settings";

    /// Reads the rows of [`Self::QUERY`].
    pub fn new(rows: Vec<(String, u64)>, now: Timestamp, config: &'a Config) -> Self {
        let (mut rows, oldest) = (BTreeMap::from_iter(rows), oldest_fresh(now, config));
        Self {
            config,
            is_osv_enabled: rows.remove("").map_or(config.osv, |it| it != 0),
            ecosystems: rows
                .into_iter()
                .map(|(name, time)| (name, Timestamp(time) < oldest))
                .collect(),
        }
    }

    /// Returns a sentence for administrators if the database is empty, incomplete or stale.
    pub fn warning(&self) -> Option<String> {
        let (config, all, is_on) = (self.config, &self.ecosystems, self.is_osv_enabled);
        let missing = config.osv_ecosystems.iter().map(String::as_str);
        let missing =
            Vec::from_iter(missing.filter(|it| is_on && !all.contains_key(base_name(it))));
        let stale = all
            .iter()
            .filter(|it| *it.1)
            .filter_map(|(name, _)| match name.as_str() {
                UNTRACKED => (all.len() == 1).then_some("all ecosystems"),
                name => Some(name),
            });
        let (stale, days) = (Vec::from_iter(stale).join(", "), config.max_age_days);
        if all.is_empty() {
            let cause = match is_on || !config.urls.is_empty() {
                true => "no sync has finished yet",
                false => "the OSV sync is off",
            };
            Some(format!(
                "Dependencies and images are not checked: the advisory database is empty, and {cause}."
            ))
        } else if !stale.is_empty() {
            Some(format!(
                "The advisories for {stale} are more than {days} days old."
            ))
        } else {
            (!missing.is_empty()).then(|| {
                format!(
                    "The advisories for {} are not synced yet.",
                    missing.join(", ")
                )
            })
        }
    }
}

impl Advisories {
    pub(crate) async fn freshness(&self) -> Result<Freshness<'_>, DbError> {
        let rows = self.db.fetch_all(sql!(Freshness::QUERY)).await?;
        Ok(Freshness::new(rows, self.db.now(), &self.config))
    }

    /// Returns the current [`Freshness::warning`].
    #[boxed::future]
    pub async fn warning(&self) -> Result<Option<String>, DbError> {
        Ok(self.freshness().await?.warning())
    }

    /// Returns why the packages of an ecosystem cannot be checked: its advisories are missing or stale.
    #[boxed::future]
    pub async fn unchecked_reason(&self, ecosystem: &str) -> Result<Option<SkipReason>, DbError> {
        let all = self.freshness().await?.ecosystems;
        let is_stale = all.get(base_name(ecosystem)).or(all.get(UNTRACKED));
        Ok(match (self.has_ecosystem(ecosystem).await?, is_stale) {
            (true, Some(false)) => None,
            (true, Some(true)) => Some(SkipReason::StaleAdvisories),
            _ => Some(SkipReason::NoAdvisories),
        })
    }

    /// Returns the files with packages whose advisories are missing or stale.
    pub(crate) async fn unchecked_files(&self, items: &[Item]) -> Result<Vec<Skipped>, DbError> {
        let (mut paths, mut files) = (BTreeMap::<&str, BTreeSet<&str>>::new(), Vec::new());
        for item in items {
            paths
                .entry(&item.dependency.package.ecosystem)
                .or_default()
                .insert(&item.path);
        }
        for (ecosystem, paths) in paths {
            if let Some(reason) = self.unchecked_reason(ecosystem).await? {
                let detail = format!("a site administrator can sync those for {ecosystem}");
                files.extend(
                    paths
                        .iter()
                        .map(|path| Skipped::new(path, reason).because(&detail)),
                );
            }
        }
        Ok(files)
    }

    /// Records that the advisories of some ecosystems were up to date at `time`, unless a later time is
    /// known. Call [`Self::announce`] next.
    pub(crate) async fn mark_refreshed(
        &self,
        ecosystems: &BTreeSet<String>,
        time: Timestamp,
    ) -> Result<(), DbError> {
        if ecosystems.is_empty() {
            return Ok(());
        }
        let upsert = SqlBuilder::new(sql!(
            "INSERT INTO advisory_ecosystems (ecosystem, refreshed, is_stale)"
        ))
        .push_values(
            ecosystems
                .iter()
                .map(|name| sql!("", name, time, true).params),
        )
        .push(sql!(
            "ON CONFLICT (ecosystem) DO UPDATE SET refreshed = excluded.refreshed \
             WHERE advisory_ecosystems.refreshed < excluded.refreshed"
        ))
        .build();
        self.db.execute(upsert).await.map(drop)
    }

    /// Makes a new revision pending if an ecosystem has become stale or fresh, so that scans run again.
    pub(crate) async fn update_staleness(&self) -> Result<(), DbError> {
        let is_stale = "CASE WHEN refreshed < $1 THEN 1 ELSE 0 END";
        let oldest = oldest_fresh(self.db.now(), &self.config);
        let mark = format!(
            "UPDATE advisory_revision SET is_pending = 1 \
             WHERE EXISTS (SELECT 1 FROM advisory_ecosystems WHERE is_stale <> {is_stale})"
        );
        let expire = "UPDATE advisory_revision SET is_pending = 1, refreshed = 0 \
                      WHERE refreshed > 0 AND refreshed < $1";
        let update = format!("UPDATE advisory_ecosystems SET is_stale = {is_stale}");
        self.db
            .execute(vec![
                sql!(mark, oldest),
                sql!(expire, oldest),
                sql!(update, oldest),
            ])
            .await
            .map(drop)
    }
}
