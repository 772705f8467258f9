//! The changes to a run that REST and the pages share.

use ci_engine::{
    Engine, Environment, EnvironmentId, Error, Job, Rerun, Result, Review, Run, Status,
};
use ci_logs::Logs;
use domain::accounts::Owner;
use domain::audit::Event;
use domain::permissions::{Audience, Reason, authorize_account_permission};
use domain::tokens::{Level, TokenPermission};
use domain::{Access, Repository, TeamId, Viewer};
use platform_db::{SqlBuilder, sql};

use crate::load_accounts;

/// The longest comment on a deployment.
pub const COMMENT_CHARS: usize = 1000;

/// A viewer who acts on the runs of a repository.
#[derive(Clone, Copy, Debug)]
pub struct Control<'a> {
    /// The engine.
    pub engine: &'a Engine,
    /// The viewer.
    pub viewer: &'a Viewer,
    /// The repository.
    pub repo: &'a Repository,
}

/// A change to a run by a viewer who may write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Command {
    /// Cancels it. Jobs and steps with `always()` continue.
    Cancel,
    /// Cancels all its jobs without waiting for their runners.
    ForceCancel,
    /// Lets a run from a fork start.
    Approve,
    /// Deletes it.
    Delete,
    /// Starts another attempt.
    Rerun(Rerun),
}

/// An environment for which jobs of a run wait.
#[derive(Debug)]
pub struct Pending {
    /// The environment.
    pub environment: Environment,
    /// The waiting jobs.
    pub jobs: Vec<Job>,
    /// Whether the viewer may approve them.
    pub may_review: bool,
    /// Why nobody can approve, if so.
    pub blocked_reason: Option<&'static str>,
    /// The reviewing users.
    pub users: Vec<Owner>,
    /// The reviewing teams by name. Only the organisation's members see them.
    pub teams: Vec<(TeamId, String)>,
}

impl Control<'_> {
    fn is_job(self) -> bool {
        self.viewer.user().is_some_and(|user| user.job.is_some())
    }

    /// Changes a run.
    #[boxed::future]
    pub async fn perform(self, run: &Run, command: Command) -> Result<()> {
        // A fork's run that was cancelled before its approval starts if it is run again.
        let starts_fork =
            command == Command::Approve || (run.is_fork && matches!(command, Command::Rerun(_)));
        if starts_fork && self.is_job() {
            return Err(Error::Forbidden(
                "a job's token cannot start a run from a fork".to_owned(),
            ));
        }
        let (engine, name) = (
            self.engine,
            self.viewer.user().map_or("", |user| &user.name),
        );
        let audit = |action| {
            let event = Event::for_repository(action, self.repo).detail("run", run.id);
            Some(event.detail("workflow", &run.path).statement(&engine.db))
        };
        match command {
            Command::Cancel | Command::ForceCancel => {
                let reason = format!("The run was cancelled by {name}.");
                engine
                    .cancel_run(run, &reason, command == Command::ForceCancel)
                    .await
            }
            Command::Rerun(which) => engine.rerun(run, which, self.viewer.account()).await,
            Command::Approve => engine.approve_run(run, audit("ci.run.approve")).await,
            Command::Delete => engine.delete_run(run, audit("ci.run.delete")).await,
        }
    }

    /// Deletes the logs, annotations and summaries of a completed run, for a viewer who may write.
    #[boxed::future]
    pub async fn delete_logs(self, logs: &Logs, run: &Run) -> Result<()> {
        if run.status != Status::Completed {
            let problem = "only the logs of a completed run can be deleted";
            return Err(Error::Forbidden(problem.to_owned()));
        }
        // The removal takes several batches, so its event goes first.
        let event = Event::for_repository("ci.run.delete_logs", self.repo).detail("run", run.id);
        event.record(&self.engine.db).await?;
        Ok(logs.expire_run(run.id).await?)
    }

    /// Decides whether the viewer's credentials can review at all. A reviewer needs only read access,
    /// but a token needs the scope for writing.
    pub fn review_access(self) -> Access {
        match authorize_account_permission(self.viewer, Level::Write, TokenPermission::Deployments)
        {
            Access::Granted
                if !self
                    .viewer
                    .user()
                    .is_some_and(|it| self.repo.is_chosen_by(it)) =>
            {
                Access::Forbidden(Reason::ChosenRepositories)
            }
            Access::Granted if self.is_job() => Access::Forbidden(Reason::NotPermitted),
            Access::Granted if self.repo.archived.is_some() => Access::Forbidden(Reason::Archived),
            access => access,
        }
    }

    /// Returns the environments for which jobs of a run wait.
    #[boxed::future]
    pub async fn pending(self, run: &Run) -> Result<Vec<Pending>> {
        let (engine, mut pending) = (self.engine, Vec::new());
        for (environment, jobs) in engine.pending_deployments(run).await? {
            let rules = &environment.rules;
            let reviewers = engine.reviewers(self.repo, rules).await?;
            let accounts =
                load_accounts(&engine.db, Vec::from_iter(reviewers.users.iter().copied())).await?;
            pending.push(Pending {
                may_review: self.review_access() == Access::Granted
                    && engine.may_review(self.viewer, run, &environment).await?,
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

    /// Returns the reviews in a run's latest attempt, each with its environment unless that was deleted.
    #[boxed::future]
    pub async fn reviews(self, run: &Run) -> Result<Vec<(Review, Option<Environment>)>> {
        let query = "SELECT id, name, rules, created, updated FROM ci_environments WHERE repository_id = $1";
        let environments: Vec<Environment> =
            self.engine.db.fetch_all(sql!(query, self.repo.key)).await?;
        let mut reviews = Vec::new();
        for job in self.engine.jobs(run.id, run.attempt).await? {
            let Some(review) = job.review.0 else { continue };
            let key = job.environment.to_lowercase();
            let environment = environments.iter().find(|it| it.name.to_lowercase() == key);
            let entry = (review, environment.cloned());
            if !reviews.contains(&entry) {
                reviews.push(entry);
            }
        }
        Ok(reviews)
    }

    async fn teams(self, ids: &[TeamId]) -> Result<Vec<(TeamId, String)>> {
        let (organizations, owner) = (&self.engine.state.forge.organizations, &self.repo.owner);
        let namespace = organizations.namespace(self.viewer, &owner.name).await?;
        if ids.is_empty()
            || !namespace.is_some_and(|it| it.includes(self.viewer, Audience::Members))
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
    #[boxed::future]
    pub async fn review(
        self,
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
                self.viewer,
                run,
                environment.id,
                is_approved,
                comment,
            );
            review.await?;
        }
        Ok(pending)
    }
}
