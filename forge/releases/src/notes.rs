//! Release notes generated from the commit history.

use std::collections::HashSet;
use std::fmt::Write as _;

use domain::{Action, Slice, Unit};
use frontend_core::permission::Write;
use frontend_core::request::encode_path;
use frontend_ui::MergedPull;
use git_id::ObjectId;
use git_pack::{Kind, ReadError};
use git_services::{CachedServices, LogOptions, Services as _};
use git_store::View;

use crate::context::Context;
use crate::error::ReleaseError;
use crate::limits::{NOTES_COMMITS, PREVIOUS_CANDIDATES, SUBJECT_CHARS};
use crate::release::Scope;
use crate::tag::{resolve_target, tagged};

/// Appends generated notes to those that a user wrote.
pub fn append_notes(written: &str, generated: &str) -> String {
    format!("{}\n\n{generated}", written.trim_end())
        .trim_start()
        .to_owned()
}

impl Context<Write> {
    /// Lists in Markdown the pull requests and other commits of `tag`, or of `target` if the tag does not exist yet, since
    /// `previous_tag` or else the most recent release among their ancestors.
    #[boxed::future]
    pub async fn generate_notes(
        &self,
        tag: &str,
        target: &str,
        previous_tag: Option<&str>,
    ) -> Result<String, ReleaseError> {
        let (repository, tag, target) = (&self.repo, tag.trim(), target.trim());
        if !repository.allows(self.viewer(), Action::Read, Unit::Code) {
            let message = "generating notes needs permission to read the code";
            return Err(ReleaseError::invalid("body", message));
        }
        let view = &View::open(&self.state.git, repository).await?;
        let tip = match tagged(view.refs(), tag) {
            Some(_) => resolve_target(view, &format!("refs/tags/{tag}")).await?,
            None => resolve_target(view, target).await?,
        };
        let chosen = match previous_tag {
            Some(tag) if tagged(view.refs(), tag).is_none() => {
                let message = format!("the tag {tag:?} does not exist");
                return Err(ReleaseError::invalid("previous_tag_name", message));
            }
            Some(tag) => Some((
                resolve_target(view, &format!("refs/tags/{tag}")).await?,
                tag.to_owned(),
            )),
            None => None,
        };
        let scope = Scope {
            repository: repository.key,
            with_drafts: false,
        };
        let recent = Slice {
            limit: PREVIOUS_CANDIDATES,
            offset: 0,
        };
        let releases = self.store.list(scope, None, None, recent).await?.items;
        let others = releases.into_iter().filter(|release| release.tag != tag);
        let candidates: Vec<_> = others
            .filter_map(|release| Some((tagged(view.refs(), &release.tag)?, release.tag)))
            .collect();
        let url = format!("{}/{}", self.base.as_str(), repository.full_name());
        let head = match tag {
            "" => tip.to_string(),
            tag => encode_path(tag),
        };
        let history = view.run(move |services| {
            let previous = match chosen {
                None => first_ancestor(services, &tip, candidates)?,
                chosen => chosen,
            };
            let log = commits_between(
                services,
                previous.as_ref().map(|it| it.0),
                tip,
                NOTES_COMMITS,
            )?;
            Ok((log, previous))
        });
        let ((commits, has_more), previous) = history.await?;
        let pulls = self
            .store
            .links
            .source()
            .merged_pulls(self.viewer(), repository, &commits)
            .await;
        let link = previous.map(|(_, tag)| {
            format!(
                "\n**Full changelog**: <{url}/compare/{}...{head}>\n",
                encode_path(&tag)
            )
        });
        let notes =
            view.run(move |services| list_changes(services, &commits, has_more, &pulls, &url));
        Ok(notes.await? + &link.unwrap_or_default())
    }
}

/// Returns the newest commits of a range, and whether there are more.
fn commits_between(
    services: &CachedServices<'_>,
    since: Option<ObjectId>,
    tip: ObjectId,
    limit: usize,
) -> Result<(Vec<ObjectId>, bool), ReadError> {
    let log = services.log(
        &tip,
        &LogOptions {
            not: Vec::from_iter(since),
            limit,
            ..LogOptions::default()
        },
    )?;
    Ok((log.commits, log.more))
}

fn first_ancestor(
    services: &CachedServices<'_>,
    tip: &ObjectId,
    candidates: Vec<(ObjectId, String)>,
) -> Result<Option<(ObjectId, String)>, ReadError> {
    for (id, tag) in candidates {
        let header = services.objects.header(&id)?;
        let is_commit = header.is_some_and(|header| header.kind == Kind::Commit);
        if is_commit && services.merge_bases(&id, tip)?.contains(&id) {
            return Ok(Some((id, tag)));
        }
    }
    Ok(None)
}

fn list_changes(
    services: &CachedServices<'_>,
    commits: &[ObjectId],
    has_more: bool,
    pulls: &[MergedPull],
    url: &str,
) -> Result<String, ReadError> {
    let (mut notes, mut merged) = ("## Changes\n\n".to_owned(), HashSet::new());
    for pull in pulls {
        let [base, end] = pull.range;
        // An imported pull request may record an older base, and must not hide the commits since then.
        let (own, is_longer) = commits_between(
            services,
            Some(base),
            end,
            (pull.commits + 1).min(NOTES_COMMITS),
        )?;
        merged.extend(if is_longer { vec![end] } else { own });
        let (title, number) = (first_line(pull.title.as_bytes()), pull.number);
        let _ = writeln!(
            notes,
            "- {title} by @{} in [#{number}]({url}/pulls/{number})",
            pull.author
        );
    }
    for id in commits.iter().filter(|id| !merged.contains(*id)) {
        let commit = services.objects.commit(id)?;
        let Some(commit) = commit.filter(|commit| commit.parents.len() < 2) else {
            continue;
        };
        let (subject, author) = (first_line(&commit.message), first_line(&commit.author.name));
        let short = &id.to_string()[..7];
        let _ = writeln!(
            notes,
            "- {subject} by {author} ([`{short}`]({url}/commit/{id}))"
        );
    }
    if has_more {
        notes.push_str("- and earlier commits\n");
    } else if commits.is_empty() {
        notes.push_str("No commits since the previous release.\n");
    }
    Ok(notes)
}

/// Returns the start of the first line, escaped so that Markdown shows it as it is.
fn first_line(text: &[u8]) -> String {
    let text = String::from_utf8_lossy(text);
    let line = text.trim_start().lines().next().unwrap_or_default();
    let mut escaped = String::new();
    for (index, c) in line
        .chars()
        .filter(|c| !c.is_control())
        .take(SUBJECT_CHARS)
        .enumerate()
    {
        if "\\`*_[]<>&~".contains(c) || (index == 0 && "#+-".contains(c)) {
            escaped.push('\\');
        }
        escaped.push(c);
    }
    escaped
}
