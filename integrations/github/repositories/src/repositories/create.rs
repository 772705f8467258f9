//! Creating repositories: empty, from a template, or as a fork.

use axum::http::StatusCode;
use domain::properties::Editor;
use domain::repositories::{
    Criterion, Edit, Filter, MergeSettings, NewRepository, RepositoryVisibility, Sort,
};
use domain::tokens::{Level, TokenPermission};
use domain::{Namespace, Slice, TeamId};
use frontend_core::Committer;
use frontend_core::api::ApiError;
use frontend_core::api::lookup::{namespace, permitted};
use frontend_core::permission::{Creators, Org, Read, Repo};
use frontend_repositories::{InitialFiles, TemplateItems, edit, fork_owner, remove_on_error};
use git_store::View;
use github_core::models::Repository;
use github_core::{Body, Context, Error, Result, Routes, created, json};
use serde::Deserialize;

use super::settings::{Settings, refusal};

pub(super) fn routes() -> Routes {
    Routes::new()
        .post("/user/repos", for_user)
        .post("/orgs/{org}/repos", for_organization)
        .post("/repos/{owner}/{repo}/generate", generate)
        .post("/repos/{owner}/{repo}/forks", fork)
}

async fn for_user(cx: Context, committer: Committer, Body(body): Body<Settings>) -> Result {
    let user = permitted(&cx.viewer, Level::Write, TokenPermission::Administration)?;
    create(&cx, &committer, user.into(), &body).await
}

async fn for_organization(
    cx: Context,
    committer: Committer,
    org: Org<Creators>,
    Body(body): Body<Settings>,
) -> Result {
    create(&cx, &committer, org.into_inner(), &body).await
}

#[boxed::future]
async fn create(cx: &Context, committer: &Committer, owner: Namespace, body: &Settings) -> Result {
    let (state, settings) = (&cx.state, body.to_edit(RepositoryVisibility::Public)?);
    let new = NewRepository {
        name: settings
            .name
            .ok_or_else(|| Error::missing_field("Repository", "name"))?,
        description: settings.description.unwrap_or_default(),
        visibility: settings.visibility.unwrap_or(RepositoryVisibility::Public),
        is_template: settings.is_template.unwrap_or_default(),
        disabled_units: settings.disable,
        default_branch: settings.default_branch,
        ..NewRepository::default()
    };
    let files = InitialFiles {
        readme: body.auto_init,
        gitignores: &body.gitignore_template,
        license: &body.license_template,
    };
    let rest = Edit {
        website: settings.website,
        merge_options: settings.merge_options,
        ..Edit::default()
    };
    rest.validate(MergeSettings::default())
        .map_err(ApiError::from)?;
    let team = match body.team_id {
        0 => None,
        id => Some(
            frontend_orgs::team_for_new_repository(state, &cx.viewer, &owner, TeamId(id)).await?,
        ),
    };
    let (properties, editor) = (&state.forge.properties, Editor::of(&cx.viewer, &owner));
    let values = Vec::from_iter(body.custom_properties.clone());
    let assignment = properties.prepare(owner.owner.id, editor, values).await?;
    let mut repo =
        frontend_repositories::create(state, committer, owner, new, files, Some(&assignment))
            .await
            .map_err(refusal)?;
    let configure = async {
        if rest.website.is_some() || !rest.merge_options.is_empty() {
            repo = edit(state, &cx.viewer, &repo, rest).await?;
        }
        if let Some(team) = &team {
            state
                .forge
                .organizations
                .add_team_repository(team, &repo)
                .await?;
        }
        Ok::<_, ApiError>(())
    };
    let result = configure.await;
    let repo = remove_on_error(state, repo, result).await?;
    Ok(created(&Repository::load_full(cx, &repo).await?))
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct FromTemplate {
    owner: String,
    name: String,
    description: String,
    private: bool,
    include_all_branches: bool,
}

/// Refuses an option that selects branches, unless there is only one to select.
async fn require_one_branch(cx: &Context, repo: &domain::Repository, option: &str) -> Result<()> {
    match View::open(&cx.state.git, repo)
        .await?
        .refs()
        .beginning_with("refs/heads/")
    {
        [] | [_] => Ok(()),
        _ => Err(Error::unsupported(option)),
    }
}

async fn generate(
    cx: Context,
    committer: Committer,
    template: Repo<Read>,
    Body(body): Body<FromTemplate>,
) -> Result {
    let user = permitted(&cx.viewer, Level::Write, TokenPermission::Administration)?;
    if body.include_all_branches {
        require_one_branch(&cx, &template, "include_all_branches").await?;
    }
    let owner = match body.owner.as_str() {
        "" => user.into(),
        name => namespace(&cx.state, &cx.viewer, name).await?,
    };
    let new = NewRepository {
        name: &body.name,
        description: &body.description,
        visibility: RepositoryVisibility::private_if(body.private),
        ..NewRepository::default()
    };
    let items = TemplateItems {
        content: true,
        topics: false,
        avatar: false,
        settings: Vec::new(),
    };
    let repo = frontend_repositories::generate(&cx.state, &committer, &template, owner, new, items);
    Ok(created(
        &Repository::load_full(&cx, &repo.await.map_err(refusal)?).await?,
    ))
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct NewFork {
    organization: Option<String>,
    name: Option<String>,
    default_branch_only: bool,
}

/// Clients repeat this request to find their fork, so one that exists is returned.
async fn fork(cx: Context, repo: Repo<Read>, Body(body): Body<NewFork>) -> Result {
    let owner = fork_owner(&cx.state, &cx.viewer, body.organization.as_deref()).await?;
    let name = body.name.as_deref().filter(|name| !name.is_empty());
    let named = name.map(|name| Criterion::Name(name.to_owned()));
    let filter = Filter {
        owner: Some(owner.owner.id),
        fork_of: Some(repo.key),
        criteria: named.as_slice(),
        sort: Sort::Created,
        ..Filter::default()
    };
    let first = Slice {
        limit: 1,
        offset: 0,
    };
    let fork = match cx
        .state
        .forge
        .repositories
        .list_uncounted(&cx.viewer, &filter, first)
        .await?
        .pop()
    {
        Some(existing) => existing,
        None => {
            if body.default_branch_only {
                require_one_branch(&cx, &repo, "default_branch_only").await?;
            }
            frontend_repositories::fork(&cx.state, &repo, owner, name).await?
        }
    };
    Ok(json(
        StatusCode::ACCEPTED,
        &Repository::load_full(&cx, &fork).await?,
    ))
}
