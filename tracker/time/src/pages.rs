//! The section of the side bar, and its forms.

use async_trait::async_trait;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use domain::Failure;
use frontend_core::error::ToFailure;
use frontend_ui::components::{Button, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Field, Form};
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::CurrentUser;
use humantime_serde::re::humantime::parse_duration;
use maud::{Markup, html};
use serde::Deserialize;
use tracker_core::models::format_duration;
use tracker_core::{Issue, TrackerError};
use tracker_ui::{Context, OptionalSection, PlanningPages};

use crate::stopwatch::Stopwatch;
use crate::times::{Timekeeper, totals};

/// Renders the section.
pub(crate) struct SideBar;

fn form_path(context: &Context, issue: &Issue) -> String {
    format!("/{}/issues/{}/time", context.repo.full_name(), issue.number)
}

fn editor(context: &Context, issue: &Issue, own_seconds: u64) -> Markup {
    let (visitor, path) = (&context.visitor, form_path(context, issue));
    let field = Field::text("time", "Add time")
        .placeholder("1h 30m")
        .required();
    let reset = Confirm::new(visitor, path.clone(), "Remove my time")
        .hidden("action", "reset")
        .trigger(Button::plain("Remove my time").quiet().small())
        .message(format!(
            "This removes the {} that you tracked here.",
            format_duration(own_seconds)
        ));
    html! {
        (Form::post(visitor, path).hidden("action", "add").field(field).submit("Add"))
        @if own_seconds > 0 { (reset) }
    }
}

fn stopwatch_controls(context: &Context, issue: &Issue, running: Option<Stopwatch>) -> Markup {
    let button = |label: &str, action: &str| Button::submit(label).value("action", action).small();
    let form = Form::post(&context.visitor, form_path(context, issue));
    html! {
        @match running {
            Some(stopwatch) if stopwatch.issue_id == issue.id => {
                p { "You started " (relative_time(&context.visitor, stopwatch.started)) "." }
                (form.inline(html! { (button("Stop", "stop").icon(icons::LuTimer)) " " (button("Discard", "cancel").quiet()) }))
            },
            _ => {
                @if running.is_some() { p.faint { "This stops your stopwatch on another issue." } }
                (form.inline(button("Start stopwatch", "start").icon(icons::LuTimer)))
            },
        }
    }
}

#[async_trait]
impl PlanningPages for SideBar {
    async fn side_section(
        &self,
        context: &Context,
        issue: &Issue,
    ) -> Result<OptionalSection, PageError> {
        let (tracker, viewer) = (&context.tracker, &context.visitor.viewer);
        let keeper = match Timekeeper::authorize(tracker, viewer, &context.repo, issue).await {
            Err(TrackerError::Db(error)) => return Err(error.into()),
            result => result.ok(),
        };
        let account = keeper.as_ref().map(|it| it.account);
        let (total, own) = totals(&tracker.db, issue, account).await?;
        if keeper.is_none() && total == 0 {
            return Ok(OptionalSection::default());
        }
        let mut is_used = total > 0;
        let controls = match keeper.as_ref().filter(|it| it.is_writer) {
            Some(keeper) => {
                let running = Stopwatch::of(&tracker.db, keeper.account).await?;
                is_used |= running.as_ref().is_some_and(|it| it.issue_id == issue.id);
                stopwatch_controls(context, issue, running)
            }
            None => html! {},
        };
        let content = html! {
            div {
                @if total == 0 { "None" } @else { (format_duration(total)) }
                @if own > 0 && own < total { span.faint { ", " (format_duration(own)) " by you" } }
            }
            div.issue-stopwatch { (controls) }
        };
        let editor = keeper.map(|_| editor(context, issue, own));
        Ok(OptionalSection::new("Time spent", editor, content, is_used))
    }
}

#[derive(Debug, Deserialize)]
pub(crate) struct TimeForm {
    action: String,
    #[serde(default)]
    time: String,
}

/// Performs the action of one of the section's forms.
pub(crate) async fn submit(
    _: CurrentUser,
    context: Context,
    Path((.., index)): Path<(String, String, String)>,
    CsrfForm(form): CsrfForm<TimeForm>,
) -> Result<Response, PageError> {
    let (tracker, viewer, repo) = (&context.tracker, &context.visitor.viewer, &context.repo);
    let issue = match tracker
        .issue(viewer, repo, index.parse().unwrap_or(0))
        .await
    {
        Err(TrackerError::NotFound) => return Err(PageError::not_found()),
        result => result?,
    };
    let keeper = Timekeeper::authorize(tracker, viewer, repo, &issue).await?;
    let back = redirect(issue.path(repo));
    let result = match form.action.as_str() {
        "add" => {
            // In humantime, `M` would be months.
            let Ok(time) = parse_duration(&form.time.trim().to_lowercase()) else {
                let message = "Write the time with its units, such as 1h 30m.";
                return Ok(back.error(message).into_response());
            };
            keeper
                .add(keeper.account, time.as_secs(), None)
                .await
                .map(drop)
        }
        "reset" => keeper.reset().await,
        "start" => keeper.start().await,
        "stop" => keeper.stop().await,
        "cancel" => keeper.cancel().await,
        _ => return Err(PageError::not_found()),
    };
    match result {
        Ok(()) => Ok(back.into_response()),
        Err(error) => match error.failure() {
            Failure::Invalid | Failure::Conflict | Failure::NotFound => Ok(back
                .error(format!("Nothing was changed: {error}."))
                .into_response()),
            _ => Err(error.into()),
        },
    }
}
