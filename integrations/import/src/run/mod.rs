//! One run of an import: its stages, from a checkpoint on.

mod attachments;
mod commits;
mod compare;
mod convert;
mod details;
pub(crate) mod download;
mod failures;
mod git;
mod hunk;
pub(crate) mod images;
mod issues;
mod labels;
mod lists;
mod merge;
mod numbers;
mod packages;
mod publish;
mod pulls;
mod records;
mod refs;
mod releases;
mod reviews;
pub(crate) mod rows;
mod rules;
mod stop;
mod tables;
pub(crate) mod text;
mod token;

use std::collections::{HashMap, HashSet};
use std::fmt::Arguments;
use std::mem;

use domain::Repository;
use integrations_sources::{Credentials, Service, Source};
use platform_db::{Batch, sql};

use self::numbers::Numbers;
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
    numbers: Numbers,
    /// The numbers of the issues of which something was left out, among those being stored.
    incomplete: HashSet<u64>,
    /// In an update, the labels and milestones that are or were here: by the id that they would get, the
    /// one that they have.
    existing: HashMap<i64, Option<i64>>,
}

/// Derives an id from a name.
pub(crate) fn derive_id(name: &str) -> i64 {
    let hash = blake3::hash(name.as_bytes());
    let bytes = hash.as_bytes().first_chunk().copied().unwrap_or_default();
    // Ids have 53 bits and are positive.
    (u64::from_le_bytes(bytes) >> 11).max(1).cast_signed()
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
            numbers: Numbers::default(),
            incomplete: HashSet::new(),
            existing: HashMap::new(),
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
            if stage == Stage::Publish {
                return Box::pin(self.publish()).await;
            }
            if Box::pin(self.run_stage(source.as_ref())).await? {
                self.leave_stage();
            }
            self.save().await?;
        }
        Ok(())
    }

    /// Runs the current stage, or a page of it. Returns whether it has ended.
    async fn run_stage(&mut self, source: Option<&Source>) -> Result<bool> {
        let stage = self.progress.stage;
        let is_skipped = self.progress.skipped_stage == Some(stage);
        if is_skipped {
            let reason = "The rest of these stages was skipped on request.";
            self.progress.omit_gap(reason, stage.as_str());
        }
        match (stage, stage.listing(), source) {
            _ if is_skipped || !self.import.plan.options.has_stage(stage) => {
                Box::pin(self.recount()).await?
            }
            (_, Some(listing), Some(source)) => {
                return Box::pin(self.import_page(source, listing)).await;
            }
            (Stage::Code, ..) => {
                // A mirror takes no pushes, so it needs no rules.
                if let Some(source) = source.filter(|_| self.import.plan.options.mirror.is_none()) {
                    Box::pin(self.note_rules(source)).await?;
                }
                Box::pin(self.fetch_code(false)).await?;
            }
            (Stage::PullRefs, ..) => Box::pin(self.fetch_pull_refs()).await?,
            (Stage::Wiki, ..) => Box::pin(self.fetch_wiki()).await?,
            (Stage::Lfs, ..) => Box::pin(self.fetch_lfs()).await?,
            (Stage::Convert, ..) => Box::pin(self.convert_ci()).await?,
            (Stage::Packages, _, Some(source)) => Box::pin(self.import_packages(source)).await?,
            _ => {}
        }
        Ok(true)
    }

    fn leave_stage(&mut self) {
        let (plan, stage) = (&self.import.plan, self.progress.stage);
        let next = plan.options.stages().find(|it| *it > stage);
        if next == Some(Stage::Pulls) && !self.is_update() && !self.shares_numbers() {
            self.progress.pull_offset = self.progress.highest_number;
        }
        let progress = &mut self.progress;
        progress.stage = next.unwrap_or(Stage::Publish);
        (progress.cursor, progress.pages) = Default::default();
        (progress.stored_items, progress.skipped_items) = (0, 0);
    }

    fn is_update(&self) -> bool {
        self.import.update_id.is_some()
    }

    fn shares_numbers(&self) -> bool {
        self.import
            .plan
            .service
            .is_some_and(Service::shares_numbers)
    }

    /// Derives the id of a row from a name that is unique within the import.
    fn id(&self, name: Arguments<'_>) -> i64 {
        derive_id(&format!("{:?} {name}", self.import.plan.salt))
    }

    /// Stores the pending rows, and then the checkpoint.
    async fn save(&mut self) -> Result {
        Box::pin(self.flush_with(true)).await?;
        (self.import.revision, self.import.failures) = (self.import.revision + 1, 0);
        Ok(())
    }

    /// Stores the pending rows without a checkpoint.
    async fn flush(&mut self) -> Result {
        Box::pin(self.flush_with(false)).await
    }

    /// Writes refs, then rows, then their records. A run that ends in between finds its own rows again.
    async fn flush_with(&mut self, has_checkpoint: bool) -> Result {
        let rows = mem::take(&mut self.rows);
        let writes = Box::pin(self.merge(rows)).await?;
        self.write_refs(writes.refs).await?;
        let batches = rows::batches(writes.rows).into_iter().map(Batch::from);
        let (mut batches, mut last) = (Vec::from_iter(batches), writes.records);
        if !writes.recounts.is_empty() {
            let mut batch = batches.pop().unwrap_or_default();
            batch.append(writes.recounts);
            batches.push(batch);
        }
        if has_checkpoint {
            last.extend(
                self.import
                    .insert_omissions(&mem::take(&mut self.progress.unsaved)),
            );
            let json = to_json(&self.progress)?;
            last.push(
                self.import
                    .set(sql!("checkpoint = $1, failures = 0, message = ''", json)),
            );
        }
        batches.extend(rows::batches(last).into_iter().map(Batch::from));
        for batch in batches {
            self.execute(batch).await?;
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
