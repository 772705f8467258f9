//! The labels of a repository, and those in an organisation's settings.

use std::collections::HashMap;
use std::sync::Arc;

use axum::Router;
use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use domain::{Action, Namespace};
use frontend_core::AppState;
use frontend_core::permission::{Org, Owners, path_parameters};
use frontend_core::routing::{get, post};
use frontend_ui::components::{Button, EmptyState, Heading, Pager, Tone, badge};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::request::Parts;
use maud::{Markup, html};
use serde::Deserialize;
use tracker_core::{Label, LabelEdit, LabelId, LabelOwner, Tracker, authorize_any};
use tracker_ui::{Context, Result, extract, label_chip, open_with, page_error, refusal};

pub(crate) fn routes(base: &str) -> Router<Arc<AppState>> {
    Router::new()
        .route(base, get(list))
        .route(&format!("{base}/defaults"), post(add_defaults))
        .route(&format!("{base}/{{label}}"), get(show).merge(post(save)))
        .route(&format!("{base}/{{label}}/delete"), post(delete))
}

/// A request for the labels of one owner.
struct Labels {
    visitor: Visitor,
    tracker: Tracker,
    holder: Holder,
    /// The label in the path. It is `None` for `new` too.
    id: Option<LabelId>,
}

enum Holder {
    Repository(Box<Context>),
    Organization(Box<Namespace>),
}

#[derive(Deserialize)]
struct LabelPath {
    org: Option<String>,
    label: Option<String>,
}

impl FromRequestParts<Arc<AppState>> for Labels {
    type Rejection = Response;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, Response> {
        let LabelPath { org, label } = path_parameters(parts)
            .await
            .map_err(IntoResponse::into_response)?;
        let holder = if org.is_some() {
            extract::<CurrentUser>(parts, state).await?;
            Holder::Organization(Box::new(
                extract::<Org<Owners>>(parts, state).await?.into_inner(),
            ))
        } else {
            let context: Context = extract(parts, state).await?;
            let kind = context.main_kind();
            Holder::Repository(Box::new(context.under_tab(kind)))
        };
        let id = label
            .filter(|label| label != "new")
            .map(|id| id.parse().map(LabelId))
            .transpose();
        let id = id.map_err(|_| PageError::not_found().into_response())?;
        Ok(Self {
            visitor: extract(parts, state).await?,
            tracker: extract(parts, state).await?,
            holder,
            id,
        })
    }
}

impl Labels {
    fn owner(&self) -> LabelOwner<'_> {
        match &self.holder {
            Holder::Repository(context) => LabelOwner::Repository(&context.repo),
            Holder::Organization(namespace) => LabelOwner::Organization(namespace),
        }
    }

    fn path(&self, rest: &str) -> String {
        match &self.holder {
            Holder::Repository(context) => context.path(&format!("labels{rest}")),
            Holder::Organization(namespace) => {
                format!("/org/{}/settings/labels{rest}", namespace.owner.name)
            }
        }
    }

    fn authorize_write(&self) -> Result<()> {
        match &self.holder {
            Holder::Repository(context) => {
                authorize_any(context.viewer(), &context.repo, Action::Write).map_err(page_error)
            }
            Holder::Organization(_) => Ok(()),
        }
    }

    async fn page(&self, title: &str, content: Markup, errors: &Errors) -> Result {
        match &self.holder {
            Holder::Repository(context) => context.page(title, content, errors).await,
            Holder::Organization(namespace) => Ok((
                errors.status(),
                Page { title, content }.in_organization_settings(&self.visitor, namespace),
            )
                .into_response()),
        }
    }

    fn done(&self, message: &str) -> Result {
        Ok(redirect(self.path("")).success(message).into_response())
    }

    fn rows(&self, labels: &[Label], usage: &HashMap<LabelId, u64>, is_editable: bool) -> Markup {
        let delete = |label: &Label| {
            Confirm::new(
                &self.visitor,
                self.path(&format!("/{}/delete", label.id)),
                "Delete label",
            )
            .message(html! { (label_chip(label)) " is removed from all issues and pull requests." })
            .trigger(
                Button::plain("Delete")
                    .danger()
                    .small()
                    .aria_label(format!("Delete {}", label.name)),
            )
        };
        html! {
            div.card { ul.list { @for label in labels {
                li.row.issue-label-row {
                    div {
                        @if let Holder::Repository(context) = &self.holder {
                            a href=(open_with(&context.list_path(context.main_kind()), "label", &label.name)) { (label_chip(label)) }
                        } @else { (label_chip(label)) }
                    }
                    span.grow.faint { (label.description) }
                    @if label.is_exclusive { (badge(Tone::Neutral, "exclusive")) }
                    @if label.is_archived { (badge(Tone::Warning, "archived")) }
                    @if let Some(count) = usage.get(&label.id) { span.faint.small { (count) " open" } }
                    @if is_editable { div.row.end {
                        (Button::link("Edit", self.path(&format!("/{}", label.id))).small().aria_label(format!("Edit {}", label.name)))
                        (delete(label))
                    } }
                }
            } } }
        }
    }
}

