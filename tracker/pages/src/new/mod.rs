//! The page that opens an issue.

mod chooser;
mod fields;

use axum::response::IntoResponse;
use domain::Action;
use frontend_core::error::public_message;
use frontend_ui::components::{Alert, Button, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{Errors, Field, MultipartForm};
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::CurrentUser;
use http::StatusCode;
use maud::html;
use serde::Deserialize;
use tracker_core::{Issue, Kind, NewIssue, authorize, authorize_participant};
use tracker_templates::{IssueTemplate, IssueTemplates};
use tracker_ui::{Context, Editor, Result, Selection, Uploads, files_field, refusal};

pub(crate) use self::chooser::choose;

/// The content of the form.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Draft {
    /// The template's path; empty for none.
    template: String,
    title: String,
    /// The number of the issue whose sub-issue it becomes.
    parent: Option<u64>,
    #[serde(deserialize_with = "crate::editor::lines")]
    body: String,
    #[serde(skip)]
    answers: Vec<Vec<String>>,
    #[serde(skip)]
    selection: Selection,
    #[serde(skip)]
    uploads: Uploads,
}

/// Loads the templates for a visitor who may open issues.
async fn templates(context: &Context) -> Result<IssueTemplates> {
    authorize_participant(context.viewer(), &context.repo, Kind::Issue)?;
    Ok(IssueTemplates::load(&context.tracker.state.git, &context.repo).await?)
}

fn may_triage(context: &Context) -> bool {
    authorize(context.viewer(), &context.repo, Kind::Issue, Action::Triage).is_ok()
}

fn allows_blank(context: &Context, found: &IssueTemplates) -> bool {
    let has_alternative = !found.templates.is_empty() || !found.config.contact_links.is_empty();
    found.config.blank_issues_enabled || !has_alternative || may_triage(context)
}

/// Finds labels and accounts by name. Unknown ones are skipped.
async fn select(context: &Context, labels: &[String], assignees: &[String]) -> Result<Selection> {
    let (label, assignee) = context
        .tracker
        .resolve_template_names(&context.repo, labels, assignees)
        .await?;
    Ok(Selection {
        label,
        assignee,
        ..Selection::default()
    })
}

/// `GET /{owner}/{repo}/issues/new`. Query parameters fill in the form, as on GitHub.
pub(crate) async fn show(_: CurrentUser, context: Context) -> Result {
    let (found, blank) = (templates(&context).await?, IssueTemplate::default());
    let (query, chooser) = (
        |name: &str| context.visitor.query(name),
        redirect(context.path("issues/new/choose")),
    );
    let template = match query("template").map(|name| found.find(&name)) {
        Some(Some(template)) => template,
        Some(None) => {
            return Ok(chooser
                .error("That template does not exist or cannot be used.")
                .into_response());
        }
        None if allows_blank(&context, &found) => found.default.as_ref().unwrap_or(&blank),
        None => return Ok(chooser.into_response()),
    };
    let names = |parameter: &str, of_template: &[String]| {
        let given = query(parameter).unwrap_or_default();
        let given = given
            .split(',')
            .map(str::trim)
            .filter(|name| !name.is_empty())
            .map(str::to_owned);
        of_template.iter().cloned().chain(given).collect::<Vec<_>>()
    };
    let answers = template
        .fields
        .iter()
        .map(|field| query(&field.id).map_or_else(|| field.initial_answer(), |text| vec![text]));
    let draft = Draft {
        title: query("title").unwrap_or_else(|| template.title.clone()),
        body: query("body").unwrap_or_else(|| template.content.clone()),
        answers: answers.collect(),
        parent: query("parent").and_then(|it| it.parse().ok()),
        selection: select(
            &context,
            &names("labels", &template.labels),
            &names("assignees", &template.assignees),
        )
        .await?,
        ..Draft::default()
    };
    page(&context, template, &draft, &Errors::new()).await
}

