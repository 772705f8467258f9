use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use axum::response::Response;
use domain::Repository;
use frontend_core::AppState;
use frontend_core::time::day;
use frontend_ui::error::PageError;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use git_id::ObjectId;
use git_pack::Commit;
use git_store::View;
use http::StatusCode;
use maud::{Markup, html};

use crate::content::{Changes, CommitPatch, Expected, PatchFormat, Revision};
use crate::pages::changes::diff_view;
use crate::pages::downloadable::DownloadableRepo;
use crate::pages::repository::heading;

/// `GET /{owner}/{repo}/commit/{id}`: shows a commit and its diff against the first parent. With
/// `.diff` or `.patch` appended, returns the commit as text.
pub(super) async fn show(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    Path((_, _, revision)): Path<(String, String, String)>,
    repo: DownloadableRepo,
) -> Result<Response, PageError> {
    let view = View::open(&state.git, &repo).await?;
    let revision = revision.trim_end_matches('/');
    if let Some((format, revision)) = PatchFormat::split_suffix(revision) {
        let tip = Revision::resolve(&view, revision, Expected::Commit)
            .await?
            .tip;
        let read = view.run(move |services| CommitPatch::read(services, &tip, format));
        return match read.await? {
            CommitPatch::Text(text) => Ok(CommitPatch::response(text)),
            CommitPatch::NotFound => Err(PageError::not_found()),
            CommitPatch::TooLarge => {
                let message = "This patch is too large to be sent; fetch the commit instead.";
                Err(PageError::new(StatusCode::PAYLOAD_TOO_LARGE, message))
            }
        };
    }
    let tip = Revision::resolve(&view, revision, Expected::Commit)
        .await?
        .tip;
    let read = view.run(move |services| {
        let Some(commit) = services.objects.commit(&tip)? else {
            return Ok(None);
        };
        let changes = Changes::of_commit(services, &commit)?;
        Ok(Some((commit, changes)))
    });
    let (commit, changes) = read.await?.ok_or_else(PageError::not_found)?;
    let content = html! {
        (heading(&repo))
        (summary_card(&repo, &tip, &commit))
        (diff_view(&changes))
    };
    let title = format!("{} · {}", &tip.to_string()[..10], repo.full_name());
    Ok(Page {
        title: &title,
        content,
    }
    .render(&visitor))
}

fn summary_card(repo: &Repository, id: &ObjectId, commit: &Commit) -> Markup {
    let message = String::from_utf8_lossy(&commit.message);
    let (subject, body) = message.split_once('\n').unwrap_or((&message, ""));
    let url = format!("/{}/commit", repo.full_name());
    html! {
        section.card {
            header {
                strong { (String::from_utf8_lossy(&commit.author.name)) }
                time.faint datetime=(day(commit.author.time)) { (day(commit.author.time)) }
                code.faint { (id) }
                a.end href={ "/" (repo.full_name()) "/src/commit/" (id) } { "Files" }
                a href={ (url) "/" (id) ".patch" } { "Patch" }
            }
            div.inside {
                h2.subject { (subject) }
                @if !body.trim().is_empty() { pre { (body.trim()) } }
                @for parent in &commit.parents {
                    div.faint { "parent " a href={ (url) "/" (parent) } { code { (parent) } } }
                }
            }
        }
    }
}
