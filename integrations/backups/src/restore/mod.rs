//! Brings one repository from a backup into a live site.
//!
//! The repository is filled while it is hidden, like an import, and appears in one last batch. It is always a new,
//! private repository without grants, so a restore overwrites nothing and revives no access.

mod error;
mod files;
mod ids;
mod properties;
mod rows;
mod snapshot;
mod tables;

use std::collections::BTreeMap;
use std::sync::Arc;

use backup::{BackupId, Destination, Extractor, Progress, Rate, Selection};
use domain::audit::Event;
use domain::permissions::Units;
use domain::repositories::{CreateRepositoryError, NewRepository, wiki_counterpart};
use domain::{Forge, Namespace, Repositories, Repository, Unit, Viewer};
use platform_db::{Batch, SqlBuilder, Statement, sql};
use serde::{Deserialize, Serialize};
use storage_node_api::RepositoryId;

pub use self::error::RestoreError;
use self::rows::Copier;
use self::snapshot::{Row, Snapshot, integer, text};

type Result<T> = std::result::Result<T, RestoreError>;

/// The `original_url` of a repository while it is being restored.
const UNFINISHED: &str = "backup:";

/// The columns of the repository's own row that are copied.
const SETTINGS: [&str; 11] = [
    "website",
    "archived",
    "is_template",
    "created",
    "pushed",
    "release_count",
    "open_issue_count",
    "open_pull_count",
    "merge_options",
    "merge_method",
    "forbids_forks",
];

/// The options of a restore.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RestoreRequest {
    /// `OWNER/NAME` in the backup.
    pub repository: String,
    /// The new `NAME` or `OWNER/NAME`.
    pub new_name: Option<String>,
    /// The backup to use, instead of the newest that has the repository.
    pub backup: Option<BackupId>,
    /// Whether confined content may reach other regions.
    pub may_change_regions: bool,
}

/// The result of a restore.
#[derive(Debug)]
pub struct Restored {
    /// The new repository's `OWNER/NAME`.
    pub name: String,
    /// The backup that it came from.
    pub backup: BackupId,
    /// How many of each kind of thing came back.
    pub restored: Vec<(&'static str, usize)>,
    /// How many of each kind of thing the backup has besides.
    pub left_out: BTreeMap<String, u64>,
    /// The bytes of metadata and content that were read from that backup.
    pub bytes_read: u64,
}

/// A repository in a backup.
struct Source {
    backup: Extractor,
    snapshot: Snapshot,
    row: Row,
    storage: RepositoryId,
    selection: Selection,
    recipes: files::Recipes,
}

/// Restores one repository with its wiki, LFS objects, issues, pull requests and releases.
// Not boxed: it has one caller, and the futures of `backup` are not `Send`.
pub async fn restore_repository(
    forge: &Forge,
    destination: &Destination,
    rate: Arc<Rate>,
    request: &RestoreRequest,
    progress: &dyn Progress,
) -> Result<Restored> {
    let old = request
        .repository
        .split_once('/')
        .ok_or_else(|| RestoreError::Name(request.repository.clone()))?;
    let new_name = request.new_name.as_deref().unwrap_or(old.1);
    let (owner, name) = new_name.split_once('/').unwrap_or((old.0, new_name));
    let namespace = forge
        .organizations
        .follow_namespace_even_hidden(&Viewer::Anonymous, owner)
        .await?;
    let namespace = namespace.ok_or_else(|| RestoreError::NoOwner(owner.to_owned()))?;
    let source = Source::find(destination, rate, request.backup, old, progress).await?;
    let mut source = source.ok_or_else(|| RestoreError::NotFound(request.repository.clone()))?;
    let record = source.selection.repositories[&source.storage]
        .repository
        .clone();
    if !new_name.contains('/') && integer(&source.row, "owner_id") != namespace.owner.id.0 {
        return Err(RestoreError::OtherOwner(owner.to_owned()));
    }
    let (policies, residency) = (
        backup::policies(destination, Some(source.backup.id())).await?,
        forge.db.storage().residency(),
    );
    let present = residency.confinement(forge.repositories.domain_of(&namespace.owner.name));
    if let Some(regions) = policies
        .confinement(record.domain)
        .filter(|_| !request.may_change_regions)
        && present.is_none_or(|it| it.iter().any(|region| !regions.contains(region)))
    {
        return Err(RestoreError::Unconfined(regions.join(", ")));
    }
    let new = NewRepository {
        name,
        description: text(&source.row, "description"),
        hash: record.hash,
        ..NewRepository::default()
    };
    let target = begin(forge, namespace, new).await?;
    let result = source.copy(forge, &target, progress).await;
    if result.is_err()
        && let Err(error) = forge.db.execute(discard(sql!("id = $1", target.key))).await
    {
        tracing::warn!(%error, "cannot discard the unfinished repository; the next restore under its name does that");
    }
    result
}

/// Creates the hidden repository, in place of one that an interrupted restore left under its name.
async fn begin(forge: &Forge, namespace: Namespace, new: NewRepository<'_>) -> Result<Repository> {
    let (owner, full_name) = (
        namespace.owner.id,
        format!("{}/{}", namespace.owner.name, new.name),
    );
    forge
        .db
        .execute(discard(sql!(
            "owner_id = $1 AND name_key = $2",
            owner,
            new.name.to_ascii_lowercase()
        )))
        .await?;
    let mark = |it: &Repository| Batch::from(Repositories::record_import(it.key, UNFINISHED, None));
    match forge.repositories.begin_import(namespace, new, mark).await {
        Err(CreateRepositoryError::NameTaken(_)) => Err(RestoreError::Exists(full_name)),
        result => Ok(result?),
    }
}

/// Frees the name of an unfinished repository. A frontend erases it, because only that has every module's purge step.
fn discard(condition: Statement) -> Statement {
    let update = "UPDATE repositories SET state = 'deleting', name_key = '/' || storage WHERE state = 'importing' AND original_url = $1 AND";
    SqlBuilder::new(sql!(update, UNFINISHED))
        .push(condition)
        .build()
}

impl Source {
    /// Searches the named backup, or else all of them from the newest on.
    async fn find(
        destination: &Destination,
        rate: Arc<Rate>,
        id: Option<BackupId>,
        (owner, name): (&str, &str),
        progress: &dyn Progress,
    ) -> Result<Option<Self>> {
        let ids = match id {
            Some(id) => vec![id],
            None => backup::list(destination)
                .await?
                .into_iter()
                .rev()
                .map(|it| it.0)
                .collect(),
        };
        for id in ids {
            progress.say(&format!("reading the metadata of backup {id}"));
            let mut backup = Extractor::open(destination, rate.clone(), Some(id)).await?;
            let snapshot = Snapshot::load(&mut backup).await?;
            let Some(row) = snapshot.select_repository(owner, name)? else {
                continue;
            };
            let missing = || RestoreError::MissingContent("the repository's refs".into());
            let storage = text(&row, "storage").parse().map_err(|_| missing())?;
            let (files, recipes) = files::needed(&snapshot)?;
            let selection = backup
                .select(&[storage, wiki_counterpart(storage)], &files)
                .await?;
            selection.repositories.get(&storage).ok_or_else(missing)?;
            return Ok(Some(Self {
                backup,
                snapshot,
                row,
                storage,
                selection,
                recipes,
            }));
        }
        Ok(None)
    }

