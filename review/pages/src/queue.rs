//! The page of a branch's merge queue.

use axum::Extension;
use axum::extract::Path;
use axum::response::Response;
use domain::Repository;
use domain::statuses::StatusState;
use frontend_code_ui::status_icon;
use frontend_content::short_id;
use frontend_core::request::encode_path;
use frontend_ui::components::{EmptyState, Heading, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::Errors;
use frontend_ui::icons;
use maud::html;
use review_merge::Merger;
use tracker_ui::{Context, user_link};

use crate::frame::branch_link;

/// Returns the path of a branch's queue.
pub(crate) fn path(repository: &Repository, branch: &str) -> String {
    format!("/{}/queue/{}", repository.full_name(), encode_path(branch))
}

/// `GET /{owner}/{repo}/queue/{branch}`
pub(crate) async fn show(
    mut context: Context,
    Extension(merger): Extension<Merger>,
    Path((_, _, branch)): Path<(String, String, String)>,
) -> Result<Response, PageError> {
    let url = format!("/{}", context.repo.full_name());
    context.visitor = context.visitor.under_tab(format!("{url}/pulls"));
    let Context {
        visitor,
        tracker,
        repo,
    } = &context;
    let entries = merger.queue(&visitor.viewer, repo, &branch).await?;
    let rules = merger.protection.branch_rules(repo, &branch).await?;
    if entries.is_empty() && rules.queue().is_none() {
        return Err(PageError::not_found());
    }
    let commits: Vec<_> = entries
        .iter()
        .filter_map(|it| Some(it.group.as_ref()?.commit))
        .collect();
    let states = visitor
        .state()
        .forge
        .statuses
        .combined(repo.key, &commits)
        .await?;
    let actors: Vec<_> = entries.iter().map(|entry| entry.actor).collect();
    let accounts = tracker.accounts(actors).await?;
    let description = html! { "Each pull request is tested on top of those before it, and then merged into " (branch_link(Some(repo), &branch, &branch)) "." };
    let content = html! {
        (Heading::page("Merge queue").description(description))
        @if entries.is_empty() {
            (EmptyState::new(icons::LuListOrdered, "The queue is empty", "Add a pull request with the button in its merge box."))
        } @else {
            div.card { ol.list {
                @for entry in &entries {
                    li.row {
                        span.counter { (entry.position) }
                        div.grow {
                            a.name href={ (url) "/pulls/" (entry.number) "#merge" } { (entry.title) }
                            div.meta {
                                span { "#" (entry.number) " added by " (user_link(&accounts.get(entry.actor))) " " (relative_time(visitor, entry.queued)) }
                                span { (entry.method.label()) }
                            }
                        }
                        @if let Some(group) = &entry.group {
                            (status_icon(states.get(&group.commit).copied().unwrap_or(StatusState::Pending)))
                            a href={ (url) "/commit/" (group.commit) "#checks" } { "Testing " code { (short_id(&group.commit)) } }
                        } @else { span.faint { "Waiting" } }
                    }
                }
            } }
        }
    };
    context.page("Merge queue", content, &Errors::new()).await
}
