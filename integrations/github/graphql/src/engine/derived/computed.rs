//! The directive `@computed`: fields that follow from others by more than a path or a template.

use domain::{AccountId, Action, RepositoryKey, Unit};
use github_core::NodeId;
use serde_json::{Value as Json, json};

use super::path::Subject;
use super::{from_json, reference};
use crate::calls::{items, text};
use crate::engine::{Result, Value};

#[boxed::future]
pub(super) async fn resolve(it: &Subject<'_>) -> Result<Value> {
    let (field, cx) = (it.field, it.field.cx);
    Ok(match field.name {
        "viewerCannotUpdateReasons" => Value::list(update_obstacle(it).await?),
        "suggestedReviewerActors" => field
            .paging()?
            .all(it.follow("suggestedReviewers").await?.items_mut().to_vec())
            .into(),
        "secondsToCompletion" => {
            let times = [it.text("startedAt").await?, it.text("completedAt").await?];
            let [start, end] = times.map(|it| it.parse().ok().map(jiff::Timestamp::as_second));
            start.zip(end).map(|(start, end)| end - start).into()
        }
        "doesEndInCurrentMonth" => {
            let now = frontend_core::time::rfc3339(cx.db().now());
            it.text("endedAt").await?.starts_with(&now[..7]).into()
        }
        "fingerprint" => {
            let key = domain::keys::PublicKey::parse(&it.text("key").await?);
            key.ok().map(|it| it.fingerprint()).into()
        }
        "shortDescriptionHTML" => {
            let limit = field.args.int("limit").and_then(|it| it.try_into().ok());
            let whole = it.text("description").await?;
            super::html(field, whole.chars().take(limit.unwrap_or(0)).collect()).await?
        }
        "squashPrTitleUsedAsDefault" => {
            (it.text("squashMergeCommitTitle").await? == "PR_TITLE").into()
        }
        "viewerCanCreateIssues" => {
            let found = it.repository("id").await?;
            let may_read = found.allows(&cx.viewer, Action::Read, Unit::Issues);
            (may_read && found.archived.is_none() && cx.viewer.user().is_some()).into()
        }
        "viewerCanPushRepository" => may(it, Action::Write).await?,
        "viewerCanReadRepository" => may(it, Action::Read).await?,
        "repositoryRuleset" => ruleset(it).await?,
        "actor" | "repositoryRoleName" => bypass_actor(it).await?,
        "vulnerableManifestFilename" => it
            .text("vulnerableManifestPath")
            .await?
            .rsplit('/')
            .next()
            .into(),
        "advisory" => match it.follow("^.securityAdvisory").await? {
            Value::Null => it.follow("^").await?,
            advisory => advisory,
        },
        "starredAt" => starred(it).await?,
        "pendingDeploymentRequest" => pending_deployment(it).await?,
        "latestCompletedDeployment" => completed_deployment(it).await?,
        "invitations" => invitations(it).await?,
        "permissionSources" => permission_sources(it).await?,
        _ => return Err(field.unknown()),
    })
}

/// Reads a REST route of the repository of the node at the path `id`.
async fn get(
    it: &Subject<'_>,
    id: &'static str,
    template: &'static str,
) -> Result<(Json, Option<RepositoryKey>)> {
    let (repository, path) = (it.repository(id).await?, it.fill(template, true).await?);
    let line = format!("GET /repos/{}/{path}", repository.full_name());
    Ok((
        it.field.cx.call(&line, &Json::Null).await?.body,
        Some(repository.key),
    ))
}

async fn may(it: &Subject<'_>, action: Action) -> Result<Value> {
    Ok(it
        .repository("^.id")
        .await?
        .allows(&it.field.cx.viewer, action, Unit::Code)
        .into())
}

