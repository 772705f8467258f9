//! The tab of the automated review.

use axum::response::Response;
use domain::accounts::Owner;
use domain::permissions::may_see_account;
use domain::{Action, Unit};
use frontend_core::error::public_message;
use frontend_core::request::encode_path;
use frontend_ui::components::{Alert, Avatar, Button, EmptyState, Pager, Stat, Tone, badge};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::CurrentUser;
use maud::{Markup, html};
use review_analysis::{Analyzer, Review, ReviewFinding, ReviewRequest, Status};
use review_findings::DismissReason;
use review_findings::limits::TEXT_CHARS;
use scan_core::Level;
use tracker_core::{Reviewer, TrackerError};
use tracker_ui::{side_section, user_link};

use crate::frame::{PullPage, Tab};
use crate::limits::FINDINGS_PER_PAGE;
use crate::reviewers::request_button;

/// `POST /{owner}/{repo}/pulls/{index}/review`
pub(crate) async fn run_again(
    _: CurrentUser,
    page: PullPage,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let analyzer = page.analyzer.as_ref().ok_or_else(PageError::not_found)?;
    let request = analyzer.request(
        page.viewer(),
        page.repo(),
        &page.pull,
        ReviewRequest::default(),
    );
    let tab = redirect(page.url("/review"));
    match Box::pin(request).await {
        Ok(()) => Ok(tab.success("The review will run again.")),
        Err(error @ TrackerError::Invalid { .. }) => Ok(tab.error(public_message(&error))),
        Err(error) => Err(error.into()),
    }
}

/// `GET /{owner}/{repo}/pulls/{index}/review`
pub(crate) async fn show(page: PullPage) -> Result<Response, PageError> {
    let analyzer = page.analyzer.as_ref().ok_or_else(PageError::not_found)?;
    let (repo, pull) = (page.repo(), &page.pull);
    let pager = Pager::new(page.visitor()).rows(FINDINGS_PER_PAGE);
    let may_edit = pull.is_open() && pull.issue.permissions(page.viewer(), repo).edit;
    let review = analyzer.review(repo, pull, pager.slice()).await?;
    let suggestions = Box::pin(suggestions(&page, analyzer, may_edit)).await?;
    let again = Button::submit("Run again").icon(icons::LuRefreshCw).small();
    let parts = html! {
        ul.list {
            @for part in &review.parts {
                li { div.row { span.grow { (part.name) } (status(part.status)) } @for message in &part.messages { p.small { (message) } } }
            }
        }
    };
    let content = html! {
        div.columns.review-tab {
            div {
                @for error in &review.config_errors {
                    (Alert::warning(html! {
                        a href={ "/" (repo.full_name()) "/src/branch/" (encode_path(&pull.base_branch)) "/" (error.file) "#L" (error.line.unwrap_or(1)) } {
                            (error.file) @if let Some(line) = error.line { ", line " (line) }
                        }
                        ": " (error.message) ". The last valid settings apply."
                        @if review.blocking && !error.is_repaired { " The review fails until the file is repaired and the review runs again." }
                    }))
                }
                section.card {
                    header {
                        h2 { (review.summary) } (status(review.status))
                        span.grow { @if review.blocking { (badge(Tone::Neutral, "Blocking")) } }
                        @if may_edit { (Form::post(page.visitor(), page.url("/review")).inline(again)) }
                    }
                    @if !review.ai_summary.is_empty() {
                        div.inside { (review.ai_summary) div.faint.small { "Written by the model " (review.model) ". It may be wrong." } }
                    }
                    @if review.usage.requests > 0 {
                        div.inside.faint.small { "The model's reviews of this pull request used " (review.usage.to_string()) "." }
                    }
                }
                (not_checked(&page, &review))
                (figures(&review))
                (findings(&page, &review))
                (pager.links(review.total_count))
                (details(&review))
            }
            aside.issue-side { (side_section("Parts", None, parts)) (suggestions) }
        }
    };
    Box::pin(page.render(Tab::Review, content, &Errors::new())).await
}

