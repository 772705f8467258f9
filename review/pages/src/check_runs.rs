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
const QUOTED_LINES: u64 = 12;

/// The services of CI that the pages read.
#[derive(Clone, Debug)]
pub(crate) struct Ci {
    pub(crate) checks: Checks,
    pub(crate) engine: ci_engine::Engine,
    pub(crate) logs: ci_logs::Logs,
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
                (lines, quoted) = (
                    ci_runs::failing_lines(&ci.logs, &job, QUOTED_LINES).await,
                    quoted + 1,
                );
            }
            let explanation = match self.analyzer.as_ref().filter(|_| lines.is_some()) {
                Some(analyzer) => analyzer.explanation(run.id).await?,
                None => None,
            };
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
                @if let Some(text) = explanation { p.check-explanation { strong { "The model’s explanation: " } (text) } }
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
