//! Collaborators. On GitHub they are all who have access, including owners and the members of teams.

use axum::extract::Path;
use domain::accounts::Owner;
use domain::permissions::Rights;
use domain::repositories::GranteeFilter;
use domain::{Repository, User};
use frontend_core::permission::{Administer, AnyUnit, Read, Repo};
use github_core::models::{AccountType, Permissions, SimpleUser};
use github_core::{Body, Context, Error, Paging, Query, Result, Routes, no_content, ok};
use http::StatusCode;
use serde::{Deserialize, Serialize};

use crate::shared::{FIRST, Permission, PermissionBody, UserPath, caller};

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/collaborators", list)
        .get("/repos/{owner}/{repo}/collaborators/{username}", check)
        .put("/repos/{owner}/{repo}/collaborators/{username}", put)
        .delete("/repos/{owner}/{repo}/collaborators/{username}", remove)
        .get(
            "/repos/{owner}/{repo}/collaborators/{username}/permission",
            show_permission,
        )
}

#[derive(Serialize)]
struct Collaborator {
    #[serde(flatten)]
    user: SimpleUser,
    permissions: Permissions,
    role_name: &'static str,
}

impl Collaborator {
    fn new(cx: &Context, user: &Owner, rights: Rights) -> Self {
        Self {
            user: SimpleUser::new(user, &cx.urls),
            permissions: Permissions::of(rights),
            role_name: rights.role().map_or("none", |it| it.as_str()),
        }
    }
}

#[derive(Deserialize)]
struct CollaboratorQuery {
    affiliation: Option<Affiliation>,
    permission: Option<Permission>,
}

#[derive(PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Affiliation {
    All,
    Direct,
    Outside,
}

async fn list(
    cx: Context,
    repo: Repo<Read, AnyUnit>,
    Query(query): Query<CollaboratorQuery>,
    paging: Paging,
) -> Result {
    caller(&cx).require_access_list(&repo)?;
    let filter = GranteeFilter {
        account: None,
        role: query.permission.map(|it| it.0),
        only_direct: query.affiliation == Some(Affiliation::Direct),
        only_outside: query.affiliation == Some(Affiliation::Outside),
    };
    let repositories = &cx.state.forge.repositories;
    let page = repositories.grantees(&repo, filter, paging.slice()).await?;
    let models = page
        .items
        .iter()
        .map(|(user, rights)| Collaborator::new(&cx, user, *rights));
    Ok(paging.respond(&models.collect::<Vec<_>>(), page.total))
}

async fn check(cx: Context, repo: Repo<Read, AnyUnit>, Path(path): Path<UserPath>) -> Result {
    caller(&cx).require_access_query(&repo, &path.username)?;
    let user = caller(&cx).any_user(&path.username).await?;
    let filter = GranteeFilter {
        account: Some(user.id),
        ..GranteeFilter::default()
    };
    let repositories = &cx.state.forge.repositories;
    match repositories.grantees(&repo, filter, FIRST).await?.total {
        0 => Err(Error::not_found()),
        _ => Ok(no_content()),
    }
}

async fn find_user(cx: &Context, repository: &Repository, name: &str) -> Result<Option<User>> {
    // A job does not see a private account, but knows the owner of its repository.
    match repository.owner.name.eq_ignore_ascii_case(name) {
        true => Ok(cx.state.forge.accounts.by_name(name).await?),
        false => Ok(caller(cx).collaborator_candidate(repository, name).await?),
    }
}

fn no_such_user(name: &str) -> Error {
    Error::new(StatusCode::NOT_FOUND, format!("{name} is not a user"))
}

#[derive(Serialize)]
struct CollaboratorPermission {
    permission: &'static str,
    role_name: &'static str,
    user: Collaborator,
}

async fn show_permission(
    cx: Context,
    repo: Repo<Read, AnyUnit>,
    Path(path): Path<UserPath>,
) -> Result {
    let (caller, name) = (caller(&cx), &path.username);
    caller.require_access_query(&repo, name)?;
    let (account, rights) = match find_user(&cx, &repo, name).await? {
        Some(user) if user.is_active => (
            Some(Owner::from(&user)),
            caller.rights_of(&repo, &user).await?,
        ),
        Some(disabled) => (Some(Owner::from(&disabled)), Rights::NONE),
        None => {
            let bot = cx
                .find_account(name)
                .await?
                .filter(|it| AccountType::of(it) == AccountType::Bot);
            (bot, Rights::NONE)
        }
    };
    let user = Collaborator::new(&cx, &account.ok_or_else(|| no_such_user(name))?, rights);
    Ok(ok(&CollaboratorPermission {
        permission: rights.role().map_or("none", |it| it.level().as_str()),
        role_name: user.role_name,
        user,
    }))
}

async fn put(
    cx: Context,
    repo: Repo<Administer>,
    Path(path): Path<UserPath>,
    Body(body): Body<PermissionBody>,
) -> Result {
    let user = find_user(&cx, &repo, &path.username).await?;
    let user = user.ok_or_else(|| no_such_user(&path.username))?;
    let role = body.permission.map(|it| it.0);
    caller(&cx).put_collaborator(&repo, &user, role).await?;
    Ok(no_content())
}

async fn remove(cx: Context, repo: Repo<Read, AnyUnit>, Path(path): Path<UserPath>) -> Result {
    caller(&cx).require_collaborator_removal(&repo, &path.username)?;
    let user = find_user(&cx, &repo, &path.username).await?;
    let user = user.ok_or_else(|| no_such_user(&path.username))?;
    cx.state
        .forge
        .repositories
        .remove_collaborator(&repo, &user)
        .await?;
    Ok(no_content())
}
