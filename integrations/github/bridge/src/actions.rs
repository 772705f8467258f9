//! The permissions of Actions at a repository, an organisation and the site.

use axum::extract::FromRequestParts;
use domain::Unit;
use frontend_core::permission::{Administer, Repo};
use github_core::{Error, Result, Routes, no_content, ok};
use serde_json::{Value, json};

use crate::call::{Call, items};
use crate::{ENTERPRISE, ORGANIZATION, REPOSITORY};

/// The patterns that `github_owned_allowed` stands for.
const GITHUB_OWNED: [&str; 2] = ["actions/*", "github/*"];

pub(crate) fn routes() -> Routes {
    let path = |holder: &str, rest: &str| format!("{holder}/actions/permissions{rest}");
    let mut routes = Routes::new()
        .get(&path(REPOSITORY, "/access"), access)
        .put(&path(REPOSITORY, "/access"), access);
    for holder in [REPOSITORY, ORGANIZATION, ENTERPRISE] {
        let (all, chosen, token) = (
            path(holder, ""),
            path(holder, "/selected-actions"),
            path(holder, "/workflow"),
        );
        routes = routes
            .get(&all, show)
            .put(&all, set)
            .get(&chosen, selected)
            .put(&chosen, selected);
        if holder != ENTERPRISE {
            routes = routes.get(&token, workflow).put(&token, workflow);
        }
    }
    routes
}

async fn own_rules(call: &Call) -> Result<Value> {
    Ok(call.get("^/actions/rules").await?["own"]["actions"].take())
}

/// Returns the list that allows only the owner's own actions. The site has none.
fn local_only(call: &Call) -> Option<Value> {
    call.parameter("org")
        .or(call.parameter("owner"))
        .map(|it| json!([format!("{}/*", it.to_lowercase())]))
}

/// Returns the field that says where Actions run, and its value.
async fn switch(call: &Call) -> Result<(&'static str, Value)> {
    if call.parameter("repo").is_none() {
        call.administer().await?;
        return Ok((
            call.parameter("org")
                .map_or("enabled_organizations", |_| "enabled_repositories"),
            json!("all"),
        ));
    }
    let repo =
        Repo::<Administer>::from_request_parts(&mut call.api.parts.clone(), &call.cx.state).await?;
    Ok(("enabled", repo.has_unit(Unit::Actions).into()))
}

async fn show(call: Call) -> Result {
    let (field, value) = switch(&call).await?;
    let mut model = json!({ field: value });
    if value != false {
        model["allowed_actions"] = json!(match own_rules(&call).await?["allowed"].take() {
            Value::Null => "all",
            list if Some(&list) == local_only(&call).as_ref() => "local_only",
            _ => "selected",
        });
        model["selected_actions_url"] = call
            .cx
            .urls
            .api(format!("{}/selected-actions", call.api.parts.uri.path()))
            .into();
    }
    Ok(ok(&model))
}

async fn set(call: Call) -> Result {
    let (field, was) = switch(&call).await?;
    let enabled = call
        .choice(
            field,
            if was.is_boolean() {
                "true false"
            } else {
                "all"
            },
        )?
        .ok_or_else(|| Error::missing_field("Permissions", field))?;
    let kind = call.choice(
        "allowed_actions",
        local_only(&call).map_or("all selected", |_| "all local_only selected"),
    )?;
    if was == (enabled == "false") {
        call.send("PATCH ~", json!({ "has_actions": enabled == "true" }))
            .await?;
    }
    let Some(kind) = kind.filter(|_| enabled != "false") else {
        return Ok(no_content());
    };
    let mut rules = own_rules(&call).await?;
    rules["allowed"] = match kind {
        "all" => Value::Null,
        "local_only" => local_only(&call).into(),
        _ if Some(&rules["allowed"]) == local_only(&call).as_ref() => json!([]),
        _ => items(&rules["allowed"]).into(),
    };
    call.apply("PUT ^/actions/rules/actions", rules).await
}

async fn selected(call: Call) -> Result {
    call.administer().await?;
    let mut rules = own_rules(&call).await?;
    let mut patterns = rules["allowed"]
        .as_array()
        .cloned()
        .unwrap_or_else(|| vec![json!("*"), json!("docker://*")]);
    let has_github = patterns.starts_with(&GITHUB_OWNED.map(Value::from));
    patterns.drain(..if has_github { GITHUB_OWNED.len() } else { 0 });
    if !call.is("PUT") {
        return Ok(ok(
            &json!({ "github_owned_allowed": has_github, "verified_allowed": false, "patterns_allowed": patterns }),
        ));
    }
    call.refuse("verified_allowed")?;
    let has_github = call
        .choice("github_owned_allowed", "true false")?
        .map_or(has_github, |it| it == "true");
    match &call.body["patterns_allowed"] {
        Value::Array(given) => patterns.clone_from(given),
        Value::Null => patterns.retain(|_| rules["allowed"].is_array()),
        _ => {
            return Err(Error::invalid(
                "Permissions",
                "patterns_allowed",
                "send a list of patterns",
            ));
        }
    }
    rules["allowed"] = GITHUB_OWNED
        .map(Value::from)
        .into_iter()
        .filter(|_| has_github)
        .chain(patterns)
        .collect();
    call.apply("PUT ^/actions/rules/actions", rules).await
}

/// Returns whether an option holds, after setting it if `new` is given.
async fn option(call: &Call, name: &str, new: Option<bool>) -> Result<bool> {
    let mut policy = call.get("^/actions/policy").await?;
    if let Some(new) = new {
        policy["options"][name] = new.into();
        call.send("PUT ^/actions/policy/options", policy["options"].clone())
            .await?;
    }
    Ok(policy["options"][name]
        .as_bool()
        .or(policy["inherited_options"][name].as_bool())
        .unwrap_or_default())
}

async fn workflow(call: Call) -> Result {
    const FIELD: &str = "default_workflow_permissions";
    call.administer().await?;
    if call.is("PUT") {
        call.refuse("can_approve_pull_request_reviews")?;
        return option(
            &call,
            "token_can_write",
            call.choice(FIELD, "read write")?.map(|it| it == "write"),
        )
        .await
        .map(|_| no_content());
    }
    let level = if option(&call, "token_can_write", None).await? {
        "write"
    } else {
        "read"
    };
    Ok(ok(
        &json!({ FIELD: level, "can_approve_pull_request_reviews": false }),
    ))
}

async fn access(repo: Repo<Administer>, call: Call) -> Result {
    let (shared, choices) = if repo.owner.is_organization {
        ("organization", "none organization")
    } else {
        ("user", "none user")
    };
    if call.is("PUT") {
        return option(
            &call,
            "is_shared",
            call.choice("access_level", choices)?.map(|it| it == shared),
        )
        .await
        .map(|_| no_content());
    }
    let level = if option(&call, "is_shared", None).await? {
        shared
    } else {
        "none"
    };
    Ok(ok(&json!({ "access_level": level })))
}
