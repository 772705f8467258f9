//! Rulesets, and the protection of tags.

use axum::Extension;
use frontend_core::permission::{AnyUnit, Org, Owners, Read, Repo};
use github_core::{Error, Result, Routes, created, ok};
use github_models::rules::{SITE, rules, ruleset, site_ruleset};
use review_protection::{Protection, RuleId, RuleSummary, RulesetEditor, RulesetSource};
use serde_json::{Value, json};

use crate::call::{Call, items, pick, text};

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/enterprises/{enterprise}/rulesets", of_site)
        .get("/enterprises/{enterprise}/rulesets/{ruleset_id}", of_site)
        .post("/enterprises/{enterprise}/rulesets", change)
        .put("/enterprises/{enterprise}/rulesets/{ruleset_id}", change)
        .delete("/enterprises/{enterprise}/rulesets/{ruleset_id}", change)
        .get("/orgs/{org}/rulesets", of_organization)
        .get("/orgs/{org}/rulesets/{ruleset_id}", of_organization)
        .post("/orgs/{org}/rulesets", change)
        .put("/orgs/{org}/rulesets/{ruleset_id}", change)
        .delete("/orgs/{org}/rulesets/{ruleset_id}", change)
        .post("/repos/{owner}/{repo}/rulesets", change)
        .put("/repos/{owner}/{repo}/rulesets/{ruleset_id}", change)
        .delete("/repos/{owner}/{repo}/rulesets/{ruleset_id}", change)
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

fn respond(call: &Call, mut all: Vec<Value>) -> Result {
    let Some(id) = call.parameter("ruleset_id") else {
        all.retain(|it| {
            call.query("targets")
                .is_none_or(|list| list.contains(&text(&it["target"])))
        });
        let (page, total) = call.paging.cut(all);
        return Ok(call.paging.respond(&page, total));
    };
    Ok(ok(all
        .iter()
        .find(|it| text(&it["id"]) == id)
        .ok_or_else(Error::not_found)?))
}

async fn change(editor: RulesetEditor, call: Call) -> Result {
    let id = call
        .parameter("ruleset_id")
        .map(|it| it.parse().map(RuleId).map_err(|_| Error::not_found()))
        .transpose()?;
    if let Some(id) = id.filter(|_| call.is("DELETE")) {
        editor.delete(id).await?;
        return Ok(github_core::no_content());
    }
    let saved = editor.save(id, &call.body).await?;
    let holder = call
        .parameter("enterprise")
        .map_or("^", |_| crate::ENTERPRISE);
    let model = call
        .get_own(&format!("{holder}/rulesets/{}", saved.id))
        .await?;
    Ok(if id.is_some() {
        ok(&model)
    } else {
        created(&model)
    })
}

async fn of_site(protection: Extension<Protection>, call: Call) -> Result {
    call.administer().await?;
    let all = protection.site_rulesets().await?;
    respond(&call, all.iter().map(|it| site_ruleset(it, None)).collect())
}

async fn of_organization(
    org: Org<Owners>,
    protection: Extension<Protection>,
    call: Call,
) -> Result {
    let all = protection.organization_rules(org.owner.id).await?;
    respond(
        &call,
        all.iter().map(|it| ruleset(it, &org.owner, None)).collect(),
    )
}

/// Only those who may change a ruleset see its bypass list and the other repositories that it selects.
async fn of_repository(
    repo: Repo<Read, AnyUnit>,
    protection: Extension<Protection>,
    call: Call,
) -> Result {
    let administers = call.administer().await.is_ok();
    if !administers {
        Error::require(domain::permissions::authorize(
            &call.cx.viewer,
            domain::Action::Read,
            Some(&repo),
        ))?;
    }
    let mut all = Vec::from_iter(
        protection
            .rulesets(&repo)
            .await?
            .iter()
            .map(|it| ruleset(it, &repo.owner, Some(&repo))),
    );
    let changeable = if administers { all.len() } else { 0 };
    if call.query("includes_parents") != Some("false") {
        all.extend(
            protection
                .inherited_rules(&repo)
                .await?
                .iter()
                .map(|it| match it.is_of_site {
                    true => site_ruleset(it, Some(repo.key)),
                    false => ruleset(it, &repo.owner, None),
                }),
        );
    }
    for model in all
        .iter_mut()
        .skip(changeable)
        .filter_map(Value::as_object_mut)
    {
        model.remove("bypass_actors");
        model["conditions"] = pick(&model["conditions"], "ref_name");
    }
    respond(&call, all)
}

async fn of_branch(repo: Repo<Read>, protection: Extension<Protection>, call: Call) -> Result {
    let mut all = Vec::new();
    for rule in protection
        .branch_rules(&repo, call.parameter("branch").unwrap_or_default())
        .await?
        .iter()
        .filter(|it| it.is_inherited() || it.is_ruleset())
    {
        let (kind, source) = match rule.ruleset.source {
            RulesetSource::Site => ("Enterprise", SITE.to_owned()),
            RulesetSource::Organization(_) => ("Organization", repo.owner.name.clone()),
            RulesetSource::Repository(_) => ("Repository", repo.full_name()),
        };
        for mut it in rules(&RuleSummary::of(&rule.ruleset)) {
            (
                it["ruleset_source_type"],
                it["ruleset_source"],
                it["ruleset_id"],
            ) = (json!(kind), json!(source), json!(rule.id));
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
