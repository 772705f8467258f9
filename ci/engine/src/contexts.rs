//! The contexts that the server knows.

use std::collections::{BTreeMap, BTreeSet};

use ci_protocol::extension::set_server_urls;
use ci_workflow::{Contexts, Permissions, Value, Workflow};
use domain::Repository;

use crate::definition::Definition;
use crate::{Conclusion, Engine, Job, JobApi, NewRun, Run};

/// Returns the parts of `github` that are known only when a run starts.
pub(crate) fn fixed_github(new: &NewRun, actor: &str) -> Value {
    Value::object([
        ("event", new.payload.clone()),
        ("actor", actor.into()),
        ("triggering_actor", actor.into()),
        ("ref_protected", new.is_ref_protected.into()),
    ])
}

impl Engine {
    /// Returns `github`, `devflow`, `inputs` and `vars` of a run's own workflow.
    pub(crate) fn run_contexts(
        &self,
        repository: &Repository,
        run: &Run,
        definition: &Definition,
        variables: &BTreeMap<String, String>,
    ) -> Contexts {
        let is_pull = run.event.starts_with("pull_request");
        let of_pull = |name: &str| {
            if is_pull {
                name.to_owned()
            } else {
                String::new()
            }
        };
        let ref_name = run.git_ref.splitn(3, '/').nth(2).unwrap_or_default();
        let ref_type = if run.git_ref.starts_with("refs/tags/") {
            "tag"
        } else {
            "branch"
        };
        let mut github = definition.github.clone();
        for (name, value) in [
            (
                "actor_id",
                run.actor_id.map(|id| id.to_string()).unwrap_or_default(),
            ),
            ("base_ref", of_pull(&run.base_branch)),
            ("event_name", run.event.clone()),
            ("head_ref", of_pull(&run.head_branch)),
            ("ref", run.git_ref.clone()),
            ("ref_name", ref_name.to_owned()),
            ("ref_type", ref_type.to_owned()),
            ("repository", repository.full_name()),
            ("repository_id", repository.key.to_string()),
            ("repository_owner", repository.owner.name.clone()),
            ("repository_owner_id", repository.owner.id.to_string()),
            ("run_attempt", run.attempt.to_string()),
            ("run_id", run.id.to_string()),
            ("run_number", run.number.to_string()),
            (
                "secret_source",
                if run.is_fork { "None" } else { "Actions" }.to_owned(),
            ),
            ("sha", run.sha.clone()),
            ("workflow", run.name.clone()),
            ("workflow_ref", definition.files[0].full_ref()),
            ("workflow_sha", definition.files[0].sha.clone()),
        ] {
            github.set(name, value);
        }
        let values = Value::object([
            ("github", github),
            (
                "inputs",
                Value::object(definition.inputs.entries().map(|(k, v)| (k, v.clone()))),
            ),
            ("vars", Value::object(variables.clone())),
        ]);
        let contexts = Contexts {
            values,
            ..Contexts::default()
        };
        let base = self.state.base_url();
        with_server(&contexts, base.as_str(), definition.api, repository, run)
    }
}

/// Sets the addresses in `github`, and the `devflow` context, for a server's URL.
pub(crate) fn with_server(
    contexts: &Contexts,
    url: &str,
    api: JobApi,
    repository: &Repository,
    run: &Run,
) -> Contexts {
    let (name, owner) = (repository.full_name(), &repository.owner.name);
    let mut github = contexts.values.get("github").clone();
    set_server_urls(&mut github, url, api == JobApi::Github);
    github.set("repositoryUrl", format!("{url}/{name}.git"));
    let host = url.split('/').nth(2).unwrap_or_default();
    let devflow = Value::object([
        ("server_url", url.to_owned()),
        ("api_url", format!("{url}/api/v1")),
        ("run_url", format!("{url}/{name}/{}", run.page_path())),
        ("packages_url", format!("{url}/api/packages/{owner}")),
        ("container_registry", host.to_owned()),
        ("version", env!("CARGO_PKG_VERSION").to_owned()),
    ]);
    contexts.with("github", github).with("devflow", devflow)
}

