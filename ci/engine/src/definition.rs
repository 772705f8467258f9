//! The files of a run: its workflow and those that it calls, fixed when the run starts.

use std::collections::BTreeMap;

use async_trait::async_trait;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ci_workflow::{
    Call, Errors, Job, JobBody, MAX_CALLED_WORKFLOWS, MAX_FILE_BYTES, Permissions, Uses, Value,
    Workflow,
};
use domain::Repository;
use domain::accounts::Published;
use domain::tokens::JobOrigin;
use git_id::{ObjectId, RefName};
use git_store::{View, ViewError};
use platform_db::{DbError, sql};
use serde::{Deserialize, Serialize};

use crate::concurrency::Group;
use crate::limits::DEFINITION_BYTES;
use crate::{Engine, Error, JobApi, Json, Result, RunId};

/// The source of called workflows that this forge lacks. It must not hold the engine.
#[async_trait]
pub trait UpstreamFiles: std::fmt::Debug + Send + Sync {
    /// Returns whether the workflows of `user` get `name` from the upstream, and not from `provider`,
    /// the repository of that name here. Fails if the name is ambiguous.
    async fn is_source(
        &self,
        user: &Repository,
        name: &str,
        reference: &str,
        provider: Option<&Repository>,
    ) -> Result<bool, String>;

    /// Records that `name` was served from `provider`, so that it never comes from anywhere else.
    async fn record_local(&self, name: &str, provider: &Repository) -> Result<(), DbError>;

    /// Returns the commit that `reference` stands for in `owner/name`, and the file at `path` in it.
    async fn read(
        &self,
        repository: &str,
        reference: &str,
        path: &str,
    ) -> Result<(String, Vec<u8>), String>;
}

/// The inputs of a run that never change.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Definition {
    /// The run's own workflow, followed by the called ones.
    pub(crate) files: Vec<File>,
    /// The parts of the `github` context that are not in the run's row.
    pub(crate) github: Value,
    pub(crate) api: JobApi,
    pub(crate) inputs: Value,
    pub(crate) group: Option<Group>,
    /// The origin of the run that caused this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) cause: Option<JobOrigin>,
    /// The secrets that its jobs get even though it is untrusted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) named_secrets: Vec<String>,
    /// Set while the called workflows could not be loaded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) unstarted: Option<Unstarted>,
}

/// The state that a run gets if it is started again.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Unstarted {
    pub(crate) needs_approval: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct File {
    /// The repository's full name.
    pub(crate) repository: String,
    pub(crate) path: String,
    pub(crate) reference: String,
    pub(crate) sha: String,
    /// The file's bytes in base64, because they need not be UTF-8.
    content: String,
    /// The index of the file that each calling job uses.
    pub(crate) calls: BTreeMap<String, usize>,
}

/// A fault that prevents a run from starting.
#[derive(Debug)]
pub(crate) struct Fault {
    pub(crate) message: String,
    pub(crate) line: Option<u32>,
}

impl File {
    pub(crate) fn new(
        repository: String,
        path: &str,
        reference: &str,
        sha: String,
        content: &[u8],
    ) -> Self {
        Self {
            repository,
            path: path.to_owned(),
            reference: reference.to_owned(),
            sha,
            content: STANDARD.encode(content),
            calls: BTreeMap::new(),
        }
    }

    pub(crate) fn parse(&self) -> Result<Workflow, Errors> {
        Workflow::parse(&STANDARD.decode(&self.content).unwrap_or_default())
    }

    /// Returns its name as in `github.workflow_ref`.
    pub(crate) fn full_ref(&self) -> String {
        format!("{}/{}@{}", self.repository, self.path, self.reference)
    }
}

impl Fault {
    /// Describes faults in the file with this index.
    pub(crate) fn new(files: &[File], index: usize, errors: impl Into<Errors>) -> Self {
        let (Errors(errors), file) = (errors.into(), &files[index]);
        let name = if index == 0 {
            file.path.clone()
        } else {
            file.full_ref()
        };
        let lines = errors
            .iter()
            .take(10)
            .map(|error| format!("{name}: {error}"));
        let line = errors.first().map(|error| error.position.line);
        Self {
            message: Vec::from_iter(lines).join("\n"),
            line: line.filter(|line| index == 0 && *line > 0),
        }
    }
}

