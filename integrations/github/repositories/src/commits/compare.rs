//! Comparing two revisions, of which either may be in a related fork.

use domain::{Action, Repository, authorize};
use frontend_core::permission::{Read, Repo};
use frontend_repositories::{compare_across, find_related};
use git_id::ObjectId;
use git_store::View;
use github_core::{Context, Error, Media, Paging, Query, Result, encode_path, ok};
use github_models::commit::Commit;
use github_models::diff::{DiffEntry, text};
use serde::Serialize;

use super::show::ALL_FILES;
use crate::limits::MAX_COMPARED_COMMITS;
use crate::request::{OptionalPaging, Param, find_commit, missing};

#[derive(Serialize)]
struct Comparison {
    url: String,
    html_url: String,
    permalink_url: String,
    diff_url: String,
    patch_url: String,
    status: &'static str,
    ahead_by: usize,
    behind_by: usize,
    total_commits: usize,
    merge_base_commit: Option<Commit>,
    base_commit: Option<Commit>,
    commits: Vec<Commit>,
    files: Vec<DiffEntry>,
}

/// One end of a comparison.
struct Side {
    repository: Repository,
    view: View,
    commit: ObjectId,
}

impl Side {
    /// Resolves `revision`, `owner:revision` or `owner:repository:revision`.
    #[boxed::future]
    async fn resolve(cx: &Context, repo: &Repository, text: &str) -> Result<Self> {
        let (repository, name) = match text.rsplit_once(':') {
            None => (repo.clone(), text),
            Some((place, name)) => (
                find_related(&cx.state, &cx.viewer, repo, place)
                    .await?
                    .ok_or_else(Error::not_found)?,
                name,
            ),
        };
        Error::require(authorize(&cx.viewer, Action::Read, Some(&repository)))?;
        let view = View::open(&cx.state.git, &repository).await?;
        let commit = find_commit(&view, name)
            .await?
            .ok_or_else(Error::not_found)?
            .tip;
        Ok(Self {
            repository,
            view,
            commit,
        })
    }
}

fn status(ahead_by: usize, behind_by: usize) -> &'static str {
    match (ahead_by, behind_by) {
        (0, 0) => "identical",
        (_, 0) => "ahead",
        (0, _) => "behind",
        _ => "diverged",
    }
}

pub(super) async fn compare(
    cx: Context,
    repo: Repo<Read>,
    Param(range): Param,
    Query(query): Query<OptionalPaging>,
    paging: Paging,
    media: Media,
) -> Result {
    let (from, to) = range.split_once("...").unwrap_or(("HEAD", &range));
    let base = Side::resolve(&cx, &repo, from).await?;
    let head = Side::resolve(&cx, &repo, to).await?;
    let relation = compare_across(&base.view, base.commit, &head.view, head.commit).await?;
    let unrelated = || missing(format!("No common ancestor between {from} and {to}."));
    let (ancestor, tip) = (relation.base.ok_or_else(unrelated)?, head.commit);
    // The head's repository has the merge base and all commits after it.
    if matches!(media, Media::Diff | Media::Patch) {
        return text(&head.view, media, ancestor, tip).await;
    }
    let (mut ids, behind_by) = (relation.ahead, relation.behind);
    let ahead_by = ids.len();
    ids.reverse();
    let mut ids = match query.is_requested() {
        true => paging.cut(ids).0,
        false => ids.split_off(ahead_by.saturating_sub(MAX_COMPARED_COMMITS)),
    };
    ids.push(ancestor);
    let (source, view) = (&head.repository, &head.view);
    let mut commits = Commit::load(&cx, source, view, ids).await?;
    let mut base_commit =
        Commit::load(&cx, &base.repository, &base.view, vec![base.commit]).await?;
    let files = match paging.slice().offset {
        0 => {
            DiffEntry::load(&cx, source, view, Some(ancestor), tip, ALL_FILES)
                .await?
                .items
        }
        _ => Vec::new(),
    };
    let (urls, path) = (&cx.urls, format!("/compare/{}", encode_path(&range)));
    let permalink_url = urls.repo_html(source, format!("/compare/{ancestor}...{tip}"));
    let model = Comparison {
        url: urls.repo_api(&repo, &path),
        html_url: if range.contains(':') {
            permalink_url.clone()
        } else {
            urls.repo_html(&repo, &path)
        },
        diff_url: format!("{permalink_url}.diff"),
        patch_url: format!("{permalink_url}.patch"),
        permalink_url,
        status: status(ahead_by, behind_by),
        ahead_by,
        behind_by,
        total_commits: ahead_by,
        merge_base_commit: commits.pop(),
        base_commit: base_commit.pop(),
        commits,
        files,
    };
    Ok(match query.is_requested() {
        true => paging.respond(&model, ahead_by as u64),
        false => ok(&model),
    })
}
