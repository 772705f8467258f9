//! Finds the code of actions: in the workspace, or in archives from the server.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use ci_builtins::Builtin;
use ci_builtins::confined::Dir;
use ci_builtins::retry::{Backoff, OTHER_HOST_OUTAGE, OUTAGE, is_temporary};
use ci_protocol::extension::{
    ACTION_COMMIT_HEADER, ACTION_ROUTE, ACTION_WARNING_HEADER, UPSTREAM_FAILURE_HEADER,
};
use ci_workflow::action::{Action, Hook, Runs};
use ci_workflow::{MAX_FILE_BYTES, Node, Step, StepBody, Uses};
use percent_encoding::{NON_ALPHANUMERIC, percent_encode};
use tar::EntryType;

use super::directory::{JobDirectory, file_name};
use super::lifecycle::{Job, MAX_STEPS};
use super::log::Log;
use super::{Error, Result, lock, sequence};

/// The most composite actions around a step.
const MAX_DEPTH: usize = 10;

/// The largest archive, packed and unpacked.
const MAX_ARCHIVE_BYTES: u64 = 1 << 30;

/// The most entries of an archive.
const MAX_ENTRIES: usize = 100_000;

/// The most bytes of headers before an entry.
const MAX_HEADER_BYTES: u64 = 64 << 10;

/// The part of an error response that is shown.
const MAX_CAUSE_BYTES: usize = 1024;

/// The time for one download, including the server's fetch from its upstream.
const TIMEOUT: Duration = Duration::from_secs(600);

/// An action with its files.
pub(super) struct LoadedAction {
    pub(super) action: Action,
    pub(super) directory: PathBuf,
}

/// The remote actions that a job has.
#[derive(Default)]
pub(super) struct Downloads {
    /// The directories and commits of repositories, by the URL of the archive.
    repositories: BTreeMap<String, (PathBuf, String)>,
    /// The actions by their `uses`.
    actions: BTreeMap<String, Arc<LoadedAction>>,
}

/// Returns the built-in action that stands in for a `uses`.
pub(super) fn builtin(uses: &Uses) -> Option<&'static dyn Builtin> {
    let Uses::Repository {
        server,
        owner,
        name,
        path,
        ..
    } = uses
    else {
        return None;
    };
    let name = format!("{owner}/{name}/{path}").to_lowercase();
    let is_github = server
        .as_ref()
        .is_none_or(|server| server == "https://github.com");
    ci_builtins::find(name.trim_end_matches('/')).filter(|_| is_github)
}

/// Returns the pre and post steps of an action.
pub(super) fn hooks(action: &Action) -> (Option<&Hook>, Option<&Hook>) {
    match &action.runs {
        Runs::Node { pre, post, .. } | Runs::Docker { pre, post, .. } => {
            (pre.as_ref(), post.as_ref())
        }
        Runs::Composite(_) => (None, None),
    }
}

/// Refuses composite actions that are nested too deeply.
pub(super) fn check_depth(depth: usize) -> Result<()> {
    if depth > MAX_DEPTH {
        return Err(Error(format!(
            "composite actions are nested more than {MAX_DEPTH} deep"
        )));
    }
    Ok(())
}

/// Downloads the remote actions of a job and of their composite actions, and notes their pre steps.
pub(super) async fn prepare(job: &Job, steps: &[Step], log: &Log) -> Result<()> {
    prepare_steps(job, steps, ("", 0), &mut 0, log)
        .await
        .map(drop)
}

/// Returns whether any of the steps has a pre step.
async fn prepare_steps(
    job: &Job,
    steps: &[Step],
    (parent, depth): (&str, usize),
    count: &mut usize,
    log: &Log,
) -> Result<bool> {
    check_depth(depth)?;
    let mut has_pre = false;
    for (number, step) in sequence::flatten(steps).into_iter().enumerate() {
        *count += 1;
        if *count > MAX_STEPS {
            return Err(Error(format!(
                "the job exceeds the limit of {MAX_STEPS} steps"
            )));
        }
        if let StepBody::Action { uses, .. } = &step.body {
            job.action_policy.check(uses).map_err(Error)?;
        }
        let StepBody::Action {
            uses: uses @ Uses::Repository { .. },
            ..
        } = &step.body
        else {
            continue;
        };
        if builtin(uses).is_some() {
            continue;
        }
        let (loaded, key) = (load(job, uses, log).await?, sequence::key(parent, number));
        job.action_policy
            .check_image(&loaded.action)
            .map_err(Error)?;
        let pre = match &loaded.action.runs {
            Runs::Composite(steps) => {
                let inner = prepare_steps(job, steps, (&key, depth + 1), count, log);
                Box::pin(inner).await?.then_some(None)
            }
            _ => hooks(&loaded.action)
                .0
                .map(|pre| Some(pre.condition.clone())),
        };
        has_pre |= pre.is_some();
        lock(&job.pre_steps).extend(pre.map(|condition| (key, condition)));
    }
    Ok(has_pre)
}

