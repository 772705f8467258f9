//! Custom properties: an organisation's definitions, and the values of its repositories.

use std::collections::BTreeSet;
use std::slice::from_ref;

use axum::extract::Path;
use domain::limits::PROPERTY_REPOSITORIES_PER_CHANGE;
use domain::permissions::authorize_browsing;
use domain::properties::{
    Definition, EditableBy, Editor, PropertyError, PropertyValue, PropertyValues, ValueType,
};
use domain::repositories::{Criterion, Filter, Sort};
use domain::tokens::Category;
use domain::{Namespace, Repository, Slice};
use frontend_core::permission::{Administer, AnyUnit, Members, Org, Owners, Read, Repo};
use github_core::{
    Body, Context, Error, Paging, Query, Result, Routes, encode_segment, no_content, ok,
};
use github_models::repository_search::RepositorySearch;
use serde::Deserialize;
use serde_json::{Value, json};

const RESOURCE: &str = "CustomProperty";

pub(super) fn routes() -> Routes {
    let definition = "/orgs/{org}/properties/schema/{custom_property_name}";
    Routes::new()
        .get("/orgs/{org}/properties/schema", list_definitions)
        .patch("/orgs/{org}/properties/schema", put_definitions)
        .get(definition, get_definition)
        .put(definition, put_definition)
        .delete(definition, delete_definition)
        .get("/orgs/{org}/properties/values", list_values)
        .patch("/orgs/{org}/properties/values", set_values_of_many)
        .get("/repos/{owner}/{repo}/properties/values", get_values)
        .patch("/repos/{owner}/{repo}/properties/values", set_values)
}

#[derive(Deserialize)]
struct DefinitionPath {
    custom_property_name: String,
}

#[derive(Deserialize)]
struct DefinitionBody {
    #[serde(default)]
    property_name: String,
    value_type: ValueType,
    #[serde(default)]
    required: bool,
    default_value: Option<PropertyValue>,
    #[serde(default)]
    description: String,
    #[serde(default)]
    allowed_values: Vec<String>,
    #[serde(default)]
    values_editable_by: EditableBy,
    #[serde(default)]
    require_explicit_values: bool,
}

impl DefinitionBody {
    fn into_definition(self) -> Result<Definition> {
        if self.require_explicit_values {
            return Err(Error::unsupported("require_explicit_values"));
        }
        Ok(Definition {
            name: self.property_name,
            value_type: self.value_type,
            required: self.required,
            default_value: self.default_value,
            description: self.description,
            allowed_values: self.allowed_values,
            editable_by: self.values_editable_by,
        })
    }
}

#[derive(Deserialize)]
struct Definitions {
    properties: Vec<DefinitionBody>,
}

/// An absent value removes the stored one, so a misspelt field must not pass for it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NewValue {
    property_name: String,
    value: Option<PropertyValue>,
}

#[derive(Deserialize)]
struct NewValues {
    /// Only for the organisation's route.
    #[serde(default)]
    repository_names: Vec<String>,
    properties: Vec<NewValue>,
}

#[derive(Deserialize)]
struct ValuesQuery {
    #[serde(default)]
    repository_query: String,
}

fn definition_model(cx: &Context, org: &Namespace, definition: &Definition) -> Value {
    let (org, name) = (&org.owner.name, encode_segment(&definition.name));
    let (description, allowed) = (&definition.description, &definition.allowed_values);
    json!({
        "property_name": definition.name,
        "url": cx.urls.api(format!("/orgs/{org}/properties/schema/{name}")),
        "source_type": "organization",
        "value_type": definition.value_type,
        "required": definition.required,
        "default_value": definition.default_value,
        "description": (!description.is_empty()).then_some(description),
        "allowed_values": (!allowed.is_empty()).then_some(allowed),
        "values_editable_by": definition.editable_by,
    })
}

fn definition_models(cx: &Context, org: &Namespace, all: &[Definition]) -> Vec<Value> {
    all.iter().map(|it| definition_model(cx, org, it)).collect()
}

fn value_models(values: &PropertyValues) -> Vec<Value> {
    let models = values.iter();
    models
        .map(|(name, value)| json!({ "property_name": name, "value": value }))
        .collect()
}

async fn list_definitions(cx: Context, org: Org<Members>) -> Result {
    let all = cx.state.forge.properties.definitions(org.owner.id).await?;
    Ok(ok(&definition_models(&cx, &org, &all)))
}

async fn put_definitions(cx: Context, org: Org<Owners>, Body(body): Body<Definitions>) -> Result {
    let all = body.properties.into_iter();
    let all = all
        .map(DefinitionBody::into_definition)
        .collect::<Result<Vec<_>>>()?;
    let stored = cx.state.forge.properties.define(&org.owner, all).await?;
    Ok(ok(&definition_models(&cx, &org, &stored)))
}

