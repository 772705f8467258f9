//! The tabs of commits and of checks.

use axum::response::Response;
use domain::statuses::{Status, StatusState};
use domain::{Action, Unit};
use frontend_code_ui::{commit_list_at, status_icon, status_rows};
use frontend_content::short_id;
use frontend_ui::components::{Button, EmptyState, Pager, Tone, badge};
use frontend_ui::error::PageError;
use frontend_ui::form::Errors;
use frontend_ui::icons;
use maud::{Markup, html};
use review_merge::{CheckSubject, RequiredRun, RunState};
use review_protection::RequiredCheck;

use crate::frame::{PullPage, Tab};
use crate::limits::COMMITS_PER_PAGE;

/// `GET /{owner}/{repo}/pulls/{index}/commits`: lists the commits, oldest first.
pub(crate) async fn commits(page: PullPage) -> Result<Response, PageError> {
    let (code, analysis) = (page.code().await?, page.pull.analysis.clone());
    let ids = code
        .view
        .run(move |services| analysis.commit_ids(services))
        .await?;
    let pager = Pager::new(page.visitor()).rows(COMMITS_PER_PAGE);
    let offset = usize::try_from(pager.slice().offset).unwrap_or(usize::MAX);
    let shown = ids
        .iter()
        .rev()
        .skip(offset)
        .take(COMMITS_PER_PAGE as usize);
    let list = commit_list_at(&code, shown.copied().collect(), &page.url("/commits")).await?;
    let content = html! { (list) (pager.links(ids.len() as u64)) };
    Box::pin(page.render(Tab::Commits, content, &Errors::new())).await
}

/// `GET /{owner}/{repo}/pulls/{index}/checks`
pub(crate) async fn checks(page: PullPage) -> Result<Response, PageError> {
    let frame = page.frame().await?;
    let checks = Checks::load(&page, &frame.statuses).await?;
    let review = match &page.analyzer {
        Some(it) => Some(it.open_count(&page.pull).await?),
        None => None,
    };
    let head = page.pull.head();
    let content = html! {
        @if checks.state().is_some() {
            section.card {
                header {
                    h2.grow { (checks.title()) }
                    a.commit-id href={ "/" (page.repo().full_name()) "/commit/" (head) } { (short_id(&head)) }
                }
                (checks.list())
            }
        } @else {
            (EmptyState::new(icons::LuListChecks, "No checks yet", "Workflows that run on pushes or pull requests report here: add one in .github/workflows. Other CI systems can report check runs or commit statuses through the API."))
        }
        @if let Some(count) = review {
            section.card { header {
                h2.grow { a href=(page.url("/review")) { "Automated review" } }
                span.faint { (frontend_ui::format::plural(count, "open finding", "open findings")) }
            } }
        }
    };
    frame
        .render(&page, Tab::Checks, content, &Errors::new())
        .await
}

/// The statuses of a pull request's head, and those that its base branch requires.
pub(crate) struct Checks<'a> {
    statuses: &'a [Status],
    required: Vec<RequiredCheck>,
    /// The required workflows that have no run, and so no statuses.
    unstarted: Vec<RequiredRun>,
    /// The button that starts them, if the viewer may.
    start: Markup,
    details: std::collections::HashMap<String, Markup>,
}

impl<'a> Checks<'a> {
    pub(crate) async fn load(page: &PullPage, statuses: &'a [Status]) -> Result<Self, PageError> {
        let rules = page
            .merger
            .protection
            .branch_rules(page.repo(), &page.pull.base_branch)
            .await?;
        let (merger, subject) = (&page.merger, CheckSubject::head(&page.pull));
        let required = match page.pull.is_open() {
            true => {
                merger
                    .required_checks(page.repo(), subject, &rules, statuses)
                    .await?
            }
            false => Vec::new(),
        };
        let mut unstarted = match page.pull.is_open() {
            true => merger.required_runs(page.repo(), subject, &rules).await?,
            false => Vec::new(),
        };
        unstarted.retain(|it| matches!(it.state, RunState::Missing | RunState::Unavailable(_)));
        let may_start =
            !unstarted.is_empty() && page.repo().allows(page.viewer(), Action::Write, Unit::Code);
        let start = html! { @if may_start { (page.form("start_workflows").inline(Button::submit("Start").small())) } };
        Ok(Self {
            statuses,
            unstarted,
            start,
            required,
            details: Box::pin(page.check_details(statuses)).await?,
        })
    }

    /// Returns the required checks that have no status, as pending or as skipped.
    fn unreported(&self) -> Vec<(&str, StatusState)> {
        let mut found = Vec::new();
        for check in self.required.iter().filter(|it| it.contexts.is_empty()) {
            let row = (
                check.pattern.as_str(),
                check.state.unwrap_or(StatusState::Pending),
            );
            if !found.contains(&row) {
                found.push(row);
            }
        }
        found
    }

    /// Returns the combined state, in which a missing check is pending.
    pub(crate) fn state(&self) -> Option<StatusState> {
        let reported = self.statuses.iter().map(|status| status.state);
        let reported = reported.chain(self.unstarted.iter().map(RequiredRun::status));
        StatusState::combine(reported.chain(self.unreported().into_iter().map(|it| it.1)))
    }

    pub(crate) fn title(&self) -> &'static str {
        match self.state() {
            Some(StatusState::Success) => "All checks have passed",
            Some(StatusState::Failure) => "Some checks have failed",
            _ => "Some checks have not finished",
        }
    }

    /// Renders the checks, those that need attention first.
    pub(crate) fn list(&self) -> Markup {
        let mut statuses = Vec::from_iter(distinct_checks(self.statuses).cloned());
        statuses.sort_by_key(|status| (status.state.has_passed(), !status.state.has_failed()));
        let required = badge(Tone::Neutral, "Required");
        let is_required = |status: &Status| {
            self.required.iter().any(|it| {
                self.statuses.iter().any(|other| {
                    (other == status || summarises(other, status))
                        && it.contexts.contains(&other.context)
                })
            })
        };
        html! {
            ul.list {
                @for run in &self.unstarted {
                    li.row.status-row {
                        (status_icon(run.status()))
                        span.grow.wrap { "The " (run.describe()) "." }
                        @if run.state == RunState::Missing { (self.start) }
                        (required)
                    }
                }
                @for (name, state) in self.unreported() {
                    @let text = if state.has_passed() { "Skipped: no changed file matches its workflow's paths" } else { "Waiting for a status to be reported" };
                    li.row.status-row {
                        (status_icon(state))
                        span.grow.wrap { strong { (name) } " " span.faint { (text) } }
                        (required)
                    }
                }
                (status_rows(&statuses, |status| html! { @if is_required(status) { (required) } @if let Some(more) = self.details.get(&status.context) { (more) } }))
            }
        }
    }
}

/// Returns whether a status is that of a whole workflow run, and another that of one of its jobs.
fn summarises(run: &Status, job: &Status) -> bool {
    run.job_name().is_none()
        && job.job_name().is_some()
        && run.workflow_run_id().is_some()
        && run.workflow_run_id() == job.workflow_run_id()
}

/// Leaves out the status of a run if one of its jobs says the same.
pub(crate) fn distinct_checks(all: &[Status]) -> impl Iterator<Item = &Status> {
    all.iter().filter(|run| {
        !all.iter()
            .any(|job| summarises(run, job) && job.state == run.state)
    })
}
