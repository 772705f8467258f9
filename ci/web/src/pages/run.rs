//! The summary page of a run.

use std::collections::BTreeSet;

use ci_artifacts::Artifact;
use ci_engine::{Job, JobId, Status};
use ci_protocol::extension::{Annotation, Severity};
use ci_runs::{Accounts, COMMENT_CHARS, Pending, actors};
use domain::Action;
use frontend_markup::markdown::{self, Options, RepositoryLinks};
use frontend_ui::components::{
    Alert, Avatar, Button, Tone, badge, counter, external_link, icon, relative_time,
};
use frontend_ui::form::{Confirm, Field, Form};
use frontend_ui::format::byte_size;
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use super::frame::{Frame, ref_link};
use super::{Elapsed, Reply, account_link, graph};
use crate::context::Context;
use crate::query::file_name;
use crate::state::{Appearance, State};

/// `GET /{owner}/{repo}/actions/runs/{run}`, and the same followed by `/attempts/{attempt}`
pub(super) async fn show(visitor: Visitor, context: Context) -> Reply {
    let attempt = context.attempt().await?;
    let frame = Frame {
        visitor,
        context,
        attempt,
    };
    let (context, run, jobs) = (&frame.context, &frame.attempt.run, &frame.attempt.jobs);
    let live = frame.live(());
    if let Some(response) = live.unchanged(context) {
        return Ok(response);
    }
    let mut ids = actors(std::slice::from_ref(run));
    ids.extend(
        jobs.iter()
            .filter_map(|job| Some(job.review.as_ref()?.reviewer)),
    );
    let accounts = context.accounts(ids).await?;
    let pending = match jobs.iter().any(|job| job.status == Status::Waiting) {
        true => context.control().pending(run).await?,
        false => Vec::new(),
    };
    let annotations = frame.annotations(None).await?;
    let artifacts = context.artifacts.of_run(run).await?;
    let main = html! {
        div #ci-notices data-live {
            (frame.notices())
            @for pending in &pending { (frame.review_form(pending)) }
        }
        div #ci-details data-live { (frame.details(&accounts, artifacts.len())) }
        div.card.ci-graph hidden[jobs.is_empty() && !live.is_active] {
            header { h2 { (file_name(&run.path)) } span.small.faint { "on: " (run.event) } }
            div #ci-graph .scroll data-live { (graph::draw(&frame)) }
        }
        div #ci-annotations data-live { (annotations) (frame.deployments(&accounts)) }
        div #ci-summaries data-live { (Box::pin(frame.summaries()).await?) }
        div #ci-artifacts data-live { (frame.artifacts(&artifacts)) }
    };
    Box::pin(frame.render(&live, None, main)).await
}

impl Frame {
    fn job_link(&self, job: &Job) -> Markup {
        html! { a href=(self.job_href(job)) { (job.name) } }
    }

    fn notices(&self) -> Markup {
        let run = &self.attempt.run;
        let stuck = self.attempt.jobs.iter().filter(|job| job.lacks_runner());
        let causes = BTreeSet::from_iter(stuck.map(|job| job.message.as_str()));
        html! {
            @if !causes.is_empty() { (self.missing_runner(&Vec::from_iter(causes).join(" "))) }
            @if run.needs_approval && run.cancellations == 0 {
                (Alert::warning(html! {
                    div.row {
                        div.grow {
                            @if self.context.repo.mirror.is_some() {
                                strong { "This run comes from the mirror’s remote, and waits for approval." } br;
                                "It will run that code on this repository’s runners, without secrets."
                            } @else {
                                strong { "This run comes from a fork, and waits for approval." } br;
                                "It will run the pull request’s code on this repository’s runners, so read the changes first."
                            }
                        }
                        @if self.may_change() { (self.form("approve").inline(Button::submit("Approve and run").primary())) }
                    }
                }))
            } @else if run.status == Status::Pending && run.cancellations == 0 {
                (Alert::info("This run waits for another one in a concurrency group."))
            } @else if !run.message.is_empty() && State::of_run(run) == State::FAILED {
                (Alert::error(html! {
                    strong { "The workflow file is invalid." }
                    pre.wrap { (run.message) }
                    @if !run.is_required() {
                        a href=(self.file_link(&run.path, run.error_line)) {
                            "Open " (file_name(&run.path)) @if let Some(line) = run.error_line { " at line " (line) }
                        }
                    }
                }))
            } @else if !run.message.is_empty() {
                (Alert::info(&run.message))
            }
        }
    }

