//! Importing a bundle of caches: all of it is received and verified, and only then are its items stored.
//!
//! Meanwhile its content and its items wait in a cache scope of their own. No request reads that scope, it counts
//! towards the owner's quota, and it expires if the import is interrupted.

use std::collections::HashMap;
use std::sync::Arc;

use chunking::{BlobId, DigestSet};
use domain::quotas::QuotaKind;
use domain::tokens::Level;
use frontend_core::portable::{ImportedItem, Portable};
use platform_blobs::{Expected, WriteOptions};
use platform_db::{Batch, Statement, sql};
use registry_core::RegistryError;
use registry_upstream::{CacheScope, Remote, RemoteCache, Settings, UpstreamError};
use runtime::Timestamp;
use storage_node_api::DedupDomain;

use super::{Contents, ItemRecord, PartRecord, Source, require_site_administrator};
use crate::bundle::reader::Reader;
use crate::error::{Error, Result};
use crate::limits::{ITEMS_PER_ENTRY, MAX_PARTS, MAX_RECORD_BYTES};
use crate::module::Lifecycle;
use crate::rules::Access;

/// The place of a part on this site.
struct Target {
    data: Arc<dyn Portable>,
    /// The id of its remote, or 0.
    remote: i64,
    /// The statement that lets the remote take the bundle's entries, at its first import.
    adoption: Option<Statement>,
    staging: CacheScope,
}

struct CacheImport<'a> {
    service: &'a Lifecycle,
    access: &'a Access,
    contents: Contents,
    /// The id of the scope in which the bundle waits.
    staging: i64,
}

impl Lifecycle {
    /// Imports the rest of a bundle whose current entry is `caches.json`. Returns the number of its items.
    pub(in crate::bundle) async fn import_caches(
        &self,
        access: &Access,
        reader: &mut Reader<'_>,
    ) -> Result<u64> {
        let import = CacheImport {
            service: self,
            access,
            contents: reader.json().await?,
            staging: self.db.new_id(),
        };
        if import.contents.parts.len() > MAX_PARTS {
            return Err(reader.damaged(format!("it has more than {MAX_PARTS} parts")));
        }
        let targets = Box::pin(import.targets()).await?;
        let result = match Box::pin(import.receive(reader, &targets)).await {
            Ok(entries) => Box::pin(import.store(&entries)).await,
            Err(error) => Err(error),
        };
        let (upstreams, mut batch) = (&self.server.upstreams, Batch::new());
        upstreams.clear_scope(&mut batch, import.staging)?;
        // If this fails, the scope expires.
        drop(self.db.execute(batch).await);
        result
    }
}

