//! Runner groups of an organisation or of the site.

use axum::extract::Path;
use ci_dispatch::runners::{GroupSettings, RunnerFilter, RunnerGroup};
use ci_management::{Scope, ScopeSettings, check_repository_count};
use domain::tokens::{Category, Level};
use domain::{RepositoryKey, Slice};
use frontend_core::api::lookup::signed_in;
use github_core::models::Repository;
use github_core::{
    Body, Context, Error, Paging, Query, Result, Routes, Unsupported, Urls, created, no_content, ok,
};
use http::Method;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Administer, ORGANIZATION, runners};

/// The most runners that one request moves into a group, or out of it.
const MOVED_RUNNERS: u32 = 1000;

pub(super) fn routes(prefix: &str) -> Routes {
    let all = format!("{prefix}/runner-groups");
    let one = |rest: &str| format!("{all}/{{runner_group_id}}{rest}");
    let routes = Routes::new()
        .get(&all, list)
        .post(&all, create)
        .get(&one(""), show)
        .patch(&one(""), edit)
        .delete(&one(""), delete)
        .get(&one("/runners"), runners::list)
        .put(&one("/runners"), replace)
        .put(&one("/runners/{runner_id}"), move_runner)
        .delete(&one("/runners/{runner_id}"), move_runner);
    if prefix != ORGANIZATION {
        return routes;
    }
    routes
        .get(&one("/repositories"), repositories)
        .put(&one("/repositories"), replace)
        .put(&one("/repositories/{repository_id}"), select)
        .delete(&one("/repositories/{repository_id}"), select)
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Change {
    name: Option<String>,
    visibility: Option<Visibility>,
    selected_repository_ids: Option<Vec<RepositoryKey>>,
    runners: Option<Vec<i64>>,
    allows_public_repositories: Option<bool>,
    selected_organization_ids: Unsupported,
    restricted_to_workflows: Unsupported,
    selected_workflows: Unsupported,
}

#[derive(PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Visibility {
    All,
    Selected,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Filter {
    visible_to_repository: Unsupported,
    visible_to_organization: Unsupported,
}

fn model(settings: &ScopeSettings, group: &RunnerGroup) -> Value {
    let holder = match &settings.scope {
        Scope::Owner(it) => format!("/orgs/{}", it.owner.name),
        _ => "/enterprises/site".to_owned(),
    };
    let url = Urls::new(settings.base.clone())
        .api(format!("{holder}/actions/runner-groups/{}", group.id));
    let mut model = json!({
        "id": group.id, "name": group.name, "visibility": group.repositories.0.as_ref().map_or("all", |_| "selected"),
        "default": false, "inherited": false, "allows_public_repositories": true, "restricted_to_workflows": false,
        "selected_workflows": [], "runners_url": format!("{url}/runners"),
    });
    if group.repositories.is_some() && matches!(settings.scope, Scope::Owner(_)) {
        model["selected_repositories_url"] = format!("{url}/repositories").into();
    }
    model
}

async fn save(
    settings: &mut ScopeSettings,
    old: Option<RunnerGroup>,
    change: Change,
) -> Result<Value> {
    if change.allows_public_repositories == Some(false) {
        return Err(Error::invalid(
            "RunnerGroup",
            "allows_public_repositories",
            "choose the group's repositories instead",
        ));
    }
    let (chosen, given) = (
        old.as_ref().and_then(|it| it.repositories.0.clone()),
        change.selected_repository_ids,
    );
    check_repository_count(given.as_ref().map_or(0, Vec::len))?;
    let repositories = match change
        .visibility
        .map_or(chosen.is_some(), |it| it == Visibility::Selected)
    {
        true => Some(given.or(chosen).unwrap_or_default()),
        false if given.is_none_or(|it| it.is_empty()) => None,
        false => {
            return Err(Error::unprocessable(
                "chosen repositories need the visibility `selected`",
            ));
        }
    };
    let runners = change.runners.as_deref().unwrap_or_default();
    if runners.len() > MOVED_RUNNERS as usize {
        return Err(Error::unprocessable(format!(
            "name at most {MOVED_RUNNERS} runners"
        )));
    }
    for id in runners {
        settings.parameters.runner_id = id.to_string();
        settings.runner().await?;
    }
    let name = change
        .name
        .or(old.as_ref().map(|it| it.name.clone()))
        .unwrap_or_default();
    let group = settings
        .save_group(old.as_ref(), &GroupSettings { name, repositories })
        .await?;
    if change.runners.is_some() {
        set_runners(settings, &group, runners).await?;
    }
    Ok(model(settings, &group))
}

async fn set_runners(
    settings: &mut ScopeSettings,
    group: &RunnerGroup,
    runners: &[i64],
) -> Result<()> {
    let filter = RunnerFilter {
        group: Some(group.id),
        ..RunnerFilter::default()
    };
    let present = settings
        .runners
        .list(
            &filter,
            Slice {
                limit: MOVED_RUNNERS,
                offset: 0,
            },
        )
        .await?
        .items;
    let leaving = Vec::from_iter(
        present
            .iter()
            .map(|it| it.id.0)
            .filter(|id| !runners.contains(id)),
    );
    for id in leaving.iter().chain(runners) {
        settings.parameters.runner_id = id.to_string();
        settings
            .change_runner(
                None,
                Some(if runners.contains(id) { group.id.0 } else { 0 }),
            )
            .await?;
    }
    Ok(())
}

async fn list(Administer(settings): Administer, _: Query<Filter>, paging: Paging) -> Result {
    let page = settings
        .runners
        .groups(settings.runner_scope(), paging.slice())
        .await?;
    Ok(paging.respond_counted(
        "runner_groups",
        &Vec::from_iter(page.items.iter().map(|it| model(&settings, it))),
        page.total,
    ))
}

async fn create(Administer(mut settings): Administer, Body(change): Body<Change>) -> Result {
    Ok(created(&save(&mut settings, None, change).await?))
}

async fn show(Administer(settings): Administer) -> Result {
    Ok(ok(&model(&settings, &settings.group().await?)))
}

async fn edit(Administer(mut settings): Administer, Body(change): Body<Change>) -> Result {
    let old = settings.group().await?;
    Ok(ok(&save(&mut settings, Some(old), change).await?))
}

async fn replace(settings: Administer, change: Body<Change>) -> Result {
    edit(settings, change).await.map(|_| no_content())
}

async fn delete(Administer(settings): Administer) -> Result {
    settings.delete_group().await?;
    Ok(no_content())
}

async fn move_runner(Administer(settings): Administer, method: Method) -> Result {
    let group = settings.group().await?.id;
    if method == Method::PUT {
        settings.change_runner(None, Some(group.0)).await?;
    } else if settings.runner().await?.group_id == Some(group) {
        settings.change_runner(None, Some(0)).await?;
    }
    Ok(no_content())
}

async fn repositories(Administer(settings): Administer, cx: Context, paging: Paging) -> Result {
    signed_in(&cx.viewer, Level::Read, Category::Repository)?;
    let (keys, total) = paging.cut(settings.group().await?.repositories.0.unwrap_or_default());
    let rows = cx
        .state
        .forge
        .repositories
        .visible(&cx.viewer, &keys)
        .await?;
    Ok(paging.respond_counted(
        "repositories",
        &Repository::load_all(&cx, &rows).await?,
        total,
    ))
}

async fn select(
    Administer(mut settings): Administer,
    method: Method,
    Path((_, _, key)): Path<(String, String, RepositoryKey)>,
) -> Result {
    let old = settings.group().await?;
    let mut keys = old
        .repositories
        .0
        .clone()
        .ok_or_else(|| Error::unprocessable("the group is open to all repositories"))?;
    keys.retain(|it| *it != key);
    keys.extend((method == Method::PUT).then_some(key));
    save(
        &mut settings,
        Some(old),
        Change {
            selected_repository_ids: Some(keys),
            ..Change::default()
        },
    )
    .await?;
    Ok(no_content())
}
