//! The settings page of a repository, an organisation or a user.

use std::collections::HashMap;

use axum::response::{IntoResponse, Response};
use frontend_ui::components::Heading;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use serde_json::{Value, json};

use super::secret_rules;
use crate::context::{Administration, Result};

/// The name, label and hint of each setting, and its choices unless it is a list.
#[rustfmt::skip]
const FIELDS: [(&str, &str, &str, Choices); 9] = [
    ("push_protection", "Push protection", "The reaction to a push that contains a secret.",
        &[("block", "Refuse the push"), ("warn", "Warn the pusher"), ("off", "Off")]),
    ("scanning", "Scanning", "Scans of the default branch and of pull requests.", &[("true", "On"), ("false", "Off")]),
    ("unchecked_files", "Files that were not checked", "Applies where a branch rule or a blocking review requires scans.",
        &[("block", "Block until accepted"), ("allow_languages", "Block, except unsupported languages"), ("allow", "Only report")]),
    ("unrated_severity", "Unrated advisories count as", "Applies to findings and gates when no database rates a vulnerability.",
        &[("critical", "Critical"), ("high", "High"), ("medium", "Medium"), ("low", "Low"), ("info", "Info")]),
    ("dependency_updates", "Update pull requests", "Opened automatically for vulnerable direct dependencies.",
        &[("true", "On"), ("false", "Off")]),
    ("version_updates", "Version updates", "CI jobs carry out .github/dependabot.yml with Renovate.", &[("true", "On"), ("false", "Off")]),
    ("stand_in_scanners", "Stand in for CodeQL", "Steps of CodeQL and dependency review report the built-in scans instead.",
        &[("true", "On"), ("false", "Off")]),
    ("allowed_licenses", "Allowed licences", "If any are listed, dependencies with other licences are reported.", &[]),
    ("denied_licenses", "Denied licences", "Dependencies with these licences are reported.", &[]),
];

/// The text that stands for an empty list, because an empty field inherits.
pub(super) const EMPTY_LIST: &str = "-";

type Choices = &'static [(&'static str, &'static str)];
pub(super) type Input = HashMap<String, String>;

/// Returns a setting as its field shows it.
fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::Array(items) if items.is_empty() => EMPTY_LIST.to_owned(),
        Value::Array(items) => Vec::from_iter(items.iter().map(text)).join(", "),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

pub(super) async fn show(_: CurrentUser, visitor: Visitor, it: Administration) -> Result<Response> {
    Box::pin(page(&visitor, &it, &Input::new(), &Errors::new())).await
}

pub(super) async fn save(
    _: CurrentUser,
    visitor: Visitor,
    holder: Administration,
    CsrfForm(input): CsrfForm<Input>,
) -> Result<Response> {
    let changes = FIELDS.into_iter().filter_map(|(name, _, _, choices)| {
        let text = input.get(name)?.trim();
        let words = text
            .split([',', ' '])
            .filter(|it| !["", EMPTY_LIST].contains(it));
        let value = match (text, choices) {
            ("", _) => Value::Null,
            (_, []) => words.collect(),
            _ => text.into(),
        };
        Some((name.to_owned(), value))
    });
    let changes = secret_rules::changes(&input).map(|rules| changes.chain(rules).collect());
    let saved = match changes {
        Ok(changes) => holder.update(changes).await,
        Err(error) => Err(error),
    };
    let Err(error) = saved else {
        let next = redirect(visitor.path()).success("The settings were saved.");
        return Ok(next.into_response());
    };
    let named = error.message().strip_prefix("invalid field `");
    let named = named.and_then(|rest| rest.split_once("`: "));
    let (field, message) = named.unwrap_or(("", error.message()));
    let errors = Errors::of(field, message).with_status(error.status());
    Box::pin(page(&visitor, &holder, &input, &errors)).await
}

async fn page(
    visitor: &Visitor,
    holder: &Administration,
    input: &Input,
    errors: &Errors,
) -> Result<Response> {
    let stored = holder.settings().await?;
    let (context, settings) = (&holder.0, json!(stored));
    let mut form = Form::post(visitor, visitor.path()).edit().errors(errors);
    for (name, label, hint, choices) in FIELDS {
        let (own, inherited) = (text(&settings[0][name]), text(&settings[1][name]));
        let field = match choices.iter().find(|choice| choice.0 == inherited) {
            Some((_, inherited)) => {
                let inherit = format!("Inherit ({})", inherited.to_lowercase());
                Field::select(name, label, [&[("", &*inherit)], choices].concat()).hint(hint)
            }
            None => Field::text(name, label).monospace().hint(html! {
                (hint) " Enter SPDX identifiers such as MIT, Apache-2.0, or " code { (EMPTY_LIST) } " for no list. "
                "An empty field inherits: " @if inherited == EMPTY_LIST { "no list" } @else { (inherited) } "."
            }),
        };
        form = form.field(field.value(input.get(name).unwrap_or(&own)));
    }
    for field in secret_rules::fields(&stored, input) {
        form = form.field(field);
    }
    let description = match &context.repository {
        Some(_) => "The repository inherits from its owner.",
        None => {
            "Defaults for all repositories, which each can override. They inherit from the server."
        }
    };
    let title = "Code security";
    let content = html! { (Heading::page(title).description(description)) (form.submit("Save")) };
    let page = Page { title, content };
    let response = match &context.repository {
        Some(repository) => page.in_repository_settings(visitor, repository).await,
        None if context.namespace.owner.is_organization => {
            Ok(page.in_organization_settings(visitor, &context.namespace))
        }
        None => Ok(page.in_user_settings(visitor)),
    };
    Ok(response.map(|it| (errors.status(), it)).into_response())
}
