//! The reports of check runs on the tab of checks, and their annotations in the diff.

use std::collections::HashMap;

use ci_checks::{Annotation, CheckRun, Checks, Scope, annotation_box};
use domain::statuses::Status;
use domain::{Action, Unit};
use frontend_ui::components::Button;
use frontend_ui::error::PageError;
use frontend_ui::form::Form;
use frontend_ui::format::plural;
use git_id::ObjectId;
use maud::{Markup, html};

use crate::frame::PullPage;

/// The most failed jobs whose logs a page quotes, and the lines of each.
const QUOTED_JOBS: usize = 5;
const QUOTED_LINES: usize = 12;

/// The services of CI that the pages read.
#[derive(Clone, Debug)]
pub(crate) struct Ci {
    pub(crate) checks: Checks,
    pub(crate) engine: ci_engine::Engine,
    pub(crate) logs: ci_logs::Logs,
}

impl Ci {
    /// Returns the last lines of a job's failed step. The runner has masked their secrets.
    async fn failing_lines(&self, job: &ci_engine::Job) -> Option<String> {
        let failed = ci_runs::sections(job)
            .into_iter()
            .find(|it| it.state == ci_runs::State::Done(ci_engine::Conclusion::Failure))?;
        let end = failed
            .rows
            .end
            .min(self.logs.read(job, 0, 1).await.ok()?.total);
        let from = end
            .saturating_sub(QUOTED_LINES as u64)
            .max(failed.rows.start);
        let rows = self
            .logs
            .read(job, from, end.checked_sub(from)? as usize)
            .await
            .ok()?
            .rows;
        Some(
            Vec::from_iter(
                rows.iter()
                    .map(|it| plain(&it.text))
                    .filter(|it| !it.is_empty()),
            )
            .join("\n"),
        )
    }
}

/// Removes a line's colours and its marker, such as `##[error]`.
fn plain(line: &str) -> String {
    let line = line
        .strip_prefix("##[")
        .and_then(|it| it.split_once(']'))
        .map_or(line, |it| it.1);
    let mut parts = line.split('\x1b');
    let first = parts.next().unwrap_or_default();
    let rest = parts.map(|it| it.split_once(char::is_alphabetic).map_or("", |it| it.1));
    [first]
        .into_iter()
        .chain(rest)
        .flat_map(str::chars)
        .take(300)
        .collect()
}

impl PullPage {
    fn readable_checks(&self) -> Option<(&Checks, Scope)> {
        self.checks
            .as_ref()
            .map(|it| &it.checks)
            .zip(Scope::of(self.viewer(), self.repo()))
    }

    fn report_link(&self, run: &CheckRun) -> Markup {
        html! { a href={ "/" (self.repo().full_name()) "/" (run.report_path()) } { (run.context()) } }
    }

    /// Renders what some statuses have beyond their link: a report, and a failed job's last lines and button.
    pub(crate) async fn check_details(
        &self,
        statuses: &[Status],
    ) -> Result<HashMap<String, Markup>, PageError> {
        let (mut details, mut quoted) = (HashMap::new(), 0);
        let Some(((checks, scope), ci)) = self.readable_checks().zip(self.checks.as_ref()) else {
            return Ok(details);
        };
        for run in checks.mirrored_by(scope, statuses).await? {
            let (has_failed, mut lines) = (run.is_job() && run.state().has_failed(), None);
            if has_failed
                && quoted < QUOTED_JOBS
                && let Some(job) = ci.engine.find_job(ci_engine::JobId(run.id)).await?
            {
                (lines, quoted) = (ci.failing_lines(&job).await, quoted + 1);
            }
            let repository = self.repo().full_name();
            let again = Form::post(
                self.visitor(),
                format!("/{repository}/actions/runs/{}", run.suite_id),
            )
            .hidden("command", "rerun")
            .hidden("job", run.id)
            .hidden("pull", self.pull.number());
            let markup = html! {
                @if run.annotation_count > 0 && lines.is_none() || run.is_job() && run.has_report {
                    a href={ "/" (repository) "/" (run.report_path()) } {
                        @if run.annotation_count > 0 { (plural(run.annotation_count, "annotation", "annotations")) } @else { "Report" }
                    }
                }
                @if has_failed && self.repo().allows(self.viewer(), Action::Write, Unit::Actions) {
                    (again.inline(Button::submit("Run again").small().aria_label(format!("Run again: {}", run.name))))
                }
                @if let Some(lines) = lines { pre.check-lines tabindex="0" { (lines) } }
            };
            details.insert(run.context(), markup);
        }
        Ok(details)
    }

    /// Loads and renders the annotations that a commit's checks have for some files.
    pub(crate) async fn check_annotations(
        &self,
        commit: ObjectId,
        paths: &[&str],
    ) -> Result<Vec<(Annotation, Markup)>, PageError> {
        let Some((checks, scope)) = self.readable_checks() else {
            return Ok(Vec::new());
        };
        let rollup = checks.rollups(scope, &[commit]).await?.remove(&commit);
        let runs = rollup.map(|it| it.runs).unwrap_or_default();
        let annotations = checks.annotations_in(&runs, paths).await?;
        let rendered = annotations.into_iter().filter_map(|annotation| {
            let run = runs.iter().find(|run| run.id == annotation.check_run_id)?;
            let markup = annotation_box(&annotation, &self.report_link(run));
            Some((annotation, markup))
        });
        Ok(rendered.collect())
    }
}
