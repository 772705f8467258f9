//! The steps that all events share: finding their repository, describing them and starting runs.

use std::sync::Arc;

use ci_engine::limits::PAYLOAD_BYTES;
use ci_engine::{JobApi, NewRun, Run};
use domain::tokens::ACTIONS_ACCOUNT;
use domain::{AccountId, Repository, RepositoryKey, Unit, Viewer};
use git_store::View;
use integrations_webhooks::payload::{Context, Dialect, EventType, Payload};
use review_pulls::UPDATE_BRANCH_PREFIX;
use serde_json::Value;

use crate::Triggers;
use crate::error::Result;
use crate::source::{File, Source};

/// The `github.event` of a run. Its dialect decides the run's API, so that the two agree even if the
/// repository's setting changes meanwhile.
#[derive(Clone, Debug)]
pub(crate) struct EventPayload {
    pub(crate) dialect: Dialect,
    pub(crate) body: Value,
}

impl EventPayload {
    pub(crate) fn new(dialect: Dialect, body: Value) -> Self {
        Self { dialect, body }
    }
}

impl Triggers {
    /// Returns whether a run executes a dependency's new version, which nobody has reviewed or chosen to run.
    async fn is_dependency_update(
        &self,
        repository: &Repository,
        source: &Source,
        run: &NewRun,
    ) -> Result<bool> {
        let is_chosen = run.event == "workflow_dispatch" && run.actor_id != Some(ACTIONS_ACCOUNT);
        if is_chosen || run.event == "merge_group" {
            return Ok(false);
        }
        let branch = run
            .git_ref
            .strip_prefix("refs/heads/")
            .unwrap_or(&run.head_branch);
        let pulls = &self.reviews.pulls;
        Ok(branch.starts_with(UPDATE_BRANCH_PREFIX)
            || pulls
                .contains_unaccepted_update(repository, &source.view, source.commit)
                .await?)
    }

    /// Returns whether anything can start a run in a repository.
    pub(crate) fn is_active(&self, repository: &Repository) -> bool {
        self.engine.config.enabled
            && repository.has_unit(Unit::Actions)
            && repository.archived.is_none()
            && !repository.owner.is_disabled()
    }

    /// Loads the repository of an event, unless the event can start no run in it.
    pub(crate) async fn repository(
        &self,
        key: RepositoryKey,
        actor: Option<AccountId>,
    ) -> Result<Option<Repository>> {
        if !self.engine.config.enabled || actor == Some(ACTIONS_ACCOUNT) {
            return Ok(None);
        }
        let repository = self.state.forge.repositories.by_key(key).await?;
        Ok(repository.filter(|repository| self.is_active(repository)))
    }

    pub(crate) async fn view(&self, repository: &Repository) -> Result<Arc<View>> {
        Ok(Arc::new(View::open(&self.state.git, repository).await?))
    }

    /// Reads the workflows of the default branch, if one of them has an event.
    pub(crate) async fn default_source(
        &self,
        repository: &Repository,
        event: &str,
    ) -> Result<Option<Source>> {
        let (index, view) = self.refresh(repository, None).await?;
        let head = view
            .refs()
            .head_target()
            .filter(|_| index.events.contains(event));
        Ok(Source::at(&view, head).await?)
    }

    /// Returns the dialect of the payloads that a repository's runs get.
    pub(crate) async fn dialect(&self, repository: &Repository) -> Result<Dialect> {
        Ok(match self.engine.job_api(repository.key).await? {
            JobApi::Gitea => Dialect::Gitea,
            JobApi::Github => Dialect::Github,
        })
    }

    /// Returns the builder of an event's payload, in the repository's dialect.
    pub(crate) async fn context(
        &self,
        repository: &Repository,
        actor: Option<AccountId>,
    ) -> Result<Context> {
        self.context_in(self.dialect(repository).await?, repository, actor)
            .await
    }

    pub(crate) async fn context_in(
        &self,
        dialect: Dialect,
        repository: &Repository,
        actor: Option<AccountId>,
    ) -> Result<Context> {
        let base = self.state.base_url();
        Ok(Context::new(&self.state, repository.clone(), actor, &base, dialect).await?)
    }

    /// Adds `repository`, `organization` and `sender` to the fields of an event.
    pub(crate) async fn payload(
        &self,
        repository: &Repository,
        actor: Option<AccountId>,
        fields: Value,
    ) -> Result<EventPayload> {
        let context = self.context(repository, actor).await?;
        let body = context.envelope.wrap(EventType::Ping, fields).body;
        Ok(EventPayload::new(context.dialect, body))
    }

    /// Starts a run of each file that is not disabled. The ref and the commit are the source's, and so
    /// are the head and its branch unless `run` names them. The default title is the workflow's name.
    pub(crate) async fn start(
        &self,
        repository: &Repository,
        source: &Source,
        files: &[&File],
        payload: EventPayload,
        mut run: NewRun,
    ) -> Result<Vec<Run>> {
        run.api = match payload.dialect {
            Dialect::Gitea => JobApi::Gitea,
            Dialect::Github => JobApi::Github,
        };
        let payload = Payload {
            event: EventType::Ping,
            body: payload.body,
        }
        .to_json(PAYLOAD_BYTES);
        run.payload = serde_json::from_str::<Value>(&payload)
            .unwrap_or_default()
            .into();
        (run.git_ref, run.sha) = (source.git_ref.clone(), source.commit.to_string());
        if run.head_sha.is_empty() {
            (run.head_sha, run.head_branch) = (run.sha.clone(), source.short_ref().to_owned());
        }
        if !run.is_fork && !files.is_empty() {
            run.is_fork = self.is_dependency_update(repository, source, &run).await?;
        }
        let pusher = run
            .actor_id
            .filter(|_| ["push", "create"].contains(&run.event.as_str()));
        let pulls = &self.reviews.pulls;
        if pulls
            .is_maintainer_push(repository.key, source.commit, pusher)
            .await?
        {
            (run.is_fork, run.needs_approval) = (true, true);
        }
        if let Some(branch) = source.git_ref.strip_prefix("refs/heads/") {
            let protection = &self.state.forge.protected_branches;
            let rules = protection
                .describe(&Viewer::Anonymous, repository, &[branch])
                .await?;
            run.is_ref_protected = rules.iter().any(Option::is_some);
        }
        let mut runs = Vec::new();
        for file in files {
            let title = if run.title.is_empty() {
                &file.name
            } else {
                &run.title
            };
            let new = NewRun {
                path: file.path.clone(),
                content: file.content.clone(),
                central: file.central.clone(),
                title: title.clone(),
                ..run.clone()
            };
            runs.extend(self.engine.start_run(repository, new).await?);
        }
        Ok(runs)
    }

    /// Describes an event that happens now, or that has no time of its own.
    pub(crate) fn new_run(
        &self,
        event: &str,
        occurrence: String,
        actor_id: Option<AccountId>,
    ) -> NewRun {
        NewRun {
            event: event.to_owned(),
            occurrence,
            actor_id,
            time: self.db.now(),
            ..NewRun::default()
        }
    }
}
