//! Reads the workflows of a commit, and selects those that an event starts.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ci_engine::CentralFile;
use ci_engine::limits::one_line;
use ci_workflow::{DIRECTORIES, Errors, MAX_FILE_BYTES, Trigger, Workflow};
use git_id::{ObjectId, RefName};
use git_pack::{Commit, Kind, Objects, ReadError};
use git_store::{View, ViewError};

use crate::diff::Diff;
use crate::limits::{FILE_NAME_BYTES, WORKFLOW_BYTES, WORKFLOWS};

/// A workflow's file.
#[derive(Debug)]
pub(crate) struct File {
    pub(crate) path: String,
    pub(crate) content: Vec<u8>,
    /// Its `name`, or else its path.
    pub(crate) name: String,
    pub(crate) triggers: Result<Vec<Trigger>, Errors>,
    /// Its place, if a rule requires it. `path` then only identifies its runs.
    pub(crate) central: Option<CentralFile>,
}

/// The workflows of one commit, which become runs on one ref.
#[derive(Debug)]
pub(crate) struct Source {
    pub(crate) view: Arc<View>,
    pub(crate) git_ref: String,
    pub(crate) commit: ObjectId,
    pub(crate) message: String,
    pub(crate) files: Vec<File>,
}

/// An event, as far as `on` can filter it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Query<'a> {
    pub(crate) event: &'a str,
    /// The activity type; empty if the event has none.
    pub(crate) action: &'a str,
    /// Whether the type counts only for workflows that list it.
    pub(crate) needs_listing: bool,
    pub(crate) branch: Option<&'a str>,
    pub(crate) tag: Option<&'a str>,
    /// The name of the workflow whose run changed.
    pub(crate) workflow: Option<&'a str>,
    /// The changes to which path filters apply.
    pub(crate) diff: Option<Diff>,
    /// Whether faulty workflows are selected too, so that they give failed runs.
    pub(crate) reports_faults: bool,
}

/// Returns the commit that an object is, or that it names as a tag.
pub(crate) fn peel(
    objects: &Objects,
    id: ObjectId,
) -> Result<Option<(ObjectId, Commit)>, ReadError> {
    let id = objects.peel(&id)?.unwrap_or(id);
    match objects.header(&id)? {
        Some(header) if header.kind == Kind::Commit => {
            Ok(objects.commit(&id)?.map(|commit| (id, commit)))
        }
        _ => Ok(None),
    }
}

/// Returns the directories of workflows that a commit has, each with its tree.
pub(crate) fn directories(
    objects: &Objects,
    id: ObjectId,
) -> Result<Vec<(&'static str, ObjectId)>, ReadError> {
    let mut directories = Vec::new();
    if let Some((_, commit)) = peel(objects, id)? {
        for directory in DIRECTORIES {
            let entry = objects.entry_at_path(&commit.tree, directory.as_bytes())?;
            let entry = entry.filter(|entry| entry.mode == 0o040_000);
            directories.extend(entry.map(|entry| (directory, entry.id)));
        }
    }
    Ok(directories)
}

pub(crate) fn is_workflow_name(name: &str) -> bool {
    let lower = name.to_ascii_lowercase();
    (lower.ends_with(".yml") || lower.ends_with(".yaml"))
        && name.len() <= FILE_NAME_BYTES
        && !name.contains(|c: char| c.is_control() || c == '/')
}

/// Returns the paths and blobs of a commit's workflows, by file name.
fn list(objects: &Objects, commit: ObjectId) -> Result<Vec<(String, ObjectId)>, ReadError> {
    let mut files = BTreeMap::new();
    for (directory, tree) in directories(objects, commit)? {
        for entry in objects.tree(&tree)?.unwrap_or_default() {
            let name = String::from_utf8(entry.name).unwrap_or_default();
            if entry.mode & 0o170_000 == 0o100_000 && is_workflow_name(&name) {
                let path = format!("{directory}/{name}");
                files.entry(name).or_insert((path, entry.id));
            }
        }
    }
    Ok(files.into_values().collect())
}

/// Returns whether a commit message asks for no runs.
pub(crate) fn skips_ci(message: &str) -> bool {
    let message = message.trim_end().to_ascii_lowercase();
    let marks = [
        "[skip ci]",
        "[ci skip]",
        "[no ci]",
        "[skip actions]",
        "[actions skip]",
    ];
    let trailers = ["\nskip-checks: true", "\nskip-checks:true"];
    marks.iter().any(|mark| message.contains(mark))
        || trailers.iter().any(|it| message.ends_with(it))
}

