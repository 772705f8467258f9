//! Anchoring threads to the lines of a commit, and finding those lines in another.

use std::collections::HashMap;
use std::sync::atomic::Ordering;

use frontend_content::{TreeNode, decode_path, read_text};
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{Change, FileChange, Mode, Services};

use crate::error::{Result, ReviewError};
use crate::span::changed_files;
use crate::{CommentId, Position, Side, Span, Thread, lines};

/// Reads one side of a change as normalised text. Returns `None` if it is binary or too large.
fn text(
    services: &dyn Services,
    side: Option<&git_services::Side>,
) -> Result<Option<String>, ReadError> {
    if services.cancel().load(Ordering::Relaxed) {
        return Err(ReadError::Cancelled);
    }
    Ok(read_text(services.objects(), side)?.map(|text| lines::normalize(&text)))
}

/// Finds a file in a commit, and keeps its path in the decoded form. A commit that was pruned has no files.
fn file(
    services: &dyn Services,
    commit: &ObjectId,
    path: &str,
) -> Result<Option<git_services::Side>, ReadError> {
    let node = match TreeNode::find(services.objects(), commit, path) {
        Err(ReadError::Missing { .. }) => None,
        node => node?.filter(|node| node.mode != Mode::Directory),
    };
    Ok(node.map(|node| git_services::Side {
        path: path.into(),
        mode: node.mode,
        id: node.id,
    }))
}

/// Builds a thread without comments on lines of a diff. The inner error is a refusal of the input.
pub(crate) fn start_thread(
    services: &dyn Services,
    (span, files): (Span, &[FileChange]),
    id: CommentId,
    side: Side,
    position: Position,
) -> Result<Result<Thread>, ReadError> {
    let Position {
        path,
        start_line,
        end_line,
    } = position;
    let refuse = |field, message: String| Ok(Err(ReviewError::invalid(field, message)));
    if start_line == 0 || start_line > end_line {
        let message = "lines are counted from 1, and the first line must not be after the last";
        return refuse("line", message.to_owned());
    }
    let Some(change) = files
        .iter()
        .find(|change| decode_path(change.path()) == path)
    else {
        return refuse(
            "path",
            format!("`path`: the pull request does not change {path:?}"),
        );
    };
    let (before, after) = (change.before.as_ref(), change.after.as_ref());
    let Some((old, new)) = text(services, before)?.zip(text(services, after)?) else {
        return refuse(
            "path",
            format!("`path`: {path:?} is not text, or is too large"),
        );
    };
    let (own, own_text) = if side == Side::Old {
        (before, &old)
    } else {
        (after, &new)
    };
    let range = start_line - 1..end_line;
    let Some((own, quoted)) = own.zip(lines::quote(own_text, range.clone())) else {
        return refuse(
            "line",
            format!(
                "the {} version of {path:?} has no line {end_line}",
                side.as_str()
            ),
        );
    };
    Ok(Ok(Thread {
        replacement: Default::default(),
        id,
        is_on_file: false,
        side,
        path,
        start_line,
        end_line,
        commit: span.head,
        hunk: lines::hunk(&old, &new, side, range),
        quoted,
        resolver_id: None,
        position: None,
        comments: Vec::new(),
        anchor_commit: span.commit(side),
        anchor_path: decode_path(&own.path),
        anchor_line: start_line,
    }))
}

/// Builds a thread without comments on a whole file of a diff, which need not be text.
pub(crate) fn start_file_thread(
    (span, files): (Span, &[FileChange]),
    id: CommentId,
    path: String,
) -> Result<Thread> {
    let Some(change) = files.iter().find(|it| decode_path(it.path()) == path) else {
        let message = format!("`path`: the pull request does not change {path:?}");
        return Err(ReviewError::invalid("path", message));
    };
    let side = change.after.as_ref().map_or(Side::Old, |_| Side::New);
    Ok(Thread {
        replacement: Default::default(),
        id,
        is_on_file: true,
        side,
        path: path.clone(),
        start_line: 1,
        end_line: 1,
        commit: span.head,
        hunk: String::new(),
        quoted: String::new(),
        resolver_id: None,
        position: None,
        comments: Vec::new(),
        anchor_commit: span.commit(side),
        anchor_path: path,
        anchor_line: 1,
    })
}

