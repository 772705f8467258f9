//! Searches public and internal repositories and packages for the site's own credentials, which [`CredentialsPublished`] revokes.
//!
//! The search is separate from the secret scanner, so that no setting, allowed path, marker or dismissal affects it.
//! New content is searched by its event, and new files by a scheduled job. A repository is searched whole once, and
//! again whenever its audience widens.

mod blob_file;
mod candidates;
mod files;
mod git;
mod packages;
mod texts;
mod unpack;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ci_artifacts::Artifacts;
use ci_logs::Logs;
use domain::published::{AudienceWidened, CredentialsPublished};
use domain::repositories::{PurgeStep, RepositoryVisibility};
use domain::{AccountId, DbError, Repository, RepositoryKey};
use frontend_core::error::error_chain;
use frontend_core::{AppState, Module};
use platform_db::{Batch, Db, Schema, SqlBuilder, Statement, sql};
use platform_jobs::{Event, Job, JobError, Progress, Registry, Schedule};
use registry_core::{Change, PackageId};
use review_findings::purge_rows;
use serde::{Deserialize, Serialize};

use self::candidates::Candidates;
use self::files::{File, ListFiles, Source};
use self::packages::{SearchPackage, SweepPackages};
use self::texts::SearchIssues;

/// The most hashes in one event.
const EVENT_HASHES: usize = 500;

/// The repositories that one run of a sweep handles.
const SWEEP_BATCH: usize = 50;

const SWEEP_INTERVAL: Duration = Duration::from_secs(3600);

/// [`is_exposed`] for the repository `r` of the owner `u`.
const IS_EXPOSED: &str =
    "r.state = 'active' AND (r.is_private = 0 OR r.is_internal = 1) AND u.visibility <> 'private'";

/// A row of `credential_searches` says that the whole search of a repository has been requested.
const SCHEMA: Schema = Schema {
    module: "published_credentials",
    migrations: &[
        (
            "searched repositories",
            "
CREATE TABLE credential_searches (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    CONSTRAINT credential_searches_repository UNIQUE (repository_id)
)
",
        ),
        ("cursors of files", files::CURSORS),
        ("searched blobs", packages::SEARCHED_BLOBS),
    ],
};

/// Requests the search of the repositories that never had one, or of all those of one owner.
#[derive(Default, Serialize, Deserialize)]
struct Sweep {
    owner: Option<AccountId>,
    after: Option<RepositoryKey>,
}

/// Starts a sweep of the site.
#[derive(Default, Serialize, Deserialize)]
struct HourlySweep {}

/// Searches all content of a repository.
#[derive(Serialize, Deserialize)]
struct SearchRepository {
    repository: RepositoryKey,
}

impl Job for Sweep {
    const NAME: &'static str = "credentials.sweep";
}

impl Job for HourlySweep {
    const NAME: &'static str = "credentials.hourly";
}

impl Job for SearchRepository {
    const NAME: &'static str = "credentials.search";

    fn owner(&self) -> Option<Statement> {
        Some(self.repository.owner_query())
    }

    fn dedup_key(&self) -> Option<String> {
        Some(self.repository.to_string())
    }
}

/// Returns whether everybody, or every user, can read a repository.
fn is_exposed(repository: &Repository) -> bool {
    repository.audience() != RepositoryVisibility::Private
}

/// The jobs of the search. It needs the modules of issues, reviews, releases, CI and packages.
#[derive(Clone, Debug)]
pub struct PublishedModule {
    state: Arc<AppState>,
    db: Db,
    logs: Logs,
    artifacts: Artifacts,
}

impl PublishedModule {
    /// Creates the module.
    pub fn new(state: &Arc<AppState>, logs: Logs, artifacts: Artifacts) -> Self {
        Self {
            state: Arc::clone(state),
            db: state.forge.db.clone(),
            logs,
            artifacts,
        }
    }

    /// Returns a repository unless it is private or deleted.
    async fn exposed(&self, key: RepositoryKey) -> Result<Option<Repository>, DbError> {
        Ok(self
            .state
            .forge
            .repositories
            .by_key(key)
            .await?
            .filter(is_exposed))
    }

    async fn publish(
        &self,
        repository: Option<RepositoryKey>,
        page: String,
        found: &Candidates,
    ) -> Result<(), DbError> {
        let mut hashes = found.hashes.iter().cloned();
        let mut keys = Vec::from_iter(found.public_keys.iter().cloned());
        while hashes.len() > 0 || !keys.is_empty() {
            let event = CredentialsPublished {
                repository,
                page: page.clone(),
                hashes: hashes.by_ref().take(EVENT_HASHES).collect(),
                public_keys: std::mem::take(&mut keys),
            };
            let mut batch = Batch::new();
            event.publish(&self.db, &mut batch)?;
            self.db.execute(batch).await?;
        }
        Ok(())
    }

    /// Publishes the candidates that were found on a page below the repository's, and requests the search of its LFS files.
    async fn report(
        &self,
        repository: &Repository,
        page: &str,
        found: Candidates,
    ) -> Result<(), DbError> {
        let path = format!("/{}/{page}", repository.full_name());
        self.publish(Some(repository.key), path, &found).await?;
        let file = |oid| File::Lfs {
            oid,
            page: page.to_owned(),
        };
        let files = Vec::from_iter(found.lfs_files.into_iter().map(file));
        for files in files.chunks(EVENT_HASHES) {
            let mut batch = Batch::new();
            self.request_files(repository.key, files, &mut batch)?;
            self.db.execute(batch).await?;
        }
        Ok(())
    }

