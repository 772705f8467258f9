use std::collections::HashMap;
use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use axum::response::Response;
use domain::Repository;
use frontend_core::AppState;
use frontend_core::permission::{Read, Repo};
use frontend_core::time::day;
use frontend_ui::error::PageError;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{BlameError, BlamedLines, Services};
use git_store::View;
use http::StatusCode;
use maud::{Markup, html};

use crate::limits::MAX_DISPLAYED_FILE_BYTES;
use crate::pages::browse::{CommitSummary, PathContent, read_path};
use crate::pages::location::Location;
use crate::pages::repository::{breadcrumbs, commit_link, heading};

/// `GET /{owner}/{repo}/blame/{kind}/{ref}/{path}`: shows the commit that last changed each line.
pub(super) async fn show(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    Path((_, _, rest)): Path<(String, String, String)>,
    repo: Repo<Read>,
) -> Result<Response, PageError> {
    let view = View::open(&state.git, &repo).await?;
    let location = Location::find(&view, &rest).await?;
    let (tip, path) = (location.tip, location.path.clone());
    let read = view.run(move |services| Blame::read(services, tip, &path));
    let blame = match read.await? {
        Ok(blame) => blame,
        Err(BlameError::NoSuchFile) => return Err(PageError::not_found()),
        Err(error) => {
            let message = format!("The lines cannot be traced back: {error}.");
            return Err(PageError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
        }
    };
    let content = html! {
        (heading(&repo))
        (breadcrumbs(&repo, &location))
        section.card { div.code { table.blame { (rows(&repo, &blame)) } } }
    };
    let title = format!("{} · {}", location.path, repo.full_name());
    Ok(Page {
        title: &title,
        content,
    }
    .render(&visitor))
}

/// A file's text and the commits that its lines come from.
struct Blame {
    text: String,
    hunks: Vec<BlamedLines>,
    commits: HashMap<ObjectId, CommitSummary>,
}

impl Blame {
    fn read(
        services: &dyn Services,
        tip: ObjectId,
        path: &str,
    ) -> Result<Result<Self, BlameError>, ReadError> {
        let objects = services.objects();
        let content = match read_path(services, tip, path, MAX_DISPLAYED_FILE_BYTES)? {
            Some(PathContent::File(file)) => file.content,
            _ => return Ok(Err(BlameError::NoSuchFile)),
        };
        let Some(content) = content else {
            let limit = MAX_DISPLAYED_FILE_BYTES;
            return Ok(Err(BlameError::NotText { limit }));
        };
        let hunks = match services.blame(&tip, path.as_bytes(), None) {
            Ok(hunks) => hunks,
            Err(BlameError::Read(error)) => return Err(error),
            Err(error) => return Ok(Err(error)),
        };
        let mut commits = HashMap::new();
        for hunk in &hunks {
            if !commits.contains_key(&hunk.commit)
                && let Some(commit) = objects.commit(&hunk.commit)?
            {
                commits.insert(hunk.commit, CommitSummary::new(hunk.commit, &commit));
            }
        }
        Ok(Ok(Self {
            text: String::from_utf8_lossy(&content).into_owned(),
            hunks,
            commits,
        }))
    }
}

fn rows(repo: &Repository, blame: &Blame) -> Markup {
    let mut lines = blame.text.lines();
    html! {
        @for hunk in &blame.hunks {
            @for number in hunk.lines.clone() {
                tr id={ "L" (number + 1) } {
                    td { a href={ "#L" (number + 1) } { (number + 1) } }
                    td.last {
                        @if number == hunk.lines.start
                            && let Some(commit) = blame.commits.get(&hunk.commit)
                        {
                            time datetime=(day(commit.time)) { (day(commit.time)) } " "
                            (commit_link(repo, commit))
                        }
                    }
                    td { (lines.next().unwrap_or_default()) }
                }
            }
        }
    }
}
