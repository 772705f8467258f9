//! The routes with which an app finds its installations and gets their tokens.

use std::collections::{BTreeMap, BTreeSet};

use axum::Extension;
use axum::extract::Path;
use domain::apps::{App, AppPermissions, Installation, InstallationFilter};
use domain::permissions::{Audience, Means, Reason, authorize_browsing};
use domain::tokens::Category;
use domain::{AccountId, RepositoryKey, Slice, Viewer};
use frontend_core::permission::{Org, Owners};
use frontend_core::request::Peer;
use github_core::{
    Body, Context, Error, Paging, Query, Result, Routes, SignedApp, Time, created, models,
    no_content, ok,
};
use http::Method;
use serde::Deserialize;
use serde_json::json;

use crate::shared::FIRST;

const TOKEN_REPOSITORIES: Slice = Slice {
    limit: 100,
    offset: 0,
};

/// The number of installations that a filtered list reads at once.
const INSTALLATIONS_PER_QUERY: u32 = 500;

pub(crate) fn routes() -> Routes {
    let one = |rest| format!("/app/installations/{{installation_id}}{rest}");
    Routes::new()
        .get("/app", show_own)
        .get("/apps/{app_slug}", show)
        .get("/app/installations", list)
        .get(&one(""), show_installation)
        .delete(&one(""), uninstall)
        .put(&one("/suspended"), suspend)
        .delete(&one("/suspended"), suspend)
        .post(&one("/access_tokens"), create_token)
        .get("/orgs/{org}/installation", show_installation)
        .get("/users/{username}/installation", show_installation)
        .get("/repos/{owner}/{repo}/installation", show_installation)
        .get("/orgs/{org}/installations", list_of_organization)
        .get("/installation/repositories", list_repositories)
        .delete("/installation/token", revoke_token)
}

#[derive(Deserialize)]
struct InstallationPath {
    installation_id: Option<i64>,
    #[serde(alias = "org", alias = "username")]
    owner: Option<String>,
    repo: Option<String>,
}

impl InstallationPath {
    async fn find(self, cx: &Context, app: &App) -> Result<Installation> {
        let (forge, apps) = (&cx.state.forge, cx.state.forge.apps());
        let mut filter = InstallationFilter {
            id: self.installation_id.map(AccountId),
            app: Some(app.id),
            owner: None,
        };
        let mut key = None;
        if let Some((owner, name)) = self.owner.as_ref().zip(self.repo.as_ref()) {
            let repository = forge
                .repositories
                .find_as(&Viewer::Anonymous, owner, name)
                .await?
                .ok_or_else(Error::not_found)?;
            (filter.owner, key) = (Some(repository.owner.id), Some(repository.key));
        } else if let Some(name) = &self.owner {
            filter.owner = Some(apps.owner_id(name).await?.ok_or_else(Error::not_found)?);
        }
        let installation = apps
            .installation(filter)
            .await?
            .ok_or_else(Error::not_found)?;
        match key {
            Some(key)
                if apps
                    .repositories(&installation, Some(&[key]), FIRST)
                    .await?
                    .total
                    == 0 =>
            {
                Err(Error::not_found())
            }
            _ => Ok(installation),
        }
    }
}

fn of_app(app: &App) -> InstallationFilter {
    InstallationFilter {
        app: Some(app.id),
        ..InstallationFilter::default()
    }
}

async fn show_own(cx: Context, SignedApp(app, _): SignedApp) -> Result {
    let mut model = models::app(&cx, &app).await?;
    model["installations_count"] = cx
        .state
        .forge
        .apps()
        .installations(of_app(&app), FIRST)
        .await?
        .total
        .into();
    Ok(ok(&model))
}