/// Reads an action, and downloads it first if it is remote and new.
pub(super) async fn load(job: &Job, uses: &Uses, log: &Log) -> Result<Arc<LoadedAction>> {
    let describe = |Error(cause)| Error(format!("cannot use the action {uses}: {cause}"));
    let (server, owner, name, path, reference) = match uses {
        Uses::Docker(image) => {
            let action = container_action(format!("docker://{image}"));
            return Ok(Arc::new(LoadedAction {
                action,
                directory: job.workspace.clone(),
            }));
        }
        Uses::Local(path) => {
            let hint = "; does a step check out the repository first?";
            return read(&job.directory, &job.workspace.join(path), hint).map_err(describe);
        }
        Uses::Repository {
            server,
            owner,
            name,
            path,
            reference,
        } => (server, owner, name, path, reference),
    };
    if let Some(loaded) = lock(&job.downloads).actions.get(&uses.to_string()) {
        return Ok(loaded.clone());
    }
    let encode = |text: &str| percent_encode(text.as_bytes(), NON_ALPHANUMERIC).to_string();
    let route = ACTION_ROUTE
        .replace("{owner}", &file_name(owner))
        .replace("{repo}", &file_name(name));
    let mut url = format!("{}{route}?ref={}", job.setup.server_url, encode(reference));
    url.extend(
        server
            .iter()
            .map(|server| format!("&server={}", encode(server))),
    );
    let known = lock(&job.downloads).repositories.get(&url).cloned();
    let (root, commit) = match known {
        Some(known) => known,
        None => {
            let mut root = job.new_path(&job.directory.layout.actions);
            root.extend([owner, name, reference].map(|part| file_name(part)));
            let Fetched {
                archive,
                commit,
                warning,
            } = Box::pin(fetch(job, &url, log)).await.map_err(describe)?;
            unpack(&job.directory.confined, archive, &root).map_err(describe)?;
            log.line(&format!(
                "Downloaded the action {owner}/{name}@{reference} (commit {commit})"
            ));
            if let Some(warning) = warning {
                log.warn(&warning);
            }
            let known = (root, commit);
            lock(&job.downloads).repositories.insert(url, known.clone());
            known
        }
    };
    // The server has checked the commit too, but does not know the path.
    let resolved = format!("{owner}/{name}/{path}");
    let resolved = format!("{}@{commit}", resolved.trim_end_matches('/'));
    let checked = job.action_policy.check_not_blocked(&resolved);
    checked.map_err(Error).map_err(describe)?;
    let loaded = read(&job.directory, &root.join(path), "").map_err(describe)?;
    lock(&job.downloads)
        .actions
        .insert(uses.to_string(), loaded.clone());
    Ok(loaded)
}

/// Reads the metadata in a directory. A Dockerfile alone is an action too.
fn read(files: &JobDirectory, directory: &Path, hint: &str) -> Result<Arc<LoadedAction>> {
    let directory: PathBuf = directory.components().collect();
    let names = ["action.yml", "action.yaml", "Dockerfile", "dockerfile"];
    let action = match names
        .into_iter()
        .find(|name| !files.is_missing(&directory.join(name)))
    {
        None => {
            return Err(Error(format!(
                "it has no action.yml, action.yaml or Dockerfile{hint}"
            )));
        }
        Some(name) if name.starts_with("action") => {
            Action::parse(&files.read(&directory.join(name), MAX_FILE_BYTES)?)
                .map_err(|errors| Error(format!("{name}: {errors}")))?
        }
        Some(name) => container_action(name.into()),
    };
    Ok(Arc::new(LoadedAction { action, directory }))
}

fn container_action(image: String) -> Action {
    let (args, env) = (Node::default(), Node::default());
    Action {
        name: String::new(),
        description: String::new(),
        inputs: Vec::new(),
        outputs: Vec::new(),
        runs: Runs::Docker {
            image,
            entrypoint: None,
            args,
            env,
            pre: None,
            post: None,
        },
    }
}

/// A downloaded repository.
struct Fetched {
    /// Its archive, in a file without a name.
    archive: File,
    /// Its commit, or `unknown`.
    commit: String,
    /// The server's warning about its source.
    warning: Option<String>,
}