fn status(status: Status) -> Markup {
    match status {
        Status::Queued => badge(Tone::Info, "Queued"),
        Status::Running => badge(Tone::Info, "Running"),
        Status::Completed => badge(Tone::Success, "Completed"),
        Status::Partial => badge(Tone::Warning, "Partial"),
        Status::Failed => badge(Tone::Danger, "Failed"),
        Status::Disabled => badge(Tone::Neutral, "Off"),
    }
}

fn figures(review: &Review) -> Markup {
    let is_analyzed = |status| matches!(status, Status::Completed | Status::Partial);
    let total = format!("{:+} in the changed files", review.complexity_delta);
    html! {
        @if review.parts.first().is_some_and(|it| is_analyzed(it.status)) {
            div.grid {
                (Stat::new("Highest complexity", review.complexity_score).note(total))
                @match &review.coverage {
                    Some(coverage) => {
                        (Stat::new("Coverage", format!("{:.1}%", coverage.total))
                            .note(coverage.delta.map_or("The base has no report".to_owned(), |it| format!("{it:+.1} points"))))
                        @if let Some(share) = coverage.changed_lines { (Stat::new("Added lines covered", format!("{share:.1}%"))) }
                    }
                    None => (Stat::new("Coverage", "–").note("Upload an lcov or Cobertura report from CI")),
                }
            }
        }
    }
}

/// Renders the findings by file, the file with the most severe one first.
fn findings(page: &PullPage, review: &Review) -> Markup {
    let mut files: Vec<Vec<&ReviewFinding>> = Vec::new();
    for finding in &review.findings {
        match files.iter_mut().find(|it| it[0].file == finding.file) {
            Some(file) => file.push(finding),
            None => files.push(vec![finding]),
        }
    }
    html! {
        @if review.total_count == 0 {
            @if review.status.is_pending() {
                (EmptyState::new(icons::LuScanSearch, "No findings so far", "The review is running. Reload the page in a moment."))
            } @else if review.not_checked.is_empty() {
                (EmptyState::new(icons::LuScanSearch, "No open findings", "Each push is reviewed as .devflow/code-review.yml in the base branch says."))
            }
        }
        @for file in files {
            section.card {
                header { h3.mono { @if file[0].file.is_empty() { "Repository" } @else { (file[0].file) } } }
                ul.list { @for finding in file { (finding_row(page, review, finding)) } }
            }
        }
    }
}

