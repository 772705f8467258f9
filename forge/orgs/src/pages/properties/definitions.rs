//! Listing, creating, editing and deleting an organisation's custom properties.

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use domain::Namespace;
use domain::limits::{PROPERTY_DESCRIPTION, PROPERTY_TEXT};
use domain::properties::{
    Definition, EditableBy, Problem, PropertyError, PropertyValue, ValueType,
};
use frontend_core::permission::{Org, Owners};
use frontend_ui::components::{Button, EmptyState, Heading, Tone, badge};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::format::encode_query;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use super::{FORM_BYTES, TITLE};
use crate::pages::components::{actions, with_status};

const TYPES: [ValueType; 4] = [
    ValueType::String,
    ValueType::SingleSelect,
    ValueType::MultiSelect,
    ValueType::TrueFalse,
];

#[derive(Deserialize)]
pub(super) struct NamePath {
    name: String,
}

/// The fields of a definition. Lists have one value in each line.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct DefinitionForm {
    name: String,
    value_type: ValueType,
    description: String,
    allowed_values: String,
    default_value: String,
    required: bool,
    administrators: bool,
}

impl DefinitionForm {
    fn of(definition: Definition) -> Self {
        let default_value = definition.default_value.map(|it| it.items().join("\n"));
        Self {
            name: definition.name,
            value_type: definition.value_type,
            description: definition.description,
            allowed_values: definition.allowed_values.join("\n"),
            default_value: default_value.unwrap_or_default(),
            required: definition.required,
            administrators: definition.editable_by == EditableBy::OwnersAndAdministrators,
        }
    }

    fn to_definition(&self) -> Definition {
        let lines = |text: &str| {
            let lines = text.lines().filter(|line| !line.trim().is_empty());
            Vec::from_iter(lines.map(str::to_owned))
        };
        Definition {
            name: self.name.trim().to_owned(),
            value_type: self.value_type,
            required: self.required,
            default_value: Some(match self.value_type {
                ValueType::MultiSelect => {
                    PropertyValue::Many(lines(&self.default_value).into_iter().collect())
                }
                _ => PropertyValue::One(self.default_value.clone()),
            }),
            description: self.description.clone(),
            allowed_values: lines(&self.allowed_values),
            editable_by: match self.administrators {
                true => EditableBy::OwnersAndAdministrators,
                false => EditableBy::Owners,
            },
        }
    }
}

fn type_label(value_type: ValueType) -> &'static str {
    match value_type {
        ValueType::String => "Text",
        ValueType::SingleSelect => "Single select",
        ValueType::MultiSelect => "Multi select",
        ValueType::TrueFalse => "True or false",
    }
}

fn list_path(org: &Namespace) -> String {
    format!("/org/{}/settings/properties", org.owner.name)
}

fn action_path(org: &Namespace, action: &str, name: &str) -> String {
    format!("{}/{action}/{}", list_path(org), encode_query(name))
}

/// `GET /org/{org}/settings/properties`.
pub(super) async fn list(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
) -> Result<Response, PageError> {
    let properties = &visitor.state().forge.properties;
    let definitions = properties.definitions(org.owner.id).await?;
    let new = Button::link("New property", format!("{}/new", list_path(&org)));
    let heading = Heading::page(TITLE)
        .description("Properties classify this organisation’s repositories, and rulesets select repositories by them.")
        .action(new.primary().icon(icons::LuPlus));
    let content = html! {
        (heading)
        @if definitions.is_empty() {
            (EmptyState::new(icons::LuTags, "No custom properties", "Create one, such as a repository’s team or the sensitivity of its data."))
        } @else {
            div.card { ul.list { @for definition in &definitions { (row(&visitor, &org, definition)) } } }
        }
    };
    let title = TITLE;
    Ok(Page { title, content }.in_organization_settings(&visitor, &org))
}

fn row(visitor: &Visitor, org: &Namespace, definition: &Definition) -> Markup {
    let name = &definition.name;
    let delete = Confirm::new(visitor, action_path(org, "delete", name), "Delete")
        .title(format!("Delete the property {name}?"))
        .message("Every repository loses its value, so rulesets can no longer select it by that. This cannot be undone.");
    html! {
        li.row {
            div.grow {
                div.row {
                    a.name href=(action_path(org, "edit", name)) { (name) }
                    (badge(Tone::Neutral, type_label(definition.value_type)))
                    @if definition.required { (badge(Tone::Info, "required")) }
                    @if definition.editable_by == EditableBy::OwnersAndAdministrators {
                        (badge(Tone::Warning, "repository administrators may set it"))
                    }
                }
                @if !definition.description.is_empty() { p { (definition.description) } }
                @if let Some(value) = &definition.default_value { div.meta { "Default: " (value.to_string()) } }
            }
            (actions(delete))
        }
    }
}

/// `GET /org/{org}/settings/properties/new`.
pub(super) async fn new(visitor: Visitor, _: CurrentUser, org: Org<Owners>) -> Response {
    let form = DefinitionForm::default();
    form_page(&visitor, &org, &form, true, &Errors::new())
}

