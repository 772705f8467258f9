//! Carries the model's findings to the present changes. One ends only with a verdict, or with the removal of its code.

use std::collections::HashMap;

use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use platform_db::sql;
use platform_jobs::JobError;
use review_findings::{FindingId, StoredFinding, Target, follow_line, read_file};
use review_model::{OpenFinding, is_elsewhere, is_on_removed_line, is_similar};
use review_pulls::Pull;
use scan_core::{ChangedFile, Finding, MAX_SOURCE_BYTES, TextFile};

use crate::markdown::marked;
use crate::{Analyzer, BOT_ACCOUNT};

/// The second line of a reply in which the model withdraws the finding of its thread.
pub(super) const WITHDRAWN: &str = "<!-- withdrawn -->";

/// A stored finding whose code is still there.
pub(super) struct Carried {
    pub(super) stored: StoredFinding,
    /// The finding to report, and the commit whose lines it names: an earlier one if its line was edited.
    pub(super) finding: Finding,
    pub(super) commit: ObjectId,
    /// Its present path and line.
    pub(super) place: (String, u32),
}

/// The replies to a finding.
#[derive(Default)]
pub(super) struct Replies {
    texts: Vec<String>,
    pub(super) is_withdrawn: bool,
}

impl Carried {
    pub(super) fn rejected(&self) -> super::state::Rejected {
        let (path, line) = self.place.clone();
        super::state::Rejected {
            path,
            line,
            anchor: self.finding.anchor.clone(),
            title: self.finding.title.clone(),
        }
    }

    pub(super) fn for_model(&self, replies: Option<&Replies>) -> OpenFinding {
        let (path, line) = self.place.clone();
        OpenFinding {
            finding: Finding {
                path,
                line,
                ..self.finding.clone()
            },
            replies: replies.map(|it| it.texts.clone()).unwrap_or_default(),
        }
    }
}

pub(super) fn read(
    objects: &Objects,
    commit: ObjectId,
    path: &str,
) -> Result<Option<TextFile>, ReadError> {
    Ok(read_file(objects, &commit, path, MAX_SOURCE_BYTES)?.and_then(Result::ok))
}

/// Returns the line that a finding's line was edited into, unless the edit is its own suggestion.
fn edited_line(stored: &StoredFinding, old: &TextFile, new: &TextFile) -> Option<u32> {
    let count = |file: &TextFile| {
        stored
            .fix
            .as_ref()
            .map_or(0, |fix| file.text().matches(fix.as_str()).count())
    };
    let change = ChangedFile::compare(Some(old.clone()), Some(new.clone()));
    let similar = change
        .added
        .lines()
        .filter(|it| is_similar(old.line(stored.line), new.line(*it)));
    let equal = (1..=new.line_count()).filter(|it| {
        !change.removed.contains(stored.line) && new.line(*it) == old.line(stored.line)
    });
    // A formatter may have spread it over several lines.
    let letters = |text: &str| String::from_iter(text.chars().filter(|it| it.is_alphanumeric()));
    let wanted = letters(old.line(stored.line));
    let wrapped = change.added.ranges().iter().filter(|it| {
        !wanted.is_empty()
            && String::from_iter((*it).clone().map(|it| letters(new.line(it)))).contains(&wanted)
    });
    similar
        .chain(wrapped.map(|it| *it.start()))
        .filter(|_| count(new) <= count(old))
        .chain(equal)
        .min_by_key(|it| it.abs_diff(stored.line))
}

/// Returns the place of a line that has moved to another file since the commit `seen`, alone or with its whole file.
fn moved_line(
    objects: &Objects,
    seen: ObjectId,
    files: &[ChangedFile],
    (old, line): (&TextFile, u32),
    is_file_gone: bool,
) -> Result<Option<(String, u32)>, ReadError> {
    let text = old.line(line).trim();
    for (change, file) in files.iter().filter_map(|it| Some((it, it.new.as_ref()?))) {
        let mut similar = change
            .added
            .lines()
            .filter(|it| is_similar(text, file.line(*it)))
            .peekable();
        if file.path != old.path && similar.peek().is_some() {
            let before = read(objects, seen, &file.path)?;
            let is_moved = |line: &u32| match &before {
                Some(before) => file.line(*line).trim() == text && !before.text().contains(text),
                None => is_file_gone || file.line(*line).trim() == text,
            };
            if let Some(line) = similar.find(is_moved) {
                return Ok(Some((file.path.clone(), line)));
            }
        }
    }
    Ok(None)
}

