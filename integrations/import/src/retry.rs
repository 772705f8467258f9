//! Continuing an unfinished import or update, perhaps with other options or without its current stage.

use domain::Viewer;
use domain::permissions::authorize_namespace;
use frontend_core::api::ApiError;
use http::StatusCode;
use integrations_sources::Credentials;
use platform_db::{Batch, SqlBuilder, sql};

use crate::ImportModule;
use crate::checkpoint::Checkpoint;
use crate::import::{Import, State, conflict, finished, to_json};
use crate::job::enqueue;
use crate::plan::{Options, Plan, Stage};
use crate::start::{authorize_packages, invalid};

/// A request to continue an import.
pub(crate) struct Retry {
    /// If they are empty, it keeps its own.
    pub(crate) credentials: Credentials,
    pub(crate) options: Options,
    /// Whether to leave out the rest of the current stage.
    pub(crate) skips_stage: bool,
}

impl Import {
    /// Returns whether it can finish without the rest of its current stage.
    pub(crate) fn can_skip_stage(&self) -> bool {
        !matches!(self.checkpoint.stage, Stage::Code | Stage::Publish)
    }

    /// Refuses options that can no longer take effect.
    fn check_change(&self, new: &Options) -> Result<(), ApiError> {
        let old = &self.plan.options;
        if new.overwrites && self.update_id.is_none() {
            return Err(invalid("overwrite", "it needs an update"));
        } else if new.convert_ci && self.update_id.is_some() {
            return Err(invalid("convert_ci", "an update does not convert CI files"));
        } else if new.mirror != old.mirror {
            let message = format!(
                "import {} has other mirror settings; cancel it first",
                self.id
            );
            return Err(conflict(message));
        }
        // These two only serve other stages.
        let is_part = |it: &Stage| !matches!(it, Stage::PullRefs | Stage::Comments);
        let mut passed =
            (old.stages().chain(new.stages())).filter(|it| *it < self.checkpoint.stage);
        match passed.find(|it| is_part(it) && old.has_stage(*it) != new.has_stage(*it)) {
            None => Ok(()),
            Some(stage) => Err(conflict(format!(
                "import {} has passed the stage {}; keep that option, and add what is missing with an \
                 update when it has finished",
                self.id,
                stage.as_str()
            ))),
        }
    }
}

/// Returns whether options read something that others do not.
fn reads_more(new: &Options, old: &Options) -> bool {
    new.stages().any(|it| !old.has_stage(it)) || (new.owner_packages && !old.owner_packages)
}

impl ImportModule {
    /// Continues an import now, from its checkpoint.
    pub(crate) async fn retry(
        &self,
        viewer: &Viewer,
        import: &Import,
        request: Retry,
    ) -> Result<Import, ApiError> {
        let (_, namespace) = self.find(viewer, import.id).await?;
        ApiError::require(authorize_namespace(viewer, &namespace))?;
        if import.state == State::Finished {
            return Err(finished());
        } else if import.update_id.is_some() {
            self.authorize_update(viewer, import).await?;
        }
        let (credentials, options) = (request.credentials, request.options);
        let (old, is_own) = (
            &import.plan.options,
            viewer.account() == Some(import.user_id),
        );
        let is_changed = options != *old || request.skips_stage;
        import.check_change(&options)?;
        (import.request(namespace, credentials.clone(), options.clone())?).check()?;
        if reads_more(&options, old) || import.update_id.is_some() {
            authorize_packages(viewer, &options)?;
        }
        if reads_more(&options, old) && !is_own && credentials.secret.is_empty() {
            let message = "adding parts to another user's import needs a token of your own";
            return Err(ApiError::new(StatusCode::FORBIDDEN, message));
        }
        let mut columns = SqlBuilder::new(sql!(
            "state = 'running', failures = 0, message = '', due = $1",
            self.db.now()
        ));
        let mut batch = Batch::new();
        if is_changed {
            let (plan, checkpoint) = changed(import, options, request.skips_stage)?;
            columns.push(sql!(", plan = $1, checkpoint = $2", plan, checkpoint));
            batch.push(import.is_unchanged());
        }
        if import.update_id.is_some() || !self.creator_may_continue(import).await? {
            columns.push(sql!(", creator_id = $1", viewer.account()));
        }
        batch.push(import.set(columns.build()));
        if !credentials.secret.is_empty() {
            batch.push(self.store_credentials(import.id, &credentials).await?);
        }
        enqueue(
            &self.db,
            &mut batch,
            import.owner_id,
            import.update_id.is_some(),
        )?;
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard().is_none() => Err(error.into()),
            Err(_) if is_changed => Err(conflict("the import has advanced meanwhile; try again")),
            Err(_) => Err(finished()),
            Ok(_) => Ok(self.find(viewer, import.id).await?.0),
        }
    }
}

/// Returns an import's new plan and checkpoint as JSON.
fn changed(
    import: &Import,
    options: Options,
    skips_stage: bool,
) -> Result<(String, String), ApiError> {
    if skips_stage && !import.can_skip_stage() {
        return Err(invalid(
            "skip_stage",
            "an import cannot finish without this stage",
        ));
    }
    let checkpoint = Checkpoint {
        skipped_stage: skips_stage.then_some(import.checkpoint.stage),
        // Other options may select what the last run has left out.
        changed_since: None,
        ..import.checkpoint.clone()
    };
    let plan = Plan {
        options,
        ..import.plan.clone()
    };
    Ok((to_json(&plan)?, to_json(&checkpoint)?))
}
