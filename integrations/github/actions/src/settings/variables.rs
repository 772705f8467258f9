//! Secrets and variables.

use axum::Extension;
use ci_engine::{VariableKind, Visibility};
use ci_management::{Input, Scope, ScopeKind, ScopeSettings, Variable};
use domain::RepositoryKey;
use github_core::{Body, Error, Paging, Result, Routes, Time, Urls, no_content, ok};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::Administer;
use crate::request::empty;

pub(super) type Kind = Extension<VariableKind>;

pub(super) fn routes(prefix: &str) -> Routes {
    let path = |rest: &str| [prefix, rest].concat();
    let secrets = Routes::new()
        .get(&path("/secrets"), list)
        .get(&path("/secrets/public-key"), public_key)
        .get(&path("/secrets/{secret_name}"), show)
        .put(&path("/secrets/{secret_name}"), put_secret)
        .delete(&path("/secrets/{secret_name}"), delete)
        .with(VariableKind::Secret);
    Routes::new()
        .get(&path("/variables"), list)
        .post(&path("/variables"), create_variable)
        .get(&path("/variables/{name}"), show)
        .patch(&path("/variables/{name}"), edit_variable)
        .delete(&path("/variables/{name}"), delete)
        .with(VariableKind::Variable)
        .merge(secrets)
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum VisibilityName {
    All,
    Private,
    Selected,
}

#[derive(Serialize)]
struct Model {
    name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<String>,
    created_at: Time,
    updated_at: Time,
    #[serde(skip_serializing_if = "Option::is_none")]
    visibility: Option<VisibilityName>,
    #[serde(skip_serializing_if = "Option::is_none")]
    selected_repositories_url: Option<String>,
}

impl Model {
    fn new(settings: &ScopeSettings, kind: VariableKind, variable: Variable) -> Self {
        let (mut visibility, mut url) = (None, None);
        if let Scope::Owner(organization) = &settings.scope {
            visibility = Some(match *variable.visibility {
                Visibility::All => VisibilityName::All,
                Visibility::Private => VisibilityName::Private,
                Visibility::Selected(_) => VisibilityName::Selected,
            });
            let (owner, kind, name) = (&organization.owner.name, kind.as_str(), &variable.name);
            let path = format!("/orgs/{owner}/actions/{kind}s/{name}/repositories");
            url = Some(Urls::new(settings.base.clone()).api(path));
        }
        Self {
            name: variable.name,
            value: (kind == VariableKind::Variable).then_some(variable.content),
            created_at: variable.created.into(),
            updated_at: variable.updated.into(),
            visibility,
            selected_repositories_url: url.filter(|_| visibility == Some(VisibilityName::Selected)),
        }
    }
}

/// The body of a change. Secrets use the encrypted value, and variables the name and the plain value.
#[derive(Deserialize)]
struct Change {
    name: Option<String>,
    value: Option<String>,
    encrypted_value: Option<String>,
    key_id: Option<String>,
    visibility: Option<VisibilityName>,
    selected_repository_ids: Option<Vec<i64>>,
}

impl Change {
    /// Returns the new visibility, or `None` to keep it. Only an organisation's routes have one.
    fn visibility(
        &self,
        settings: &ScopeSettings,
        old: Option<&Variable>,
    ) -> Result<Option<Visibility>> {
        use VisibilityName::{All, Private, Selected};
        if settings.kind != ScopeKind::Organization {
            return Ok(None);
        }
        let was_selected = old.is_some_and(|it| matches!(*it.visibility, Visibility::Selected(_)));
        let ids = self.selected_repository_ids.as_deref();
        let keys = Vec::from_iter(ids.unwrap_or_default().iter().copied().map(RepositoryKey));
        match self.visibility.or(was_selected.then_some(Selected)) {
            Some(Selected) if was_selected && ids.is_none() => Ok(None),
            Some(Selected) => Ok(Some(Visibility::Selected(keys))),
            _ if !keys.is_empty() => Err(Error::unprocessable(
                "`selected_repository_ids` needs the visibility `selected`",
            )),
            Some(All) => Ok(Some(Visibility::All)),
            Some(Private) => Ok(Some(Visibility::Private)),
            None if old.is_some() => Ok(None),
            None => Err(Error::unprocessable("`visibility` is required")),
        }
    }
}

async fn list(Administer(settings): Administer, Extension(kind): Kind, paging: Paging) -> Result {
    let page = settings.variables(kind, paging.slice()).await?;
    let models = Vec::from_iter(
        page.items
            .into_iter()
            .map(|it| Model::new(&settings, kind, it)),
    );
    Ok(paging.respond_counted(&format!("{}s", kind.as_str()), &models, page.total))
}

async fn show(Administer(settings): Administer, Extension(kind): Kind) -> Result {
    let variable = settings.variable(kind).await?;
    Ok(ok(&Model::new(&settings, kind, variable)))
}

async fn delete(Administer(settings): Administer, Extension(kind): Kind) -> Result {
    settings.delete_variable(kind).await?;
    Ok(no_content())
}

async fn public_key(Administer(settings): Administer) -> Result {
    let key = settings.sealing_key().await?;
    Ok(ok(&json!({ "key_id": key.id, "key": key.public })))
}

async fn put_secret(Administer(settings): Administer, Body(body): Body<Change>) -> Result {
    let kind = VariableKind::Secret;
    let old = settings.find_variable(kind).await?;
    let visibility = body.visibility(&settings, old.as_ref())?;
    let Some(sealed) = body.encrypted_value else {
        let missing = || Error::missing_field("Secret", "encrypted_value");
        let (old, visibility) = old.zip(visibility).ok_or_else(missing)?;
        settings.set_visibility(kind, &old, visibility).await?;
        return Ok(no_content());
    };
    let key_id = body.key_id.unwrap_or_default();
    let value = settings.sealing_key().await?.open(&key_id, &sealed)?;
    let input = Input {
        name: &settings.parameters.variablename,
        value: &value,
        description: None,
        visibility,
    };
    settings.save_variable(kind, old.as_ref(), input).await?;
    Ok(old.map_or_else(|| empty(StatusCode::CREATED), |_| no_content()))
}

async fn create_variable(Administer(settings): Administer, Body(body): Body<Change>) -> Result {
    let missing = |field| Error::missing_field("Variable", field);
    let input = Input {
        name: body.name.as_deref().ok_or_else(|| missing("name"))?,
        value: body.value.as_deref().ok_or_else(|| missing("value"))?,
        description: None,
        visibility: body.visibility(&settings, None)?,
    };
    settings
        .save_variable(VariableKind::Variable, None, input)
        .await?;
    Ok(empty(StatusCode::CREATED))
}

async fn edit_variable(Administer(settings): Administer, Body(body): Body<Change>) -> Result {
    let old = settings.variable(VariableKind::Variable).await?;
    let input = Input {
        name: body.name.as_deref().unwrap_or(&old.name),
        value: body.value.as_deref().unwrap_or(&old.content),
        description: None,
        visibility: body.visibility(&settings, Some(&old))?,
    };
    settings
        .save_variable(VariableKind::Variable, Some(&old), input)
        .await?;
    Ok(no_content())
}

pub(super) fn inherited_routes() -> Routes {
    let route = |kind: VariableKind| {
        Routes::new()
            .get(
                &format!("{}/organization-{}s", super::REPOSITORY, kind.as_str()),
                list_inherited,
            )
            .with(kind)
    };
    route(VariableKind::Secret).merge(route(VariableKind::Variable))
}

async fn list_inherited(
    Administer(settings): Administer,
    Extension(kind): Kind,
    paging: Paging,
) -> Result {
    let (page, total) = paging.cut(settings.inherited_variables(kind).await?);
    let models = Vec::from_iter(page.into_iter().map(|it| Model::new(&settings, kind, it)));
    Ok(paging.respond_counted(&format!("{}s", kind.as_str()), &models, total))
}
