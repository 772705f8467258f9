//! An organisation's rules as rulesets, and the protection of tags.

use axum::Extension;
use domain::accounts::Owner;
use frontend_core::permission::{Org, Owners, Read, Repo};
use github_core::{Error, Result, Routes, created, ok};
use github_models::rules::{rules, ruleset};
use review_protection::{Protection, RuleSummary};
use serde_json::{Value, json};

use crate::call::{Call, items, pick};

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/orgs/{org}/rulesets", of_organization)
        .get("/orgs/{org}/rulesets/{ruleset_id}", of_organization)
        .delete("/orgs/{org}/rulesets/{ruleset_id}", of_organization)
        .get("/repos/{owner}/{repo}/rulesets", of_repository)
        .get("/repos/{owner}/{repo}/rulesets/{ruleset_id}", of_repository)
        .get("/repos/{owner}/{repo}/rules/branches/{*branch}", of_branch)
        .get("/repos/{owner}/{repo}/tags/protection", tags)
        .post("/repos/{owner}/{repo}/tags/protection", protect_tags)
        .delete(
            "/repos/{owner}/{repo}/tags/protection/{tag_protection_id}",
            async |call: Call| {
                call.apply("DELETE ~/tag_protections/{tag_protection_id}", Value::Null)
                    .await
            },
        )
}

async fn respond(call: &Call, mut all: Vec<RuleSummary>, organization: &Owner) -> Result {
    let target = |it: &RuleSummary| it.branch.as_ref().map_or("tag", |_| "branch");
    let Some(id) = call.parameter("ruleset_id") else {
        all.retain(|it| {
            call.query("targets")
                .is_none_or(|list| list.contains(target(it)))
        });
        let (page, total) = call.paging.cut(all);
        return Ok(call.paging.respond(
            &Value::from_iter(page.iter().map(|it| ruleset(it, organization))),
            total,
        ));
    };
    let rule = all
        .iter()
        .find(|it| it.id.to_string() == id)
        .ok_or_else(Error::not_found)?;
    match call.is("DELETE") {
        true => {
            call.apply(
                &format!("DELETE @/{}_protections/{}", target(rule), rule.id),
                Value::Null,
            )
            .await
        }
        false => Ok(ok(&ruleset(rule, organization))),
    }
}

async fn of_organization(
    org: Org<Owners>,
    protection: Extension<Protection>,
    call: Call,
) -> Result {
    respond(
        &call,
        protection.organization_rules(org.owner.id).await?,
        &org.owner,
    )
    .await
}

async fn of_repository(repo: Repo<Read>, protection: Extension<Protection>, call: Call) -> Result {
    let all = match call.query("includes_parents") {
        Some("false") => Vec::new(),
        _ => protection.inherited_rules(&repo).await?,
    };
    respond(&call, all, &repo.owner).await
}

async fn of_branch(repo: Repo<Read>, protection: Extension<Protection>, call: Call) -> Result {
    let mut all = Vec::new();
    for rule in protection
        .branch_rules(&repo, call.parameter("branch").unwrap_or_default())
        .await?
        .iter()
        .filter(|it| it.is_of_organization())
    {
        for mut it in rules(Some(&rule.settings)) {
            (
                it["ruleset_source_type"],
                it["ruleset_source"],
                it["ruleset_id"],
            ) = (
                json!("Organization"),
                json!(repo.owner.name),
                json!(rule.id),
            );
            all.push(it);
        }
    }
    let (page, total) = call.paging.cut(all);
    Ok(call.paging.respond(&page, total))
}

fn tag_rule(rule: &Value) -> Value {
    let mut model = pick(rule, "id pattern=name_pattern created_at updated_at");
    model["enabled"] = true.into();
    model
}

async fn tags(call: Call) -> Result {
    Ok(ok(&Value::from_iter(
        items(&call.get("~/tag_protections").await?)
            .iter()
            .map(tag_rule),
    )))
}

/// Creates a rule whose list starts with the caller.
async fn protect_tags(call: Call) -> Result {
    let rule = json!({ "name_pattern": call.body["pattern"], "whitelist_usernames": [call.cx.user()?.name] });
    Ok(created(&tag_rule(
        &call.send("POST ~/tag_protections", rule).await?,
    )))
}
