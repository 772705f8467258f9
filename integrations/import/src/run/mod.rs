//! One run of an import: its stages, from a checkpoint on.

mod attachments;
mod convert;
pub(crate) mod download;
mod git;
pub(crate) mod images;
mod issues;
mod lists;
mod packages;
mod publish;
mod pulls;
mod releases;
mod reviews;
pub(crate) mod rows;
mod stop;
pub(crate) mod text;
mod token;

use std::fmt::Arguments;
use std::mem;

use domain::Repository;
use integrations_sources::Credentials;
use platform_db::{Batch, Statement, sql};

use self::rows::Rows;
pub(crate) use self::stop::Stop;
use crate::ImportModule;
use crate::authors::Authors;
use crate::checkpoint::Checkpoint;
use crate::import::{Import, to_json};
use crate::limits::RUN_TIME;
use crate::plan::Stage;

pub(crate) type Result<T = (), E = Stop> = std::result::Result<T, E>;

pub(crate) struct Run<'a> {
    module: &'a ImportModule,
    /// The row as last stored.
    pub(crate) import: Import,
    repository: Repository,
    credentials: Credentials,
    authors: Authors,
    /// The next checkpoint. It is dropped after an error, together with `rows`.
    progress: Checkpoint,
    /// The rows since the last checkpoint.
    rows: Rows,
}

impl<'a> Run<'a> {
    pub(crate) fn new(module: &'a ImportModule, import: Import, repository: Repository) -> Self {
        Self {
            module,
            repository,
            credentials: Credentials::default(),
            authors: Authors::new(import.owner_id, &import.plan.project.address),
            progress: import.checkpoint.clone(),
            rows: Rows::default(),
            import,
        }
    }

    /// Works until the import has finished or [`RUN_TIME`] has passed.
    pub(crate) async fn advance(&mut self) -> Result {
        Box::pin(self.load_credentials()).await?;
        match Box::pin(self.run_stages()).await {
            // The token may have ended during a long transfer. The next run renews it.
            Err(Stop::Permanent(message)) if self.is_token_due() => Err(Stop::Temporary(message)),
            result => result,
        }
    }

    async fn run_stages(&mut self) -> Result {
        let state = &self.module.state;
        let deadline = state.runtime.clock.monotonic() + RUN_TIME;
        let plan = &self.import.plan;
        let source = plan.service.map(|service| {
            self.module
                .source(service, &plan.project.address, &self.credentials)
        });
        let source = source.transpose()?;
        if self.import.revision == 0 {
            // It is no longer queued.
            self.save().await?;
        }
        while state.runtime.clock.monotonic() < deadline {
            let stage = self.progress.stage;
            let mut is_done = true;
            match (stage, stage.listing().zip(source.as_ref())) {
                (_, Some((listing, source))) => {
                    is_done = Box::pin(self.import_page(source, listing)).await?;
                }
                (Stage::Code, _) => Box::pin(self.fetch_code(false)).await?,
                (Stage::PullRefs, _) => Box::pin(self.fetch_code(true)).await?,
                (Stage::Wiki, _) => Box::pin(self.fetch_wiki()).await?,
                (Stage::Lfs, _) => Box::pin(self.fetch_lfs()).await?,
                (Stage::Convert, _) => Box::pin(self.convert_ci()).await?,
                (Stage::Packages, _) => {
                    if let Some(source) = &source {
                        Box::pin(self.import_packages(source)).await?;
                    }
                }
                (Stage::Publish, _) => return Box::pin(self.publish()).await,
                _ => {}
            }
            if is_done {
                let next = self.import.plan.options.stages().find(|it| *it > stage);
                self.progress.stage = next.unwrap_or(Stage::Publish);
                (self.progress.cursor, self.progress.pages) = Default::default();
            }
            self.save().await?;
        }
        Ok(())
    }

    /// Derives the id of a row from a name that is unique within the import.
    fn id(&self, name: Arguments<'_>) -> i64 {
        let hash = blake3::hash(format!("{:?} {name}", self.import.plan.salt).as_bytes());
        let bytes = hash.as_bytes().first_chunk().copied().unwrap_or_default();
        // Ids have 53 bits and are positive.
        (u64::from_le_bytes(bytes) >> 11).max(1).cast_signed()
    }

    /// Stores the pending rows, and then the checkpoint.
    async fn save(&mut self) -> Result {
        let update = "UPDATE imports SET checkpoint = $2, revision = revision + 1, failures = 0, \
                      message = '' WHERE id = $1";
        let update = sql!(update, self.import.id, to_json(&self.progress)?);
        self.flush_with(Some(update)).await?;
        (self.import.revision, self.import.failures) = (self.import.revision + 1, 0);
        Ok(())
    }

    /// Stores the pending rows without a checkpoint.
    async fn flush(&mut self) -> Result {
        self.flush_with(None).await
    }

    async fn flush_with(&mut self, last: Option<Statement>) -> Result {
        for statements in mem::take(&mut self.rows).into_batches(last) {
            self.execute(statements.into()).await?;
        }
        Ok(())
    }

    /// Commits a batch, unless the import was changed by someone else.
    async fn execute(&self, statements: Batch) -> Result {
        let mut batch = Batch::from(self.import.is_unchanged());
        batch.append(statements);
        self.module.db.execute(batch).await?;
        Ok(())
    }
}