async fn get_definition(
    cx: Context,
    org: Org<Members>,
    Path(path): Path<DefinitionPath>,
) -> Result {
    let (properties, name) = (&cx.state.forge.properties, path.custom_property_name);
    let found = properties.definition(org.owner.id, &name).await?;
    let found = found.ok_or_else(Error::not_found)?;
    Ok(ok(&definition_model(&cx, &org, &found)))
}

async fn put_definition(
    cx: Context,
    org: Org<Owners>,
    Path(path): Path<DefinitionPath>,
    Body(body): Body<DefinitionBody>,
) -> Result {
    let definition = Definition {
        name: path.custom_property_name,
        ..body.into_definition()?
    };
    let properties = &cx.state.forge.properties;
    let stored = properties.define(&org.owner, vec![definition]).await?;
    Ok(ok(&definition_models(&cx, &org, &stored).pop()))
}

async fn delete_definition(
    cx: Context,
    org: Org<Owners>,
    Path(path): Path<DefinitionPath>,
) -> Result {
    let (properties, name) = (&cx.state.forge.properties, path.custom_property_name);
    properties.delete(&org.owner, &name).await?;
    Ok(no_content())
}

async fn list_values(
    cx: Context,
    org: Org<Members>,
    Query(query): Query<ValuesQuery>,
    paging: Paging,
) -> Result {
    Error::require(authorize_browsing(&cx.viewer, Category::Repository))?;
    // Unlike a search, this list has forks by default.
    let search = RepositorySearch::parse(&cx, &format!("fork:true {}", query.repository_query))?;
    let filter = Filter {
        owner: Some(org.owner.id),
        sort: Sort::Name,
        descending: false,
        ..search.filter()
    };
    let (forge, slice) = (&cx.state.forge, paging.slice());
    let page = forge.repositories.list(&cx.viewer, &filter, slice).await?;
    let keys = Vec::from_iter(page.items.iter().map(|it| it.key));
    let values = forge.properties.values_of(&keys).await?;
    let models = Vec::from_iter(page.items.iter().map(|repository| {
        let properties = values.get(&repository.key).map(value_models);
        json!({
            "repository_id": repository.key,
            "repository_name": repository.name,
            "repository_full_name": repository.full_name(),
            "properties": properties.unwrap_or_default(),
        })
    }));
    Ok(paging.respond(&models, page.total))
}

async fn set_values_of_many(cx: Context, org: Org<Owners>, Body(body): Body<NewValues>) -> Result {
    Error::require(authorize_browsing(&cx.viewer, Category::Repository))?;
    let names = body.repository_names.iter();
    let names = BTreeSet::from_iter(names.map(|it| it.to_ascii_lowercase()));
    if !(1..=PROPERTY_REPOSITORIES_PER_CHANGE).contains(&names.len()) {
        return Err(PropertyError::Repositories.into());
    }
    let named = Criterion::Any(names.iter().cloned().map(Criterion::Name).collect());
    let filter = Filter {
        owner: Some(org.owner.id),
        criteria: from_ref(&named),
        ..Filter::default()
    };
    let all = Slice {
        limit: names.len() as u32,
        offset: 0,
    };
    let repositories = &cx.state.forge.repositories;
    let found = repositories.list_uncounted(&cx.viewer, &filter, all);
    let found = found.await?;
    for name in &names {
        if !found.iter().any(|it| it.name.eq_ignore_ascii_case(name)) {
            let message = format!("the organisation has no repository \"{name:.100}\"");
            return Err(Error::invalid(RESOURCE, "repository_names", message));
        }
    }
    let editor = Editor::of(&cx.viewer, &org);
    assign(&cx, org.owner.id, editor, body.properties, &found).await
}

async fn get_values(cx: Context, repo: Repo<Read, AnyUnit>) -> Result {
    let values = cx.state.forge.properties.values(repo.key).await?;
    Ok(ok(&value_models(&values)))
}

async fn set_values(cx: Context, repo: Repo<Administer>, Body(body): Body<NewValues>) -> Result {
    let repo = repo.into_inner();
    let editor = Editor::load(&cx.state.forge.organizations, &cx.viewer, &repo.owner).await?;
    assign(&cx, repo.owner.id, editor, body.properties, from_ref(&repo)).await
}

async fn assign(
    cx: &Context,
    owner: domain::AccountId,
    editor: Editor,
    values: Vec<NewValue>,
    repositories: &[Repository],
) -> Result {
    let values = Vec::from_iter(values.into_iter().map(|it| (it.property_name, it.value)));
    let properties = &cx.state.forge.properties;
    let assignment = properties.prepare(owner, editor, values).await?;
    properties.assign(&assignment, repositories).await?;
    Ok(no_content())
}
