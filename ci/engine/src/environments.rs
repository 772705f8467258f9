//! Environments, their rules, and the review of deployments.

use ci_workflow::filter::Filter;
use domain::ObjectChanged;
use domain::permissions::Admitted;
use domain::{AccountId, Repository, RepositoryKey, TeamId, Unit, Viewer};
use platform_db::{Batch, DbError, Guard, id_type, sql};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::limits::message;
use crate::{Engine, Error, Job, Json, Result, Review, Run, RunId, Status};

id_type! {
    /// The id of an environment.
    pub struct EnvironmentId;
}

/// A target of deployments. A job may name one that does not exist, which has no rules and no secrets.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct Environment {
    /// Its id.
    pub id: EnvironmentId,
    /// Its name. The column `name_key` has it in lower case.
    pub name: String,
    /// Its rules.
    pub rules: Json<EnvironmentRules>,
    /// When it was created.
    pub created: Timestamp,
    /// When it was last changed.
    pub updated: Timestamp,
}

/// A run that has [deployments](Job::is_deployment) advanced, so their jobs may have changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeployingRunAdvanced {
    /// The run.
    pub run: RunId,
}

impl platform_jobs::Event for DeployingRunAdvanced {
    const NAME: &'static str = "ci.deploying_run_advanced";
}

/// The conditions under which a job may use an environment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct EnvironmentRules {
    /// The people of whom one must approve.
    pub users: Vec<AccountId>,
    /// The teams of which a member may approve instead.
    pub teams: Vec<TeamId>,
    /// Whether those who started the run may not approve.
    pub prevent_self_review: bool,
    /// The minutes that a job waits.
    pub wait_minutes: u32,
    /// The filter patterns of the branches that may deploy. If these and `tags` are empty, any ref may.
    pub branches: Vec<String>,
    /// The filter patterns of the tags that may deploy.
    pub tags: Vec<String>,
    /// The least severity of the security findings that refuse a deployment, such as `high`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub block_on_findings: Option<String>,
    /// Whether protected branches may deploy, besides those that the patterns admit.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub protected_branches: bool,
    /// Whether the repository's administrators may review in place of the reviewers.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub admins_may_review: bool,
}

impl EnvironmentRules {
    /// A pattern that matches no branch, because git forbids its first character. Without any pattern, every ref may deploy.
    pub const NO_BRANCH: &str = "~NONE";

    /// Returns whether a job needs approval.
    pub fn has_reviewers(&self) -> bool {
        !self.users.is_empty() || !self.teams.is_empty()
    }

    /// Returns why no job can be approved, given the [remaining reviewers](Engine::reviewers).
    pub fn blocked_reason(&self, remaining: &Admitted) -> Option<&'static str> {
        let reason = "Deployments are blocked, because none of the environment's reviewers is an \
            active member or collaborator who can read this repository's runs. \
            An administrator has to choose other reviewers.";
        (self.has_reviewers() && remaining.is_empty()).then_some(reason)
    }

    /// Returns whether the rules for branches and tags admit a ref.
    pub fn allows(&self, git_ref: &str) -> bool {
        let matches = |prefix: &str, patterns: &[String]| {
            let name = git_ref
                .strip_prefix(prefix)
                .filter(|_| !patterns.is_empty());
            name.is_some_and(|name| Filter::new(patterns, false).is_ok_and(|it| it.accepts(name)))
        };
        (self.branches.is_empty() && self.tags.is_empty())
            || matches("refs/heads/", &self.branches)
            || matches("refs/tags/", &self.tags)
    }
}

impl Engine {
    /// Finds an environment by its name in any letter case.
    #[boxed::future]
    pub async fn environment(
        &self,
        repository: RepositoryKey,
        name: &str,
    ) -> Result<Option<Environment>, DbError> {
        if name.is_empty() || name.contains('\0') {
            return Ok(None);
        }
        let query = "SELECT id, name, rules, created, updated FROM ci_environments \
                     WHERE repository_id = $1 AND name_key = $2";
        self.db
            .fetch_optional(sql!(query, repository, name.to_lowercase()))
            .await
    }

    /// Returns whether an environment admits a ref of a repository.
    #[boxed::future]
    pub async fn may_deploy(
        &self,
        repository: &Repository,
        rules: &EnvironmentRules,
        git_ref: &str,
    ) -> Result<bool, DbError> {
        let branch = git_ref
            .strip_prefix("refs/heads/")
            .filter(|_| rules.protected_branches);
        Ok(rules.allows(git_ref)
            || match branch {
                Some(branch) => self
                    .state
                    .forge
                    .protected_branches
                    .describe(&Viewer::Anonymous, repository, &[branch])
                    .await?
                    .iter()
                    .any(Option::is_some),
                None => false,
            })
    }