    fn review_form(&self, pending: &Pending) -> Markup {
        let (environment, rules) = (&pending.environment, &pending.environment.rules);
        let button = |label, value: bool| Button::submit(label).value("approve", value.to_string());
        let form = Form::post(
            &self.visitor,
            self.context
                .link(&format!("{}/review", self.attempt.run.page_path())),
        )
        .hidden("environment", environment.id)
        .field(
            Field::textarea("comment", "Comment")
                .rows(2)
                .max_length(COMMENT_CHARS),
        )
        .button(button("Approve and deploy", true).primary())
        .button(button("Reject", false).danger());
        let users = pending.users.iter().map(|user| user.name.as_str());
        let reviewers =
            Vec::from_iter(users.chain(pending.teams.iter().map(|(_, name)| name.as_str())));
        html! {
            section.card.ci-review {
                header { (State::Active(Status::Waiting).icon()) h2 { "Deployment to " (environment.name) } }
                div.inside {
                    p {
                        @for (index, job) in pending.jobs.iter().enumerate() { @if index > 0 { ", " } (self.job_link(job)) }
                        " will start"
                        @if rules.has_reviewers() { " after a review" }
                        @if !reviewers.is_empty() { " by " (reviewers.join(" or ")) }
                        @if rules.wait_minutes > 0 { " once the timer of " (rules.wait_minutes) " min has run out" }
                        "."
                    }
                    @if let Some(reason) = pending.blocked_reason { (Alert::warning(reason)) }
                    @if pending.may_review { (form) }
                }
            }
        }
    }

    fn details(&self, accounts: &Accounts, artifacts: usize) -> Markup {
        let (context, run) = (&self.context, &self.attempt.run);
        let account = |id: Option<_>| accounts.get(&id?);
        html! {
            dl.card.ci-details {
                div.grow {
                    dt { "Triggered by " (run.event) " " (relative_time(&self.visitor, run.created)) }
                    dd.row {
                        @if let Some(actor) = account(run.actor_id) { (Avatar::from(actor)) (account_link(actor)) }
                        a.mono href=(context.link(&format!("commit/{}", run.head_sha))) {
                            (icon(icons::LuGitCommitHorizontal)) " " (run.head_sha.get(..10).unwrap_or_default())
                        }
                        @if let Some(number) = run.pull_number {
                            a href=(context.link(&format!("pulls/{number}"))) { (icon(icons::LuGitPullRequest)) " #" (number) }
                        }
                        (ref_link(context, run))
                    }
                }
                @if let Some(actor) = account(run.triggering_actor_id).filter(|_| run.attempt > 1) {
                    div { dt { "Re-run " (relative_time(&self.visitor, run.started)) } dd { (account_link(actor)) } }
                }
                div { dt { "Status" } dd { (State::of_run(run).look().0) } }
                div { dt { "Duration" } dd { (Elapsed::new(self.visitor.now(), Some(run.started), run.completed)) } }
                div { dt { "Artifacts" } dd { @if artifacts == 0 { "–" } @else { a href="#ci-artifacts" { (artifacts) } } } }
            }
        }
    }

    /// Renders the annotations of one job, or of all together with the reasons why the server ended jobs.
    pub(super) async fn annotations(
        &self,
        only: Option<JobId>,
    ) -> Result<Markup, ci_logs::LogError> {
        let (run, jobs) = (&self.attempt.run, &self.attempt.jobs);
        let mut all = self.context.logs.annotations(run.id).await?;
        for job in jobs
            .iter()
            .filter(|job| only.is_none() && !job.message.is_empty() && job.message != run.message)
            .filter(|job| !job.lacks_runner())
        {
            let level = if State::of_job(job) == State::FAILED {
                Severity::Error
            } else {
                Severity::Notice
            };
            all.push((
                job.id,
                Annotation {
                    level,
                    message: job.message.clone(),
                    ..Annotation::default()
                },
            ));
        }
        all.retain(|(id, _)| only.is_none_or(|only| only == *id));
        all.sort_by_key(|(_, annotation)| std::cmp::Reverse(annotation.level as u8));
        let with_job = |(id, annotation)| Some((jobs.iter().find(|job| job.id == id)?, annotation));
        let all = Vec::from_iter(all.into_iter().filter_map(with_job));
        Ok(html! {
            @if !all.is_empty() {
                div.card {
                    details open[only.is_none()] {
                        summary { strong { "Annotations" } (counter(all.len() as u64)) }
                        ul.list { @for (job, annotation) in &all { (self.annotation(job, annotation)) } }
                    }
                }
            }
        })
    }

