//! Forms for rules, described by tables. Their fields are those of the REST API.

use std::collections::HashMap;

use frontend_core::api::json;
use frontend_ui::form::{Errors, Field, Form};
use maud::{Markup, html};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use crate::ProtectionError;
use crate::scope::Scope;

/// A part of a form. Fields have a name, a label and a hint.
#[derive(Clone, Copy)]
pub(super) enum Item {
    Heading(&'static str),
    Text(&'static str, &'static str, &'static str),
    Number(&'static str, &'static str, &'static str),
    /// A list with one entry per line.
    Lines(&'static str, &'static str, &'static str),
    /// A checkbox, and the items that matter only if it is checked.
    Switch(&'static str, &'static str, &'static str, &'static [Item]),
    Select(
        &'static str,
        &'static str,
        &'static [(&'static str, &'static str)],
    ),
    /// The names of the fields for users and for teams.
    People(&'static str, &'static str),
}

#[rustfmt::skip]
const SELECTION: &[Item] = &[
    Item::Lines("repositories", "Repositories", "One name or pattern per line, such as service-*. Use * for all, including future ones."),
    Item::Lines("excluded_repositories", "Except these repositories", "One name or pattern per line."),
];

/// Returns a form's items. For an organisation, the repositories follow the first one.
pub(super) fn items_for(scope: &Scope, items: &[Item]) -> Vec<Item> {
    match scope.is_organization() {
        true => [&items[..1], SELECTION, &items[1..]].concat(),
        false => items.to_vec(),
    }
}

/// The text of each field, as a browser sends it.
pub(super) type Input = HashMap<String, String>;

/// Returns the input that shows a rule's fields.
pub(super) fn input_of(fields: &impl Serialize) -> Input {
    let text = |name: &str, value: &Value| match value {
        Value::Array(items) => {
            let items: Vec<_> = items.iter().filter_map(Value::as_str).collect();
            items.join(
                if name.ends_with("contexts") || name.ends_with("repositories") {
                    "\n"
                } else {
                    ", "
                },
            )
        }
        Value::String(text) => text.clone(),
        other => other.to_string(),
    };
    let fields = serde_json::json!(fields);
    let fields = fields.as_object().into_iter().flatten();
    let pairs = fields.map(|(name, value)| (name.clone(), text(name, value)));
    pairs.collect()
}

/// Converts a submitted form to the body of the equivalent REST request.
pub(super) fn parse<T: DeserializeOwned>(items: &[Item], input: &Input) -> Result<T, Errors> {
    let mut body = Map::new();
    collect(items, input, &mut body)?;
    let body = Value::Object(body).to_string();
    json::parse(body.as_bytes()).map_err(|error| Errors::of("", error.message()))
}

fn collect(items: &[Item], input: &Input, body: &mut Map<String, Value>) -> Result<(), Errors> {
    let text = |name: &str| input.get(name).map_or("", |text| text.trim());
    let list = |name: &str, separators: &[char]| text(name).split(separators).collect::<Value>();
    for item in items {
        let (name, value) = match *item {
            Item::Heading(_) => continue,
            Item::Text(name, ..) | Item::Select(name, ..) => (name, text(name).into()),
            Item::Number(name, ..) => match text(name).parse::<u32>() {
                Ok(number) => (name, number.into()),
                Err(_) => return Err(Errors::of(name, "Enter a whole number.")),
            },
            Item::Lines(name, ..) => (name, list(name, &['\n'])),
            Item::Switch(name, _, _, details) => {
                collect(details, input, body)?;
                (name, (text(name) == "true").into())
            }
            Item::People(users, teams) => {
                body.insert(teams.to_owned(), list(teams, &[',', ' ']));
                (users, list(users, &[',', ' ']))
            }
        };
        body.insert(name.to_owned(), value);
    }
    Ok(())
}

/// Assigns the error of a use case to its field.
pub(super) fn errors_of(error: ProtectionError, pattern_field: &str) -> Errors {
    match error {
        ProtectionError::Invalid { field, message } => Errors::of(field, message),
        ProtectionError::Exists(_) => Errors::of(pattern_field, error.to_string()),
        error => Errors::from_failure("", &error),
    }
}

/// A form with its content.
pub(super) struct Filled<'a> {
    pub(super) input: &'a Input,
    pub(super) errors: &'a Errors,
    /// The account whose repositories and teams are offered; `None` for the site.
    pub(super) owner: Option<&'a domain::accounts::Owner>,
    /// The names of recently reported checks.
    pub(super) checks: &'a [String],
}

impl Filled<'_> {
    /// Adds the items to a form, after any error that belongs to no field.
    pub(super) fn add_to(&self, form: Form, items: &[Item]) -> Form {
        let general = self.errors.get("").map(|message| Errors::of("", message));
        let form = form.errors(&general.unwrap_or_default());
        form.markup(self.render(items))
    }

    fn render(&self, items: &[Item]) -> Markup {
        let text = |name: &str| self.input.get(name).map_or("", String::as_str);
        let fill = |field: Field, name: &str, hint: &str| {
            let field = field.value(text(name)).errors(self.errors);
            if hint.is_empty() {
                field
            } else {
                field.hint(hint)
            }
        };
        html! {
            @for item in items {
                @match *item {
                    Item::Heading(title) => h2.rule-section { (title) },
                    Item::Text(name, label, hint) => (fill(Field::text(name, label).monospace(), name, hint)),
                    Item::Number(name, label, hint) => (fill(Field::input("number", name, label), name, hint)),
                    Item::Lines(name, label, hint) => {
                        @let field = Field::textarea(name, label).monospace();
                        @if let Some(owner) = self.owner.filter(|_| name.ends_with("repositories")) { (fill(field.pick_repositories(&owner.name), name, hint)) }
                        @else if self.checks.is_empty() { (fill(field, name, hint)) }
                        @else { (fill(field.suggestions(self.checks), name, &format!("{hint} Recently reported: {}", self.checks.join(", ")))) }
                    }
                    Item::Select(name, label, choices) => (fill(Field::select(name, label, choices.iter().copied()), name, "")),
                    Item::Switch(name, label, hint, details) => {
                        (fill(Field::checkbox(name, label, text(name) == "true"), name, hint))
                        @if !details.is_empty() { div.rule-details { (self.render(details)) } }
                    }
                    Item::People(users, teams) => {
                        (fill(Field::text(users, "Users").pick_users(), users, "Names, separated by commas."))
                        @if let Some(owner) = self.owner.filter(|it| it.is_organization) { (fill(Field::text(teams, "Teams").pick_teams(&owner.name), teams, "")) }
                    }
                }
            }
        }
    }
}
