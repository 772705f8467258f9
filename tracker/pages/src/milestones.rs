//! The milestones of a repository.

use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::response::IntoResponse;
use domain::{Action, Slice};
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Button, EmptyState, Heading, Link, Pager, relative_time, tabs};
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::CurrentUser;
use maud::{Markup, html};
use serde::Deserialize;
use tracker_core::{Milestone, MilestoneEdit, MilestoneFilter, MilestoneId, State, authorize_any};
use tracker_ui::{
    Context, Planning, Result, due_date, format_day, open_with, page_error, parse_day,
    percent_done, progress, refusal,
};

use crate::limits::TEXT_FORM_BYTES;

/// The id in a path. The form for a new milestone has none.
#[derive(Deserialize)]
struct MilestonePath {
    milestone: Option<i64>,
}

impl MilestonePath {
    fn id(&self) -> Option<MilestoneId> {
        self.milestone.map(MilestoneId)
    }

    async fn find(&self, context: &Context) -> Result<Milestone> {
        let id = self.milestone.unwrap_or_default().to_string();
        context
            .tracker
            .milestone(context.viewer(), &context.repo, &id)
            .await
            .map_err(page_error)
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Input {
    title: String,
    due: String,
    #[serde(deserialize_with = "crate::editor::lines")]
    description: String,
    state: Option<State>,
}

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let path = |rest: &str| format!("/{{owner}}/{{repo}}/milestones{rest}");
    Router::new()
        .route("/{owner}/{repo}/milestone/{milestone}", get(issues))
        .route(&path(""), get(list))
        .route(&path("/new"), get(show).merge(post(save)))
        .route(&path("/{milestone}/edit"), get(show).merge(post(save)))
        .route(&path("/{milestone}/state"), post(set_state))
        .route(&path("/{milestone}/delete"), post(delete))
}

async fn page(context: &Context, title: &str, content: Markup, errors: &Errors) -> Result {
    context
        .clone()
        .under_tab(context.main_kind())
        .page(title, content, errors)
        .await
}

fn issues_path(context: &Context, milestone: &Milestone) -> String {
    open_with(
        &context.list_path(context.main_kind()),
        "milestone",
        &milestone.title,
    )
}

async fn issues(context: Context, Path(path): Path<MilestonePath>) -> Result {
    Ok(redirect(issues_path(&context, &path.find(&context).await?)).into_response())
}

async fn list(context: Context) -> Result {
    let (
        viewer,
        Context {
            visitor,
            tracker,
            repo,
        },
    ) = (context.viewer(), &context);
    let (is_closed, pager) = (
        visitor
            .query("state")
            .is_some_and(|state| state == "closed"),
        Pager::new(visitor),
    );
    let [shown, other] = [is_closed, !is_closed].map(|it| MilestoneFilter {
        state: Some(State::of(it)),
        ..MilestoneFilter::default()
    });
    let (shown, other) = tokio::try_join!(
        tracker.milestones(viewer, repo, &shown, pager.slice()),
        tracker.milestones(
            viewer,
            repo,
            &other,
            Slice {
                limit: 1,
                offset: 0
            }
        )
    )
    .map_err(page_error)?;
    let sources: Vec<&str> = shown
        .items
        .iter()
        .map(|it| it.description.as_str())
        .collect();
    let descriptions = tracker.render(viewer, repo, &sources).await?;
    let tab = |label: &str, state: State| {
        let is_current = state == State::of(is_closed);
        let link = Link::new(label, format!("?state={}", state.as_str())).current(is_current);
        link.count(if is_current { shown.total } else { other.total })
    };
    let (is_writer, mut heading) = (
        authorize_any(viewer, repo, Action::Write).is_ok(),
        Heading::page("Milestones"),
    );
    if is_writer {
        heading =
            heading.action(Button::link("New milestone", context.path("milestones/new")).primary());
    }
    let content = html! {
        (heading)
        (tabs("State", [tab("Open", State::Open), tab("Closed", State::Closed)]))
        @if shown.items.is_empty() {
            (EmptyState::new(icons::LuMilestone, format!("No {} milestones", State::of(is_closed).as_str()),
                "Create a milestone to group the issues and pull requests of a release, and to follow its progress."))
        } @else {
            div.card { ul.list { @for (it, text) in shown.items.iter().zip(&descriptions) { (row(&context, it, text, is_writer)) } } }
        }
        (pager.links(shown.total))
    };
    page(&context, "Milestones", content, &Errors::new()).await
}

fn row(context: &Context, milestone: &Milestone, description: &Markup, is_writer: bool) -> Markup {
    let (visitor, path) = (&context.visitor, |rest: &str| {
        context.path(&format!("milestones/{}/{rest}", milestone.id))
    });
    let button = |button: Button, verb: &str| {
        button
            .small()
            .aria_label(format!("{verb} {}", milestone.title))
    };
    let (verb, state) = if milestone.closed.is_some() {
        ("Reopen", "open")
    } else {
        ("Close", "closed")
    };
    html! {
        li.row.issue-milestone {
            div.grow {
                a.name href=(issues_path(context, milestone)) { (milestone.title) }
                div.meta {
                    @match milestone.due { Some(due) => (due_date(visitor, due, milestone.closed.is_none())), None => span { "No due date" }, }
                    @if let Some(closed) = milestone.closed { span { "Closed " (relative_time(visitor, closed)) } }
                }
                (description)
            }
            div.issue-progress {
                (progress(milestone))
                div.meta {
                    span { (percent_done(milestone)) "% complete" } span { (milestone.open_count) " open" } span { (milestone.closed_count) " closed" }
                    @if context.tracker.extension::<Planning>().is_some() {
                        a href=(path("burndown")) aria-label={ "Burndown of " (milestone.title) } { "Burndown" }
                    }
                }
                @if is_writer {
                    div.row {
                        (button(Button::link("Edit", path("edit")), "Edit"))
                        (Form::post(visitor, path("state")).hidden("state", state).inline(button(Button::submit(verb), verb)))
                        (Confirm::new(visitor, path("delete"), "Delete milestone")
                            .message("Its issues and pull requests stay, without a milestone.")
                            .trigger(button(Button::plain("Delete").danger(), "Delete")))
                    }
                }
            }
        }
    }
}

async fn show(_: CurrentUser, context: Context, Path(path): Path<MilestonePath>) -> Result {
    authorize_any(context.viewer(), &context.repo, Action::Write)?;
    let mut input = Input::default();
    if path.id().is_some() {
        let Milestone {
            title,
            description,
            due,
            ..
        } = path.find(&context).await?;
        input = Input {
            title,
            description,
            due: format_day(due),
            state: None,
        };
    }
    form(&context, &path, &input, &Errors::new()).await
}

async fn form(context: &Context, path: &MilestonePath, input: &Input, errors: &Errors) -> Result {
    let (title, action) = path.id().map_or(("New milestone", "new".to_owned()), |id| {
        ("Edit milestone", format!("{id}/edit"))
    });
    let form = Form::post(
        &context.visitor,
        context.path(&format!("milestones/{action}")),
    )
    .edit_if(path.id().is_some())
    .errors(errors)
    .field(
        Field::text("title", "Title")
            .value(&input.title)
            .required()
            .autofocus(),
    )
    .field(
        Field::input("date", "due", "Due date")
            .value(&input.due)
            .hint("Leave it empty for none."),
    )
    .field(
        Field::textarea("description", "Description")
            .value(&input.description)
            .rows(8)
            .markdown(&context.repo),
    )
    .submit("Save milestone")
    .cancel(context.path("milestones"));
    page(
        context,
        title,
        html! { div.medium { (Heading::page(title)) (form) } },
        errors,
    )
    .await
}

async fn save(
    _: CurrentUser,
    context: Context,
    Path(path): Path<MilestonePath>,
    CsrfForm(input): CsrfForm<Input, TEXT_FORM_BYTES>,
) -> Result {
    let (viewer, Context { tracker, repo, .. }) = (context.viewer(), &context);
    authorize_any(viewer, repo, Action::Write)?;
    let saved = async {
        let visitor = &context.visitor;
        let edit = MilestoneEdit {
            title: visitor.if_edited("title", input.title.clone()),
            description: visitor.if_edited("description", input.description.clone()),
            due: visitor.if_edited("due", parse_day(&input.due)?),
            state: None,
        };
        match path.id() {
            Some(id) => tracker.edit_milestone(viewer, repo, id, edit).await,
            None => tracker.create_milestone(viewer, repo, edit).await,
        }
    };
    match saved.await {
        Ok(_) => done(&context, "The milestone was saved."),
        Err(error) => form(&context, &path, &input, &refusal(&error)).await,
    }
}

async fn set_state(
    _: CurrentUser,
    context: Context,
    Path(path): Path<MilestonePath>,
    CsrfForm(input): CsrfForm<Input>,
) -> Result {
    let (id, edit) = (
        path.find(&context).await?.id,
        MilestoneEdit {
            state: input.state,
            ..MilestoneEdit::default()
        },
    );
    let milestone = context
        .tracker
        .edit_milestone(context.viewer(), &context.repo, id, edit)
        .await?;
    done(
        &context,
        if milestone.closed.is_some() {
            "The milestone is closed."
        } else {
            "The milestone is open."
        },
    )
}

async fn delete(
    _: CurrentUser,
    context: Context,
    Path(path): Path<MilestonePath>,
    _: CsrfForm,
) -> Result {
    let id = path.find(&context).await?.id;
    context
        .tracker
        .delete_milestone(context.viewer(), &context.repo, id)
        .await?;
    done(&context, "The milestone was deleted.")
}

fn done(context: &Context, message: &str) -> Result {
    Ok(redirect(context.path("milestones"))
        .success(message)
        .into_response())
}