fn check_calls(files: &[File], workflows: &[Workflow], default: &Permissions) -> Result<(), Fault> {
    let index = |name: &str| {
        files
            .iter()
            .position(|file| file.full_ref() == name)
            .unwrap_or(0)
    };
    let lookup = |caller: &str, call: &Call| {
        let is_call = |job: &&Job| matches!(&job.body, JobBody::Call(it) if it.uses == call.uses);
        let job = workflows[index(caller)].jobs.iter().find(is_call);
        let callee = job.and_then(|job| files[index(caller)].calls.get(&job.id));
        let callee = *callee.ok_or_else(|| "the file was not read".to_owned())?;
        Ok((files[callee].full_ref(), &workflows[callee]))
    };
    ci_workflow::check_calls(&files[0].full_ref(), &workflows[0], default, &lookup)
        .map_err(|(name, errors)| Fault::new(files, index(&name), errors))
}

/// Reads a file of a commit. Of a file larger than a workflow may be, it returns that many spaces and
/// one more, which [`Workflow::parse`] refuses.
#[boxed::future]
pub async fn read_file(
    view: &View,
    commit: ObjectId,
    path: &str,
) -> Result<Option<Vec<u8>>, ViewError> {
    let path = path.to_owned();
    view.read(move |objects| {
        let Some(commit) = objects.commit(&commit)? else {
            return Ok(None);
        };
        let entry = objects.entry_at_path(&commit.tree, path.as_bytes())?;
        let Some(entry) = entry.filter(|entry| entry.mode & 0o170_000 == 0o100_000) else {
            return Ok(None);
        };
        if objects
            .header(&entry.id)?
            .is_some_and(|it| it.size > MAX_FILE_BYTES as u64)
        {
            return Ok(Some(vec![b' '; MAX_FILE_BYTES + 1]));
        }
        Ok(objects.read(&entry.id)?.map(|blob| blob.data))
    })
    .await
}

impl Engine {
    /// Sets the source of workflows on the upstream server. Only the first call has an effect.
    pub fn set_upstream(&self, files: impl UpstreamFiles + 'static) {
        self.upstream.get_or_init(|| Box::new(files));
    }

    /// Returns the commit of the `@REF` of `uses`: a full commit id, else a tag, else a branch.
    #[boxed::future]
    pub async fn resolve_reference(
        &self,
        view: &View,
        reference: &str,
    ) -> Result<Option<ObjectId>, ViewError> {
        let full = reference.starts_with("refs/heads/") || reference.starts_with("refs/tags/");
        let full = RefName::new(reference).ok().filter(|_| full);
        let names = [
            full,
            RefName::tag(reference).ok(),
            RefName::branch(reference).ok(),
        ];
        let named = names
            .iter()
            .flatten()
            .find_map(|name| view.refs().get(name));
        let Some(id) = reference.parse().ok().or(named.map(|it| it.id)) else {
            return Ok(None);
        };
        view.read(move |objects| {
            let id = objects.peel(&id)?.unwrap_or(id);
            Ok(objects.commit(&id)?.map(|_| id))
        })
        .await
    }

    pub(crate) async fn definition(&self, run: RunId) -> Result<Option<Definition>, DbError> {
        let query = sql!(
            "SELECT definition FROM ci_definitions WHERE run_id = $1",
            run
        );
        Ok(self
            .db
            .fetch_optional::<Json<_>>(query)
            .await?
            .map(|json| json.0))
    }

    /// Adds the files that the first one calls, directly or not, and returns them all parsed.
    pub(crate) async fn load_calls(
        &self,
        user: &Repository,
        files: &mut Vec<File>,
    ) -> Result<Result<Vec<Workflow>, Fault>> {
        let mut workflows = Vec::new();
        while workflows.len() < files.len() {
            let index = workflows.len();
            let workflow = match files[index].parse() {
                Ok(workflow) => workflow,
                Err(errors) => return Ok(Err(Fault::new(files, index, errors))),
            };
            for job in &workflow.jobs {
                let JobBody::Call(call) = &job.body else {
                    continue;
                };
                match self.add_callee(user, files, index, &call.uses).await {
                    Ok(callee) => _ = files[index].calls.insert(job.id.clone(), callee),
                    Err(Error::Invalid(problem)) => {
                        let message = format!("cannot call {}: {problem}", call.uses);
                        let error = ci_workflow::Error::new(call.position, message);
                        return Ok(Err(Fault::new(files, index, error)));
                    }
                    Err(error) => return Err(error),
                }
            }
            workflows.push(workflow);
        }
        if workflows.len() == 1 && files[0].calls.is_empty() {
            return Ok(Ok(workflows));
        }
        let default = self.policy(user).await?.default_permissions();
        Ok(check_calls(files, &workflows, &default).map(|()| workflows))
    }