/// A run's jobs with its parsed files, from which the contexts of each job follow.
pub(crate) struct Graph<'a> {
    pub(crate) base: &'a Contexts,
    pub(crate) workflows: &'a [Workflow],
    pub(crate) jobs: &'a [Job],
}

impl<'a> Graph<'a> {
    /// Returns the call that started a scope, unless that is the run's own.
    pub(crate) fn caller(&self, scope: &str) -> Option<&'a Job> {
        let mut calls = self.jobs.iter().filter(|job| job.is_call);
        calls.find(|job| job.inner_scope() == scope)
    }

    /// Returns the index of a scope's file.
    pub(crate) fn file(&self, scope: &str) -> usize {
        self.caller(scope).map_or(0, |call| call.plan.callee)
    }

    /// Returns a job as its file defines it.
    pub(crate) fn source(&self, job: &Job) -> Option<&'a ci_workflow::Job> {
        self.workflows.get(self.file(&job.scope))?.job(&job.job_key)
    }

    /// Returns the permissions that a job names or inherits.
    pub(crate) fn permissions(&self, job: &Job) -> Option<Permissions> {
        let of_workflow = || {
            self.workflows
                .get(self.file(&job.scope))?
                .permissions
                .clone()
        };
        let of_caller = || self.caller(&job.scope)?.plan.permissions.clone();
        self.source(job)?
            .permissions
            .clone()
            .or_else(of_workflow)
            .or_else(of_caller)
    }

    /// Returns the combinations of a job.
    pub(crate) fn rows(&self, scope: &str, key: &str) -> Vec<&'a Job> {
        let jobs = self.jobs.iter();
        jobs.filter(|job| job.job_key == key && job.scope == scope)
            .collect()
    }

    /// Returns the combined result of a job's combinations, once all are completed.
    pub(crate) fn result(&self, scope: &str, key: &str) -> Option<Conclusion> {
        let results = self.rows(scope, key).into_iter().map(Job::result);
        results.collect::<Option<Vec<_>>>()?.into_iter().max()
    }

    /// Returns `needs` or `jobs` for these keys. Of a matrix, the last non-empty output counts.
    pub(crate) fn results<'k>(&self, scope: &str, keys: impl Iterator<Item = &'k String>) -> Value {
        Value::object(keys.map(|key| {
            let mut rows = self.rows(scope, key);
            rows.sort_by_key(|job| job.completed);
            let outputs = rows.iter().flat_map(|job| job.outputs.0.clone());
            let outputs = Value::object(outputs.filter(|(_, value)| !value.is_empty()));
            let result = self.result(scope, key).map_or("", Conclusion::as_str);
            (
                key,
                Value::object([("result", result.into()), ("outputs", outputs)]),
            )
        }))
    }

    /// Returns the keys of the jobs that a job needs, directly or not.
    pub(crate) fn ancestors(&self, job: &Job) -> BTreeSet<String> {
        let (mut ancestors, mut open) = (BTreeSet::new(), job.needs.to_vec());
        while let Some(key) = open.pop() {
            if ancestors.insert(key.clone()) {
                let first = self.rows(&job.scope, &key).into_iter().take(1);
                open.extend(first.flat_map(|job| job.needs.to_vec()));
            }
        }
        ancestors
    }

    /// Returns the contexts of a scope's workflow.
    pub(crate) fn scope_contexts(&self, scope: &str) -> Contexts {
        match self.caller(scope) {
            Some(call) => self.base.with("inputs", call.plan.inputs.clone()),
            None => self.base.clone(),
        }
    }

    /// Returns the contexts of a job, with `needs`, `matrix` and `strategy`.
    pub(crate) fn contexts(&self, job: &Job) -> Contexts {
        let plan = &job.plan;
        let strategy = Value::object([
            ("fail-fast", Value::from(plan.fail_fast)),
            ("job-index", f64::from(job.combination).into()),
            ("job-total", (plan.total as f64).into()),
            (
                "max-parallel",
                (plan.max_parallel.unwrap_or(plan.total) as f64).into(),
            ),
        ]);
        (self.scope_contexts(&job.scope))
            .with("needs", self.results(&job.scope, job.needs.iter()))
            .with("matrix", plan.matrix.clone())
            .with("strategy", strategy)
    }
}
