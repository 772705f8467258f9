//! Packages and their versions. A version of an image is a manifest, with its tags.

use std::collections::HashMap;
use std::sync::Arc;

use axum::Extension;
use domain::accounts::Owner;
use frontend_core::permission::{Read, Write};
use github_core::models::{Repository, SimpleUser};
use github_core::{Error, Result, Routes, Time, encode_segment, ok};
use platform_db::{SqlBuilder, sql};
use registry_core::pages::{package_path, version_path};
use registry_core::query::select_versions;
use registry_core::{Package, PackageFilter, PackageKey, Registry, Version, Visibility};
use runtime::Timestamp;
use serde_json::{Value, json};

use crate::call::Call;

type Store = Extension<Arc<Registry>>;

pub(crate) fn routes() -> Routes {
    let mut routes = Routes::new();
    for owner in ["/user", "/users/{username}", "/orgs/{org}"] {
        let package = format!("{owner}/packages/{{package_type}}/{{package_name}}");
        let version = format!("{package}/versions/{{package_version_id}}");
        routes = routes
            .get(&format!("{owner}/packages"), list)
            .get(&package, show)
            .delete(&package, delete)
            .post(&format!("{package}/restore"), restore)
            .get(&format!("{package}/versions"), versions)
            .get(&version, versions)
            .delete(&version, change_version)
            .post(&format!("{version}/restore"), change_version);
    }
    routes
}

fn key(call: &Call) -> Result<PackageKey> {
    let owner = match call.parameter("org").or(call.parameter("username")) {
        Some(name) => name,
        None => &call.cx.user()?.name,
    };
    let kind = call
        .parameter("package_type")
        .or(call.query("package_type"))
        .unwrap_or_default()
        .to_ascii_lowercase();
    Ok(PackageKey {
        owner: owner.to_owned(),
        package_type: kind.replace("docker", "container"),
        name: call
            .parameter("package_name")
            .unwrap_or_default()
            .to_owned(),
    })
}

/// Returns the package's path below `/api/v1/packages`.
fn own_path(call: &Call) -> Result<String> {
    let key = key(call)?;
    Ok([key.owner, key.package_type, key.name]
        .map(|it| encode_segment(&it))
        .join("/"))
}

fn url(call: &Call, owner: &Owner, package: &Package) -> String {
    let kind = if owner.is_organization {
        "orgs"
    } else {
        "users"
    };
    call.cx.urls.api(format!(
        "/{kind}/{}/packages/{}/{}",
        owner.name,
        package.package_type,
        encode_segment(&package.name)
    ))
}

async fn describe(call: &Call, owner: &Owner, packages: &[Package]) -> Result<Vec<Value>> {
    let select = "SELECT p.id, p.created, (SELECT count(*) FROM registry_versions v WHERE v.package_id = p.id \
         AND v.target_id = v.id AND v.deletion IS NULL) AS versions FROM registry_packages p";
    let query = SqlBuilder::new(sql!(select))
        .push_in("WHERE p.id", packages.iter().map(|it| it.id))
        .build();
    let (cx, rows) = (
        &call.cx,
        call.cx
            .state
            .forge
            .db
            .fetch_all::<(i64, Timestamp, u64)>(query)
            .await?,
    );
    let repositories = Repository::by_keys(
        cx,
        packages
            .iter()
            .filter_map(|it| it.granting_repository)
            .collect(),
    )
    .await?;
    let describe = |it: &Package| {
        let &(id, created, count) = rows.iter().find(|row| row.0 == it.id.0)?;
        let repository = it
            .granting_repository
            .and_then(|key| repositories.get(&key));
        let repository = repository.filter(|it| {
            domain::permissions::authorize_unit(&cx.viewer, domain::Action::Read, None, Some(&it.0))
                == domain::Access::Granted
        });
        Some(json!({
            "id": id, "name": it.name, "package_type": it.package_type, "url": url(call, owner, it), "html_url": cx.urls.html(package_path(owner, it)),
            "version_count": count, "visibility": if it.visibility == Visibility::Public { "public" } else { "private" },
            "owner": SimpleUser::new(owner, &cx.urls), "repository": repository.map(|it| &it.1),
            "created_at": Time::from(created), "updated_at": Time::from(it.updated),
        }))
    };
    Ok(packages.iter().filter_map(describe).collect())
}

async fn list(registry: Store, call: Call) -> Result {
    let PackageKey {
        owner,
        package_type,
        ..
    } = key(&call)?;
    let access = registry.open_owner::<Read>(&call.cx.viewer, &owner).await?;
    call.refuse("visibility")?;
    let page = registry
        .packages(
            &access,
            &PackageFilter {
                package_type,
                q: String::new(),
            },
            call.paging.slice(),
        )
        .await?;
    Ok(call.paging.respond(
        &describe(&call, access.owner(), &page.items).await?,
        page.total,
    ))
}