async fn fetch(job: &Job, url: &str, log: &Log) -> Result<Fetched> {
    let mut backoff = Backoff::default();
    loop {
        let mut patience = Duration::ZERO;
        match fetch_once(job, url, &mut patience).await {
            Err(Error(cause)) if backoff.wait(patience, &cause, |line| log.line(line)).await => {}
            result => return result,
        }
    }
}

/// Sets `patience` if it fails in a way that another request may not.
async fn fetch_once(job: &Job, url: &str, patience: &mut Duration) -> Result<Fetched> {
    let request = job.setup.http.get(url).bearer_auth(&job.runtime_token);
    let response = request.timeout(TIMEOUT).send().await;
    let mut response = response.inspect_err(|_| *patience = OUTAGE)?;
    let status = response.status();
    if !status.is_success() {
        if response.headers().contains_key(UPSTREAM_FAILURE_HEADER) {
            *patience = OTHER_HOST_OUTAGE;
        } else if is_temporary(status) {
            *patience = OUTAGE;
        }
        let mut cause = Vec::new();
        while cause.len() < MAX_CAUSE_BYTES
            && let Ok(Some(chunk)) = response.chunk().await
        {
            cause.extend(chunk);
        }
        cause.truncate(MAX_CAUSE_BYTES);
        let cause = String::from_utf8_lossy(&cause);
        return Err(Error(format!("{} ({status})", cause.trim())));
    }
    let commit = response
        .headers()
        .get(ACTION_COMMIT_HEADER)
        .and_then(|value| value.to_str().ok());
    let commit = commit.unwrap_or("unknown").to_owned();
    let warning = response.headers().get(ACTION_WARNING_HEADER);
    let warning = warning.and_then(|it| it.to_str().ok()).map(str::to_owned);
    let mut file = tempfile::tempfile_in(job.directory.path())?;
    while let Some(chunk) = response.chunk().await.inspect_err(|_| *patience = OUTAGE)? {
        if file.stream_position()? + chunk.len() as u64 > MAX_ARCHIVE_BYTES {
            return Err(too_large());
        }
        file.write_all(&chunk)?;
    }
    file.rewind()?;
    Ok(Fetched {
        archive: file,
        commit,
        warning,
    })
}

fn too_large() -> Error {
    Error(format!(
        "its archive has more than {MAX_ARCHIVE_BYTES} bytes or {MAX_ENTRIES} entries"
    ))
}

/// A reader whose allowance is set from outside, because `tar` holds headers of any size in memory.
struct Rationed<'a, R>(R, &'a Cell<u64>);

impl<R: Read> Read for Rationed<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let size = self.0.read(buffer)?;
        let left = self.1.get().checked_sub(size as u64);
        self.1
            .set(left.ok_or_else(|| io::Error::other("a header is too long"))?);
        Ok(size)
    }
}

/// Unpacks the top directory of a gzipped tar into `root`.
fn unpack(directory: &Dir, archive: File, root: &Path) -> Result<()> {
    directory.create_dir_all(root)?;
    let files = directory.subdirectory(root)?;
    let invalid = |error: io::Error| Error(format!("its archive is not valid: {error}"));
    let allowance = Cell::new(MAX_HEADER_BYTES);
    let mut archive =
        tar::Archive::new(Rationed(flate2::read::GzDecoder::new(archive), &allowance));
    let mut size = 0_u64;
    for (number, entry) in archive.entries()?.enumerate() {
        let mut entry = entry.map_err(invalid)?;
        let name = entry.path()?.into_owned();
        let target = entry.link_name()?.unwrap_or_default().into_owned();
        let name_bytes = name.as_os_str().len() + target.as_os_str().len();
        size = size
            .saturating_add(entry.size())
            .saturating_add(name_bytes as u64);
        if size > MAX_ARCHIVE_BYTES || number >= MAX_ENTRIES {
            return Err(too_large());
        }
        allowance.set(entry.size() + MAX_HEADER_BYTES);
        if !name
            .components()
            .all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
        {
            return Err(Error(format!(
                "its archive has the unsafe path {}",
                name.display()
            )));
        }
        let path: PathBuf = name.components().skip(1).collect();
        match entry.header().entry_type() {
            EntryType::Directory => files.create_dir_all(&path)?,
            EntryType::Regular => {
                let is_executable = entry.header().mode()? & 0o100 != 0;
                let mut file = files.create(&path, if is_executable { 0o755 } else { 0o644 })?;
                io::copy(&mut entry, &mut file).map_err(invalid)?;
            }
            EntryType::Symlink => files.symlink(target, path)?,
            _ => {}
        }
        io::copy(&mut entry, &mut io::sink()).map_err(invalid)?;
        allowance.set(MAX_HEADER_BYTES);
    }
    Ok(())
}
