//! The mutations whose input needs more translation than the directive `@rest` offers.

use github_core::encode_segment;
use serde_json::{Value as Json, json};
use tracker_core::Reviewer;

use super::payload;
use crate::calls::items;
use crate::context::Context;
use crate::engine::{Error, Field, Input, Record, Result, Value, reference, request_body};
use crate::nodes::not_found;
use crate::objects::{PullNode, TeamNode};

/// Returns the REST path of an id that has one of some prefixes.
async fn path(cx: &Context, id: &str, prefixes: &[&str]) -> Result<String> {
    match prefixes.iter().any(|it| id.starts_with(it)) {
        true => cx.path_of(id).await,
        false => Err(not_found(id)),
    }
}

#[boxed::future]
pub(super) async fn run(field: &Field<'_>) -> Result<Record> {
    let (cx, input) = (field.cx, field.args.get("input"));
    let (method, target, body) = match field.name {
        "createRepositoryRuleset" => (
            "POST",
            path(cx, input.text("sourceId"), &["R_", "O_"]).await? + "/rulesets",
            ruleset(input),
        ),
        "updateRepositoryRuleset" => (
            "PUT",
            path(cx, input.text("repositoryRulesetId"), &["RRS_"]).await?,
            ruleset(input),
        ),
        "deleteRepositoryRuleset" => (
            "DELETE",
            path(cx, input.text("repositoryRulesetId"), &["RRS_"]).await?,
            Json::Null,
        ),
        "deletePackageVersion" => (
            "DELETE",
            path(cx, input.text("packageVersionId"), &["PV_"]).await?,
            Json::Null,
        ),
        "updateSubscription" => return subscribe(cx, input).await,
        "updateTeamsRepository" => return grant(cx, input).await,
        "requestReviewsByLogin" => return request_reviews(cx, input).await,
        name if name.contains("ProjectV2") => return crate::projects::mutations::run(field).await,
        _ => return Err(field.unknown()),
    };
    let reply = cx.call(&format!("{method} {target}"), &body).await?;
    Ok(payload("success", true).with("ruleset", reply.body["node_id"].as_str().map(reference)))
}

fn ruleset(input: Input<'_>) -> Json {
    let mut body = request_body(input.0, "CreateRepositoryRulesetInput");
    for rule in body["rules"].as_array_mut().into_iter().flatten() {
        if let Some(parameters) = rule
            .get("parameters")
            .and_then(|it| it.get(rule["type"].as_str()?))
        {
            rule["parameters"] = parameters.clone();
        }
    }
    for it in body["bypass_actors"].as_array_mut().into_iter().flatten() {
        let given = it.take();
        let (kind, id) = match &given["repository_role_database_id"] {
            _ if given["organization_admin"] == true => (json!("OrganizationAdmin"), &Json::Null),
            _ if given["deploy_key"] == true => (json!("DeployKey"), &Json::Null),
            Json::Null => (given["actor_id"]["type"].clone(), &given["actor_id"]["id"]),
            role => (json!("RepositoryRole"), role),
        };
        *it = json!({ "actor_type": kind, "actor_id": id, "bypass_mode": given["bypass_mode"] });
    }
    body
}

async fn subscribe(cx: &Context, input: Input<'_>) -> Result<Record> {
    let (id, state) = (input.text("subscribableId"), input.text("state"));
    let method = if state == "SUBSCRIBED" {
        "PUT"
    } else {
        "DELETE"
    };
    let target = match id.starts_with("R_") {
        true if state == "IGNORED" => return Err(super::input::unsupported("IGNORED")),
        true => cx.path_of(id).await? + "/subscription",
        false => {
            let node = cx.issue(id).await?;
            format!(
                "/repos/{}/issues/{}/subscriptions/{}",
                node.repository.full_name(),
                node.issue.number,
                encode_segment(&cx.user()?.name)
            )
        }
    };
    cx.call(&format!("{method} v1{target}"), &Json::Null)
        .await?;
    Ok(payload("subscribable", reference(id)))
}

async fn grant(cx: &Context, input: Input<'_>) -> Result<Record> {
    let (repository, mut teams) = (
        path(cx, input.text("repositoryId"), &["R_"]).await?,
        Vec::new(),
    );
    for id in input.short_list("teamIds")?.unwrap_or_default() {
        teams.push(cx.node_as::<TeamNode>(id).await?);
    }
    let role = input
        .text("permission")
        .replace("READ", "PULL")
        .replace("WRITE", "PUSH")
        .to_ascii_lowercase();
    for it in &teams {
        let line = format!(
            "PUT /orgs/{}/teams/{}{repository}",
            it.organization.name,
            encode_segment(&it.team.settings.name)
        );
        cx.call(&line, &json!({ "permission": role })).await?;
    }
    Ok(payload("teams", Value::list(teams))
        .with("repository", reference(input.text("repositoryId"))))
}

async fn request_reviews(cx: &Context, input: Input<'_>) -> Result<Record> {
    let (node, mut wanted) = (
        cx.node_as::<PullNode>(input.text("pullRequestId")).await?,
        Vec::new(),
    );
    let owner = &node.repository.owner;
    for list in ["userLogins", "botLogins", "teamSlugs"] {
        cx.budget.load(items(&input.0[list]).len())?;
        for name in input.short_list(list)?.unwrap_or_default() {
            let slug = name
                .split_once('/')
                .filter(|it| it.0.eq_ignore_ascii_case(&owner.name))
                .map_or(name, |it| it.1);
            let found = match list {
                "teamSlugs" => cx
                    .state
                    .forge
                    .organizations
                    .team_by_name_as(&cx.viewer, owner.id, slug)
                    .await?
                    .map(|it| Reviewer::Team(it.id)),
                _ => cx.find_account(name).await?.map(|it| Reviewer::User(it.id)),
            };
            wanted.push(found.ok_or_else(|| {
                Error::not_found(format!("a reviewer with the name '{name:.100}'"))
            })?);
        }
    }
    cx.pulls()
        .set_reviewers(
            &cx.viewer,
            &node.repository,
            &node.pull,
            &wanted,
            !input.flag("union"),
        )
        .await?;
    Ok(super::pull::request_payload(&node.pull, &wanted))
}