async fn show(registry: Store, call: Call) -> Result {
    let access = registry.open::<Read>(&call.cx.viewer, key(&call)?).await?;
    Ok(ok(&describe(
        &call,
        access.owner(),
        std::slice::from_ref(access.package()?),
    )
    .await?
    .pop()))
}

async fn delete(call: Call) -> Result {
    call.apply(
        &format!("DELETE /packages/{}", own_path(&call)?),
        Value::Null,
    )
    .await
}

async fn restore(registry: Store, call: Call) -> Result {
    let key = key(&call)?;
    let access = registry
        .open_owner::<Write>(&call.cx.viewer, &key.owner)
        .await?;
    let select = "SELECT id FROM registry_packages WHERE owner_id = $1 AND type = $2 AND name_key = $3 AND tombstone <> 0 ORDER BY deleted DESC LIMIT 1";
    let query = sql!(
        select,
        access.owner().id,
        registry_core::search_text(&key.package_type),
        registry_core::search_text(&key.name).to_lowercase()
    );
    let id: i64 = registry
        .db
        .fetch_optional(query)
        .await?
        .ok_or_else(Error::not_found)?;
    call.apply(
        &format!(
            "POST /packages/{}/-/deleted/{id}/restore",
            access.owner().name
        ),
        Value::Null,
    )
    .await
}

/// Reads the version that the path names, or else a page of them.
async fn load_versions(
    call: &Call,
    package: &Package,
    are_deleted: bool,
) -> Result<domain::Page<Version>> {
    let mut query = SqlBuilder::new(select_versions());
    query.push(sql!(
        format!(
            "WHERE v.package_id = $1 AND v.target_id = v.id AND v.deletion IS {} NULL",
            if are_deleted { "NOT" } else { "" }
        ),
        package.id
    ));
    if let Some(id) = call.parameter("package_version_id") {
        query.push(sql!(
            "AND v.id = $1",
            id.parse::<i64>().map_err(|_| Error::not_found())?
        ));
    }
    Ok(call
        .cx
        .state
        .forge
        .db
        .fetch_page(
            query
                .push(sql!("ORDER BY v.created DESC, v.id DESC"))
                .build(),
            call.paging.slice(),
        )
        .await?)
}

async fn versions(registry: Store, call: Call) -> Result {
    let (access, are_deleted) = (
        registry.open::<Read>(&call.cx.viewer, key(&call)?).await?,
        call.query("state") == Some("deleted"),
    );
    match are_deleted {
        true => drop(registry.open::<Write>(&call.cx.viewer, key(&call)?).await?),
        false => call.refuse("state=active")?,
    }
    let (owner, package, urls) = (access.owner(), access.package()?, &call.cx.urls);
    let (page, mut tags) = (
        load_versions(&call, package, are_deleted).await?,
        HashMap::<i64, Vec<String>>::new(),
    );
    let select = sql!(
        "SELECT target_id, version FROM registry_versions WHERE package_id = $1 AND target_id <> id AND deletion IS NULL",
        package.id
    );
    for (target, name) in registry
        .db
        .fetch_all(
            SqlBuilder::new(select)
                .push_in("AND target_id", page.items.iter().map(|it| it.id))
                .build(),
        )
        .await?
    {
        tags.entry(target).or_default().push(name);
    }
    let mut models = Vec::from_iter(page.items.iter().map(|it| {
        let mut metadata = json!({ "package_type": package.package_type });
        if package.package_type == "container" {
            metadata["container"] = json!({ "tags": tags.remove(&it.id.0).unwrap_or_default() });
        }
        json!({
            "id": it.id.0, "name": it.name, "url": format!("{}/versions/{}", url(&call, owner, package), it.id), "metadata": metadata,
            "package_html_url": urls.html(package_path(owner, package)), "html_url": urls.html(version_path(owner, package, &it.name)),
            "created_at": Time::from(it.created), "updated_at": Time::from(it.created),
        })
    }));
    Ok(match call.parameter("package_version_id") {
        Some(_) => ok(&models.pop().ok_or_else(Error::not_found)?),
        None => call.paging.respond(&models, page.total),
    })
}

async fn change_version(registry: Store, call: Call) -> Result {
    let access = registry.open::<Write>(&call.cx.viewer, key(&call)?).await?;
    let version = load_versions(&call, access.package()?, call.is("POST"))
        .await?
        .items
        .pop()
        .ok_or_else(Error::not_found)?;
    let (package, name) = (own_path(&call)?, encode_segment(&version.name));
    let line = if call.is("POST") {
        format!("POST /packages/{package}/-/deleted/{name}/restore")
    } else {
        format!("DELETE /packages/{package}/{name}")
    };
    call.apply(&line, Value::Null).await
}