    /// Returns the index of the file that the one at `caller` uses, reading it if it is new.
    async fn add_callee(
        &self,
        user: &Repository,
        files: &mut Vec<File>,
        caller: usize,
        uses: &Uses,
    ) -> Result<usize> {
        let invalid = |problem: &str| Error::Invalid(problem.to_owned());
        let caller = &files[caller];
        let (repository, path, reference, revision) = match uses {
            Uses::Local(path) => (
                caller.repository.clone(),
                path,
                &caller.reference,
                &caller.sha,
            ),
            Uses::Repository {
                server: None,
                owner,
                name,
                path,
                reference,
            } => (format!("{owner}/{name}"), path, reference, reference),
            _ => return Err(invalid("write OWNER/REPOSITORY/PATH@REF, without a server")),
        };
        let is_same = |file: &File| {
            file.repository.eq_ignore_ascii_case(&repository)
                && file.path == *path
                && (file.reference == *revision || file.sha == *revision)
        };
        if let Some(index) = files.iter().position(is_same) {
            return Ok(index);
        }
        let (sha, content) = self.read_callee(user, &repository, revision, path).await?;
        let file = File::new(repository, path, reference, sha, &content);
        files.push(file);
        let bytes: usize = files.iter().map(|file| file.content.len() / 4 * 3).sum();
        if files.len() > MAX_CALLED_WORKFLOWS + 1 || bytes > DEFINITION_BYTES {
            let size = DEFINITION_BYTES >> 10;
            return Err(invalid(&format!(
                "a run calls at most {MAX_CALLED_WORKFLOWS} workflows, of {size} KiB in all"
            )));
        }
        Ok(files.len() - 1)
    }

    async fn read_callee(
        &self,
        user: &Repository,
        full_name: &str,
        revision: &str,
        path: &str,
    ) -> Result<(String, Vec<u8>)> {
        let invalid = |problem: &str| Error::Invalid(problem.to_owned());
        let hidden = || invalid("the repository does not exist, or is not shared with this one");
        let (owner, name) = full_name.split_once('/').ok_or_else(hidden)?;
        let provider = self.state.forge.repositories.find(owner, name).await?;
        let is_upstream = match self.upstream.get() {
            _ if provider.as_ref().is_some_and(|it| it.key == user.key) => false,
            _ if self.config.is_upstream_owner(owner) => true,
            Some(upstream) => upstream
                .is_source(user, full_name, revision, provider.as_ref())
                .await
                .map_err(Error::Invalid)?,
            None => false,
        };
        let Some(provider) = provider.filter(|_| !is_upstream) else {
            let upstream = self.upstream.get().ok_or_else(hidden)?;
            return upstream
                .read(full_name, revision, path)
                .await
                .map_err(Error::Invalid);
        };
        if !self.may_use(user, &provider).await? {
            return Err(hidden());
        }
        let view = View::open(&self.state.git, &provider).await?;
        let commit = self.resolve_reference(&view, revision).await?;
        let commit = commit.ok_or_else(|| invalid("there is no such tag, branch or commit"))?;
        let content = read_file(&view, commit, path).await?;
        // A call of `./PATH` arrives with the caller's commit, and depends on no name.
        let is_relative = provider.key == user.key && revision == commit.to_string();
        if let Some(upstream) = self
            .upstream
            .get()
            .filter(|_| content.is_some() && !is_relative)
        {
            upstream.record_local(full_name, &provider).await?;
        }
        if content.is_some() && provider.key != user.key {
            let accounts = &self.state.forge.accounts;
            accounts.record_publisher(owner, Published::Actions).await?;
        }
        Ok((
            commit.to_string(),
            content.ok_or_else(|| invalid("the file does not exist"))?,
        ))
    }
}
