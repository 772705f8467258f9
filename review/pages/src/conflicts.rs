//! The page that resolves a pull request's conflicts.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use axum::response::{IntoResponse, Response};
use frontend_code_ui::ConflictView;
use frontend_content::decode_path;
use frontend_ui::components::EmptyState;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Form};
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::CurrentUser;
use git_id::ObjectId;
use http::StatusCode;
use maud::{Markup, Render, html};
use review_pulls::{ConflictedFile, Pull, Resolution};

use crate::frame::{PullPage, branch_link};

const FORM_BYTES: usize = 4 << 20;

/// The most conflicting text that is offered. Encoding a form can make it six times as long.
const TEXT_BYTES: usize = FORM_BYTES / 8;

/// `GET /{owner}/{repo}/pulls/{index}/conflicts`
pub(crate) async fn show(_: CurrentUser, page: PullPage) -> Result<Response, PageError> {
    let pull = &page.pull;
    if !pull.is_open() || pull.analysis.conflict_count == 0 {
        return Ok(redirect(page.url("#merge")).into_response());
    }
    let files = page
        .pulls()
        .conflicts(page.viewer(), page.repo(), pull)
        .await?;
    let files = files.filter(|files| {
        let hunks = files.iter().flat_map(|file| &file.hunks);
        hunks.map(|it| it.head.len() + it.base.len()).sum::<usize>() <= TEXT_BYTES
    });
    let content = html! {
        h1 { "Resolve conflicts" }
        p.conflict-subject { a href=(page.url("#merge")) { (pull.issue.title) " #" (pull.number()) } }
        @match files {
            Some(files) => (form(&page, &files)),
            None => (EmptyState::new(icons::LuTriangleAlert, "These conflicts need git", "Only conflicts between lines of small UTF-8 files can be resolved here. The pull request has command-line instructions.")),
        }
    };
    page.context
        .page("Resolve conflicts", content, &Errors::new())
        .await
}

fn form(page: &PullPage, files: &[ConflictedFile]) -> Form {
    let pull = &page.pull;
    // A draft outlives new commits as long as the conflicts stay the same.
    let mut hasher = DefaultHasher::new();
    files.hash(&mut hasher);
    let mut form = Form::post(page.visitor(), page.url("/conflicts"))
        .id("conflicts")
        .draft(format!("conflicts {} {}", pull.issue.id, hasher.finish()))
        .hidden("head", pull.head())
        .hidden("base", pull.analysis.base);
    let mut first = 0;
    for file in files {
        form = form.markup(html! {
            section.card {
                header {
                    h2.grow.wrap.mono { (decode_path(&file.path)) }
                    span.faint { (plural(file.hunks.len() as u64, "conflict", "conflicts")) }
                }
                @for index in 0..file.hunks.len() { (conflict(pull, file, index, first + index)) }
            }
        });
        first += file.hunks.len();
    }
    let effect = html! {
        p { "This merges all of " (branch_link(None, "", &pull.base_branch)) " into " (branch_link(None, "", &pull.head_branch)) ". The pull request stays open." }
    };
    form.markup(effect)
        .submit("Commit merge")
        .cancel(page.url("#merge"))
}

/// Renders the conflict `index` of a file, which is the form's conflict `number`.
fn conflict(pull: &Pull, file: &ConflictedFile, index: usize, number: usize) -> Markup {
    let hunk = &file.hunks[index];
    let after = file
        .hunks
        .get(index + 1)
        .map_or(&file.rest, |next| &next.before);
    ConflictView {
        key: &number.to_string(),
        legend: &format!("Conflict {} in {}", index + 1, decode_path(&file.path)),
        context: [&hunk.before, after],
        sides: [&hunk.head, &hunk.base],
        labels: [
            &format!("Keep {} (head)", pull.head_branch),
            &format!("Keep {} (base)", pull.base_branch),
            "Keep both, head first",
        ],
        chosen: "",
        text: &[hunk.head.as_str(), hunk.base.as_str()].concat(),
        is_required: true,
    }
    .render()
}

/// `POST /{owner}/{repo}/pulls/{index}/conflicts`
pub(crate) async fn submit(
    _: CurrentUser,
    page: PullPage,
    CsrfForm(fields): CsrfForm<HashMap<String, String>, FORM_BYTES>,
) -> Result<Response, PageError> {
    let commit = |name: &str| {
        let id = fields.get(name).and_then(|id| id.parse::<ObjectId>().ok());
        id.ok_or_else(|| PageError::new(StatusCode::BAD_REQUEST, "The form names no commit."))
    };
    let resolution = |number: usize| match fields.get(&format!("keep-{number}"))?.as_str() {
        "head" => Some(Resolution::Head),
        "base" => Some(Resolution::Base),
        "both" => Some(Resolution::Both),
        "text" => fields
            .get(&format!("text-{number}"))
            .cloned()
            .map(Resolution::Text),
        _ => None,
    };
    let shown = [commit("head")?, commit("base")?];
    let resolutions = (0..fields.len()).map_while(resolution).collect();
    page.pulls()
        .resolve_conflicts(
            page.viewer(),
            page.repo(),
            page.pull.clone(),
            shown,
            resolutions,
        )
        .await?;
    Ok(redirect(page.url("#merge"))
        .success("The conflicts were resolved.")
        .into_response())
}