async fn update_obstacle(it: &Subject<'_>) -> Result<Option<&'static str>> {
    if it.text("viewerCanUpdate").await? == "true" {
        return Ok(None);
    }
    let is_archived = it.text("repository.isArchived").await? == "true";
    Ok(Some(if is_archived {
        "ARCHIVED"
    } else {
        "INSUFFICIENT_ACCESS"
    }))
}

async fn ruleset(it: &Subject<'_>) -> Result<Value> {
    if it.text("ruleset_id").await?.is_empty() {
        return it.follow("^").await;
    }
    let (json, key) = get(it, "^.id", "rulesets/{ruleset_id}").await?;
    Ok(from_json(&json, "RepositoryRuleset", Value::Null, key))
}

async fn bypass_actor(it: &Subject<'_>) -> Result<Value> {
    let (kind, id) = (
        it.text("actor_type").await?,
        it.text("actor_id").await?.parse().unwrap_or(0),
    );
    Ok(match (it.field.name, kind.as_str(), id) {
        ("actor", "User", _) => Value::Link(crate::links::Link::User, id),
        ("actor", "Team", _) => Value::Link(crate::links::Link::Team, id),
        ("actor", "Integration", _) => reference(NodeId::App(id)),

        ("repositoryRoleName", "RepositoryRole", 4) => "write".into(),
        ("repositoryRoleName", "RepositoryRole", 5) => "admin".into(),
        _ => Value::Null,
    })
}

async fn starred(it: &Subject<'_>) -> Result<Value> {
    let (account, key) = (
        AccountId(it.text("^.databaseId").await?.parse().unwrap_or(0)),
        it.repository("node.id").await?.key,
    );
    it.field.cx.budget.load(1)?;
    let social = it.field.cx.state.forge.social();
    let times = social
        .mark_times(domain::social::Mark::Star, &[account], &[key])
        .await?;
    Ok(times.get(&(account, key)).copied().into())
}

async fn pending_deployment(it: &Subject<'_>) -> Result<Value> {
    let environment = it.text("deployment.environment").await?;
    if environment.is_empty() {
        return Ok(Value::Null);
    }
    let (all, key) = get(
        it,
        "id",
        "actions/runs/{checkSuite.workflowRun.databaseId}/pending_deployments",
    )
    .await?;
    let found = items(&all)
        .iter()
        .find(|it| it["environment"]["name"] == environment);
    Ok(found
        .map(|it| from_json(it, "DeploymentRequest", Value::Null, key))
        .into())
}

async fn completed_deployment(it: &Subject<'_>) -> Result<Value> {
    let (all, key) = get(it, "id", "deployments?environment={name}&per_page=100").await?;
    for json in items(&all) {
        let object = from_json(json, "Deployment", Value::Null, key);
        let state = Subject {
            object: &object,
            field: it.field,
        }
        .text("latestStatus.state")
        .await?;
        if ["SUCCESS", "FAILURE", "ERROR"].contains(&state.as_str()) {
            return Ok(object);
        }
    }
    Ok(Value::Null)
}

async fn invitations(it: &Subject<'_>) -> Result<Value> {
    let (line, team) = (
        it.fill("GET v1/orgs/{organization.login}/invitations", true)
            .await?,
        it.text("slug").await?,
    );
    let mut all = it.field.cx.call_all(&line, "").await?;
    all.retain(|it| {
        items(&it["teams"])
            .iter()
            .any(|name| text(name).eq_ignore_ascii_case(&team))
    });
    let nodes = all.into_iter().map(|mut json| {
        json["role"] = match json["role"].as_str() {
            Some("owner") => "admin",
            Some("billing") => "billing_manager",
            _ => "direct_member",
        }
        .into();
        from_json(&json, "OrganizationInvitation", it.object.clone(), None)
    });
    Ok(it.field.paging()?.all(nodes.collect()).into())
}

/// Lists the grants through which a collaborator reaches an organisation's repository.
async fn permission_sources(it: &Subject<'_>) -> Result<Value> {
    let (cx, repository, login) = (
        it.field.cx,
        it.repository("^.id").await?,
        it.fill("{node.login}", true).await?,
    );
    if !repository.owner.is_organization {
        return Ok(Value::Null);
    }
    cx.require(&repository, Action::Administer, Unit::Code)?;
    let (organization, mut grants) = (format!("GET /orgs/{}", repository.owner.name), Vec::new());
    let own = format!("GET /repos/{}", repository.full_name());
    let mut groups = vec![(
        organization.clone(),
        cx.call(&organization, &Json::Null).await?.body,
    )];
    let teams = cx.call_all(&format!("{own}/teams"), "").await?;
    groups.extend(
        teams
            .into_iter()
            .map(|it| (format!("{organization}/teams/{}", text(&it["slug"])), it)),
    );
    for (line, group) in groups {
        let membership = match cx
            .call(&format!("{line}/memberships/{login}"), &Json::Null)
            .await
        {
            Err(error) if error.kind == Some("NOT_FOUND") => continue,
            reply => reply?.body,
        };
        let usual = group
            .get("permission")
            .unwrap_or(&group["default_repository_permission"]);
        let role = if membership["role"] == "admin" {
            &membership["role"]
        } else {
            usual
        };
        grants.extend(
            (membership["state"] == "active").then(|| (text(&group["node_id"]), text(role))),
        );
    }
    let source = NodeId::Repository(repository.key).to_string();
    grants.extend(
        direct_role(it, repository.key)
            .await?
            .map(|role| (source, role)),
    );
    let owner = it.follow("^").await?;
    Ok(Value::list(grants.into_iter().map(|(source, role)| {
        let role = role.replace("pull", "read").replace("push", "write");
        let level = role.replace("triage", "read").replace("maintain", "write");
        from_json(
            &json!({ "source": source, "role_name": role, "permission": level }),
            "PermissionSource",
            owner.clone(),
            None,
        )
    })))
}

async fn direct_role(it: &Subject<'_>, key: RepositoryKey) -> Result<Option<String>> {
    let (cx, login) = (it.field.cx, it.text("node.login").await?);
    let mut slice = domain::Slice {
        offset: 0,
        limit: 100,
    };
    loop {
        cx.budget.load(1)?;
        let page = cx
            .state
            .forge
            .repositories
            .collaborators(key, slice)
            .await?;
        let found = page.items.iter().find(|it| it.user.name == login);
        slice.offset += 100;
        if found.is_some() || slice.offset >= page.total {
            return Ok(found.map(|it| it.role.as_str().to_owned()));
        }
    }
}