/// `POST /{owner}/{repo}/issues/new`
pub(crate) async fn submit(_: CurrentUser, context: Context, mut body: MultipartForm) -> Result {
    let (found, blank) = (templates(&context).await?, IssueTemplate::default());
    let (uploads, mut errors) = context.receive_files(&mut body).await?;
    let mut draft = Draft {
        uploads,
        selection: body.fields()?,
        ..body.fields()?
    };
    let pairs: Vec<(String, String)> = body.fields()?;
    let answer = |name: String| {
        pairs
            .iter()
            .filter(|(key, _)| *key == name)
            .map(|(_, value)| value.clone())
            .collect()
    };
    let template = found.find(&draft.template).unwrap_or(&blank);
    if template.file_name.is_empty() && !draft.template.is_empty() {
        let texts = pairs
            .iter()
            .filter(|(key, _)| key == "body" || key.starts_with("field-"));
        draft.body = texts
            .map(|(_, text)| text.as_str())
            .collect::<Vec<_>>()
            .join("\n\n");
        errors.add(
            "",
            "The template was removed meanwhile. Check your text, and submit it again.",
        );
    } else if draft.template.is_empty() && !allows_blank(&context, &found) {
        errors = Errors::of("", "This repository takes only issues from its templates.")
            .with_status(StatusCode::FORBIDDEN);
    }
    draft.answers = (0..template.fields.len())
        .map(|index| answer(fields::name(index)))
        .collect();
    match template.render(&draft.answers) {
        Ok(text) if template.is_form() => draft.body = text,
        Ok(_) => {}
        Err(refused) => refused
            .into_iter()
            .for_each(|error| errors.add(&fields::name(error.field), error.message)),
    }
    if errors.is_empty() {
        let new = new_issue(&context, template, &draft).await?;
        match context
            .tracker
            .create_issue(context.viewer(), &context.repo, new)
            .await
        {
            Ok(issue) => {
                return Ok(add_to_parent(&context, &issue, draft.parent)
                    .await
                    .into_response());
            }
            Err(error) if error.field() == Some("title") => errors = refusal(&error),
            Err(error) => errors = Errors::from_failure("", &error),
        }
    }
    page(&context, template, &draft, &errors).await
}

/// Puts a new issue below its parent, if it has one, and returns the page to show next.
async fn add_to_parent(context: &Context, issue: &Issue, parent: Option<u64>) -> Redirect {
    let (tracker, viewer, repo) = (&context.tracker, context.viewer(), &context.repo);
    let next = redirect(issue.path(repo));
    let Some(number) = parent else { return next };
    let added = match tracker.issue(viewer, repo, number).await {
        Ok(parent) => {
            tracker
                .add_sub_issue(viewer, (repo, &parent), (repo, issue), false)
                .await
        }
        Err(error) => Err(error),
    };
    match added {
        Ok(()) => next,
        Err(error) => next.info(format!(
            "The issue was created without a parent: {}",
            public_message(&error)
        )),
    }
}

async fn new_issue(
    context: &Context,
    template: &IssueTemplate,
    draft: &Draft,
) -> Result<NewIssue, PageError> {
    // A writer's form had the template's labels and assignees selected, and they could be changed.
    let implied = match may_triage(context) {
        true => Selection::default(),
        false => select(context, &template.labels, &template.assignees).await?,
    };
    Ok(NewIssue {
        title: draft.title.clone(),
        body: draft.body.clone(),
        labels: draft.selection.label.clone(),
        assignees: draft.selection.assignee.clone(),
        milestone: draft.selection.milestone,
        git_ref: template.reference.clone(),
        uploads: draft.uploads.uuids(),
        template_labels: implied.label,
        template_assignees: implied.assignee,
        ..NewIssue::default()
    })
}

async fn page(
    context: &Context,
    template: &IssueTemplate,
    draft: &Draft,
    errors: &Errors,
) -> Result {
    let text = match template.is_form() {
        true => Box::pin(fields::render(context, template, &draft.answers, errors)).await?,
        false => {
            html! { (Editor::new(&context.repo, "body", "Description").value(&draft.body).placeholder("Describe it").tall()) }
        }
    };
    let triage = context.triage(Kind::Issue).await?;
    let mut heading = Heading::page("New issue");
    if !template.file_name.is_empty() {
        heading = heading.description(html! {
            strong { (template.name) } @if !template.about.is_empty() { ": " (template.about) }
            " · " a href=(context.path("issues/new/choose")) { "Choose another template" }
        });
    }
    let content = html! {
        (heading)
        form.columns.issue-form method="post" action=(context.path("issues/new")) enctype="multipart/form-data" {
            div.fields {
                (frontend_ui::form::token_fields(&context.visitor))
                @if let Some(parent) = draft.parent {
                    input type="hidden" name="parent" value=(parent);
                    p.faint { "This will be a sub-issue of #" (parent) "." }
                }
                input type="hidden" name="template" value=(template.file_name);
                @if let Some(message) = errors.get("") { (Alert::error(message)) }
                (Field::text("title", "Title").value(&draft.title).required().autofocus().errors(errors))
                (text)
                (draft.uploads)
                (files_field().errors(errors))
                div.row.actions { (Button::submit("Create issue").primary()) (Button::link("Cancel", context.path("issues"))) }
            }
            @if let Some(triage) = triage { (triage.fields(&draft.selection)) }
        }
    };
    context.page("New issue", content, errors).await
}