fn finding_row(page: &PullPage, review: &Review, finding: &ReviewFinding) -> Markup {
    use DismissReason::{FalsePositive, Revoked, UsedInTests, WontFix};
    let repo = page.repo().full_name();
    let url = format!("/{repo}/security/findings/{}", finding.id);
    let reasons =
        [FalsePositive, WontFix, UsedInTests, Revoked].map(|it| (it.as_str(), it.as_str()));
    let tone = match finding.severity {
        Level::Error => Tone::Danger,
        Level::Warning => Tone::Warning,
        Level::Info => Tone::Info,
    };
    html! {
        li.review-finding {
            (badge(tone, finding.severity.as_str()))
            div.grow {
                a.name href=(url) { (finding.message) }
                @for text in [&finding.description, &finding.suggestion, &finding.advice] { @if !text.is_empty() { p { (text) } } }
                @if !finding.impact.is_empty() { p.faint.small { "Impact: " (finding.impact) } }
                p.small {
                    @if finding.side == review_reviews::Side::Old {
                        a href=(url) { "Removed line " (finding.line) } " · "
                    } @else if finding.line > 0 {
                        a href={ "/" (repo) "/src/commit/" (review.commit) "/" (encode_path(&finding.file)) "#L" (finding.line) } { "Line " (finding.line) } " · "
                    }
                    (finding.r#type) " · " (finding.rule)
                }
            }
            @if page.repo().allows(page.viewer(), Action::Write, Unit::Code) {
                (Confirm::new(page.visitor(), format!("{url}/dismiss"), "Dismiss finding")
                    .message("It will no longer be reported in this repository.")
                    .hidden("redirect_to", page.url("/review"))
                    .field(Field::select("reason", "Reason", reasons))
                    .field(Field::text("comment", "Comment").max_length(TEXT_CHARS).hint("Readers of this pull request can see it."))
                    .trigger(Button::plain("Dismiss").small()))
            }
        }
    }
}

fn not_checked(page: &PullPage, review: &Review) -> Markup {
    let may_write = page.repo().allows(page.viewer(), Action::Write, Unit::Code);
    let action = format!("/{}/security/unchecked/accept", page.repo().full_name());
    html! {
        @if !review.not_checked.is_empty() {
            section.card {
                header {
                    h3.grow { "Not checked" }
                    @if review.needs_acceptance && may_write {
                        (Confirm::new(page.visitor(), action, "Accept unchecked files")
                            .message("They will pass the security gate until one of them changes. An administrator can allow such files for good in the settings of code security.")
                            .hidden("pull", page.pull.number().to_string())
                            .hidden("commit", review.commit.clone())
                            .field(Field::text("comment", "Reason").required().max_length(TEXT_CHARS).hint("It is kept in the audit log."))
                            .trigger(Button::plain("Accept").small()))
                    }
                }
                ul.list { @for it in &review.not_checked { li { div.row {
                    span.grow.wrap { (it.file.to_string()) }
                    @if it.preexisting { (badge(Tone::Neutral, "Unchecked before")) }
                    @else if it.accepted { (badge(Tone::Info, "Accepted")) }
                    (badge(Tone::Neutral, it.part.as_str()))
                } } } }
            }
        }
    }
}

fn details(review: &Review) -> Markup {
    let mut skipped = Vec::from_iter(&review.skipped_files);
    skipped.retain(|file| {
        review
            .not_checked
            .iter()
            .all(|it| it.file.path != file.path)
    });
    html! {
        @if !review.breaking_changes.is_empty() || !review.notes.is_empty() {
            section.card {
                header { h3 { "Breaking changes" } }
                ul.list {
                    @for change in &review.breaking_changes {
                        li {
                            strong { (change.name) } " in " (change.path)
                            p { "Before: " code { (change.before) } }
                            p { @match &change.after { Some(after) => { "After: " code { (after) } } None => { "Removed" } } }
                        }
                    }
                    @for note in &review.notes { li { (note) } }
                }
            }
        }
        @if !skipped.is_empty() {
            section.card {
                header { h3 { "Skipped files" } }
                ul.list { @for file in skipped { li { (file.to_string()) } } }
            }
        }
    }
}

/// Renders the suggested reviewers and the related items.
async fn suggestions(
    page: &PullPage,
    analyzer: &Analyzer,
    may_edit: bool,
) -> Result<Markup, PageError> {
    let (viewer, repo, pull) = (page.viewer(), page.repo(), &page.pull);
    let (mut reviewers, related) = tokio::try_join!(
        Box::pin(analyzer.suggestions.reviewers(repo, pull)),
        Box::pin(analyzer.suggestions.related(viewer, repo, pull))
    )?;
    reviewers.retain(|it| may_see_account(viewer, &Owner::from(&it.user)));
    let requested = page.pulls().requested(pull).await?;
    let reviewers = html! {
        @if reviewers.is_empty() { span.faint { "Nobody else has worked on these files" } }
        ul.list {
            @for it in &reviewers {
                li {
                    div.row {
                        (Avatar::from(&it.user)) span.grow { (user_link(&Owner::from(&it.user))) }
                        @if requested.contains(&Reviewer::User(it.user.id)) { span.faint { "Requested" } }
                        @else if may_edit { (request_button(page, &it.user.name)) }
                    }
                    p.small { (it.reasons.join(", ")) }
                }
            }
        }
    };
    let related = html! {
        @if related.is_empty() { span.faint { "None found" } }
        ul.list {
            @for it in &related {
                li { a href=(it.issue.path(repo)) { "#" (it.issue.number) " " (it.issue.title) } p.small { (it.reason) } }
            }
        }
    };
    Ok(
        html! { (side_section("Suggested reviewers", None, reviewers)) (side_section("Related", None, related)) },
    )
}