impl File {
    fn read(objects: &Objects, path: String, blob: ObjectId) -> Result<Self, ReadError> {
        let content = match objects.header(&blob)? {
            // The parser refuses this size, so the file need not be read.
            Some(header) if header.size > MAX_FILE_BYTES as u64 => vec![b' '; MAX_FILE_BYTES + 1],
            _ => objects
                .read(&blob)?
                .map(|blob| blob.data)
                .unwrap_or_default(),
        };
        Ok(Self::parse(path, content))
    }

    pub(crate) fn parse(path: String, content: Vec<u8>) -> Self {
        let workflow = Workflow::parse(&content);
        let name = workflow
            .as_ref()
            .ok()
            .map(|workflow| one_line(&workflow.name));
        Self {
            name: name
                .filter(|name| !name.is_empty())
                .unwrap_or_else(|| one_line(&path)),
            triggers: workflow.map(|workflow| workflow.triggers),
            path,
            content,
            central: None,
        }
    }

    pub(crate) fn trigger(&self, event: &str) -> Option<&Trigger> {
        self.triggers
            .iter()
            .flatten()
            .find(|trigger| trigger.event == event)
    }
}

impl Query<'_> {
    /// Applies all filters except those of paths.
    pub(crate) fn matches(&self, trigger: &Trigger) -> bool {
        let has_type = match trigger.types.is_empty() {
            true => !self.needs_listing,
            false => self.action.is_empty() || trigger.types.iter().any(|it| it == self.action),
        };
        // A filter of only branches excludes all tags, and the other way round.
        let (branches, tags) = (trigger.branches.as_ref(), trigger.tags.as_ref());
        has_type
            && self
                .branch
                .is_none_or(|name| branches.map_or(tags.is_none(), |it| it.accepts(name)))
            && self
                .tag
                .is_none_or(|name| tags.map_or(branches.is_none(), |it| it.accepts(name)))
            && self
                .workflow
                .is_none_or(|name| trigger.workflows.iter().any(|it| it.trim() == name))
    }
}

impl Source {
    /// Reads and parses the workflows at an object. Returns `None` if that leads to no commit.
    pub(crate) async fn read(
        view: &Arc<View>,
        git_ref: &str,
        id: ObjectId,
    ) -> Result<Option<Self>, ViewError> {
        let (shared, git_ref) = (Arc::clone(view), git_ref.to_owned());
        view.run(move |services| {
            let Some((commit, Commit { message, .. })) = peel(services.objects, id)? else {
                return Ok(None);
            };
            let (mut files, mut bytes) = (Vec::new(), 0);
            for (path, blob) in list(services.objects, commit)? {
                if services.cancel.load(Ordering::Relaxed) {
                    return Err(ReadError::Cancelled);
                }
                if files.len() == WORKFLOWS || bytes > WORKFLOW_BYTES {
                    tracing::warn!(%commit, "too many workflows; the remaining ones are ignored");
                    break;
                }
                let file = File::read(services.objects, path, blob)?;
                bytes += file.content.len();
                files.push(file);
            }
            let message = String::from_utf8_lossy(&message).into_owned();
            Ok(Some(Self {
                view: shared,
                git_ref,
                commit,
                message,
                files,
            }))
        })
        .await
    }

    /// Reads the workflows at the tip of a ref, if it exists.
    pub(crate) async fn at(
        view: &Arc<View>,
        name: Option<&RefName>,
    ) -> Result<Option<Self>, ViewError> {
        match name.and_then(|name| view.refs().get(name)) {
            Some(tip) => Self::read(view, tip.name.as_str(), tip.id).await,
            None => Ok(None),
        }
    }

    /// Returns the name of the ref without `refs/heads/` or `refs/tags/`.
    pub(crate) fn short_ref(&self) -> &str {
        self.git_ref.splitn(3, '/').nth(2).unwrap_or_default()
    }

    /// Returns the first line of the commit's message.
    pub(crate) fn subject(&self) -> String {
        one_line(self.message.trim().lines().next().unwrap_or_default())
    }

    pub(crate) fn file(&self, path: &str) -> Option<&File> {
        self.files.iter().find(|file| file.path == path)
    }

    /// Returns the workflows that an event starts.
    pub(crate) async fn select(&self, query: &Query<'_>) -> Result<Vec<&File>, ViewError> {
        let is_match = |file: &&File| match file.trigger(query.event) {
            Some(trigger) => query.matches(trigger),
            None => query.reports_faults && file.triggers.is_err(),
        };
        let mut files = Vec::from_iter(self.files.iter().filter(is_match));
        let filters = Vec::from_iter(
            files
                .iter()
                .map(|file| file.trigger(query.event)?.paths.clone()),
        );
        if let Some(diff) = query
            .diff
            .as_ref()
            .filter(|_| filters.iter().any(Option::is_some))
        {
            let mut passes = diff.clone().passes(&self.view, filters).await?.into_iter();
            files.retain(|_| passes.next().unwrap_or(true));
        }
        Ok(files)
    }
}
