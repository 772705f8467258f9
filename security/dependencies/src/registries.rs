//! Latest versions and licences, from the registries that the administrator names.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::Duration;

use domain::DbError;
use http::StatusCode;
use platform_db::{SqlBuilder, sql};
use platform_jobs::JobError;
use platform_outbound::Url;
use runtime::Timestamp;
use scan_dependencies::{Dependency, Package, compare_versions, normalize_license};
use serde_json::Value;

use crate::RegistryKind::{self, Cargo, Composer, Go, Maven, Npm, Nuget, Pypi, Rubygems};
use crate::store::KEYS_PER_QUERY;
use crate::{Address, Advisories, sync};

/// The most requests of one scan.
const LOOKUPS_PER_SCAN: usize = 500;
/// The time for which a latest version, or the lack of a result, is believed.
const FRESH: Duration = Duration::from_secs(20 * 3600);
/// The time after which any result is deleted.
const KEPT: Duration = Duration::from_secs(180 * 24 * 3600);
/// The most results that one sync deletes.
const EXPIRED_PER_SYNC: u32 = 10_000;

/// For each registry: its ecosystem, and the lookups of the latest version and of a licence. A lookup is a
/// path followed by JSON pointers, or by an XML element.
#[rustfmt::skip]
const LOOKUPS: [(RegistryKind, &str, &str, &str); 8] = [
    (Npm, "npm", "{name}/latest /version", "{name}/{version} /license /license/type"),
    (Pypi, "PyPI", "pypi/{name}/json /info/version", "pypi/{name}/{version}/json /info/license_expression /info/license"),
    (Cargo, "crates.io", "api/v1/crates/{name} /crate/max_stable_version", "api/v1/crates/{name}/{version} /version/license"),
    (Go, "Go", "{name}/@latest /Version", ""),
    (Maven, "Maven", "{name}/maven-metadata.xml <version>", ""),
    (Rubygems, "RubyGems", "api/v1/gems/{name}.json /version", "api/v2/rubygems/{name}/versions/{version}.json /licenses"),
    (Nuget, "NuGet", "{name}/index.json /versions", ""),
    (Composer, "Packagist", "p2/{name}.json /packages/{key}/0/version", ""),
];

/// A dependency with its lockfile, and with what a registry knows.
#[derive(Clone)]
pub(crate) struct Item {
    pub(crate) path: std::sync::Arc<str>,
    pub(crate) dependency: Dependency,
    /// The name of the direct dependency that brings it in.
    pub(crate) through: Option<String>,
    /// The latest version, if that is newer.
    pub(crate) latest: Option<String>,
}

struct Lookup {
    kind: RegistryKind,
    is_license: bool,
    /// The URL, followed by the selectors.
    text: String,
}

impl Lookup {
    fn url(&self) -> &str {
        self.text.split(' ').next().unwrap_or_default()
    }

    /// Returns the licence or the highest release in a response.
    fn read(&self, ecosystem: &str, body: &str) -> Option<String> {
        let json = serde_json::from_str::<Value>(body).unwrap_or_default();
        self.text.split(' ').skip(1).find_map(|selector| {
            let mut texts: Vec<&str> = match json.pointer(selector) {
                Some(Value::Array(list)) => list.iter().filter_map(Value::as_str).collect(),
                Some(value) => value.as_str().into_iter().collect(),
                None if selector.starts_with('/') => Vec::new(),
                None => body
                    .split(selector)
                    .skip(1)
                    .filter_map(|it| it.split('<').next())
                    .collect(),
            };
            if self.is_license {
                return normalize_license(&texts.join(" OR "));
            }
            texts.retain(|it| {
                let is_preview = it.contains("dev") || it.contains('-') && self.kind != Maven;
                is_plain(it) && !is_preview && !platform_versions::maven::is_prerelease(it)
            });
            let order = |a: &&str, b: &&str| compare_versions(ecosystem, a, b).unwrap_or(a.cmp(b));
            texts
                .into_iter()
                .max_by(order)
                .map(|it| it.trim_start_matches('v').to_owned())
        })
    }
}

/// Returns whether a text can be part of a URL's path without changing its meaning.
pub(crate) fn is_plain(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "@/._+~!-".contains(c);
    text.len() <= 256
        && text.chars().all(is_allowed)
        && text.split('/').all(|it| !matches!(it, "" | "." | ".."))
}

impl Advisories {
    /// Returns the registry that the administrator named for an ecosystem.
    pub(crate) fn registry_of(&self, ecosystem: &str) -> Option<&Address> {
        let (kind, ..) = LOOKUPS.iter().find(|it| it.1 == ecosystem)?;
        self.config.registries.get(kind)
    }

    fn lookup(&self, package: &Package, is_license: bool) -> Option<Lookup> {
        let (kind, _, latest, license) = *LOOKUPS.iter().find(|it| it.1 == package.ecosystem)?;
        let (base, name) = (self.config.registries.get(&kind)?, package.key().1);
        let name = match (kind, name.split_once(':')) {
            (Maven, Some((group, artifact))) => format!("{}/{artifact}", group.replace('.', "/")),
            (Go, _) => String::from_iter(name.chars().flat_map(|c| {
                c.is_ascii_uppercase()
                    .then_some('!')
                    .into_iter()
                    .chain([c.to_ascii_lowercase()])
            })),
            _ => name,
        };
        let template = if is_license { license } else { latest };
        (!template.is_empty() && is_plain(&name) && is_plain(&package.version)).then(|| {
            let text = template
                .replace("{name}", &name)
                .replace("{version}", &package.version);
            let text = format!("{base}/{}", text.replace("{key}", &name.replace('/', "~1")));
            Lookup {
                kind,
                is_license,
                text,
            }
        })
    }