    fn annotation(&self, job: &Job, annotation: &Annotation) -> Markup {
        let (label, symbol, tone) = match annotation.level {
            Severity::Error => ("Error", icons::LuCircleX, Tone::Danger),
            Severity::Warning => ("Warning", icons::LuTriangleAlert, Tone::Warning),
            Severity::Notice => ("Notice", icons::LuInfo, Tone::Info),
        };
        let path = annotation.path.trim_start_matches("./");
        // A browser resolves dot segments, which would let a job link to any page.
        let is_in_repository = path.split('/').all(|part| !["", ".", ".."].contains(&part));
        let place = html! { (path) @if let Some(line) = annotation.line { ":" (line) } };
        html! {
            li.entry.ci-annotation {
                span class={ "entry-icon " (tone.class()) } role="img" aria-label=(label) { (icon(symbol)) }
                div.grow {
                    @if !annotation.title.is_empty() { strong { (annotation.title) } }
                    div.wrap { (annotation.message) }
                    div.meta {
                        (self.job_link(job))
                        @if is_in_repository { a.mono href=(self.file_link(path, annotation.line)) { (place) } }
                        @else if !path.is_empty() { span.mono { (place) } }
                    }
                }
            }
        }
    }

    fn deployments(&self, accounts: &Accounts) -> Markup {
        let jobs = self.attempt.jobs.iter();
        let jobs = Vec::from_iter(
            jobs.filter(|job| job.review.is_some() || !job.environment_url.is_empty()),
        );
        let row = |job: &Job| {
            html! {
                li {
                    div.row {
                        strong { (job.environment) } (self.job_link(job))
                        @if let Some(review) = &*job.review {
                            (if review.is_approved { badge(Tone::Success, "Approved") } else { badge(Tone::Danger, "Rejected") })
                            @if let Some(reviewer) = accounts.get(&review.reviewer) { "by" (account_link(reviewer)) }
                        }
                        span.end { (external_link(&job.environment_url)) }
                    }
                    @if let Some(review) = job.review.as_ref().filter(|it| !it.comment.is_empty()) { p.wrap { (review.comment) } }
                }
            }
        };
        html! {
            @if !jobs.is_empty() {
                section.card { header { h2 { "Deployments" } } ul.list { @for job in jobs { (row(job)) } } }
            }
        }
    }

    async fn summaries(&self) -> Result<Markup, ci_logs::LogError> {
        let (context, jobs) = (&self.context, self.attempt.flatten(""));
        let ids = Vec::from_iter(
            jobs.iter()
                .filter(|job| job.started.is_some())
                .map(|job| job.id),
        );
        let texts = context.logs.summaries(&ids).await?;
        let links = RepositoryLinks {
            repository: format!("/{}", context.repo.full_name()),
            revision: format!("commit/{}", self.attempt.run.sha),
        };
        let render = move || {
            let render = |text: &str| markdown::render_or_source(text, &Options::new(&links));
            Vec::from_iter(texts.iter().map(|(id, text)| (*id, render(text))))
        };
        let rendered = match runtime::run_blocking(
            &*context.engine.state.runtime.tasks,
            "render summaries",
            render,
        )
        .await
        {
            Ok(rendered) => rendered,
            Err(error) => return Ok(html! { (Alert::warning(error.to_string())) }),
        };
        Ok(html! {
            @for job in jobs.iter().filter(|job| rendered.iter().any(|(id, _)| *id == job.id)) {
                section.card {
                    header { h2 { (job.name) " summary" } }
                    @for (_, summary) in rendered.iter().filter(|(id, _)| *id == job.id) { div.inside { (summary) } }
                }
            }
        })
    }

    fn artifacts(&self, artifacts: &[Artifact]) -> Markup {
        let row = |artifact: &Artifact| {
            let (path, name) = (self.context.link(&artifact.page_path()), &artifact.name);
            let delete = Confirm::new(&self.visitor, format!("{path}/delete"), "Delete artifact")
                .message(format!("“{name}” cannot be restored."))
                .trigger(
                    Button::plain(format!("Delete {name}"))
                        .icon_only(icons::LuTrash2)
                        .small()
                        .quiet(),
                );
            html! {
                li.row {
                    span.faint { (icon(icons::LuPackage)) }
                    span.grow { @if artifact.is_expired { (name) } @else { a.name href=(path) { (name) } } }
                    span.small.faint {
                        (byte_size(artifact.size)) " · "
                        @if artifact.is_expired { "expired" } @else { "expires " (relative_time(&self.visitor, artifact.expires)) }
                    }
                    @if !artifact.is_expired && self.context.allows(Action::Write) { (delete) }
                }
            }
        };
        html! {
            @if !artifacts.is_empty() {
                section.card { header { h2 { "Artifacts" } } ul.list { @for artifact in artifacts { (row(artifact)) } } }
            }
        }
    }
}