    /// Requests the search of a whole repository, with the files that are older than the cursors or were private. The
    /// batch must also [start the cursors](Self::start_cursors).
    fn request_search(&self, repository: RepositoryKey, batch: &mut Batch) -> Result<(), DbError> {
        for source in Source::EACH {
            ListFiles::new(repository, source, None).enqueue(&self.db, batch)?;
        }
        let insert = "INSERT INTO credential_searches (id, repository_id) SELECT $1, id FROM repositories WHERE id = $2 \
                      ON CONFLICT (repository_id) DO NOTHING";
        batch.push(sql!(insert, self.db.new_id(), repository));
        SearchRepository { repository }.enqueue(&self.db, batch)
    }

    async fn audience_widened(self, event: AudienceWidened) -> Result<Progress, JobError> {
        let (db, mut batch) = (&self.db, Batch::new());
        let packages = |owner, repository| SweepPackages {
            owner: Some(owner),
            repository,
            after: 0,
        };
        match event {
            AudienceWidened::Owner(owner) => {
                let repositories = Sweep {
                    owner: Some(owner),
                    after: None,
                };
                repositories.enqueue(db, &mut batch)?;
                packages(owner, None).enqueue(db, &mut batch)?;
            }
            AudienceWidened::Repository(key) => {
                self.start_cursors(&mut batch);
                self.request_search(key, &mut batch)?;
                if let Some(owner) = db.fetch_optional(key.owner_query()).await? {
                    packages(owner, Some(key)).enqueue(db, &mut batch)?;
                }
            }
            AudienceWidened::Package(id) => {
                SearchPackage::new(PackageId(id)).enqueue(db, &mut batch)?
            }
        }
        db.execute(batch).await?;
        Ok(Progress::Done)
    }

    async fn sweep(self, job: Sweep) -> Result<Progress, JobError> {
        let select = format!(
            "SELECT r.id FROM repositories r JOIN users u ON u.id = r.owner_id WHERE r.id > $1 AND {IS_EXPOSED}"
        );
        let query = SqlBuilder::new(sql!(select, job.after.unwrap_or(RepositoryKey(0))))
            .push(match job.owner {
                Some(owner) => sql!("AND r.owner_id = $1", owner),
                None => sql!("AND NOT EXISTS (SELECT 1 FROM credential_searches s WHERE s.repository_id = r.id)"),
            })
            .push(sql!("ORDER BY r.id LIMIT $1", SWEEP_BATCH))
            .build();
        let (keys, mut batch): (Vec<RepositoryKey>, _) =
            (self.db.fetch_all(query).await?, Batch::new());
        for key in &keys {
            self.request_search(*key, &mut batch)?;
        }
        if let Some(last) = keys.get(SWEEP_BATCH - 1) {
            Sweep {
                after: Some(*last),
                ..job
            }
            .enqueue(&self.db, &mut batch)?;
        }
        if !batch.is_empty() {
            self.start_cursors(&mut batch);
        }
        self.start_packages(&mut batch).await?;
        if !batch.is_empty() {
            self.db.execute(batch).await?;
        }
        Ok(Progress::Done)
    }

    async fn search_repository(self, job: SearchRepository) -> Result<Progress, JobError> {
        let Some(repository) = self.exposed(job.repository).await? else {
            return Ok(Progress::Done);
        };
        Box::pin(self.search_releases(&repository, None)).await?;
        Box::pin(self.request_history(&repository)).await?;
        self.search_issues(SearchIssues {
            repository: job.repository,
            after: 0,
        })
        .await
    }
}

#[async_trait]
impl PurgeStep for PublishedModule {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        purge_rows(&self.state.forge, &["credential_searches"], repository).await
    }
}

#[async_trait]
impl Module for PublishedModule {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.register(self.clone(), Self::sweep);
        registry.register(self.clone(), Self::search_repository);
        registry.register(self.clone(), Self::search_commits);
        registry.register(self.clone(), Self::search_issues);
        registry.register(self.clone(), Self::list_files);
        registry.register(self.clone(), Self::search_files);
        registry.register(self.clone(), Self::sweep_packages);
        registry.register(self.clone(), Self::search_package);
        registry.schedule(
            Schedule::every(files::INTERVAL),
            self.clone(),
            Self::find_new_files,
        );
        registry.schedule(
            Schedule::every(SWEEP_INTERVAL),
            self.clone(),
            |module, _: HourlySweep| module.sweep(Sweep::default()),
        );
        registry.subscribe("credentials", self.clone(), Self::after_push);
        registry
            .subscribe("credentials", self.clone(), Self::issue_changed)
            .when(|it| it.change.publishes_text())
            .only_if(Self::may_expose);
        registry.subscribe("credentials", self.clone(), Self::release_changed);
        registry.subscribe("credentials", self.clone(), Self::audience_widened);
        registry
            .consume("credentials", self.clone(), Self::package_changed)
            .when(|it| it.change != Change::Deleted);
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(self.clone())]
    }

    /// Starts a sweep at once, so that what was never searched does not wait for the next hour.
    async fn run_background(&self) {
        if let Err(error) = self.clone().sweep(Sweep::default()).await {
            tracing::warn!(error = %error_chain(&*error), "cannot start the search for published credentials, retrying within an hour");
        }
    }
}
