//! Activity as a timeline.

use domain::social::{Activity, ActivityKind, Details, Feed};
use frontend_core::request::encode_path;
use frontend_core::time::parse_rfc3339;
use frontend_ui::components::{Avatar, EmptyState, Pager, icon, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::format::plural;
use frontend_ui::visitor::Visitor;
use frontend_ui::{Icon, icons};
use maud::{Markup, html};
use runtime::Timestamp;

use crate::limits::FEED_ROWS;

/// The commits shown for one push.
const SHOWN_COMMITS: usize = 3;

/// Parses `YYYY-MM-DD` into the start of that day in UTC.
pub(crate) fn parse_day(date: &str) -> Option<Timestamp> {
    let (seconds, _) = parse_rfc3339(&format!("{date}T00:00:00Z"))?;
    Some(Timestamp(u64::try_from(seconds).ok()? * 1000))
}

/// Renders the requested page of a feed, or `empty`. The parameter `date` selects one day.
pub(super) async fn render(
    visitor: &Visitor,
    feed: Feed,
    empty: EmptyState,
) -> Result<Markup, PageError> {
    let (pager, social) = (
        Pager::new(visitor).rows(FEED_ROWS),
        visitor.state().forge.social(),
    );
    let day = visitor.query("date").as_deref().and_then(parse_day);
    let page = social
        .feed_counting(
            &visitor.viewer,
            feed,
            day,
            pager.slice(),
            2 * u64::from(FEED_ROWS),
        )
        .await?;
    Ok(html! {
        @if page.items.is_empty() { (empty) }
        @else { div.card { ul.list { @for activity in &page.items { (item(visitor, activity)) } } } }
        (pager.links(page.total))
    })
}

/// Returns the word before a number of commits at which counting stopped.
fn qualifier(details: &Details) -> &'static str {
    match details.has_more_commits {
        true => "over ",
        false => "",
    }
}

/// Returns the sentence about an issue or a pull request, whose page is below `section`.
fn on_issue(activity: &Activity, verb: &str, section: &str) -> Markup {
    let (name, number) = (activity.repository.full_name(), &activity.ref_name);
    html! {
        (verb) " " a.name.wrap href={ "/" (name) "/" (section) "/" (number) } { (activity.details.title) }
        " " span.faint { (name) "#" (number) }
    }
}

/// Returns an activity's icon, and the sentence that follows the user's name.
fn describe(activity: &Activity) -> (Icon, Markup) {
    let details = &activity.details;
    let name = activity.repository.full_name();
    let repository = html! { a.name href={ "/" (name) } { (name) } };
    let reference = |kind: &str| {
        html! { a.home-ref href={ "/" (name) "/src/" (kind) "/" (encode_path(&activity.ref_name)) } { (activity.ref_name) } }
    };
    let deleted = html! { span.home-ref { (activity.ref_name) } };
    let more = qualifier(details);
    let issue = |symbol, verb| (symbol, on_issue(activity, verb, "issues"));
    let pull = |symbol, verb| (symbol, on_issue(activity, verb, "pulls"));
    match activity.kind {
        ActivityKind::OpenIssue => issue(icons::LuCircleDot, "opened"),
        ActivityKind::CloseIssue => issue(icons::LuCircleCheck, "closed"),
        ActivityKind::ReopenIssue => issue(icons::LuCircleDot, "reopened"),
        ActivityKind::CommentIssue => issue(icons::LuMessageSquare, "commented on"),
        ActivityKind::OpenPull => pull(icons::LuGitPullRequest, "opened"),
        ActivityKind::ClosePull => pull(icons::LuGitPullRequestClosed, "closed"),
        ActivityKind::ReopenPull => pull(icons::LuGitPullRequest, "reopened"),
        ActivityKind::CommentPull => pull(icons::LuMessageSquare, "commented on"),
        ActivityKind::MergePull => pull(icons::LuGitMerge, "merged"),
        ActivityKind::ApprovePull => pull(icons::LuCheck, "approved"),
        ActivityKind::RejectPull => pull(icons::LuFileDiff, "requested changes to"),
        ActivityKind::CreateRepository if activity.repository.fork_of.is_some() => {
            (icons::LuGitFork, html! { "created the fork " (repository) })
        }
        ActivityKind::CreateRepository => (icons::LuBookMarked, html! { "created " (repository) }),
        ActivityKind::Push => (
            icons::LuGitCommitHorizontal,
            html! {
                "pushed " @if details.commit_count > 0 { (more) (plural(details.commit_count, "commit", "commits")) " " }
                "to " (reference("branch")) " in " (repository)
            },
        ),
        ActivityKind::CreateBranch => (
            icons::LuGitBranch,
            html! { "created the branch " (reference("branch")) " in " (repository) },
        ),
        ActivityKind::DeleteBranch => (
            icons::LuTrash2,
            html! { "deleted the branch " (deleted) " in " (repository) },
        ),
        ActivityKind::PushTag => (
            icons::LuTag,
            html! { "pushed the tag " (reference("tag")) " to " (repository) },
        ),
        ActivityKind::DeleteTag => (
            icons::LuTrash2,
            html! { "deleted the tag " (deleted) " in " (repository) },
        ),
        ActivityKind::PublishRelease => (
            icons::LuRocket,
            html! {
                "released "
                a.name href={ "/" (name) "/releases/tag/" (encode_path(&activity.ref_name)) } {
                    @if details.title.is_empty() { (activity.ref_name) } @else { (details.title) }
                }
                " of " (repository)
            },
        ),
    }
}

fn item(visitor: &Visitor, activity: &Activity) -> Markup {
    let (actor, details) = (&activity.actor, &activity.details);
    let (name, more) = (activity.repository.full_name(), qualifier(details));
    let (symbol, text) = describe(activity);
    let unlisted = details.commit_count.saturating_sub(SHOWN_COMMITS as u64);
    html! {
        li.entry.home-activity {
            span.home-actor { (Avatar::from(actor).medium()) span { (icon(symbol)) } }
            div.grow {
                div { a.name href={ "/" (actor.name) } { (actor.name) } " " (text) }
                div.faint.small { (relative_time(visitor, activity.time)) }
                @if !details.commits.is_empty() {
                    div.home-commits {
                        @for commit in details.commits.iter().take(SHOWN_COMMITS) {
                            a href={ "/" (name) "/commit/" (commit.id) } {
                                code { (commit.id.get(..7).unwrap_or_default()) } span.truncate { (commit.subject) }
                            }
                        }
                        @if unlisted > 0 { span.faint { "and " (more) (plural(unlisted, "more commit", "more commits")) } }
                    }
                }
            }
        }
    }
}