async fn list(labels: Labels) -> Result {
    let (visitor, tracker, is_writer) = (
        &labels.visitor,
        &labels.tracker,
        labels.authorize_write().is_ok(),
    );
    let pager = Pager::new(visitor);
    let own = tracker
        .labels(&visitor.viewer, labels.owner(), pager.slice())
        .await
        .map_err(page_error)?;
    let (mut inherited, mut usage, mut heading) =
        (Vec::new(), HashMap::new(), Heading::page("Labels"));
    match &labels.holder {
        Holder::Repository(context) => {
            (inherited, usage) = tokio::try_join!(
                tracker.usable_labels(&context.repo),
                tracker.label_usage(&context.repo)
            )?;
            inherited.retain(|label| label.is_organization && pager.number() == 1);
        }
        Holder::Organization(_) => {
            heading =
                heading.description("Every repository of the organisation can use these labels.")
        }
    }
    let mut empty = EmptyState::new(
        icons::LuTag,
        "No labels yet",
        "Labels sort issues and pull requests into kinds.",
    );
    if is_writer {
        heading = heading.action(Button::link("New label", labels.path("/new")).primary());
        empty = empty.action(
            Form::post(visitor, labels.path("/defaults"))
                .inline(Button::submit("Add the default labels")),
        );
    }
    let content = html! {
        (heading)
        @if own.total == 0 { (empty) } @else { (labels.rows(&own.items, &usage, is_writer)) }
        (pager.links(own.total))
        @if !inherited.is_empty() { (Heading::section("Labels of the organisation")) (labels.rows(&inherited, &usage, false)) }
    };
    labels.page("Labels", content, &Errors::new()).await
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Input {
    name: String,
    color: String,
    description: String,
    exclusive: bool,
    archived: bool,
}

async fn show(_: CurrentUser, labels: Labels) -> Result {
    labels.authorize_write()?;
    let mut input = Input {
        color: "#1d76db".to_owned(),
        ..Input::default()
    };
    if let Some(id) = labels.id {
        let label = labels
            .tracker
            .label(&labels.visitor.viewer, labels.owner(), id)
            .await
            .map_err(page_error)?;
        let Label {
            name,
            color,
            description,
            is_exclusive,
            is_archived,
            ..
        } = label;
        input = Input {
            name,
            color: format!("#{color}"),
            description,
            exclusive: is_exclusive,
            archived: is_archived,
        };
    }
    form(&labels, &input, &Errors::new()).await
}

async fn form(labels: &Labels, input: &Input, errors: &Errors) -> Result {
    let (title, last) = labels.id.map_or(("New label", "/new".to_owned()), |id| {
        ("Edit label", format!("/{id}"))
    });
    let exclusive = "An issue has only one of the exclusive labels that share a scope, such as priority/high and priority/low.";
    let form = Form::post(&labels.visitor, labels.path(&last))
        .edit_if(labels.id.is_some())
        .errors(errors)
        .field(
            Field::text("name", "Name")
                .value(&input.name)
                .required()
                .autofocus(),
        )
        .field(Field::text("description", "Description").value(&input.description))
        .field(Field::input("color", "color", "Colour").value(&input.color))
        .field(Field::checkbox("exclusive", "Exclusive", input.exclusive).hint(exclusive))
        .field_if(
            labels.id.is_some(),
            Field::checkbox("archived", "Archived", input.archived)
                .hint("Issues keep it, but it is no longer offered."),
        )
        .submit("Save label")
        .cancel(labels.path(""));
    labels
        .page(
            title,
            html! { div.medium.issue-label-form { (Heading::page(title)) (form) } },
            errors,
        )
        .await
}

async fn save(_: CurrentUser, labels: Labels, CsrfForm(input): CsrfForm<Input>) -> Result {
    labels.authorize_write()?;
    let visitor = &labels.visitor;
    let edit = LabelEdit {
        name: visitor.if_edited("name", input.name.clone()),
        color: visitor.if_edited("color", input.color.clone()),
        description: visitor.if_edited("description", input.description.clone()),
        is_exclusive: visitor.if_edited("exclusive", input.exclusive),
        is_archived: visitor.if_edited("archived", input.archived),
    };
    let saved = match labels.id {
        Some(id) => {
            labels
                .tracker
                .edit_label(&labels.visitor.viewer, labels.owner(), id, edit)
                .await
        }
        None => {
            labels
                .tracker
                .create_label(&labels.visitor.viewer, labels.owner(), edit)
                .await
        }
    };
    match saved {
        Ok(_) => labels.done("The label was saved."),
        Err(error) => form(&labels, &input, &refusal(&error)).await,
    }
}

async fn delete(_: CurrentUser, labels: Labels, _: CsrfForm) -> Result {
    let id = labels.id.ok_or_else(PageError::not_found)?;
    labels
        .tracker
        .delete_label(&labels.visitor.viewer, labels.owner(), id)
        .await?;
    labels.done("The label was deleted.")
}

async fn add_defaults(_: CurrentUser, labels: Labels, _: CsrfForm) -> Result {
    labels
        .tracker
        .apply_label_set(&labels.visitor.viewer, labels.owner(), "Default")
        .await?;
    labels.done("The default labels were added.")
}
