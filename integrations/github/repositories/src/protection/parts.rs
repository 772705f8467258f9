//! The routes below a branch's protection, each for one part of it.

use std::collections::BTreeSet;
use std::collections::HashMap;

use axum::Extension;
use axum::extract::Request;
use axum::http::Method;
use frontend_core::api::json;
use frontend_core::limits::JSON_BYTES;
use github_core::{Body, Error, Result, Routes, no_content, ok};
use review_protection::{Allowlist, BranchSettings};

use super::input::{Checks, Reviews, remove_checks, remove_reviews, restrict, set_contexts};
use super::model::{ADMINS, CHECKS, RESTRICTIONS, REVIEWS, SIGNATURES, contexts, restriction};
use super::{PATH, Protected, Rule};
use crate::request::missing;

const CONTEXTS: &str = "required_status_checks/contexts";
const USERS: &str = "restrictions/users";
const TEAMS: &str = "restrictions/teams";
const APPS: &str = "restrictions/apps";

/// The path of a route below the protection, which is also that of its part in the model.
#[derive(Clone, Copy)]
struct Part(&'static str);

pub(super) fn routes() -> Routes {
    let mut all = Routes::new();
    for name in [
        ADMINS,
        SIGNATURES,
        CHECKS,
        CONTEXTS,
        REVIEWS,
        RESTRICTIONS,
        USERS,
        TEAMS,
        APPS,
    ] {
        let path = &format!("{PATH}/{name}");
        let routes = Routes::new().get(path, show);
        let routes = match name {
            ADMINS | SIGNATURES => routes.post(path, enable).delete(path, remove),
            CHECKS => routes.patch(path, edit_checks).delete(path, remove),
            REVIEWS => routes.patch(path, edit_reviews).delete(path, remove),
            RESTRICTIONS => routes.delete(path, remove),
            CONTEXTS => routes
                .post(path, edit_contexts)
                .put(path, edit_contexts)
                .delete(path, edit_contexts),
            _ => routes
                .post(path, edit_people)
                .put(path, edit_people)
                .delete(path, edit_people),
        };
        all = all.merge(routes.with(Part(name)));
    }
    all
}

fn not_enabled(name: &str) -> Error {
    missing(match name {
        CHECKS | CONTEXTS => "Required status checks not enabled",
        REVIEWS => "Required pull request reviews not enabled",
        _ => "Push restrictions not enabled",
    })
}

async fn respond(rule: &Rule, name: &str) -> Result {
    let model = rule.model().await?;
    model
        .pointer(&format!("/{name}"))
        .map(ok)
        .ok_or_else(|| not_enabled(name))
}

async fn show(Protected(rule): Protected, Extension(Part(name)): Extension<Part>) -> Result {
    respond(&rule, name).await
}

fn switch<'a>(settings: &'a mut BranchSettings, name: &str) -> &'a mut bool {
    match name {
        ADMINS => &mut settings.block_admin_merge_override,
        _ => &mut settings.require_signed_commits,
    }
}

async fn enable(Protected(mut rule): Protected, Extension(Part(name)): Extension<Part>) -> Result {
    *switch(&mut rule.editor.settings, name) = true;
    rule.editor.save().await?;
    respond(&rule, name).await
}

async fn remove(Protected(mut rule): Protected, Extension(Part(name)): Extension<Part>) -> Result {
    let settings = &mut rule.editor.settings;
    match name {
        CHECKS => remove_checks(settings),
        REVIEWS => remove_reviews(settings),
        RESTRICTIONS => restrict(settings, None),
        _ => *switch(settings, name) = false,
    }
    rule.editor.save().await?;
    Ok(no_content())
}

async fn edit_checks(Protected(mut rule): Protected, Body(body): Body<Checks>) -> Result {
    body.apply(&mut rule.editor.settings)?;
    rule.editor.save().await?;
    Ok(ok(&rule.checks()))
}

async fn edit_reviews(Protected(mut rule): Protected, Body(body): Body<Reviews>) -> Result {
    body.apply(&mut rule.editor).await?;
    rule.editor.save().await?;
    respond(&rule, REVIEWS).await
}

/// Reads a list of names, which clients send bare or under the last segment of the route's name.
async fn read_names(rule: &Rule, name: &str, request: Request) -> Result<Vec<String>> {
    let body = json::read(request, &rule.cx.state, JSON_BYTES).await?;
    if let Ok(names) = serde_json::from_slice(&body) {
        return Ok(names);
    }
    let field = name.rsplit('/').next().unwrap_or_default();
    let mut fields: HashMap<String, Vec<String>> =
        serde_json::from_slice(&body).unwrap_or_default();
    fields
        .remove(field)
        .ok_or_else(|| Error::missing_field("ProtectedBranch", field))
}

/// Adds to a list for POST, removes from it for DELETE, and otherwise replaces it.
fn combine<T: PartialEq, L: IntoIterator<Item = T> + FromIterator<T>>(
    method: &Method,
    present: L,
    named: L,
) -> L {
    match *method {
        Method::POST => present.into_iter().chain(named).collect(),
        Method::DELETE => {
            let named = Vec::from_iter(named);
            present
                .into_iter()
                .filter(|item| !named.contains(item))
                .collect()
        }
        _ => named,
    }
}

async fn edit_contexts(Protected(mut rule): Protected, method: Method, request: Request) -> Result {
    let named = read_names(&rule, CONTEXTS, request).await?;
    let names = combine(&method, contexts(&rule.editor.settings), named);
    set_contexts(&mut rule.editor.settings, names);
    rule.editor.save().await?;
    Ok(ok(&contexts(&rule.combined())))
}

async fn edit_people(
    Protected(mut rule): Protected,
    Extension(Part(name)): Extension<Part>,
    method: Method,
    request: Request,
) -> Result {
    let names = read_names(&rule, name, request).await?;
    let names = Some(if name == APPS {
        rule.editor.app_logins(&names).await?
    } else {
        names
    });
    let present = restriction(&rule.editor.settings).ok_or_else(|| not_enabled(name))?;
    let (users, teams) = if name != TEAMS {
        (names, None)
    } else {
        (None, names)
    };
    let named = rule.editor.resolve(present, users, teams).await?;
    let apps = rule.editor.app_accounts().await?;
    // A rule that was made elsewhere may have different lists for pushes and merges.
    let settings = &mut rule.editor.settings;
    for Allowlist { users, teams, .. } in [&mut settings.pushers, &mut settings.mergers] {
        match name {
            USERS | APPS => {
                // Apps are listed as their accounts, and each route leaves the other kind alone.
                let (own, other): (BTreeSet<_>, BTreeSet<_>) = users
                    .iter()
                    .partition(|id| apps.contains(id) == (name == APPS));
                *users = &other | &combine(&method, own, named.users.clone());
            }
            _ => *teams = combine(&method, teams.clone(), named.teams.clone()),
        }
    }
    rule.editor.save().await?;
    respond(&rule, name).await
}