/// Finds the lines of threads in other commits, and compares each pair of files or trees once.
pub(crate) struct Locator<'a> {
    services: &'a dyn Services,
    renames: HashMap<Span, HashMap<String, git_services::Side>>,
    changes: HashMap<[ObjectId; 2], Option<Vec<Change>>>,
}

impl<'a> Locator<'a> {
    pub(crate) fn new(services: &'a dyn Services) -> Self {
        Self {
            services,
            renames: HashMap::new(),
            changes: HashMap::new(),
        }
    }

    /// Sets the positions that threads have in `span`.
    pub(crate) fn locate_all(
        &mut self,
        threads: &mut [Thread],
        span: Span,
    ) -> Result<(), ReadError> {
        for thread in threads {
            thread.position = self.locate(thread, span.commit(thread.side))?;
            if thread.position.is_none() && thread.side == Side::New {
                thread.replacement = self.replacement(thread, span.head)?;
            }
        }
        Ok(())
    }

    /// Returns where the lines of a thread are in `commit`, or `None` if they changed.
    pub(crate) fn locate(
        &mut self,
        thread: &Thread,
        commit: ObjectId,
    ) -> Result<Option<Position>, ReadError> {
        let (services, more) = (self.services, thread.end_line - thread.start_line);
        let at = |path: String, start: u32| Position {
            path,
            start_line: start + 1,
            end_line: start + 1 + more,
        };
        let (path, start) = (&thread.anchor_path, thread.anchor_line - 1);
        if commit == thread.anchor_commit {
            return Ok(Some(at(path.clone(), start)));
        }
        let old = file(services, &thread.anchor_commit, path)?;
        let new = match (file(services, &commit, path)?, &old) {
            (None, Some(_)) => self.renamed(
                Span {
                    base: thread.anchor_commit,
                    head: commit,
                },
                path,
            )?,
            (new, _) => new,
        };
        let Some(new) = new else { return Ok(None) };
        let start = match old {
            _ if thread.is_on_file => Some(start),
            Some(old) if old.id == new.id => Some(start),
            Some(old) if services.objects().contains(&old.id) => {
                let changes = self.compare(&old, &new)?;
                changes.and_then(|changes| lines::follow(changes, start..start + more + 1))
            }
            _ => text(services, Some(&new))?
                .filter(|_| thread.quoted.lines().count() > more as usize)
                .and_then(|text| lines::find_once(&text, &thread.quoted)),
        };
        Ok(start.map(|start| at(decode_path(&new.path), start)))
    }

    /// Finds the last line of what replaced a thread's lines, or the line above them if they were removed.
    pub(crate) fn replacement(
        &mut self,
        thread: &Thread,
        commit: ObjectId,
    ) -> Result<Option<Position>, ReadError> {
        let (services, path) = (self.services, &thread.anchor_path);
        let Some((old, new)) = file(services, &thread.anchor_commit, path)?
            .filter(|it| services.objects().contains(&it.id))
            .zip(file(services, &commit, path)?)
        else {
            return Ok(None);
        };
        let end = thread.anchor_line + thread.end_line - thread.start_line;
        let line = self
            .compare(&old, &new)?
            .and_then(|changes| changes.iter().rfind(|it| it.before.start < end))
            .map(|it| it.after.end.max(1));
        Ok(line.map(|line| Position {
            path: path.clone(),
            start_line: line,
            end_line: line,
        }))
    }

    fn renamed(&mut self, span: Span, path: &str) -> Result<Option<git_services::Side>, ReadError> {
        if !self.renames.contains_key(&span) {
            let files = match changed_files(self.services, span) {
                Err(ReadError::Missing { .. }) => Vec::new(),
                files => files?,
            };
            let renamed = files
                .into_iter()
                .filter(|change| change.similarity.is_some());
            let renamed = renamed
                .filter_map(|change| Some((decode_path(&change.before?.path), change.after?)));
            self.renames.insert(span, renamed.collect());
        }
        Ok(self.renames[&span].get(path).cloned())
    }

    fn compare(
        &mut self,
        old: &git_services::Side,
        new: &git_services::Side,
    ) -> Result<Option<&[Change]>, ReadError> {
        let key = [old.id, new.id];
        if !self.changes.contains_key(&key) {
            let texts = text(self.services, Some(old))?.zip(text(self.services, Some(new))?);
            self.changes
                .insert(key, texts.and_then(|(old, new)| lines::changes(&old, &new)));
        }
        Ok(self.changes[&key].as_deref())
    }
}
