//! The heading and the side menu that the pages of a run and its jobs share.

use std::hash::Hash;

use ci_engine::{Conclusion, Job, Run, Status};
use ci_runs::Attempt;
use domain::Action;
use frontend_core::request::encode_path;
use frontend_ui::components::{Alert, Button, Link, Menu, icon};
use frontend_ui::form::{Confirm, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use super::{Live, Reply, fingerprint};
use crate::context::Context;
use crate::state::{Appearance, State};

/// A page about an attempt of a run.
pub(super) struct Frame {
    pub(super) visitor: Visitor,
    pub(super) context: Context,
    pub(super) attempt: Attempt,
}

/// Renders a run's branch or tag, as a link to it or to its pull request.
pub(super) fn ref_link(context: &Context, run: &Run) -> Markup {
    let (kind, name) = (
        if run.git_ref.starts_with("refs/tags/") {
            "tag"
        } else {
            "branch"
        },
        &run.head_branch,
    );
    let path = run.pull_number.map_or_else(
        || format!("src/{kind}/{}", encode_path(name)),
        |number| format!("pulls/{number}"),
    );
    html! { @if !name.is_empty() { a.ci-ref href=(context.link(&path)) title=(name) { (name) } } }
}

impl Frame {
    /// Returns the state of the attempt, together with that of the page's own content.
    pub(super) fn live(&self, content: impl Hash) -> Live {
        let Attempt { run, jobs, latest } = &self.attempt;
        let jobs = Vec::from_iter(jobs.iter().map(|job| {
            (
                job.id,
                State::of_job(job),
                job.review.is_some(),
                job.stopped.is_some(),
                &job.message,
            )
        }));
        let state = (
            State::of_run(run),
            run.cancellations,
            run.needs_approval,
            latest,
        );
        Live {
            fingerprint: fingerprint((state, jobs, content)),
            is_active: run.status != Status::Completed,
        }
    }

    /// Returns the address of a file in the run's commit.
    pub(super) fn file_link(&self, path: &str, line: Option<u32>) -> String {
        let line = line
            .map(|line| format!("?display=source#L{line}"))
            .unwrap_or_default();
        self.context.link(&format!(
            "src/commit/{}/{}{line}",
            self.attempt.run.sha,
            encode_path(path)
        ))
    }

    /// Returns the address of a job's page in this attempt. The job may belong to later ones too.
    pub(super) fn job_href(&self, job: &Job) -> String {
        let path = self.context.link(&job.page_path());
        match self.attempt.is_latest() {
            true => path,
            false => format!("{path}?attempt={}", self.attempt.run.attempt),
        }
    }

    pub(super) fn may_change(&self) -> bool {
        self.attempt.is_latest() && self.context.allows(Action::Write)
    }

    /// Renders the warning about jobs that no runner can take.
    pub(super) fn missing_runner(&self, cause: &str) -> Markup {
        let link = |page: &str| self.context.link(&format!("settings/actions/{page}"));
        html! {
            (Alert::warning(html! {
                strong { (cause) } " Jobs wait for one for up to 24 hours."
                @if self.context.allows(Action::Administer) {
                    " " a href=(link("runners")) { "See the runners" } ", or "
                    a href=(link("rules#labels")) { "skip or fail such jobs" } "."
                }
            }))
        }
    }

    /// Starts a form that posts a command about the run.
    pub(super) fn form(&self, command: &str) -> Form {
        let action = self.context.link(&self.attempt.run.page_path());
        Form::post(&self.visitor, action).hidden("command", command)
    }

    /// Renders the page of the run, or of one of its jobs.
    pub(super) async fn render(&self, live: &Live, job: Option<&Job>, main: Markup) -> Reply {
        let (context, run) = (&self.context, &self.attempt.run);
        let content = html! {
            (live)
            @if let Some(number) = run.pull_number { p.small { a href=(context.link(&format!("pulls/{number}"))) { "← Pull request #" (number) } } }
            div #ci-heading data-live { (self.heading()) }
            div.with-sidebar.ci-run {
                nav #ci-jobs .side-menu.ci-menu aria-label="Jobs" data-live { (self.menu(job)) }
                div { (main) }
            }
        };
        let title = &format!(
            "{} · {} #{} · {}",
            job.map_or(&run.title, |job| &job.name),
            run.name,
            run.number,
            context.repo.full_name()
        );
        Page { title, content }
            .in_repository(&self.visitor, &context.repo)
            .await
    }

    fn heading(&self) -> Markup {
        let (context, attempt, run) = (&self.context, &self.attempt, &self.attempt.run);
        let attempts = (1..=attempt.latest).rev().map(|number| {
            Link::new(
                format!("Attempt {number}"),
                context.link(&attempt.page_path(number)),
            )
            .current(number == run.attempt)
        });
        let trigger = html! { (icon(icons::LuHistory)) "Attempt " (run.attempt) };
        html! {
            a.ci-back href=(context.link(&format!("actions?workflow={}", run.workflow_id))) { (icon(icons::LuArrowLeft)) (run.name) }
            div.heading {
                h1.grow.ci-title { (State::of_run(run).icon()) span { (run.title) " " span.faint { "#" (run.number) } } }
                div.row {
                    @if attempt.latest > 1 { (Menu::new(trigger).right().links(attempts)) }
                    @if self.may_change() { (self.buttons()) }
                }
            }
            @if !attempt.is_latest() {
                (Alert::info(html! { "This is an earlier attempt. " a href=(context.link(&run.page_path())) { "See the latest" } "." }))
            }
        }
    }

    fn buttons(&self) -> Markup {
        let (run, jobs) = (&self.attempt.run, &self.attempt.jobs);
        let button = |label| Button::submit(label).icon(icons::LuRefreshCw);
        let delete = Confirm::new(
            &self.visitor,
            self.context.link(&run.page_path()),
            "Delete run",
        )
        .hidden("command", "delete")
        .message("This deletes all attempts of the run, with their logs and artifacts.")
        .trigger(Button::plain("Delete run").icon_only(icons::LuTrash2));
        html! {
            @if run.can_rerun_jobs(jobs) && jobs.iter().any(|job| job.is_completed() && job.conclusion >= Some(Conclusion::Cancelled)) {
                (self.form("rerun-failed").inline(button("Re-run failed jobs")))
            }
            @if run.status == Status::Completed {
                @if !jobs.is_empty() || run.message.contains("cannot call") { (self.form("rerun").inline(button("Re-run all jobs"))) }
                (delete)
            } @else if run.cancellations == 0 {
                (self.form("cancel").inline(Button::submit("Cancel run").danger()))
            } @else {
                (self.form("force-cancel").inline(Button::submit("Force cancel").danger()))
            }
        }
    }

    fn menu(&self, current: Option<&Job>) -> Markup {
        let (context, attempt) = (&self.context, &self.attempt);
        let summary = Link::new(
            "Summary",
            context.link(&attempt.page_path(attempt.run.attempt)),
        );
        html! {
            (summary.icon(icons::LuHouse).current(current.is_none()))
            @if !attempt.jobs.is_empty() { p { "Jobs" } }
            @for job in attempt.flatten("") {
                a href=(self.job_href(job)) title=(job.name)
                    aria-current=[current.filter(|it| it.id == job.id).map(|_| "page")] {
                    (State::of_job(job).icon()) span.truncate { (job.name) }
                }
            }
            p { "Details" }
            @if attempt.run.is_required() {
                span.small.faint { "A rule requires this workflow, whose file is in a central repository." }
            } @else {
                (Link::new("Workflow file", self.file_link(&attempt.run.path, None)).icon(icons::LuFileCode))
            }
        }
    }
}
