//! Starting an update: another run of a finished import, which brings what has changed at its source.

use domain::audit::Event;
use domain::permissions::{Reason, authorize, authorize_namespace};
use domain::repositories::RepositoryVisibility;
use domain::{Action, Namespace, Repository, Viewer};
use frontend_core::api::ApiError;
use integrations_sources::{Credentials, Service};
use platform_db::{Batch, Guard, sql};

use crate::ImportModule;
use crate::checkpoint::Tally;
use crate::checkpoint::{Checkpoint, Kind};
use crate::import::{Import, State, conflict, to_json};
use crate::job::enqueue;
use crate::limits::CLOCK_SKEW_SECONDS;
use crate::plan::{Options, Plan};
use crate::retry::Retry;
use crate::start::{NewImport, Origin, authorize_packages};

impl Import {
    /// Returns the second up to which the last run has brought every conversation, if reading them again is costly.
    fn unchanged_until(&self, options: &Options) -> Option<u64> {
        let (old, earlier) = (&self.checkpoint, &self.plan.options);
        let selection = |it: &Options| {
            [
                it.issues,
                it.pulls,
                it.labels,
                it.milestones,
                it.skips_reactions,
            ]
        };
        let is_whole = !old.has_gaps()
            && old
                .tallies
                .iter()
                .all(|(kind, it)| !kind.is_conversation() || it.source() == it.imported);
        let applies = is_whole
            && old.has_long_list
            && self.plan.service == Some(Service::GitHub)
            && !options.overwrites
            && selection(options) == selection(earlier);
        Some(
            old.started
                .filter(|_| applies)?
                .seconds()
                .saturating_sub(CLOCK_SKEW_SECONDS),
        )
    }

    /// Returns a request for its source, which can be checked like that of a new import.
    pub(crate) fn request(
        &self,
        namespace: Namespace,
        credentials: Credentials,
        options: Options,
    ) -> Result<NewImport, ApiError> {
        let service = self.plan.service.map_or("git", Service::name);
        Ok(NewImport {
            origin: Origin::new(service, &self.plan.project.address, credentials)?,
            namespace,
            name: String::new(),
            description: String::new(),
            is_private: None,
            options,
            updates: true,
        })
    }

    /// Returns the checkpoint with which its next update starts.
    fn next_checkpoint(&self, run_id: i64, options: &Options) -> Checkpoint {
        let old = &self.checkpoint;
        let has_pulls = old
            .tallies
            .get(&Kind::Pulls)
            .is_some_and(|it| it.listed > 0);
        // The ids of rows depend on the offset, so it never changes once it may be in use.
        let is_fixed =
            has_pulls || old.updates > 0 || self.plan.service.is_none_or(Service::shares_numbers);
        let changed_since = self.unchanged_until(options);
        let carried = old
            .tallies
            .keys()
            .filter(|it| changed_since.is_some() && it.is_conversation());
        Checkpoint {
            changed_since,
            has_long_list: old.has_long_list,
            tallies: carried.map(|it| (*it, Tally::default())).collect(),
            run_id: Some(run_id),
            updates: old.updates + 1,
            lacks_records: old.run_id.is_none(),
            pull_offset: if is_fixed {
                old.pull_offset
            } else {
                old.highest_number
            },
            conversions: old.conversions.clone(),
            ..Checkpoint::default()
        }
    }
}

impl ImportModule {
    /// Returns an import's repository if the viewer may update it. That takes an owner, because an update
    /// writes past the branch rules, which only an owner could lift.
    pub(crate) async fn authorize_update(
        &self,
        viewer: &Viewer,
        import: &Import,
    ) -> Result<Repository, ApiError> {
        let repositories = &self.state.forge.repositories;
        let repository = repositories.by_key_as(viewer, import.repository_id).await?;
        ApiError::require(authorize(viewer, Action::Own, repository.as_ref()))?;
        match repository.ok_or_else(ApiError::not_found)? {
            it if it.archived.is_some() => Err(ApiError::forbidden(Reason::Archived)),
            it if it.mirror.is_some() => Err(conflict("a mirror is updated by its own syncs")),
            repository => Ok(repository),
        }
    }

    /// Starts an update of a finished import, or continues the one that is unfinished.
    pub(crate) async fn update(
        &self,
        viewer: &Viewer,
        import: &Import,
        credentials: Credentials,
        mut options: Options,
    ) -> Result<Import, ApiError> {
        let (_, namespace) = self.find(viewer, import.id).await?;
        ApiError::require(authorize_namespace(viewer, &namespace))?;
        (options.convert_ci, options.mirror) = (false, None);
        if options.host_keys.is_empty() {
            options.host_keys.clone_from(&import.plan.options.host_keys);
        }
        if import.update_id.is_some() {
            let retry = Retry {
                credentials,
                options,
                skips_stage: false,
            };
            return Box::pin(self.retry(viewer, import, retry)).await;
        } else if import.state != State::Finished {
            return Err(conflict("the import has not finished; retry it instead"));
        }
        let repository = self.authorize_update(viewer, import).await?;
        let new = import.request(namespace, credentials, options)?;
        new.check()?;
        authorize_packages(viewer, &new.options)?;
        let (plan, _) = Box::pin(self.plan(&new)).await?;
        let plan = next_plan(&import.plan, plan, &repository)?;
        let (db, id, run) = (&self.db, import.id, self.db.new_id());
        let (plan, checkpoint) = (
            to_json(&plan)?,
            to_json(&import.next_checkpoint(run, &plan.options))?,
        );
        let is_unchanged = "SELECT id FROM imports WHERE id = $1 AND revision = $2";
        let insert = "INSERT INTO import_updates (id, run_id, creator_id, state, revision, failures, due, \
             message, plan, checkpoint) VALUES ($1, $2, $3, 'running', 0, 0, $4, '', $5, $6) \
             ON CONFLICT DO NOTHING";
        let event = Event::for_repository("repository.import", &repository);
        let event = event.detail("source", &import.plan.project.address);
        let mode = if new.options.overwrites {
            "overwrite"
        } else {
            "keep"
        };
        let mut batch = Batch::from(vec![
            sql!(is_unchanged, id, import.revision).guarded(Guard::Rows(1)),
            sql!(
                insert,
                id,
                run,
                viewer.account(),
                db.now(),
                plan,
                checkpoint
            )
            .guarded(Guard::Rows(1)),
            event.detail("update", mode).statement(db),
        ]);
        if !new.origin.credentials.secret.is_empty() {
            batch.push(self.store_credentials(id, &new.origin.credentials).await?);
        }
        enqueue(db, &mut batch, import.owner_id, true)?;
        match db.execute(batch).await {
            Err(error) if error.failed_guard().is_some() => {
                Err(conflict("another update has just started"))
            }
            Err(error) => Err(error.into()),
            Ok(_) => Ok(self.find(viewer, id).await?.0),
        }
    }
}

/// Gives the plan of an update the identity of its import.
fn next_plan(old: &Plan, mut new: Plan, repository: &Repository) -> Result<Plan, ApiError> {
    let was_closed = new.service.is_some() && new.project.is_private && !old.project.is_private;
    if was_closed && repository.visibility != RepositoryVisibility::Private {
        return Err(conflict(
            "the source has become private since the import; make this repository private first",
        ));
    }
    new.project.address.clone_from(&old.project.address);
    new.salt = old.salt;
    Ok(new)
}
