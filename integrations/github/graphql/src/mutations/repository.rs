//! Creating and configuring repositories.

use domain::permissions::Units;
use domain::repositories::{
    Edit, EditRepositoryError, NewRepository, RepositoryVisibility, is_website,
};
use domain::tokens::{Level, TokenPermission};
use domain::{Action, Namespace, Repository, Unit};
use frontend_core::api::{ApiError, lookup};
use frontend_repositories::{self as repositories, InitialFiles, TemplateItems};
use github_core::NodeId;

use super::input::{find_repository, unsupported};
use super::payload;
use crate::context::Context;
use crate::engine::{Error, Input, Record, Result, Value};
use crate::links::Link;
use crate::objects::{AccountNode, TeamNode};

const UNITS: [(&str, Unit); 4] = [
    ("hasIssuesEnabled", Unit::Issues),
    ("hasProjectsEnabled", Unit::Projects),
    ("hasPullRequestsEnabled", Unit::Pulls),
    ("hasWikiEnabled", Unit::Wiki),
];

pub(super) fn repository_payload(repository: &Repository) -> Record {
    payload(
        "repository",
        Value::Link(Link::Repository, repository.key.0),
    )
}

fn units(input: Input<'_>, is_enabled: bool) -> Units {
    let named = UNITS
        .iter()
        .filter(|(name, _)| input.bool(name) == Some(is_enabled));
    named.map(|(_, unit)| *unit).collect()
}

fn new_repository(input: Input<'_>) -> NewRepository<'_> {
    NewRepository {
        name: input.text("name"),
        description: input.text("description"),
        visibility: match input.text("visibility") {
            "PUBLIC" => RepositoryVisibility::Public,
            "INTERNAL" => RepositoryVisibility::Internal,
            _ => RepositoryVisibility::Private,
        },
        is_template: input.flag("template"),
        disabled_units: units(input, false),
        ..NewRepository::default()
    }
}

async fn find_owner(cx: &Context, input: Input<'_>) -> Result<Namespace> {
    let user = lookup::permitted(&cx.viewer, Level::Write, TokenPermission::Administration)?;
    match input.str("ownerId") {
        Some(id) if NodeId::parse(id) != Some(NodeId::User(user.id)) => {
            let owner = cx.node_as::<AccountNode>(id).await?;
            Ok(lookup::namespace(&cx.state, &cx.viewer, &owner.account.name).await?)
        }
        _ => Ok(user.into()),
    }
}

#[boxed::future]
pub(super) async fn create(cx: &Context, input: Input<'_>) -> Result<Record> {
    let (state, owner, website) = (
        &cx.state,
        find_owner(cx, input).await?,
        input.text("homepageUrl"),
    );
    if !is_website(website) {
        return Err(EditRepositoryError::Website.into());
    }
    let team = match input.str("teamId") {
        Some(id) => Some(cx.node_as::<TeamNode>(id).await?),
        None => None,
    };
    if team
        .as_ref()
        .is_some_and(|it| it.organization.id != owner.owner.id)
    {
        return Err(Error::unprocessable(
            "The team must belong to the repository's owner.",
        ));
    }
    if let Some(node) = &team {
        frontend_orgs::team_for_new_repository(state, &cx.viewer, &owner, node.team.id).await?;
    }
    let created = repositories::create(
        state,
        &cx.committer,
        owner,
        new_repository(input),
        InitialFiles::default(),
        None,
    );
    let created = created.await.map_err(ApiError::from)?;
    let completed = complete(cx, &created, website, team.as_deref()).await;
    let kept = repositories::remove_on_error(state, created, completed).await;
    Ok(repository_payload(&kept.map_err(ApiError::from)?))
}

async fn complete(
    cx: &Context,
    repository: &Repository,
    website: &str,
    team: Option<&TeamNode>,
) -> Result<(), ApiError> {
    if !website.is_empty() {
        let edit = Edit {
            website: Some(website),
            ..Edit::default()
        };
        repositories::edit(&cx.state, &cx.viewer, repository, edit).await?;
    }
    if let Some(node) = team {
        cx.state
            .forge
            .organizations
            .add_team_repository(&node.team, repository)
            .await?;
    }
    Ok(())
}

#[boxed::future]
pub(super) async fn generate(cx: &Context, input: Input<'_>) -> Result<Record> {
    let template = find_repository(cx, input.text("repositoryId")).await?;
    cx.require(&template, Action::Read, Unit::Code)?;
    let owner = find_owner(cx, input).await?;
    if input.flag("includeAllBranches") {
        return Err(unsupported("includeAllBranches"));
    }
    let items = TemplateItems {
        content: true,
        topics: false,
        avatar: false,
        settings: Vec::new(),
    };
    let created = repositories::generate(
        &cx.state,
        &cx.committer,
        &template,
        owner,
        new_repository(input),
        items,
    );
    Ok(repository_payload(&created.await.map_err(ApiError::from)?))
}

#[boxed::future]
pub(super) async fn update(
    cx: &Context,
    input: Input<'_>,
    is_archived: Option<bool>,
) -> Result<Record> {
    let repository = find_repository(cx, input.text("repositoryId")).await?;
    cx.require(&repository, Action::Administer, Unit::Code)?;
    let edit = Edit {
        name: input.str("name"),
        description: input.str("description"),
        website: input.str("homepageUrl"),
        is_template: input.bool("template"),
        is_archived,
        enable: units(input, true),
        disable: units(input, false),
        ..Edit::default()
    };
    let edited = repositories::edit(&cx.state, &cx.viewer, &repository, edit).await;
    Ok(repository_payload(&edited.map_err(ApiError::from)?))
}