    /// Returns the reviewers of an environment who still count.
    #[boxed::future]
    pub async fn reviewers(
        &self,
        repository: &Repository,
        rules: &EnvironmentRules,
    ) -> Result<Admitted, DbError> {
        let repositories = &self.state.forge.repositories;
        repositories
            .admitted(repository, Unit::Actions, &rules.users, &rules.teams)
            .await
    }

    /// Returns whether the viewer is a reviewer of an environment for this run.
    #[boxed::future]
    pub async fn may_review(
        &self,
        viewer: &Viewer,
        run: &Run,
        environment: &Environment,
    ) -> Result<bool, DbError> {
        let rules = &environment.rules;
        let person = viewer.user().filter(|user| user.service_of.is_none());
        let Some(user) = person.map(|user| user.id) else {
            return Ok(false);
        };
        let forge = &self.state.forge;
        if rules.prevent_self_review {
            for actor in [run.actor_id, run.triggering_actor_id]
                .into_iter()
                .flatten()
            {
                if actor == user
                    || forge
                        .organizations
                        .token_issuers(actor)
                        .await?
                        .contains(&user)
                {
                    return Ok(false);
                }
            }
        }
        let Some(repository) = forge.repositories.by_key(run.repository_id).await? else {
            return Ok(false);
        };
        if rules.admins_may_review
            && let Some(person) = person
            && forge
                .repositories
                .visible(viewer, &[repository.key])
                .await?
                .iter()
                .any(|it| it.rights_of(person).level() >= domain::permissions::AccessLevel::Admin)
        {
            return Ok(true);
        }
        // The members of a child team do not review for its parent.
        let mut teams = Vec::new();
        for team in &rules.teams {
            if forge.organizations.team_has_member(*team, user).await? {
                teams.push(*team);
            }
        }
        forge
            .repositories
            .list_admits(&repository, Unit::Actions, &rules.users, &teams, user)
            .await
    }

    /// Returns the environments for which jobs of a run wait, each with those jobs.
    #[boxed::future]
    pub async fn pending_deployments(
        &self,
        run: &Run,
    ) -> Result<Vec<(Environment, Vec<Job>)>, DbError> {
        let mut pending: Vec<(Environment, Vec<Job>)> = Vec::new();
        for job in self.jobs(run.id, run.attempt).await? {
            if job.status != Status::Waiting || job.review.is_some() {
                continue;
            }
            let key = job.environment.to_lowercase();
            if let Some((_, jobs)) = pending
                .iter_mut()
                .find(|(it, _)| it.name.to_lowercase() == key)
            {
                jobs.push(job);
            } else if let Some(environment) = self.environment(run.repository_id, &key).await? {
                pending.push((environment, vec![job]));
            }
        }
        Ok(pending)
    }

    /// Approves or rejects the jobs of a run that wait for an environment, if the viewer may review it.
    #[boxed::future]
    pub async fn review_deployment(
        &self,
        viewer: &Viewer,
        run: &Run,
        environment: EnvironmentId,
        is_approved: bool,
        comment: &str,
    ) -> Result<()> {
        let conflict =
            || Error::Conflict("no job of this run waits for this environment".to_owned());
        let mut pending = self.pending_deployments(run).await?.into_iter();
        let (environment, jobs) = pending
            .find(|(it, _)| it.id == environment)
            .ok_or_else(conflict)?;
        let may_review = self.may_review(viewer, run, &environment).await?;
        let Some(reviewer) = viewer.account().filter(|_| may_review) else {
            return Err(Error::Forbidden(format!(
                "you may not review deployments to {}",
                environment.name
            )));
        };
        let review = Review {
            reviewer,
            is_approved,
            comment: message(comment),
        };
        let update = "UPDATE ci_jobs SET review = $1, version = version + 1 \
                      WHERE status = 'waiting' AND review = 'null'";
        let update = platform_db::SqlBuilder::new(sql!(update, Json(review)))
            .push_in("AND id", jobs.iter().map(|job| job.id))
            .build();
        let mut batch = Batch::from(update.guarded(Guard::Rows(jobs.len() as u64)));
        let action = if is_approved {
            "ci.deployment.approve"
        } else {
            "ci.deployment.reject"
        };
        let repository = self
            .state
            .forge
            .repositories
            .by_key(run.repository_id)
            .await?;
        let audit = domain::audit::Event::new(action, &environment.name)
            .owner(repository.ok_or_else(conflict)?.owner.id)
            .repository(run.repository_id);
        batch.push(audit.detail("run", run.id).statement(&self.db));
        ObjectChanged::new(
            "deployment_review",
            if is_approved { "approved" } else { "rejected" },
            json!({ "run": run.id, "comment": message(comment) }),
        )
        .of_key(run.repository_id)
        .add_to(&self.db, &mut batch)?;
        self.wake(run.id, &mut batch)?;
        self.try_execute(batch)
            .await?
            .then_some(())
            .ok_or_else(conflict)
    }
}