/// `POST /org/{org}/settings/properties/new`.
pub(super) async fn create(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
    CsrfForm(form): CsrfForm<DefinitionForm, FORM_BYTES>,
) -> Result<Response, PageError> {
    let (properties, name) = (&visitor.state().forge.properties, form.name.trim());
    if properties.definition(org.owner.id, name).await?.is_some() {
        let errors = Errors::of("name", "a property with this name already exists");
        return Ok(form_page(&visitor, &org, &form, true, &errors));
    }
    Ok(store(&visitor, &org, &form, true).await)
}

/// `GET /org/{org}/settings/properties/edit/{name}`.
pub(super) async fn edit(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
    Path(path): Path<NamePath>,
) -> Result<Response, PageError> {
    let form = DefinitionForm::of(find(&visitor, &org, &path.name).await?);
    Ok(form_page(&visitor, &org, &form, false, &Errors::new()))
}

/// `POST /org/{org}/settings/properties/edit/{name}`.
pub(super) async fn save(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
    Path(path): Path<NamePath>,
    CsrfForm(form): CsrfForm<DefinitionForm, FORM_BYTES>,
) -> Result<Response, PageError> {
    let stored = find(&visitor, &org, &path.name).await?;
    let form = DefinitionForm {
        name: stored.name,
        value_type: stored.value_type,
        ..form
    };
    Ok(store(&visitor, &org, &form, false).await)
}

/// `POST /org/{org}/settings/properties/delete/{name}`.
pub(super) async fn delete(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
    Path(path): Path<NamePath>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let properties = &visitor.state().forge.properties;
    properties.delete(&org.owner, &path.name).await?;
    Ok(redirect(list_path(&org)).success("The property was deleted."))
}

async fn find(visitor: &Visitor, org: &Namespace, name: &str) -> Result<Definition, PageError> {
    let properties = &visitor.state().forge.properties;
    let found = properties.definition(org.owner.id, name).await?;
    found.ok_or_else(PageError::not_found)
}

async fn store(
    visitor: &Visitor,
    org: &Namespace,
    form: &DefinitionForm,
    is_new: bool,
) -> Response {
    let (properties, definition) = (&visitor.state().forge.properties, form.to_definition());
    let Err(error) = properties.define(&org.owner, vec![definition]).await else {
        let saved = redirect(list_path(org)).success("The property was saved.");
        return saved.into_response();
    };
    let field = match &error {
        PropertyError::Refused { problem, .. } => match problem {
            Problem::Name => "name",
            Problem::Description => "description",
            Problem::AllowedValues | Problem::InUse(_) => "allowed_values",
            Problem::NoDefault | Problem::NotAllowed(_) => "default_value",
            _ => "",
        },
        _ => "",
    };
    let errors = Errors::from_failure(field, &error);
    form_page(visitor, org, form, is_new, &errors)
}

fn form_page(
    visitor: &Visitor,
    org: &Namespace,
    form: &DefinitionForm,
    is_new: bool,
    errors: &Errors,
) -> Response {
    let (title, action) = match is_new {
        true => ("New property".to_owned(), format!("{}/new", list_path(org))),
        false => (
            format!("{} ({})", form.name, type_label(form.value_type)),
            action_path(org, "edit", &form.name),
        ),
    };
    let name = Field::text("name", "Name")
        .value(&form.name)
        .max_length(PROPERTY_TEXT)
        .hint("Letters, digits, “_”, “-”, “$” and “#”. The name and the type cannot be changed.");
    let types = TYPES.map(|it| (it.as_str(), type_label(it)));
    let value_type = Field::select("value_type", "Type", types).value(form.value_type.as_str());
    let description = Field::text("description", "Description")
        .value(&form.description)
        .max_length(PROPERTY_DESCRIPTION);
    let allowed = Field::textarea("allowed_values", "Allowed values")
        .value(&form.allowed_values)
        .hint("For the select types only. Write one in each line.");
    let default_value = match is_new || form.value_type == ValueType::MultiSelect {
        true => Field::textarea("default_value", "Default value").rows(2),
        false => Field::text("default_value", "Default value"),
    };
    let default_value = default_value.value(&form.default_value).hint(
        "Repositories without a value have this one. For a multi select, write one in each line.",
    );
    let required = Field::checkbox("required", "Required", form.required)
        .hint("Every repository has a value, so the property needs a default.");
    let label = "Repository administrators may set it";
    let administrators = Field::checkbox("administrators", label, form.administrators)
        .hint("They can then take their repository out of a ruleset that selects by it.");
    let fields = Form::post(visitor, action)
        .edit_if(!is_new)
        .errors(errors)
        .field_if(is_new, name.required().autofocus())
        .field_if(is_new, value_type)
        .field(description)
        .field_if(is_new || form.value_type.is_select(), allowed)
        .field(default_value)
        .field(required)
        .field(administrators)
        .submit("Save property")
        .cancel(list_path(org));
    let (content, title) = (html! { (Heading::page(&title)) (fields) }, title.as_str());
    let page = Page { title, content }.in_organization_settings(visitor, org);
    with_status(errors, page)
}
