//! The reports of check runs on the tab of checks, and their annotations in the diff.

use ci_checks::{Annotation, CheckRun, Checks, Scope, annotation_box};
use domain::statuses::Status;
use frontend_code_ui::status_icon;
use frontend_ui::components::Heading;
use frontend_ui::error::PageError;
use frontend_ui::format::plural;
use git_id::ObjectId;
use maud::{Markup, html};

use crate::frame::PullPage;

impl PullPage {
    fn readable_checks(&self) -> Option<(&Checks, Scope)> {
        self.checks
            .as_ref()
            .zip(Scope::of(self.viewer(), self.repo()))
    }

    fn report_link(&self, run: &CheckRun) -> Markup {
        html! { a href={ "/" (self.repo().full_name()) "/" (run.report_path()) } { (run.context()) } }
    }

    /// Lists the check runs behind some statuses that have more to show than their status links to.
    pub(crate) async fn check_reports(&self, statuses: &[Status]) -> Result<Markup, PageError> {
        let Some((checks, scope)) = self.readable_checks() else {
            return Ok(Markup::default());
        };
        let mut runs = checks.mirrored_by(scope, statuses).await?;
        runs.retain(|run| run.annotation_count > 0 || (run.is_job() && run.has_report));
        Ok(html! {
            @if !runs.is_empty() {
                (Heading::section("Reports and annotations"))
                div.card { ul.list {
                    @for run in &runs {
                        li.row.status-row {
                            (status_icon(run.state()))
                            span.grow.wrap { (self.report_link(run)) " " span.faint { (run.title) } }
                            span.faint { (plural(run.annotation_count, "annotation", "annotations")) }
                        }
                    }
                } }
            }
        })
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
