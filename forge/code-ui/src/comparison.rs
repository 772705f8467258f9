//! The commits and changes between two revisions.

use frontend_ui::components::Alert;
use frontend_ui::error::PageError;
use frontend_ui::format::plural;
use git_id::ObjectId;
use git_services::Comparison;
use maud::{Markup, html};

use crate::context::CodePage;
use crate::diff::render_diff;
use crate::limits::MAX_DISPLAYED_COMMITS;
use crate::summary::commit_list;

/// Renders the commits of a comparison and the changes from `start` to `end`.
#[boxed::future]
pub async fn render_comparison(
    page: &CodePage,
    comparison: Comparison,
    start: ObjectId,
    end: ObjectId,
) -> Result<Markup, PageError> {
    let Comparison {
        base,
        mut ahead,
        behind,
    } = comparison;
    let total = ahead.len();
    ahead.truncate(MAX_DISPLAYED_COMMITS);
    let commits = commit_list(page, ahead).await?;
    let changes = render_diff(page, Some(start), end).await?;
    Ok(html! {
        @if base.is_none() { (Alert::info("These revisions have no common ancestor, so their files are compared directly.")) }
        details.compare-commits open[total <= 10] {
            summary {
                strong { (plural(total as u64, "commit", "commits")) " ahead" }
                @if behind > 0 { ", " (plural(behind as u64, "commit", "commits")) " behind" }
                @if total > MAX_DISPLAYED_COMMITS { "; the newest " (MAX_DISPLAYED_COMMITS) " are listed" }
            }
            (commits)
        }
        (changes)
    })
}
