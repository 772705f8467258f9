//! The rows of a list, and the cards of pinned issues.

use frontend_ui::components::{icon, relative_time};
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use tracker_core::IssueDetails;

use super::List;
use crate::parts::{avatars, due_date, label_chip, state_icon};

pub(super) fn render(list: &List<'_>, is_selectable: bool) -> Markup {
    html! {
        ul.list data-list-keys {
            @for (item, tasks) in list.items.iter().zip(&list.tasks) { (row(list, item, *tasks, is_selectable)) }
        }
    }
}

fn row(
    list: &List<'_>,
    details: &IssueDetails,
    (ticked, tasks): (usize, usize),
    is_selectable: bool,
) -> Markup {
    let IssueDetails {
        issue,
        repository,
        author,
        ..
    } = details;
    let (visitor, name) = (list.visitor, repository.full_name());
    let pull = list.pulls.get(&issue.id);
    html! {
        li.entry.issue-row id={ "row-" (issue.id) } {
            @if is_selectable { input type="checkbox" name="issue" value=(issue.number) aria-label={ "Select #" (issue.number) }; }
            span.entry-icon { (state_icon(issue)) }
            div.grow {
                a.name href={ (issue.path(repository)) @if pull.is_some_and(|it| it.has_new_changes && !issue.is_closed) { "/files?since=review" } } { (title_with_code(&issue.title)) }
                @for label in &details.labels { " " (list.toggle("label", &label.name, label_chip(label))) }
                div.meta {
                    span {
                        @if list.is_site_wide { (list.toggle("repo", &name, &name)) }
                        "#" (issue.number) " opened " (relative_time(visitor, issue.created))
                        " by " (list.toggle("author", &author.name, &author.name))
                    }
                    @if let Some(closed) = issue.closed.filter(|_| issue.is_closed) {
                        span { @if issue.merged.is_some() { "merged " } @else { "closed " } (relative_time(visitor, closed)) }
                    }
                    @if let Some(milestone) = &details.milestone {
                        (list.toggle("milestone", &milestone.title, html! { (icon(icons::LuMilestone)) (milestone.title) }))
                    }
                    @if let Some(due) = issue.due { (due_date(visitor, due, !issue.is_closed)) }
                    @if let Some(it) = list.sub_issues.get(&issue.id) {
                        span { (icon(icons::LuListTree)) " " (it.completed) " of " (plural(it.total, "sub-issue", "sub-issues")) }
                    }
                    @if tasks > 0 {
                        span { (icon(icons::LuListChecks)) " " (ticked) " of " (plural(tasks as u64, "task", "tasks")) }
                    }
                }
                @if let Some(pull) = pull {
                    div.meta.issue-pull { (pull.branches(list)) (pull.checks_link(&issue.path(repository))) (pull.progress(issue)) }
                }
            }
            div.issue-counts {
                @if !details.assignees.is_empty() { (avatars(&details.assignees[..details.assignees.len().min(3)])) }
                @if issue.votes != 0 {
                    span title="Votes" { (icon(icons::LuThumbsUp)) " " (issue.votes) span.visually-hidden { " votes" } }
                }
                @if issue.comment_count > 0 {
                    span title="Comments" { (icon(icons::LuMessageSquare)) " " (issue.comment_count) span.visually-hidden { " comments" } }
                }
            }
        }
    }
}

pub(super) fn pinned(visitor: &Visitor, items: &[IssueDetails]) -> Markup {
    html! {
        section.grid.issue-pinned aria-label="Pinned" {
            @for IssueDetails { issue, repository, author, .. } in items {
                div.card { ul.list { li.entry.issue-row {
                    span.entry-icon { (state_icon(issue)) }
                    div.grow {
                        a.name href=(issue.path(repository)) { (issue.title) }
                        div.meta { span { "#" (issue.number) " opened " (relative_time(visitor, issue.created)) " by " (author.name) } }
                    }
                    span.entry-icon title="Pinned" { (icon(icons::LuPin)) }
                } } }
            }
        }
    }
}

/// Renders a title with the text between pairs of backticks as code.
fn title_with_code(title: &str) -> Markup {
    let is_paired = title.matches('`').count().is_multiple_of(2);
    html! { @for (index, part) in title.split(|it| is_paired && it == '`').enumerate() { @if index % 2 == 1 { code { (part) } } @else { (part) } } }
}
