//! The form that dispatches a workflow, and the targets of the forms that enable and disable one.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use ci_engine::WorkflowRow;
use ci_workflow::{Contexts, Input, InputType};
use domain::Repository;
use frontend_core::AppState;
use frontend_core::permission::{Actions, Repo, Write};
use frontend_core::routing::{get, post};
use frontend_ui::components::Heading;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use platform_db::sql;
use serde::Deserialize;
use serde_json::json;

use crate::Triggers;
use crate::dispatch::dispatchable;
use crate::limits::{DISPATCH_BODY_BYTES, SUGGESTIONS};
use crate::workflows::page_path;

type PageResult = Result<Response, PageError>;

/// The submitted fields. Of those with one name, the last counts.
type Fields = BTreeMap<String, String>;

/// The start of the names of the fields that hold inputs.
const INPUT: &str = "input.";

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(
            "/{owner}/{repo}/actions/workflows/{file}/dispatch",
            get(show).merge(post(submit)),
        )
        .route(
            "/{owner}/{repo}/actions/workflows/{file}/enable",
            post(switch::<false>),
        )
        .route(
            "/{owner}/{repo}/actions/workflows/{file}/disable",
            post(switch::<true>),
        )
}

#[derive(Deserialize)]
struct FilePath {
    file: String,
}

async fn switch<const DISABLE: bool>(
    _: CurrentUser,
    repo: Repo<Write, Actions>,
    Extension(triggers): Extension<Triggers>,
    Path(path): Path<FilePath>,
    _: CsrfForm,
) -> PageResult {
    let workflow = triggers.set_disabled(&repo, &path.file, DISABLE).await?;
    let message = if DISABLE {
        "The workflow was disabled."
    } else {
        "The workflow was enabled."
    };
    Ok(redirect(page_path(&repo, &workflow))
        .success(message)
        .into_response())
}

async fn show(
    visitor: Visitor,
    _: CurrentUser,
    repo: Repo<Write, Actions>,
    Extension(triggers): Extension<Triggers>,
    Path(path): Path<FilePath>,
) -> PageResult {
    let workflow = triggers.workflow(&repo, &path.file).await?;
    let fields = Fields::from_iter(visitor.query("ref").map(|name| ("ref".to_owned(), name)));
    Box::pin(page(
        &visitor,
        &triggers,
        &repo,
        &workflow,
        &fields,
        Errors::new(),
    ))
    .await
}

async fn submit(
    visitor: Visitor,
    _: CurrentUser,
    repo: Repo<Write, Actions>,
    Extension(triggers): Extension<Triggers>,
    Path(path): Path<FilePath>,
    CsrfForm(fields): CsrfForm<Vec<(String, String)>, DISPATCH_BODY_BYTES>,
) -> PageResult {
    let workflow = triggers.workflow(&repo, &path.file).await?;
    let (fields, mut errors) = (Fields::from_iter(fields), Errors::new());
    if !fields.contains_key("load") {
        let inputs = fields
            .iter()
            .filter_map(|(name, value)| Some((name.strip_prefix(INPUT)?.to_owned(), json!(value))));
        let inputs = inputs.collect();
        let dispatch = async {
            let source = triggers
                .named_source(&repo, fields.get("ref").map_or("", |name| name.trim()))
                .await?;
            triggers
                .dispatch_workflow(&visitor.viewer, &repo, &workflow, &source, inputs)
                .await
        };
        match Box::pin(dispatch).await {
            Ok(run) => {
                return Ok(
                    redirect(format!("/{}/{}", repo.full_name(), run.page_path())).into_response(),
                );
            }
            Err(error) => errors = Errors::from_failure("", &error),
        }
    }
    Box::pin(page(&visitor, &triggers, &repo, &workflow, &fields, errors)).await
}

/// Returns the inputs that a workflow has on a ref.
async fn inputs(
    triggers: &Triggers,
    repository: &Repository,
    workflow: &WorkflowRow,
    name: &str,
) -> crate::error::Result<Vec<Input>> {
    let source = triggers.named_source(repository, name).await?;
    Ok(dispatchable(&source, workflow)?.1.inputs.clone())
}

async fn page(
    visitor: &Visitor,
    triggers: &Triggers,
    repository: &Repository,
    workflow: &WorkflowRow,
    fields: &Fields,
    mut errors: Errors,
) -> PageResult {
    let view = triggers.view(repository).await?;
    let default = view
        .refs()
        .head_target()
        .and_then(|head| head.as_branch())
        .unwrap_or_default();
    let name = fields.get("ref").map_or(default, |name| name.trim());
    let inputs = match inputs(triggers, repository, workflow, name).await {
        Ok(inputs) => inputs,
        // The default branch's inputs keep what was typed while the ref is corrected.
        Err(error) => {
            errors = Errors::from_failure("ref", &error);
            inputs(triggers, repository, workflow, default)
                .await
                .unwrap_or_default()
        }
    };
    let query =
        "SELECT name FROM ci_environments WHERE repository_id = $1 ORDER BY name_key LIMIT $2";
    let environments: Vec<String> = triggers
        .db
        .fetch_all(sql!(query, repository.key, SUGGESTIONS))
        .await?;
    let refs = view
        .refs()
        .refs()
        .iter()
        .filter_map(|it| it.name.as_branch().or(it.name.as_tag()));
    let reference = Field::text("ref", "Branch or tag")
        .value(name)
        .suggestions(refs.take(SUGGESTIONS));
    let action = format!(
        "/{}/actions/workflows/{}/dispatch",
        repository.full_name(),
        workflow.id
    );
    let mut form = Form::post(visitor, action).errors(&errors).field(
        reference
            .hint("The run uses the workflow's file and the code from there.")
            .required(),
    );
    for input in &inputs {
        let name = format!("{INPUT}{}", input.name);
        if input.kind == InputType::Boolean {
            // An unchecked box sends nothing, which would mean the input's default.
            form = form.hidden(&name, false);
        }
        form = form.field(field(input, &name, fields.get(&name), &environments));
    }
    let load = html! { button.button type="submit" name="load" value="true" formnovalidate { "Load this ref's inputs" } };
    let form = form
        .submit("Run workflow")
        .button(load)
        .cancel(page_path(repository, workflow));
    let title = format!("Run {}", workflow.name);
    let content =
        html! { div.medium { (Heading::page("Run workflow").description(&workflow.name)) (form) } };
    let page = Page {
        title: &title,
        content,
    }
    .in_repository(visitor, repository)
    .await?;
    Ok((errors.status(), page).into_response())
}

fn field(input: &Input, name: &str, given: Option<&String>, environments: &[String]) -> Field {
    let value = given
        .cloned()
        .unwrap_or_else(|| input.default.text(&Contexts::default()).unwrap_or_default());
    let (label, options) = (
        &input.name,
        input.options.iter().map(|it| (it.as_str(), it.as_str())),
    );
    let field = match input.kind {
        InputType::Boolean => Field::checkbox(name, label, value.eq_ignore_ascii_case("true")),
        InputType::Choice => Field::select(name, label, options).value(value),
        InputType::Number => Field::text(name, label).input_mode("decimal").value(value),
        InputType::Environment => Field::text(name, label)
            .suggestions(environments)
            .value(value),
        InputType::String if value.contains('\n') => Field::textarea(name, label).value(value),
        InputType::String => Field::text(name, label).value(value),
    };
    let field = if input.description.is_empty() {
        field
    } else {
        field.hint(&input.description)
    };
    if input.is_required && input.kind != InputType::Boolean {
        field.required()
    } else {
        field
    }
}
