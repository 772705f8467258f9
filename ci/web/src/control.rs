//! The changes to a run that REST and the pages share.

use ci_engine::{Environment, EnvironmentId, Error, Job, Rerun, Result, Run};
use domain::accounts::Owner;
use domain::audit::Event;
use domain::permissions::{Audience, Reason, authorize_account};
use domain::tokens::Level;
use domain::{Access, TeamId, Unit};
use platform_db::{SqlBuilder, sql};

use crate::context::Context;
use crate::limits::COMMENT_CHARS;

/// A change to a run by a viewer who may write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Command {
    Cancel,
    ForceCancel,
    Approve,
    Delete,
    Rerun(Rerun),
}

/// An environment for which jobs of a run wait.
#[derive(Debug)]
pub(crate) struct Pending {
    pub(crate) environment: Environment,
    pub(crate) jobs: Vec<Job>,
    pub(crate) may_review: bool,
    pub(crate) blocked_reason: Option<&'static str>,
    pub(crate) users: Vec<Owner>,
    /// The reviewing teams by name. Only the organisation's members see them.
    pub(crate) teams: Vec<(TeamId, String)>,
}

impl Context {
    fn is_job(&self) -> bool {
        self.viewer.user().is_some_and(|user| user.job.is_some())
    }

    pub(crate) async fn perform(&self, run: &Run, command: Command) -> Result<()> {
        // A fork's run that was cancelled before its approval starts if it is run again.
        let starts_fork =
            command == Command::Approve || (run.is_fork && matches!(command, Command::Rerun(_)));
        if starts_fork && self.is_job() {
            return Err(Error::Forbidden(
                "a job's token cannot start a run from a fork".to_owned(),
            ));
        }
        let (engine, name) = (
            &self.engine,
            self.viewer.user().map_or("", |user| &user.name),
        );
        let action = match command {
            Command::Cancel | Command::ForceCancel => {
                let reason = format!("The run was cancelled by {name}.");
                return engine
                    .cancel_run(run, &reason, command == Command::ForceCancel)
                    .await;
            }
            Command::Rerun(which) => {
                return Box::pin(engine.rerun(run, which, self.viewer.account())).await;
            }
            Command::Approve => engine.approve_run(run).await.map(|()| "ci.run.approve")?,
            Command::Delete => engine.delete_run(run).await.map(|()| "ci.run.delete")?,
        };
        let event = Event::for_repository(action, &self.repo).detail("run", run.id);
        Ok(event
            .detail("workflow", &run.path)
            .record(&engine.db)
            .await?)
    }

    /// Decides whether the viewer's credentials can review at all. A reviewer needs only read access,
    /// but a token needs the scope for writing.
    pub(crate) fn review_access(&self) -> Access {
        match authorize_account(&self.viewer, Level::Write, Unit::Actions.category()) {
            Access::Granted if self.is_job() => Access::Forbidden(Reason::NotPermitted),
            Access::Granted if self.repo.archived.is_some() => Access::Forbidden(Reason::Archived),
            access => access,
        }
    }

    pub(crate) async fn pending(&self, run: &Run) -> Result<Vec<Pending>> {
        let (engine, mut pending) = (&self.engine, Vec::new());
        for (environment, jobs) in engine.pending_deployments(run).await? {
            let rules = &environment.rules;
            let reviewers = engine.reviewers(&self.repo, rules).await?;
            let accounts = self.accounts(reviewers.users.iter().copied()).await?;
            pending.push(Pending {
                may_review: self.review_access() == Access::Granted
                    && engine.may_review(&self.viewer, run, &environment).await?,
                blocked_reason: rules.blocked_reason(&reviewers),
                users: reviewers
                    .users
                    .iter()
                    .filter_map(|id| accounts.get(id).cloned())
                    .collect(),
                teams: self.teams(&reviewers.teams).await?,
                environment,
                jobs,
            });
        }
        Ok(pending)
    }

    async fn teams(&self, ids: &[TeamId]) -> Result<Vec<(TeamId, String)>> {
        let (organizations, owner) = (&self.engine.state.forge.organizations, &self.repo.owner);
        let namespace = organizations.namespace(&self.viewer, &owner.name).await?;
        if ids.is_empty()
            || !namespace.is_some_and(|it| it.includes(&self.viewer, Audience::Members))
        {
            return Ok(Vec::new());
        }
        let select = sql!(
            "SELECT id, name FROM teams WHERE organization_id = $1",
            owner.id
        );
        let query = SqlBuilder::new(select).push_in("AND id", ids).build();
        Ok(self.engine.db.fetch_all(query).await?)
    }

    /// Approves or rejects the deployments to these environments, and returns them. If one of them is
    /// refused, none is reviewed.
    pub(crate) async fn review(
        &self,
        run: &Run,
        ids: &[EnvironmentId],
        is_approved: bool,
        comment: &str,
    ) -> Result<Vec<Pending>> {
        if ids.is_empty() || comment.chars().count() > COMMENT_CHARS {
            let problem = format!(
                "a review needs an environment, and its comment has at most {COMMENT_CHARS} characters"
            );
            return Err(Error::Invalid(problem));
        }
        let mut pending = self.pending(run).await?;
        pending.retain(|it| ids.contains(&it.environment.id));
        for id in ids {
            let Some(waiting) = pending.iter().find(|it| it.environment.id == *id) else {
                return Err(Error::Conflict(format!(
                    "no job of this run waits for the environment {id}"
                )));
            };
            if !waiting.may_review {
                let name = &waiting.environment.name;
                return Err(Error::Forbidden(format!(
                    "you may not review deployments to {name}"
                )));
            }
        }
        for Pending { environment, .. } in &pending {
            let review = self.engine.review_deployment(
                &self.viewer,
                run,
                environment.id,
                is_approved,
                comment,
            );
            Box::pin(review).await?;
        }
        Ok(pending)
    }
}
