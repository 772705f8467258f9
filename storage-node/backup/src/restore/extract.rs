//! Reads single repositories and files from a backup, without reading the other content.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use chunking::{BlobId, ChunkRef, Manifest};
use runtime::Runtime;
use storage_node_api::backup::{HiddenRecord, RepositoryCopy};
use storage_node_api::dump::TableRows;
use storage_node_api::order::{Command, Refusal};
use storage_node_api::repository::{Repository, State};
use storage_node_api::{BlobOwner, DedupDomain, OwnerId, RepositoryId, Storage};

use super::{Migration, RestoreError, Restoring, facts};
use crate::backups::{find, manifest_name};
use crate::format::{FactsRecord, GroupsRecord, Placement};
use crate::order::Tier;
use crate::records::Records;
use crate::{BackupId, Damage, Destination, FindError, GroupError, ObjectError, Progress, Rate};

/// How often a restore checks whether a running backup has ended.
const HOLD_POLL: Duration = Duration::from_secs(2);

/// An open backup from which parts are read.
pub struct Extractor(Records);

/// A part of a backup's metadata. All migrations come before the first rows.
#[derive(Debug)]
pub enum MetadataRecord {
    /// A migration that the named module had applied.
    Migration(String, Migration),
    /// Some rows of one table.
    Rows(TableRows),
}

/// What a backup has of the requested repositories and files.
#[derive(Debug, Default)]
pub struct Selection {
    /// The repositories, by their id in the backup.
    pub repositories: BTreeMap<RepositoryId, RepositoryCopy>,
    /// The chunks of the files and of the repositories' packs.
    pub manifests: BTreeMap<BlobId, Manifest>,
}

impl Extractor {
    /// Opens a backup, by default the newest.
    pub async fn open(
        source: &Destination,
        rate: Arc<Rate>,
        id: Option<BackupId>,
    ) -> Result<Self, FindError> {
        Ok(Self(
            Records::open_selective(source, rate, find(source, id).await?).await?,
        ))
    }

    /// Returns the backup's id.
    pub fn id(&self) -> BackupId {
        self.0.manifest.id
    }

    /// Returns the bytes of metadata and content that were read so far.
    pub fn bytes_read(&self) -> u64 {
        self.0.packs.range_bytes.load(Ordering::Relaxed)
    }

    /// Returns those of the core migrations that the backup had applied.
    pub fn migrations(&self, known: &[Migration]) -> Result<Vec<Migration>, RestoreError> {
        facts::schema(&self.0.manifest, known)
    }

    /// Returns the voter policies and residency rules, which a backup before format 3 lacks.
    pub async fn placement(&self) -> Result<Option<Placement>, ObjectError> {
        Ok(match self.0.again().next_of_groups().await? {
            Some(GroupsRecord::Placement(placement)) => Some(*placement),
            _ => None,
        })
    }

    /// Reads the next part of the metadata.
    pub async fn next_metadata(&mut self) -> Result<Option<MetadataRecord>, ObjectError> {
        Ok(self.0.next_of_facts().await?.map(|record| match record {
            FactsRecord::ModuleMigration(step) => {
                MetadataRecord::Migration(step.module, step.migration)
            }
            FactsRecord::Rows(rows) => MetadataRecord::Rows(rows),
        }))
    }

    /// Looks up repositories and files. Those that the backup lacks are absent from the result.
    pub async fn select(
        &self,
        repositories: &[RepositoryId],
        files: &BTreeSet<BlobId>,
    ) -> Result<Selection, ObjectError> {
        let (mut records, mut selection, mut current) =
            (self.0.again(), Selection::default(), None);
        while let Some(record) = records.next_of_groups().await? {
            let copy = current.and_then(|id| selection.repositories.get_mut(&id));
            match (record, copy) {
                // A pack's manifest comes before the pack list that names it, in the same slot.
                (GroupsRecord::Blob { slot, manifest, .. }, _)
                    if files.contains(&manifest.blob)
                        || repositories.iter().any(|it| it.slot() == slot) =>
                {
                    selection.manifests.insert(manifest.blob, manifest);
                }
                (
                    GroupsRecord::Repository {
                        repository, hidden, ..
                    },
                    _,
                ) => {
                    current = Some(repository.id);
                    if repositories.contains(&repository.id) {
                        selection.repositories.insert(
                            repository.id,
                            RepositoryCopy {
                                repository,
                                hidden,
                                refs: Vec::new(),
                                packs: Vec::new(),
                            },
                        );
                    }
                }
                (GroupsRecord::Refs(refs), Some(copy)) => copy.refs.extend(refs),
                (GroupsRecord::Packs(packs), Some(copy)) => copy.packs.extend(packs),
                _ => {}
            }
        }
        Ok(selection)
    }

    /// Reads and verifies chunks.
    pub async fn read(&self, chunks: &[ChunkRef]) -> Result<Vec<Bytes>, ObjectError> {
        self.0.packs.get_all(chunks).await
    }

    /// Writes a repository's refs and packs into a live cluster, under a new id and without push events.
    pub async fn restore_repository(
        &self,
        (storage, runtime): (Arc<dyn Storage>, Runtime),
        (selection, copy): (&Selection, &RepositoryCopy),
        (id, domain): (RepositoryId, DedupDomain),
        progress: &dyn Progress,
    ) -> Result<(), RestoreError> {
        let restoring = Restoring {
            tier: Tier { storage, runtime },
            owner: OwnerId(id.0),
            spans: Vec::new(),
            progress,
        };
        let repository = Repository {
            id,
            domain,
            state: State::Active,
            events: 0,
            ..copy.repository.clone()
        };
        let (hidden, counts) = (
            HiddenRecord {
                origin: None,
                ..copy.hidden
            },
            (copy.refs.len() as u64, copy.packs.len() as u32),
        );
        let open = restoring.begin(repository, hidden, counts).await?;
        for pack in &copy.packs {
            let blobs = [pack.pack.pack, pack.pack.index];
            for blob in blobs {
                let missing = || ObjectError::damaged(&manifest_name(self.id()), Damage::Content);
                let manifest = selection.manifests.get(&blob).ok_or_else(missing)?;
                restoring
                    .put_retrying((id.slot(), domain), manifest, &self.0.packs)
                    .await?;
            }
            restoring.packs(Some(&open), vec![pack.clone()]).await?;
            for blob in blobs {
                let command = Command::RemoveOwner {
                    slot: id.slot(),
                    blob,
                    owner: BlobOwner::Named(restoring.owner_in(domain)),
                };
                while let Err(error) = restoring.tier.commit(id.slot(), command.clone()).await {
                    if !matches!(error, GroupError::Refused(Refusal::Held { .. })) {
                        return Err(error.into());
                    }
                    progress.say("waiting for a running backup");
                    restoring.tier.runtime.clock.sleep(HOLD_POLL).await;
                }
            }
        }
        restoring.refs(Some(&open), copy.refs.clone()).await?;
        restoring.finish(Some(open)).await
    }
}

impl std::fmt::Debug for Extractor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Extractor").field(&self.id()).finish()
    }
}