/// Finds the code of a finding in the target.
pub(super) fn carry(
    objects: &Objects,
    target: &Target,
    files: &[ChangedFile],
    stored: StoredFinding,
) -> Result<Option<Carried>, ReadError> {
    let (is_removed, seen) = (
        is_on_removed_line(&stored.rule),
        stored.commit_sha.parse().unwrap_or(target.commit),
    );
    let change = files.iter().find(|it| {
        it.old
            .iter()
            .chain(&it.new)
            .any(|side| side.path == stored.path)
    });
    let at_head = read(objects, target.commit, &stored.path)?;
    let new = match change {
        Some(change) if is_removed => change.old.as_ref(),
        Some(change) => change.new.as_ref(),
        None => at_head.as_ref(),
    };
    let Some(old) = read(objects, seen, &stored.path)?.or(new.cloned()) else {
        return Ok(None);
    };
    let it = stored.clone();
    let finding = Finding {
        description: it.description,
        remediation: it.remediation,
        ..Finding::new(it.rule, it.category, it.severity, it.title)
    };
    if let Some((new, line)) = new.zip(new.and_then(|new| follow_line(&old, new, stored.line))) {
        if is_removed && change.is_none_or(|it| !it.removed.contains(line)) {
            return Ok(None);
        }
        let (mut finding, length) = (
            finding.at(new, line),
            stored.end_line.saturating_sub(stored.line),
        );
        change
            .map_or(&*new.path, ChangedFile::path)
            .clone_into(&mut finding.path);
        if (0..=length).all(|it| old.line(stored.line + it) == new.line(line + it)) {
            (finding.end_line, finding.fix) = (line + length, it.fix);
        }
        let commit = target.base.filter(|_| is_removed).unwrap_or(target.commit);
        return Ok(Some(Carried {
            place: (finding.path.clone(), line),
            stored,
            finding,
            commit,
        }));
    }
    // A file that left the change has lost its edits.
    let new = new.filter(|_| change.is_some() || is_elsewhere(&stored.rule));
    let mut place = new.and_then(|new| Some((new.path.clone(), edited_line(&stored, &old, new)?)));
    if place.is_none() && !is_removed {
        place = moved_line(objects, seen, files, (&old, stored.line), new.is_none())?;
    }
    Ok(place.map(|place| Carried {
        finding: finding.at(&old, stored.line),
        stored,
        commit: seen,
        place,
    }))
}

impl Analyzer {
    /// Loads the submitted replies in the threads of findings.
    pub(super) async fn replies(
        &self,
        pull: &Pull,
    ) -> Result<HashMap<FindingId, Replies>, JobError> {
        let select = "SELECT c.thread_id, r.author_id, substr(c.body, 1, 4000) AS body FROM reviews r \
            JOIN review_comments c ON c.review_id = r.id WHERE r.issue_id = $1 AND r.sequence > 0 \
            ORDER BY c.thread_id, r.sequence, c.ordinal";
        let rows: Vec<(i64, domain::AccountId, String)> =
            self.db.fetch_all(sql!(select, pull.issue.id)).await?;
        let accounts = self
            .reviews
            .pulls
            .tracker
            .accounts(Vec::from_iter(rows.iter().map(|it| it.1)))
            .await?;
        let threads = rows
            .chunk_by(|a, b| a.0 == b.0)
            .filter(|it| it[0].1 == BOT_ACCOUNT);
        Ok(HashMap::from_iter(threads.filter_map(|thread| {
            let replies = thread[1..].iter();
            let texts = replies
                .clone()
                .map(|it| format!("{}: {}", accounts.get(it.1).name, it.2))
                .collect();
            let is_withdrawn = replies
                .filter(|it| it.1 == BOT_ACCOUNT)
                .any(|it| it.2.lines().nth(1) == Some(WITHDRAWN));
            Some((
                marked(&thread[0].2).next()?,
                Replies {
                    texts,
                    is_withdrawn,
                },
            ))
        })))
    }
}
