use axum::response::Response;
use domain::audit::Event;
use frontend_ui::components::{
    Button, EmptyState, Heading, Pager, Stat, Tone, badge, relative_time,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Form};
use frontend_ui::format::{number, plural};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};
use platform_jobs::{CronStatus, DeadJob, DeadJobs, JobId, Queue, QueueDepth};
use serde::Deserialize;

use crate::api::run_now;

const PATH: &str = "/-/admin/jobs";

pub(super) async fn show(_: AdminUser, visitor: Visitor) -> Result<Response, PageError> {
    let (db, pager) = (&visitor.state().forge.db, Pager::new(&visitor));
    let (depths, schedules) = (Queue(db).depths().await?, Queue(db).cron_jobs().await?);
    let dead = DeadJobs(db).list(pager.slice()).await?;
    let sum = |count: fn(&QueueDepth) -> u64| number(depths.iter().map(count).sum());
    let tone = if dead.total > 0 {
        Tone::Danger
    } else {
        Tone::Neutral
    };
    let content = html! {
        (Heading::page("Jobs").description("Background work in the whole cluster."))
        div.grid {
            (Stat::new("Waiting", sum(|depth| depth.queued)))
            (Stat::new("Running", sum(|depth| depth.running)))
            (Stat::new("Delayed or retrying", sum(|depth| depth.scheduled)))
            (Stat::new("Dead", number(dead.total)).tone(tone))
        }
        @if !depths.is_empty() { (Heading::section("Queues")) (queues(&depths)) }
        (Heading::section("Schedules"))
        (schedule_table(&visitor, &schedules))
        (Heading::section("Dead jobs"))
        @if dead.items.is_empty() {
            (EmptyState::new(icons::LuCircleCheck, "No dead jobs", "A job that has used all its attempts appears here, to be retried or discarded."))
        } @else {
            div.card { ul.list { @for job in &dead.items { (dead_job(&visitor, job)) } } }
        }
        (pager.links(dead.total))
    };
    Ok(Page {
        title: "Jobs",
        content,
    }
    .in_administration(&visitor))
}

fn queues(depths: &[QueueDepth]) -> Markup {
    html! {
        div.card.scroll { table.data {
            thead { tr { th { "Job" } th.number { "Waiting" } th.number.optional { "Running" } th.number.optional { "Delayed" } th.number { "Dead" } } }
            tbody {
                @for depth in depths {
                    tr {
                        td.name { (depth.name) }
                        td.number { (number(depth.queued)) } td.number.optional { (number(depth.running)) }
                        td.number.optional { (number(depth.scheduled)) } td.number { (number(depth.dead)) }
                    }
                }
            }
        } }
    }
}

/// Writes an interval in its largest whole unit. A cron expression stays as it is.
fn describe_schedule(schedule: &str) -> String {
    const UNITS: [(u64, &str); 4] = [
        (86_400, "day"),
        (3600, "hour"),
        (60, "minute"),
        (1, "second"),
    ];
    let interval = || {
        let seconds: u64 = schedule
            .strip_prefix("@every ")?
            .strip_suffix('s')?
            .parse()
            .ok()?;
        let (length, unit) = UNITS
            .into_iter()
            .find(|(length, _)| seconds.is_multiple_of(*length))?;
        Some(match seconds / length {
            1 => format!("every {unit}"),
            count => format!("every {count} {unit}s"),
        })
    };
    interval().unwrap_or_else(|| schedule.to_owned())
}

fn schedule_table(visitor: &Visitor, jobs: &[CronStatus]) -> Markup {
    html! {
        div.card.scroll { table.data {
            thead { tr {
                th { "Job" } th.optional { "Schedule" } th { "Last run" } th.optional { "Next run" } th.number.optional { "Runs" }
                th { span.visually-hidden { "Actions" } }
            } }
            tbody {
                @for job in jobs {
                    tr {
                        td {
                            span.name { (job.name) }
                            @if let Some(error) = &job.error { " " (badge(Tone::Danger, "failing")) div.faint.small.wrap { (error) } }
                        }
                        td.optional.nowrap { (describe_schedule(&job.schedule)) }
                        td { @match job.started { Some(time) => (relative_time(visitor, time)), None => span.faint { "never" }, } }
                        td.optional {
                            @match job.next {
                                Some(time) if time.since(visitor.now()).as_secs() < 60 => "within a minute",
                                Some(time) => (relative_time(visitor, time)),
                                None => (badge(Tone::Info, "running")),
                            }
                        }
                        td.number.optional { (number(job.runs)) }
                        td.number {
                            (Form::post(visitor, format!("{PATH}/run")).hidden("name", &job.name)
                                .inline(Button::submit("Run").icon(icons::LuPlay).small().aria_label(format!("Run {}", job.name))))
                        }
                    }
                }
            }
        } }
    }
}

fn dead_job(visitor: &Visitor, job: &DeadJob) -> Markup {
    let retry = Form::post(visitor, format!("{PATH}/retry")).hidden("id", job.id);
    let discard = Confirm::new(visitor, format!("{PATH}/discard"), "Discard")
        .trigger(Button::plain("Discard").danger().small())
        .title(format!("Discard {}?", job.name))
        .message("Its work will not be done.")
        .hidden("id", job.id);
    html! {
        li {
            div.row {
                span.name.grow { (job.name) }
                (retry.inline(Button::submit("Retry").icon(icons::LuRotateCcw).small()))
                (discard)
            }
            p { (job.last_error) }
            div.meta {
                span { "Failed " (relative_time(visitor, job.failed)) }
                span { (plural(job.attempts.into(), "attempt", "attempts")) }
            }
            details.small { summary { "Payload" } pre.box.wrap { (job.payload) } }
        }
    }
}

#[derive(Deserialize)]
pub(super) struct CronForm {
    name: String,
}

#[derive(Deserialize)]
pub(super) struct DeadForm {
    id: JobId,
}

fn conclude(was_found: bool, message: &str) -> Redirect {
    match was_found {
        true => redirect(PATH).success(message),
        false => redirect(PATH).error("That job no longer exists."),
    }
}

pub(super) async fn run(
    _: AdminUser,
    visitor: Visitor,
    CsrfForm(form): CsrfForm<CronForm>,
) -> Result<Redirect, PageError> {
    let was_found = run_now(&visitor.state().forge.db, &form.name).await?;
    Ok(conclude(was_found, "The job is starting."))
}

pub(super) async fn retry(
    _: AdminUser,
    visitor: Visitor,
    CsrfForm(form): CsrfForm<DeadForm>,
) -> Result<Redirect, PageError> {
    let db = &visitor.state().forge.db;
    let event = Event::new("job.retry", form.id).statement(db);
    Ok(conclude(
        DeadJobs(db).retry(form.id, event).await?,
        "The job was queued again.",
    ))
}

pub(super) async fn discard(
    _: AdminUser,
    visitor: Visitor,
    CsrfForm(form): CsrfForm<DeadForm>,
) -> Result<Redirect, PageError> {
    let db = &visitor.state().forge.db;
    let event = Event::new("job.discard", form.id).statement(db);
    Ok(conclude(
        DeadJobs(db).delete(form.id, event).await?,
        "The job was discarded.",
    ))
}