    /// Adds the licences that lockfiles lack and, if `with_latest`, the latest versions of direct
    /// dependencies. Results that are not cached are requested for at most `time`. Returns warnings.
    pub(crate) async fn enrich(
        &self,
        items: &mut [Item],
        with_latest: bool,
        time: Duration,
    ) -> Result<Vec<String>, DbError> {
        let mut lookups = Vec::new();
        for (index, Item { dependency: it, .. }) in items.iter().enumerate() {
            let wanted = [
                (false, with_latest && it.is_direct == Some(true)),
                (true, it.license.is_none()),
            ];
            let wanted = wanted.into_iter().filter(|(_, is_wanted)| *is_wanted);
            lookups.extend(wanted.filter_map(|(is_license, _)| {
                Some((index, self.lookup(&it.package, is_license)?))
            }));
        }
        let mut cache = HashMap::<String, (String, Timestamp)>::new();
        for lookups in lookups.chunks(KEYS_PER_QUERY) {
            let query = SqlBuilder::new(sql!("SELECT url, result, fetched FROM package_lookups"))
                .push_in("WHERE url", lookups.iter().map(|it| it.1.url()))
                .build();
            let rows: Vec<(String, String, Timestamp)> = self.db.fetch_all(query).await?;
            cache.extend(
                rows.into_iter()
                    .map(|(url, result, fetched)| (url, (result, fetched))),
            );
        }
        // Missing results come first, and then the oldest.
        lookups.sort_by_cached_key(|(_, it)| (cache.get(it.url()).map(|it| it.1), it.is_license));
        let (start, mut requests, mut postponed, mut failures) =
            (self.db.now(), 0, HashSet::new(), BTreeMap::new());
        for (index, lookup) in &lookups {
            let (item, url) = (&mut items[*index], lookup.url());
            let Dependency {
                package, license, ..
            } = &mut item.dependency;
            let is_fresh = cache.get(url).is_some_and(|(result, fetched)| {
                lookup.is_license && !result.is_empty() || start.since(*fetched) < FRESH
            });
            let is_due = !is_fresh && !failures.contains_key(&lookup.kind);
            if is_due && (requests == LOOKUPS_PER_SCAN || self.db.now().since(start) >= time) {
                postponed.insert(url);
            } else if is_due {
                requests += 1;
                match Box::pin(self.request(lookup, &package.ecosystem)).await {
                    Ok(result) => _ = cache.insert(url.to_owned(), (result, start)),
                    Err(error) => _ = failures.insert(lookup.kind, error.to_string()),
                }
            }
            let result = cache
                .get(url)
                .map(|it| it.0.clone())
                .filter(|it| !it.is_empty());
            let is_newer = |it: &String| {
                compare_versions(&package.ecosystem, it, &package.version)
                    .is_some_and(|it| it.is_gt())
            };
            match lookup.is_license {
                true => *license = result,
                false => item.latest = result.filter(is_newer),
            }
        }
        let failures = failures
            .iter()
            .map(|(kind, error)| format!("The {} registry failed: {error}.", kind.as_str()));
        let rest = format!(
            "Registry lookups left for later scans: {}.",
            postponed.len()
        );
        Ok(failures
            .chain((!postponed.is_empty()).then_some(rest))
            .collect())
    }

    async fn request(&self, lookup: &Lookup, ecosystem: &str) -> Result<String, JobError> {
        let url = Url::parse(lookup.url())?;
        // crates.io allows one request per second.
        if url.domain() == Some("crates.io") {
            self.db.runtime().clock.sleep(Duration::from_secs(1)).await;
        }
        let response = self
            .http
            .send_with_retries(
                sync::get(url),
                platform_outbound::RetryPolicy::BRIEF,
                self.db.runtime(),
            )
            .await?;
        let result = match response.status() {
            StatusCode::OK => lookup.read(
                ecosystem,
                &String::from_utf8_lossy(&response.bytes().await?),
            ),
            status if status.is_client_error() && !matches!(status.as_u16(), 401 | 403 | 429) => {
                None
            }
            status => return Err(format!("it responded with {status}").into()),
        };
        let result = result.unwrap_or_default();
        let upsert = "INSERT INTO package_lookups (url, result, fetched) VALUES ($1, $2, $3) \
                      ON CONFLICT (url) DO UPDATE SET result = excluded.result, fetched = excluded.fetched";
        self.db
            .execute(sql!(upsert, lookup.url(), result, self.db.now()))
            .await?;
        Ok(result)
    }

    pub(crate) async fn expire_lookups(&self) -> Result<(), DbError> {
        let delete = "DELETE FROM package_lookups WHERE url IN \
                      (SELECT url FROM package_lookups WHERE fetched < $1 ORDER BY fetched, url LIMIT $2)";
        let before = self
            .db
            .now()
            .millis()
            .saturating_sub(KEPT.as_millis() as u64);
        self.db
            .execute(sql!(delete, before, EXPIRED_PER_SYNC))
            .await
            .map(drop)
    }
}