impl CacheImport<'_> {
    /// Finds the place of each part, and checks that the viewer may write there and that no increment is missing.
    async fn targets(&self) -> Result<Vec<Target>> {
        let mut targets = Vec::new();
        for part in &self.contents.parts {
            let target = Box::pin(self.target(&part.source)).await?;
            self.check_order(part, &target).await?;
            targets.push(target);
        }
        Ok(targets)
    }

    async fn target(&self, source: &Source) -> Result<Target> {
        let (service, owner) = (self.service, self.access.owner());
        let mut staging = CacheScope {
            id: self.staging,
            charged_to: None,
            domain: DedupDomain(0),
            keep: service.registry.config.unclaimed_blob_expiry,
            origin: None,
        };
        let Source::Remote {
            name,
            package_type,
            url,
            origin,
            is_private,
        } = source
        else {
            return Ok(Target {
                data: service.open_site_data(self.access, source, Level::Write)?,
                remote: 0,
                adoption: None,
                staging,
            });
        };
        let upstreams = &service.server.upstreams;
        let remotes = match upstreams.find(&owner.name, name).await? {
            Some(named) if named.package_type == *package_type => upstreams.remotes(&named).await?,
            _ => Vec::new(),
        };
        let remote = (remotes.iter()).find(|it| it.name == *name && it.settings.url == *url);
        let remote = remote.ok_or_else(|| {
            Error::NotImported(format!(
                "it needs a remote {name:.64} of the type {package_type:.50} with the URL {url:.300}; create that first"
            ))
        })?;
        self.check_remote(remote, package_type, *is_private).await?;
        (staging.charged_to, staging.domain) = (Some(owner.id), remote.scope.domain);
        let mut cache = RemoteCache::new(upstreams, remote);
        let adoption = cache.adopt(*origin).await?;
        Ok(Target {
            data: Arc::new(cache),
            remote: remote.id.0,
            adoption,
            staging,
        })
    }

    /// Fails if the import could change what the whole site gets, or let a public package replace a private one.
    async fn check_remote(
        &self,
        remote: &Remote,
        package_type: &str,
        was_private: bool,
    ) -> Result<()> {
        let default = self.service.server.upstreams.find_default(package_type);
        let is_shared = default.await?.is_some_and(|it| match &it.settings {
            Settings::Virtual(settings) => settings.remotes.contains(&remote.id),
            Settings::Remote(_) => it.id == remote.id,
        });
        if is_shared {
            require_site_administrator(self.access, Level::Write)?;
        }
        if was_private && !remote.has_private_settings() {
            return Err(Error::NotImported(format!(
                "the remote {} is private at the source; give it any user name here, so that no other remote responds in its place",
                remote.name
            )));
        }
        Ok(())
    }

    async fn check_order(&self, part: &PartRecord, target: &Target) -> Result<()> {
        let select = "SELECT exported FROM registry_imported_parts WHERE remote_id = $1 AND name = $2 AND series_id = $3";
        let query = sql!(select, target.remote, part.source.site_name(), part.series);
        let imported: Option<Timestamp> = match target.adoption {
            Some(_) => None,
            None => self.service.db.fetch_optional(query).await?,
        };
        let (what, since) = (part.source.describe(), part.since.0);
        let cause = match imported.map(Timestamp::millis) {
            Some(last) if last > self.contents.export.0 => {
                format!("it is older than the export {last} of {what}, which this site has")
            }
            Some(last) if last < since => format!(
                "it continues the export {since} of {what}, and this site has only {last}; \
                 import the bundles in between, or export again with since={last}"
            ),
            None if since > 0 => format!(
                "it continues the export {since} of {what}, and this site has none; \
                 import the earlier bundles, or export again without since"
            ),
            _ => return Ok(()),
        };
        Err(Error::NotImported(cause))
    }

    /// Stages and verifies the bundle. Returns the number of entries of items in each part.
    async fn receive(&self, reader: &mut Reader<'_>, targets: &[Target]) -> Result<Vec<u64>> {
        let mut entries = vec![0; targets.len()];
        loop {
            let size = reader.next_entry().await?;
            let path = reader.path.clone();
            if path == "end.json" {
                reader.read_end(true).await?;
                return Ok(entries);
            }
            let (number, name) = path.split_once('/').unwrap_or_default();
            let part = number.parse::<usize>().unwrap_or(0).wrapping_sub(1);
            let (Some(target), Some((directory @ ("blobs" | "items"), file))) =
                (targets.get(part), name.split_once('/'))
            else {
                return Err(reader.damaged("the format has no such entry here"));
            };
            let (blobs, options) = (&self.service.blobs, self.admit(target, size).await?);
            let (key, staged) = if directory == "blobs" {
                let digest = reader.digest(file)?;
                let staged = Box::pin(reader.blob(blobs, &options, digest, size)).await?;
                (content_key(part, digest), staged)
            } else {
                let (text, unchecked) = (reader.text().await?, Expected::default());
                let records = serde_json::from_slice(&text);
                let records = records.map_err(|error| reader.damaged(error.to_string()))?;
                for item in self.resolve(part, target, records).await? {
                    target.data.check(&item)?;
                }
                entries[part] += 1;
                let staged = blobs.put_bytes(&options, &unchecked, text.into()).await?;
                (items_key(part, entries[part]), staged)
            };
            let upstreams = &self.service.server.upstreams;
            let taken = upstreams.registry.state.space.take_for_cache(size);
            taken.map_err(UpstreamError::from)?;
            upstreams.cache_blob(&target.staging, &key, &staged).await?;
        }
    }

    /// Charges an entry to the owner's quota, and checks that the disk has room for it.
    async fn admit(&self, target: &Target, size: u64) -> Result<WriteOptions> {
        let registry = &self.service.registry;
        let (space, quotas) = (&registry.state.space, &registry.state.forge.quotas);
        if target.staging.charged_to.is_some() {
            let charged = quotas.charge(self.access.owner(), QuotaKind::Packages, size);
            charged.await.map_err(RegistryError::from)?;
        }
        space.check_cache(size).map_err(UpstreamError::from)?;
        Ok(WriteOptions {
            digests: DigestSet::CHECKSUMS,
            max_size: registry.config.max_file_bytes,
            ..WriteOptions::new(target.staging.domain)
        })
    }

    /// Gives items their content. Only what this part of the bundle has delivered counts: a hash grants no access.
    async fn resolve(
        &self,
        part: usize,
        target: &Target,
        records: Vec<ItemRecord>,
    ) -> Result<Vec<ImportedItem>> {
        if records.len() > ITEMS_PER_ENTRY {
            let cause = format!("an entry of the bundle has more than {ITEMS_PER_ENTRY} items");
            return Err(Error::Bundle(cause));
        }
        let digests = (records.iter()).filter_map(|it| it.sha256.as_ref()?.parse::<BlobId>().ok());
        let keys = Vec::from_iter(digests.map(|it| content_key(part, it)));
        let upstreams = &self.service.server.upstreams;
        let mut contents = HashMap::new();
        for content in upstreams.cached_contents(&target.staging, &keys).await? {
            contents.insert(content.blob.digest.to_string(), content);
        }
        let resolve = |ItemRecord { data, sha256 }| {
            let content = sha256.map(|digest| {
                let cause = format!("the bundle is incomplete: it lacks the file {digest:.64}");
                contents.get(&digest).cloned().ok_or(Error::Bundle(cause))
            });
            let content = content.transpose()?;
            Ok(ImportedItem { data, content })
        };
        records.into_iter().map(resolve).collect()
    }

    /// Stores the staged items, and returns their number. A part counts as imported after its last item.
    async fn store(&self, entries: &[u64]) -> Result<u64> {
        let (db, export, mut count) = (&self.service.db, self.contents.export, 0);
        // The remotes may have changed while the bundle arrived.
        let targets = self.targets().await?;
        for (part, target) in targets.iter().enumerate() {
            let record = &self.contents.parts[part];
            let (remote, name) = (target.remote, record.source.site_name());
            let event = record.event("registry.import_cache", self.access.owner(), export);
            let mut batch = Batch::from(event.statement(db));
            if let Some(adoption) = &target.adoption {
                let forget = "DELETE FROM registry_imported_parts WHERE remote_id = $1";
                batch.extend([adoption.clone(), sql!(forget, remote)]);
            }
            db.execute(batch).await?;
            for number in 1..=entries[part] {
                let records = self.read_items(target, &items_key(part, number)).await?;
                let items = self.resolve(part, target, records).await?;
                target.data.store(&items).await?;
                count += items.len() as u64;
            }
            target.data.finish().await?;
            let upsert = "INSERT INTO registry_imported_parts (remote_id, name, series_id, exported) \
                 VALUES ($1, $2, $3, $4) ON CONFLICT (remote_id, name) \
                 DO UPDATE SET series_id = excluded.series_id, exported = excluded.exported";
            let upsert = sql!(upsert, remote, name, record.series, export);
            db.execute(upsert).await?;
        }
        Ok(count)
    }

    async fn read_items(&self, target: &Target, key: &str) -> Result<Vec<ItemRecord>> {
        let (upstreams, blobs) = (&self.service.server.upstreams, &self.service.blobs);
        let expired = "it took longer than registry.unclaimed_blob_expiry";
        let entry = upstreams.cached(&target.staging, key).await?;
        let entry = entry.ok_or_else(|| Error::NotImported(expired.to_owned()))?;
        let text = blobs.read_to_bytes(&entry.blob, MAX_RECORD_BYTES).await?;
        serde_json::from_slice(&text).map_err(|error| Error::Bundle(error.to_string()))
    }
}

fn content_key(part: usize, digest: BlobId) -> String {
    format!("{part} blob {digest}")
}

fn items_key(part: usize, number: u64) -> String {
    format!("{part} items {number}")
}
