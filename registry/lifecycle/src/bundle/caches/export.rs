//! Choosing the parts of a bundle of caches, and writing their items.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use domain::AccountId;
use domain::tokens::Level;
use frontend_core::portable::Portable;
use platform_db::{Statement, sql};
use registry_upstream::{RegistryId, RemoteCache, Settings};
use runtime::Timestamp;
use serde::Deserialize;

use super::series::{Due, Series};
use super::{CONTENTS, Contents, ItemRecord, PartRecord, Source};
use crate::bundle::export::{Export, ExportQuery, Step};
use crate::error::{Result, invalid};
use crate::limits::{BYTES_PER_ENTRY, ITEMS_PER_ENTRY};
use crate::module::Lifecycle;
use crate::rules::Access;
use crate::selection::Patterns;

/// The caches to export instead of packages.
#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(crate) struct CacheQuery {
    /// Patterns of the registries whose caches are exported instead of packages. A virtual one stands for its remotes.
    pub(crate) registry: String,
    /// Exports only what changed after an earlier export of caches: its number, or `last`.
    pub(crate) since: String,
    /// Exports the advisories. Only a site administrator may.
    pub(crate) advisories: bool,
    /// Exports the actions that jobs got from the upstream. Only a site administrator may.
    pub(crate) actions: bool,
}

impl CacheQuery {
    /// Whether it chooses nothing, so that packages are exported.
    pub(crate) fn is_empty(&self) -> bool {
        self.registry.is_empty() && self.since.is_empty() && !self.advisories && !self.actions
    }

    fn since(&self) -> Result<Timestamp> {
        let rule = "use \"last\" or the number of an earlier export";
        Ok(Timestamp(match self.since.trim() {
            "" => 0,
            "last" => u64::MAX,
            number => number.parse().map_err(|_| invalid("since", rule))?,
        }))
    }
}

/// A part, with the id of its remote or 0.
type Chosen = (Source, i64, Arc<dyn Portable>);

/// A part that is still to be written.
struct Part {
    data: Arc<dyn Portable>,
    series: Series,
    /// The kinds of items that are left, with their queries.
    listings: VecDeque<(&'static str, Statement)>,
}

/// The position of an export.
pub(in crate::bundle) struct CacheExport {
    /// The number of the export.
    pub(in crate::bundle) number: Timestamp,
    /// The list of parts, until it is written.
    contents: Option<Contents>,
    parts: VecDeque<Part>,
    /// The key after which the current listing continues; `None` at its end.
    after: Option<String>,
    due: VecDeque<Due>,
    /// The statements that record the export as finished.
    finish: Vec<Statement>,
}

impl Lifecycle {
    /// Returns the number of an owner's last finished export of caches.
    pub(crate) async fn last_cache_export(&self, owner: AccountId) -> Result<Option<Timestamp>> {
        let select = "SELECT finished FROM registry_export_series \
             WHERE owner_id = $1 AND finished > 0 ORDER BY finished DESC LIMIT 1";
        Ok(self.db.fetch_optional(sql!(select, owner)).await?)
    }

    async fn choose_remotes(
        &self,
        access: &Access,
        patterns: &str,
        package_type: &str,
    ) -> Result<Vec<Chosen>> {
        let (upstreams, patterns) = (
            &self.server.upstreams,
            Patterns::parse("registry", patterns)?,
        );
        let (mut all, mut ids) = (upstreams.list(access).await?, HashSet::<RegistryId>::new());
        for named in &all {
            if patterns.matches(&named.name) && ["", &named.package_type].contains(&package_type) {
                match &named.settings {
                    Settings::Virtual(settings) => ids.extend(settings.remotes.iter().copied()),
                    Settings::Remote(_) => ids.extend([named.id]),
                }
            }
        }
        if ids.is_empty() && !patterns.is_empty() {
            return Err(invalid("registry", "no remote has this name and type"));
        }
        let mut chosen: Vec<Chosen> = Vec::new();
        all.retain(|it| ids.contains(&it.id));
        for named in all {
            for remote in upstreams.remotes(&named).await? {
                let cache = RemoteCache::new(upstreams, &remote);
                let source = Source::Remote {
                    is_private: remote.has_private_settings(),
                    name: remote.name,
                    package_type: named.package_type.clone(),
                    url: remote.settings.url,
                    origin: cache.origin(),
                };
                chosen.push((source, remote.id.0, Arc::new(cache)));
            }
        }
        Ok(chosen)
    }

