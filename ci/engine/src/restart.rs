//! Starts a run again that failed because it could not call a workflow.

use domain::AccountId;
use platform_db::{Batch, Guard, sql};
use platform_jobs::Event;

use crate::definition::{Definition, Fault, Unstarted};
use crate::start::{evaluate, take_name};
use crate::{Engine, Error, Json, Result, Run, RunChanged, Scope, Status};

impl Definition {
    /// Marks the run as one that can be started again, unless its own file is faulty.
    pub(crate) fn keep_for_restart(&mut self, run: &mut Run) {
        self.files.truncate(1);
        if let Ok(workflow) = self.files[0].parse() {
            // The next attempt's commit status replaces this one only under the same name.
            take_name(run, &workflow);
            self.unstarted = Some(Unstarted {
                needs_approval: run.needs_approval,
            });
        }
    }
}

impl Engine {
    /// Loads the called workflows again, and starts the next attempt with them.
    pub(crate) async fn restart(
        &self,
        run: &Run,
        mut definition: Definition,
        actor: Option<AccountId>,
    ) -> Result<()> {
        let changed = || Error::Conflict("the run was changed meanwhile".to_owned());
        let repository = self
            .state
            .forge
            .repositories
            .by_key(run.repository_id)
            .await?
            .ok_or_else(changed)?;
        let needs_approval = definition
            .unstarted
            .take()
            .is_none_or(|it| it.needs_approval);
        let workflows = self
            .load_calls(&repository, &mut definition.files)
            .await?
            .map_err(|it| Error::Conflict(it.message))?;
        let variables = self
            .variables(&[
                Scope::Owner(repository.owner.id),
                Scope::Repository(repository.key),
            ])
            .await?;
        let mut next = Run {
            attempt: run.attempt + 1,
            conclusion: None,
            ..run.clone()
        };
        let contexts =
            |run: &Run, it: &Definition| self.run_contexts(&repository, run, it, &variables);
        if let Err(error) = evaluate(&workflows[0], &mut next, &mut definition, contexts) {
            return Err(Error::Conflict(
                Fault::new(&definition.files, 0, error).message,
            ));
        }
        let status = if needs_approval {
            Status::Waiting
        } else {
            Status::Queued
        };
        let update = "UPDATE ci_runs SET version = version + 1, attempt = $3, status = $4, needs_approval = $5, \
            name = $6, title = $7, triggering_actor_id = $8, started = $9, conclusion = NULL, completed = NULL, \
            message = '', error_line = NULL, reported = NULL WHERE id = $1 AND version = $2";
        let update = sql!(
            update,
            run.id,
            run.version,
            next.attempt,
            status,
            needs_approval,
            next.name,
            next.title,
            actor,
            self.db.now()
        );
        let mut batch = Batch::from(update.guarded(Guard::Rows(1)));
        batch.push(sql!(
            "UPDATE ci_definitions SET definition = $2 WHERE run_id = $1",
            run.id,
            Json(definition)
        ));
        RunChanged::new(&next, Status::Queued).publish(&self.db, &mut batch)?;
        self.wake(run.id, &mut batch)?;
        self.try_execute(batch)
            .await?
            .then_some(())
            .ok_or_else(changed)
    }
}