async fn show(cx: Context, caller: Option<Extension<App>>, Path(slug): Path<String>) -> Result {
    let app = cx
        .state
        .forge
        .apps()
        .by_slug(&slug)
        .await?
        .ok_or_else(Error::not_found)?;
    let owner = cx
        .state
        .forge
        .organizations
        .namespace_by_id(&cx.viewer, app.owner_id)
        .await?;
    let may_browse = Error::require(authorize_browsing(&cx.viewer, Category::Organization)).is_ok();
    let audience = if app.is_public {
        Audience::Anyone
    } else {
        Audience::Members
    };
    match caller.map_or(
        (app.is_public || may_browse) && owner.is_some_and(|it| it.includes(&cx.viewer, audience)),
        |it| it.id == app.id,
    ) {
        true => Ok(ok(&models::app(&cx, &app).await?)),
        false => Err(Error::not_found()),
    }
}

#[derive(Deserialize)]
struct ListQuery {
    since: Option<Time>,
}

async fn list(
    cx: Context,
    SignedApp(app, _): SignedApp,
    Query(query): Query<ListQuery>,
    paging: Paging,
) -> Result {
    let (items, total) = match query.since {
        Some(since) => paging.cut(updated_since(&cx, &app, since).await?),
        None => {
            let apps = cx.state.forge.apps();
            let page = apps.installations(of_app(&app), paging.slice()).await?;
            (page.items, page.total)
        }
    };
    Ok(paging.respond(&models::installations(&cx, &items).await?, total))
}

async fn updated_since(cx: &Context, app: &App, since: Time) -> Result<Vec<Installation>> {
    let (apps, mut found) = (cx.state.forge.apps(), Vec::new());
    let mut slice = Slice {
        limit: INSTALLATIONS_PER_QUERY,
        offset: 0,
    };
    loop {
        let page = apps.installations(of_app(app), slice).await?;
        let items = page.items.into_iter();
        found.extend(items.filter(|it| it.updated >= since.timestamp()));
        slice.offset += u64::from(slice.limit);
        if slice.offset >= page.total {
            return Ok(found);
        }
    }
}

async fn list_of_organization(cx: Context, org: Org<Owners>, paging: Paging) -> Result {
    let filter = InstallationFilter {
        owner: Some(org.owner.id),
        ..InstallationFilter::default()
    };
    let page = cx
        .state
        .forge
        .apps()
        .installations(filter, paging.slice())
        .await?;
    Ok(paging.respond_counted(
        "installations",
        &models::installations(&cx, &page.items).await?,
        page.total,
    ))
}

async fn show_installation(
    cx: Context,
    SignedApp(app, _): SignedApp,
    Path(path): Path<InstallationPath>,
) -> Result {
    Ok(ok(&models::installations(
        &cx,
        &[path.find(&cx, &app).await?],
    )
    .await?
    .pop()))
}

async fn uninstall(
    cx: Context,
    SignedApp(app, _): SignedApp,
    Path(path): Path<InstallationPath>,
) -> Result {
    cx.state
        .forge
        .apps()
        .uninstall(path.find(&cx, &app).await?)
        .await?;
    Ok(no_content())
}