    async fn choose_parts(
        &self,
        access: &Access,
        packages: &ExportQuery,
        query: &CacheQuery,
    ) -> Result<Vec<Chosen>> {
        if !packages.name.is_empty() {
            return Err(invalid("name", "a cache is exported with all its packages"));
        }
        let selection = self.select(access.owner().id, &packages.package_type, "")?;
        let remotes = self.choose_remotes(access, &query.registry, selection.package_type);
        let mut chosen = remotes.await?;
        for (source, is_chosen) in [
            (Source::Advisories, query.advisories),
            (Source::Actions, query.actions),
        ] {
            if is_chosen {
                let data = self.open_site_data(access, &source, Level::Read)?;
                chosen.push((source, 0, data));
            }
        }
        match chosen.is_empty() {
            true => Err(invalid("registry", "name one, or use * for all")),
            false => Ok(chosen),
        }
    }

    /// Starts an export of caches, and records it in the audit log.
    pub(in crate::bundle) async fn start_cache_export(
        &self,
        access: &Access,
        packages: &ExportQuery,
        query: &CacheQuery,
    ) -> Result<CacheExport> {
        let (db, owner, since) = (&self.db, access.owner(), query.since()?);
        let chosen = Box::pin(self.choose_parts(access, packages, query)).await?;
        let latest = "SELECT coalesce(max(started), 0) AS latest FROM registry_export_series WHERE owner_id = $1";
        let latest: Timestamp = db.fetch_one(sql!(latest, owner.id)).await?;
        let export = db.now().max(latest.plus(Duration::from_millis(1)));
        let (mut records, mut parts, mut events) = (Vec::new(), VecDeque::new(), Vec::new());
        for (source, remote, data) in chosen {
            let key = (owner.id, remote, source.site_name());
            let series = Series::start(db, key, export, since).await?;
            let record = PartRecord {
                source,
                series: series.id,
                since: series.since,
            };
            let event = record.event("registry.export_cache", owner, export);
            events.push(event.statement(db));
            records.push(record);
            parts.push_back(Part {
                listings: data.listings().into(),
                data,
                series,
            });
        }
        db.execute(events).await?;
        Ok(CacheExport {
            number: export,
            contents: Some(Contents {
                export,
                parts: records,
            }),
            finish: parts.iter().map(|it| it.series.finish()).collect(),
            parts,
            after: Some(String::new()),
            due: VecDeque::new(),
        })
    }
}

impl Export {
    /// Advances an export of caches by one query or one entry of items.
    pub(in crate::bundle) async fn caches(
        &mut self,
        mut export: Box<CacheExport>,
    ) -> Result<Vec<Step>> {
        let (db, mut steps) = (self.service.db.clone(), Vec::new());
        if let Some(contents) = export.contents.take() {
            steps.push(Step::Bytes(self.writer.json(CONTENTS, &contents)));
            self.writer.packages = 1;
        }
        let CacheExport {
            parts,
            after,
            due,
            finish,
            ..
        } = &mut *export;
        let Some(part) = parts.front_mut() else {
            db.execute(std::mem::take(finish)).await?;
            return Ok(vec![Step::Bytes(self.writer.end())]);
        };
        match part.listings.front().cloned() {
            Some((kind, _)) if !due.is_empty() => {
                let mut group = take_group(due);
                let keys = Vec::from_iter(group.iter().map(|it| it.key.clone()));
                let mut records = Vec::new();
                let items = part.data.load(kind, &keys).await?;
                group.retain(|due| items.iter().any(|it| it.key == due.key));
                part.series.record(&db, kind, &group).await?;
                for item in items {
                    if let Some(blob) = &item.blob {
                        steps.extend(self.content(blob));
                    }
                    let (data, sha256) = (item.data, item.blob.map(|it| it.digest.to_string()));
                    records.push(ItemRecord { data, sha256 });
                }
                steps.push(Step::Bytes(self.writer.items(&records)));
            }
            Some(listing) => match after.take() {
                Some(key) => {
                    let (found, next) = part.series.scan(&db, listing, key).await?;
                    (*due, *after) = (found.into(), next);
                }
                None => {
                    part.listings.pop_front();
                    *after = Some(String::new());
                }
            },
            None => {
                parts.pop_front();
                self.writer.packages += 1;
                self.written.clear();
            }
        }
        steps.push(Step::Caches(export));
        Ok(steps)
    }
}

/// Takes the items of one entry.
fn take_group(due: &mut VecDeque<Due>) -> Vec<Due> {
    let mut bytes = 0;
    let fitting = due.iter().take(ITEMS_PER_ENTRY).take_while(|it| {
        bytes += it.bytes;
        bytes <= BYTES_PER_ENTRY
    });
    let count = fitting.count().max(1);
    due.drain(..count).collect()
}