    async fn copy(
        &mut self,
        forge: &Forge,
        target: &Repository,
        progress: &dyn Progress,
    ) -> Result<Restored> {
        let (db, backup, selection, old_key) = (
            &forge.db,
            &self.backup,
            &self.selection,
            integer(&self.row, "id"),
        );
        progress.say("copying refs and packs");
        for (id, copy) in &selection.repositories {
            let new_id = if *id == self.storage {
                target.storage
            } else {
                wiki_counterpart(target.storage)
            };
            let place = (new_id, forge.repositories.domain_of(&target.owner.name));
            backup
                .restore_repository(
                    (db.storage().clone(), db.runtime().clone()),
                    (selection, copy),
                    place,
                    progress,
                )
                .await?;
        }
        progress.say("copying issues, pull requests, releases and files");
        let counts = Copier {
            forge,
            backup,
            selection,
            recipes: &self.recipes,
            target,
        }
        .copy(&mut self.snapshot, old_key)
        .await?;
        let lost = properties::restore(forge, &self.snapshot, target).await?;
        let mut left_out = self.snapshot.left_out(old_key);
        left_out.extend(lost.iter().map(|it| (format!("custom property {it}"), 1)));
        publish(forge, target, &self.row, backup.id()).await?;
        Ok(Restored {
            name: target.full_name(),
            backup: backup.id(),
            restored: vec![
                ("refs", selection.repositories[&self.storage].refs.len()),
                ("wikis", selection.repositories.len() - 1),
                ("LFS files", counts["lfs_objects"]),
                ("issues", counts["issues"].saturating_sub(counts["pulls"])),
                ("pull requests", counts["pulls"]),
                ("releases", counts["releases"]),
                (
                    "attached files",
                    counts["release_assets"] + counts["issue_attachments"],
                ),
            ],
            left_out,
            bytes_read: backup.bytes_read(),
        })
    }
}

/// Gives the repository its settings, and makes it visible.
async fn publish(forge: &Forge, target: &Repository, row: &Row, backup: BackupId) -> Result<()> {
    let db = &forge.db;
    // Old workflows would run with the owner's present secrets, so an administrator must turn CI on.
    let update =
        "UPDATE repositories SET original_url = '', disabled_units = CAST($1 AS BIGINT) | $2";
    let mut update = SqlBuilder::new(sql!(
        update,
        integer(row, "disabled_units"),
        Units::from_iter([Unit::Actions])
    ));
    for column in SETTINGS {
        update.push(Statement::new(
            format!(", {column} = $1"),
            [row[column].clone()],
        ));
    }
    let event = Event::for_repository("repository.restore", target).detail("backup", backup);
    let update = update.push(sql!("WHERE id = $1", target.key)).build();
    db.execute(vec![
        forge.repositories.publish_import(target.key),
        update,
        event.statement(db),
    ])
    .await?;
    Ok(())
}
