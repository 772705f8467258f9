//! A repository's values.

use std::slice::from_ref;

use axum::response::{IntoResponse, Response};
use domain::Repository;
use domain::limits::PROPERTY_TEXT;
use domain::properties::{
    Definition, Editor, PropertyError, PropertyValue, PropertyValues, ValueType,
};
use frontend_core::permission::{Administer, Repo};
use frontend_ui::components::{EmptyState, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;

use super::{FORM_BYTES, TITLE};
use crate::pages::components::with_status;

/// The content of the page. An empty field stands for the default, so `values` has no defaults.
struct State {
    editor: Editor,
    definitions: Vec<Definition>,
    values: PropertyValues,
}

impl State {
    async fn load(visitor: &Visitor, repo: &Repository) -> Result<Self, PageError> {
        if !repo.owner.is_organization {
            return Err(PageError::not_found());
        }
        let forge = &visitor.state().forge;
        Ok(Self {
            editor: Editor::load(&forge.organizations, &visitor.viewer, &repo.owner).await?,
            definitions: forge.properties.definitions(repo.owner.id).await?,
            values: forge.properties.own_values(repo).await?,
        })
    }

    /// Returns a property's value after a submission.
    fn submitted(
        &self,
        definition: &Definition,
        fields: &[(String, String)],
    ) -> Option<PropertyValue> {
        let name = field_name(&definition.name);
        let sent = fields.iter().filter(|it| it.0 == name);
        let mut sent = Vec::from_iter(sent.map(|it| it.1.clone()));
        let is_list = definition.value_type == ValueType::MultiSelect;
        // Browsers send neither disabled fields nor cleared checkboxes.
        if sent.is_empty() && !(is_list && self.editor.may_set(definition)) {
            return self.values.get(&definition.name).cloned();
        }
        sent.retain(|it| !it.is_empty());
        match is_list && !sent.is_empty() {
            true => Some(PropertyValue::Many(sent.into_iter().collect())),
            false => sent.pop().map(PropertyValue::One),
        }
    }

    fn field(&self, definition: &Definition) -> Field {
        let (name, label) = (field_name(&definition.name), &definition.name);
        let choices = definition.choices().into_iter().map(|it| (it, it));
        let field = match definition.value_type {
            ValueType::String => Field::text(&name, label).max_length(PROPERTY_TEXT),
            ValueType::MultiSelect => Field::checkboxes(&name, label, choices),
            ValueType::SingleSelect | ValueType::TrueFalse => {
                Field::select(&name, label, [("", "Not set")].into_iter().chain(choices))
            }
        };
        let is_locked = !self.editor.may_set(definition);
        let hint = html! {
            (definition.description)
            @if let Some(value) = &definition.default_value { " If not set, it is " strong { (value.to_string()) } "." }
            @if is_locked { " Only the organisation’s owners may set it." }
        };
        let value = self.values.get(label).map(PropertyValue::items);
        let field = field.values(value.unwrap_or_default());
        field.hint(hint).disabled(is_locked)
    }

    async fn page(
        &self,
        visitor: &Visitor,
        repo: &Repository,
        errors: &Errors,
    ) -> Result<Response, PageError> {
        let is_editable = self.definitions.iter().any(|it| self.editor.may_set(it));
        let mut form = Form::post(visitor, path(repo))
            .edit_if(is_editable)
            .errors(errors);
        for definition in &self.definitions {
            form = form.field(self.field(definition));
        }
        if is_editable {
            form = form.submit("Save");
        }
        let content = html! {
            (Heading::page(TITLE).description("Rulesets select repositories by these values. Everyone who sees the repository can read them."))
            @if self.definitions.is_empty() {
                (EmptyState::new(icons::LuTags, "No custom properties", "The organisation’s owners define them in its settings."))
            } @else {
                (form)
            }
        };
        let title = TITLE;
        let page = Page { title, content }.in_repository_settings(visitor, repo);
        Ok(with_status(errors, page.await?))
    }
}

fn path(repo: &Repository) -> String {
    format!("/{}/settings/properties", repo.full_name())
}

fn field_name(property: &str) -> String {
    format!("property-{}", property.to_ascii_lowercase())
}

/// `GET /{owner}/{repo}/settings/properties`.
pub(super) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    repo: Repo<Administer>,
) -> Result<Response, PageError> {
    let state = State::load(&visitor, &repo).await?;
    state.page(&visitor, &repo, &Errors::new()).await
}

/// `POST /{owner}/{repo}/settings/properties`.
pub(super) async fn save(
    visitor: Visitor,
    _: CurrentUser,
    repo: Repo<Administer>,
    CsrfForm(fields): CsrfForm<Vec<(String, String)>, FORM_BYTES>,
) -> Result<Response, PageError> {
    let repo = repo.into_inner();
    let state = State::load(&visitor, &repo).await?;
    let (mut changes, mut typed) = (Vec::new(), Vec::new());
    for definition in &state.definitions {
        let (name, value) = (&definition.name, state.submitted(definition, &fields));
        if value.as_ref() != state.values.get(name) {
            changes.extend(visitor.if_edited(&field_name(name), (name.clone(), value.clone())));
        }
        typed.extend(value.map(|value| (name.clone(), value)));
    }
    let properties = &visitor.state().forge.properties;
    let result = match properties
        .prepare(repo.owner.id, state.editor, changes)
        .await
    {
        Ok(assignment) => properties.assign(&assignment, from_ref(&repo)).await,
        Err(error) => Err(error),
    };
    let Err(error) = result else {
        let saved = redirect(path(&repo)).success("The properties were saved.");
        return Ok(saved.into_response());
    };
    let field = match &error {
        PropertyError::Refused { name, .. } => field_name(name),
        _ => String::new(),
    };
    let errors = Errors::from_failure(&field, &error);
    let values = typed.into_iter().collect();
    let state = State { values, ..state };
    state.page(&visitor, &repo, &errors).await
}
