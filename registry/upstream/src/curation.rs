//! Listing, purging and denying single versions of a remote. The caller checks the permission.

use std::collections::HashMap;
use std::sync::Arc;

use domain::audit::Event;
use platform_db::{Batch, Slice, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::limits::{EXPIRY_ROWS, MAX_COORDINATE_BYTES, MAX_DENIED_VERSIONS, MAX_REASON_BYTES};
use crate::versions::{name_key, version_key};
use crate::{NamedRegistry, RegistryId, Remote, UpstreamError, Upstreams};

/// Gives the remote `$2` a new time of change, which is at least `$1`.
pub(crate) const TOUCH: &str = "UPDATE registry_registries \
    SET updated = CASE WHEN updated < $1 THEN $1 ELSE updated + 1 END WHERE id = $2";

/// A version of which a remote has cached files.
#[derive(Debug, Deserialize)]
pub struct CachedVersion {
    /// Its package.
    pub name: String,
    /// The version, or an image's tag or digest.
    pub version: String,
    /// The number of its cached files.
    pub files: u64,
    /// Their size.
    pub bytes: u64,
    /// The time at which the first one arrived.
    pub cached: Timestamp,
    /// The time at which the upstream was found to lack one of them.
    pub removed: Option<Timestamp>,
}

/// A version that a remote refuses to serve.
#[derive(Debug, Deserialize)]
pub struct DeniedVersion {
    /// Its package.
    pub name: String,
    /// The version, or an image's tag or digest.
    pub version: String,
    /// The reason that clients are given; may be empty.
    pub reason: String,
    /// The time at which it was denied.
    pub created: Timestamp,
}

/// The denied versions of one remote.
#[derive(Debug)]
pub struct Denials(HashMap<(String, String), String>);

impl Denials {
    /// Returns whether the remote denies nothing.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the message for clients if a version is denied.
    pub fn refusal(&self, name: &str, version: &str) -> Option<String> {
        if self.0.is_empty() {
            return None;
        }
        let reason = self.0.get(&(name_key(name), version_key(version)))?;
        let separator = if reason.is_empty() { "" } else { ": " };
        Some(format!(
            "{name} {version} is denied by this registry's administrator{separator}{reason}"
        ))
    }
}

fn check_line(field: &'static str, text: &str, limit: usize) -> Result<(), UpstreamError> {
    match text.len() > limit || text.contains(char::is_control) {
        true => Err(UpstreamError::invalid(
            field,
            format!("use one line of at most {limit} bytes"),
        )),
        false => Ok(()),
    }
}

/// Returns the statement that denies a version or replaces its reason.
pub(crate) fn denial_statement(
    remote: i64,
    (name, version): (&str, &str),
    reason: &str,
    now: Timestamp,
) -> Result<Statement, UpstreamError> {
    check_line("package", name, MAX_COORDINATE_BYTES)?;
    check_line("version", version, MAX_COORDINATE_BYTES)?;
    check_line("reason", reason, MAX_REASON_BYTES)?;
    Ok(sql!(
        "INSERT INTO registry_denied_versions (scope, name_key, version_key, name, version, reason, created) \
         VALUES ($1, $2, $3, $4, $5, $6, $7) \
         ON CONFLICT (scope, name_key, version_key) DO UPDATE SET reason = excluded.reason",
        remote,
        name_key(name),
        version_key(version),
        name,
        version,
        reason,
        now,
    ))
}

/// Returns `start` followed by the condition that selects one version of a remote.
fn of_version(start: &str, remote: &NamedRegistry, (name, version): (&str, &str)) -> Statement {
    let text = format!("{start} WHERE scope = $1 AND name_key = $2 AND version_key = $3");
    sql!(text, remote.id, name_key(name), version_key(version))
}

impl Upstreams {
    /// Returns a page of the cached versions whose name starts with `prefix`, and the number of all.
    #[boxed::future]
    pub async fn cached_versions(
        &self,
        remote: &NamedRegistry,
        (prefix, only_removed): (&str, bool),
        slice: Slice,
    ) -> Result<(Vec<CachedVersion>, u64), UpstreamError> {
        let (db, prefix) = (&self.registry.db, name_key(prefix));
        let (removed, length) = (
            "min(coalesce(f.removed_at, c.removed))",
            prefix.chars().count(),
        );
        let having = match only_removed {
            true => format!("HAVING {removed} IS NOT NULL"),
            false => String::new(),
        };
        let versions = format!(
            "SELECT min(f.name) AS name, min(f.version) AS version, count(*) AS files, \
             CAST(sum(c.size) AS BIGINT) AS bytes, min(c.stored) AS cached, {removed} AS removed \
             FROM (SELECT name_key, version_key, entry_id, min(name) AS name, min(version) AS version, \
             min(removed_at) AS removed_at FROM registry_cached_files \
             WHERE scope = $1 AND substr(name_key, 1, {length}) = $2 GROUP BY name_key, version_key, entry_id) f \
             JOIN registry_cache c ON c.id = f.entry_id GROUP BY f.name_key, f.version_key {having}"
        );
        let count = sql!(
            format!("SELECT count(*) FROM ({versions}) v"),
            remote.id,
            prefix
        );
        let page = format!("{versions} ORDER BY f.name_key, f.version_key LIMIT $3 OFFSET $4");
        let page = sql!(page, remote.id, prefix, slice.limit, slice.offset);
        Ok((db.fetch_all(page).await?, db.fetch_one(count).await?))
    }

    /// Removes a version's files from the cache, except those that another version has too. Returns
    /// whether the version was known.
    #[boxed::future]
    pub async fn purge_version(
        &self,
        remote: &NamedRegistry,
        version: (&str, &str),
    ) -> Result<bool, UpstreamError> {
        let db = &self.registry.db;
        let select = "SELECT entry_id, (SELECT count(*) FROM registry_cached_files o WHERE o.entry_id = f.entry_id \
             AND (o.name_key <> f.name_key OR o.version_key <> f.version_key)) AS sharers FROM registry_cached_files f";
        let entries: Vec<(String, u64)> = db.fetch_all(of_version(select, remote, version)).await?;
        if entries.is_empty() {
            return Ok(false);
        }
        let own = Vec::from_iter(entries.into_iter().filter(|it| it.1 == 0).map(|it| it.0));
        for ids in own.chunks(EXPIRY_ROWS as usize) {
            db.execute(self.remove_entries(ids)).await?;
            ids.iter().for_each(|id| drop(self.recent.remove(id)));
        }
        let delete = of_version("DELETE FROM registry_cached_files", remote, version);
        self.change("registry.purge_version", remote, version, delete)
            .await?;
        Ok(true)
    }

    /// Lists the denied versions of the remote with this id.
    #[boxed::future]
    pub async fn denied_versions(
        &self,
        remote: RegistryId,
    ) -> Result<Vec<DeniedVersion>, UpstreamError> {
        let query = "SELECT name, version, reason, created FROM registry_denied_versions \
             WHERE scope = $1 ORDER BY name_key, version_key";
        Ok(self.registry.db.fetch_all(sql!(query, remote)).await?)
    }

    /// Returns a remote's denied versions, which are read once per change of the remote.
    #[boxed::future]
    pub async fn denials(&self, remote: &Remote) -> Result<Arc<Denials>, UpstreamError> {
        if let Some((_, denials)) = self
            .denials
            .get(&remote.id)
            .filter(|it| it.0 == remote.updated)
        {
            return Ok(denials);
        }
        let denied = self.denied_versions(remote.id).await?.into_iter();
        let denied = denied.map(|it| ((name_key(&it.name), version_key(&it.version)), it.reason));
        let denials = Arc::new(Denials(denied.collect()));
        self.denials
            .insert(remote.id, (remote.updated, Arc::clone(&denials)));
        Ok(denials)
    }

    /// Denies a version, which need not be cached, or replaces its reason.
    #[boxed::future]
    pub async fn deny_version(
        &self,
        remote: &NamedRegistry,
        (name, version): (&str, &str),
        reason: &str,
    ) -> Result<(), UpstreamError> {
        let db = &self.registry.db;
        let insert = denial_statement(remote.id.0, (name, version), reason, db.now())?;
        let count = sql!(
            "SELECT count(*) FROM registry_denied_versions WHERE scope = $1",
            remote.id
        );
        if db.fetch_one::<u64>(count).await? >= MAX_DENIED_VERSIONS {
            return Err(UpstreamError::Conflict(format!(
                "a remote can deny at most {MAX_DENIED_VERSIONS} versions"
            )));
        }
        self.change("registry.deny_version", remote, (name, version), insert)
            .await
    }

    /// Ends the denial of a version. Returns whether it was denied.
    #[boxed::future]
    pub async fn allow_version(
        &self,
        remote: &NamedRegistry,
        version: (&str, &str),
    ) -> Result<bool, UpstreamError> {
        let find = of_version(
            "SELECT count(*) FROM registry_denied_versions",
            remote,
            version,
        );
        if self.registry.db.fetch_one::<u64>(find).await? == 0 {
            return Ok(false);
        }
        let delete = of_version("DELETE FROM registry_denied_versions", remote, version);
        self.change("registry.allow_version", remote, version, delete)
            .await?;
        Ok(true)
    }

    /// Runs an audited change. The remote's new `updated` makes every frontend drop what it derived.
    async fn change(
        &self,
        action: &'static str,
        remote: &NamedRegistry,
        (name, version): (&str, &str),
        statement: Statement,
    ) -> Result<(), UpstreamError> {
        let db = &self.registry.db;
        let event = Event::new(action, format!("{}/{}", remote.owner, remote.name))
            .owner(remote.owner_id)
            .detail("package", name)
            .detail("version", version);
        let batch = Batch::from(vec![
            statement,
            sql!(TOUCH, db.now(), remote.id),
            event.statement(db),
        ]);
        db.execute(batch).await?;
        Ok(())
    }
}