async fn suspend(
    cx: Context,
    SignedApp(app, _): SignedApp,
    method: Method,
    Path(path): Path<InstallationPath>,
) -> Result {
    cx.state
        .forge
        .apps()
        .suspend(path.find(&cx, &app).await?, method == Method::PUT)
        .await?;
    Ok(no_content())
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct TokenBody {
    repositories: Vec<String>,
    repository_ids: BTreeSet<RepositoryKey>,
    permissions: BTreeMap<String, String>,
}

impl TokenBody {
    /// Returns the named repositories. One that does not exist and one that is not installed get the same error.
    async fn keys(&self, cx: &Context, installation: &Installation) -> Result<Vec<RepositoryKey>> {
        let (apps, refusal) = (
            cx.state.forge.apps(),
            Error::unprocessable(
                "name at most 100 repositories, and only those of the installation",
            ),
        );
        let keys = match apps
            .find_repositories(installation.owner_id, &self.repositories)
            .await
        {
            Err(error) if error.field().is_some() => return Err(refusal),
            found => Vec::from_iter(&found? | &self.repository_ids),
        };
        let are_installed = keys.len() <= TOKEN_REPOSITORIES.limit as usize
            && apps
                .repositories(installation, Some(&keys), TOKEN_REPOSITORIES)
                .await?
                .items
                .len()
                == keys.len();
        are_installed.then_some(keys).ok_or(refusal)
    }
}

async fn create_token(
    mut cx: Context,
    SignedApp(app, key): SignedApp,
    Path(path): Path<InstallationPath>,
    extensions: http::Extensions,
    Body(body): Body<TokenBody>,
) -> Result {
    let installation = path.find(&cx, &app).await?;
    if installation.suspended.is_some() {
        return Err(Error::forbidden("This installation has been suspended"));
    }
    let address = Peer::of(&extensions).0.to_canonical();
    let list = cx
        .state
        .forge
        .allow_lists
        .get(installation.owner_id)
        .await?;
    if !list.admits(address) {
        return Err(Error::forbidden(Reason::Address(address).to_string()));
    }
    let permissions = match body.permissions.is_empty() {
        true => installation.permissions(),
        false => AppPermissions::parse(&body.permissions)?,
    };
    let keys = body.keys(&cx, &installation).await?;
    let chosen = (!keys.is_empty()).then(|| keys.iter().copied().collect());
    let (token, expires) = cx
        .state
        .forge
        .apps()
        .create_token((&app, &key), &installation, &permissions, chosen)
        .await?;
    let mut model = json!({
        "token": token.reveal(), "expires_at": Time::from(expires), "permissions": permissions.levels(),
        "repository_selection": selection(installation.all_repositories && keys.is_empty()),
    });
    if !keys.is_empty() {
        cx.viewer = Viewer::with_token(
            cx.state
                .forge
                .tokens
                .authenticate(&token)
                .await
                .map_err(|it| Error::forbidden(it.to_string()))?,
        );
        model["repositories"] = json!(describe(&cx, &keys).await?);
    }
    Ok(created(&model))
}

fn selection(is_all: bool) -> &'static str {
    if is_all { "all" } else { "selected" }
}

async fn describe(cx: &Context, keys: &[RepositoryKey]) -> Result<Vec<models::Repository>> {
    let mut rows = cx
        .state
        .forge
        .repositories
        .visible(&cx.viewer, keys)
        .await?;
    rows.sort_by_cached_key(|it| it.name.to_ascii_lowercase());
    models::Repository::load_all(cx, &rows).await
}

async fn own_installation(cx: &Context) -> Result<Installation> {
    let filter = InstallationFilter {
        id: Some(cx.user()?.id),
        ..InstallationFilter::default()
    };
    cx.state
        .forge
        .apps()
        .installation(filter)
        .await?
        .ok_or_else(|| Error::forbidden("this route takes only an installation's token"))
}

async fn list_repositories(cx: Context, paging: Paging) -> Result {
    let (installation, chosen) = (
        own_installation(&cx).await?,
        cx.user()?.chosen_repositories.as_deref(),
    );
    let page = cx
        .state
        .forge
        .apps()
        .repositories(&installation, chosen, paging.slice())
        .await?;
    let repositories = describe(&cx, &Vec::from_iter(page.items.iter().map(|it| it.0))).await?;
    let selection = selection(installation.all_repositories && chosen.is_none());
    let body = json!({ "total_count": page.total, "repository_selection": selection, "repositories": repositories });
    Ok(paging.respond(&body, page.total))
}

async fn revoke_token(cx: Context) -> Result {
    let installation = own_installation(&cx).await?;
    if let Some(Means::Token(token)) = cx.viewer.means() {
        cx.state
            .forge
            .apps()
            .revoke_token(&installation, token)
            .await?;
    }
    Ok(no_content())
}
