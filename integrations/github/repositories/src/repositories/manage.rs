//! Getting, editing, transferring and deleting a repository.

use axum::http::StatusCode;
use domain::TeamId;
use frontend_core::permission::{AnyUnit, Deletion, Maintain, Own, Read, Repo};
use frontend_orgs::{Started, start_transfer};
use github_core::models::Repository;
use github_core::{Body, Context, Error, Patch, Result, Routes, json, no_content, ok};
use serde::Deserialize;

use super::settings::{Settings, refusal};

pub(super) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}", show)
        .patch("/repos/{owner}/{repo}", edit)
        .delete("/repos/{owner}/{repo}", delete)
        .post("/repos/{owner}/{repo}/transfer", transfer)
}

async fn show(cx: Context, repo: Repo<Read, AnyUnit>) -> Result {
    Ok(ok(&Repository::load_full(&cx, &repo).await?))
}

async fn edit(cx: Context, repo: Repo<Maintain>, Patch(body, nulls): Patch<Settings>) -> Result {
    let mut edit = body.to_edit(repo.visibility)?;
    // Clients send back the model that they have read, so unchanged values pass.
    if !body.custom_properties.is_empty() {
        let stored = cx.state.forge.properties.values(repo.key).await?;
        if body
            .custom_properties
            .iter()
            .any(|(name, value)| stored.get(name) != value.as_ref())
        {
            let message = "set them with PATCH /repos/{owner}/{repo}/properties/values";
            return Err(Error::invalid("Repository", "custom_properties", message));
        }
    }
    edit.description = edit
        .description
        .or(nulls.contains("description").then_some(""));
    edit.website = edit.website.or(nulls.contains("homepage").then_some(""));
    let repo = frontend_repositories::edit(&cx.state, &cx.viewer, &repo, edit)
        .await
        .map_err(refusal)?;
    Ok(ok(&Repository::load_full(&cx, &repo).await?))
}

async fn delete(cx: Context, repo: Repo<Own, Deletion>) -> Result {
    let window = cx.state.config.undelete_window();
    cx.state
        .forge
        .repositories
        .remove_by_policy(&repo, window)
        .await?;
    Ok(no_content())
}

#[derive(Deserialize)]
struct Transfer {
    new_owner: String,
    new_name: Option<String>,
    #[serde(default)]
    team_ids: Vec<i64>,
}

async fn transfer(cx: Context, repo: Repo<Own>, Body(body): Body<Transfer>) -> Result {
    if body
        .new_name
        .is_some_and(|name| !name.is_empty() && name != repo.name)
    {
        return Err(Error::unsupported("new_name"));
    }
    let teams = Vec::from_iter(body.team_ids.into_iter().map(TeamId));
    let repo = match start_transfer(&cx.state, &cx.viewer, &repo, &body.new_owner, &teams).await? {
        Started::Moved(moved) => *moved,
        Started::Offered(_) => repo.into_inner(),
    };
    Ok(json(
        StatusCode::ACCEPTED,
        &Repository::load(&cx, &repo).await?,
    ))
}
