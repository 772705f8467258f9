//! GitHub's operations on environments.

use axum::Json;
use axum::response::Response;
use ci_engine::{Environment, EnvironmentRules, Error, Result};
use ci_management::{
    Names, Reviewer, environment_path, environment_segment, severity, wait_minutes,
};
use domain::permissions::Admitted;
use domain::{AccountId, TeamId};
use frontend_core::api::json::{Body, parse};
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Unsupported};
use frontend_core::routes;
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use super::Routes;
use crate::context::Context;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list))
        .routes(routes!(get, put, delete))
}

/// A page of environments.
#[derive(Serialize, ToSchema)]
struct EnvironmentList {
    total_count: u64,
    environments: Vec<EnvironmentModel>,
}

/// A target of deployments.
#[derive(Serialize, ToSchema)]
#[schema(as = Environment)]
struct EnvironmentModel {
    id: i64,
    name: String,
    url: String,
    html_url: String,
    created_at: String,
    updated_at: String,
    protection_rules: Vec<EnvironmentRule>,
    /// Null if any branch or tag may deploy.
    deployment_branch_policy: Option<EnvironmentBranchPolicy>,
    /// The least severity of the security findings that refuse a deployment; null for no such rule.
    block_on_findings: Option<String>,
}

/// A condition for deployments.
#[derive(Serialize, ToSchema)]
#[serde(tag = "type", rename_all = "snake_case")]
enum EnvironmentRule {
    WaitTimer {
        wait_timer: u32,
    },
    RequiredReviewers {
        prevent_self_review: bool,
        reviewers: Vec<EnvironmentReviewer>,
        /// Why nobody can approve; absent while somebody can.
        #[serde(skip_serializing_if = "Option::is_none")]
        blocked_reason: Option<&'static str>,
    },
    BranchPolicy,
}

/// A user or a team that may approve.
#[derive(Serialize, ToSchema)]
#[serde(tag = "type", content = "reviewer")]
enum EnvironmentReviewer {
    User { id: i64, login: String },
    Team { id: i64, name: String },
}

/// The branches and tags that may deploy.
#[derive(Default, Serialize, Deserialize, ToSchema)]
#[serde(default)]
struct EnvironmentBranchPolicy {
    /// Only false is supported.
    protected_branches: bool,
    /// Whether there are patterns.
    custom_branch_policies: Option<bool>,
    /// Patterns as in a workflow's `branches`. GitHub has no such field.
    branches: Vec<String>,
    /// Patterns as in a workflow's `tags`. GitHub has no such field.
    tags: Vec<String>,
}

/// The rules of an environment. An absent field keeps its value.
#[derive(Default, Deserialize, ToSchema)]
#[serde(default)]
struct EnvironmentOption {
    /// The minutes that a job waits, up to 43,200.
    wait_timer: Option<i64>,
    prevent_self_review: Option<bool>,
    /// Null for none.
    reviewers: Option<Vec<EnvironmentReviewerOption>>,
    /// Null for any branch or tag.
    deployment_branch_policy: Option<EnvironmentBranchPolicy>,
    /// From `info` to `critical`; null for no such rule. GitHub has no such field.
    block_on_findings: Option<String>,
    can_admins_bypass: Unsupported,
}

/// A user or a team that can read the repository's runs.
#[derive(Serialize, Deserialize, ToSchema)]
struct EnvironmentReviewerOption {
    #[serde(rename = "type")]
    #[schema(inline)]
    kind: ReviewerType,
    id: i64,
}

#[derive(Serialize, Deserialize, ToSchema)]
enum ReviewerType {
    User,
    Team,
}

/// The reviewers of some environments.
struct Reviewers {
    names: Names,
    remaining: Admitted,
}

impl Reviewers {
    async fn load(context: &Context, environments: &[Environment]) -> Result<Self> {
        let mut all = EnvironmentRules::default();
        for environment in environments {
            all.users.extend(&environment.rules.users);
            all.teams.extend(&environment.rules.teams);
        }
        Ok(Self {
            remaining: context
                .engine
                .reviewers(context.repository()?, &all)
                .await?,
            names: context.reviewer_names(&all).await?,
        })
    }

    /// Returns those of one environment.
    fn of(&self, rules: &EnvironmentRules) -> (Names, Admitted) {
        let (mut users, mut teams) = (self.names.users.clone(), self.names.teams.clone());
        users.retain(|it| rules.users.contains(&AccountId(it.0)));
        teams.retain(|it| rules.teams.contains(&TeamId(it.0)));
        let mut remaining = Admitted {
            users: self.remaining.users.clone(),
            teams: self.remaining.teams.clone(),
        };
        remaining.users.retain(|id| rules.users.contains(id));
        remaining.teams.retain(|id| rules.teams.contains(id));
        (Names { users, teams }, remaining)
    }
}

async fn model(context: &Context, environment: Environment) -> Result<EnvironmentModel> {
    let reviewers = Reviewers::load(context, std::slice::from_ref(&environment)).await?;
    describe(context, environment, &reviewers)
}

fn describe(
    context: &Context,
    environment: Environment,
    reviewers: &Reviewers,
) -> Result<EnvironmentModel> {
    let (
        Environment {
            id,
            name,
            rules,
            created,
            updated,
        },
        repository,
    ) = (environment, context.repository()?);
    let (names, remaining) = reviewers.of(&rules);
    let users = names
        .users
        .into_iter()
        .map(|(id, login)| EnvironmentReviewer::User { id, login });
    let reviewers = users
        .chain(
            names
                .teams
                .into_iter()
                .map(|(id, name)| EnvironmentReviewer::Team { id, name }),
        )
        .collect();
    let has_patterns = !rules.branches.is_empty() || !rules.tags.is_empty();
    let protection_rules = [
        (rules.wait_minutes > 0).then_some(EnvironmentRule::WaitTimer {
            wait_timer: rules.wait_minutes,
        }),
        rules
            .has_reviewers()
            .then_some(EnvironmentRule::RequiredReviewers {
                prevent_self_review: rules.prevent_self_review,
                reviewers,
                blocked_reason: rules.blocked_reason(&remaining),
            }),
        has_patterns.then_some(EnvironmentRule::BranchPolicy),
    ];
    let (base, branches, tags) = (context.base.as_str(), rules.0.branches, rules.0.tags);
    let policy = EnvironmentBranchPolicy {
        protected_branches: rules.0.protected_branches,
        custom_branch_policies: Some(true),
        branches,
        tags,
    };
    Ok(EnvironmentModel {
        id: id.0,
        url: format!(
            "{base}/api/v1/repos/{}/environments/{}",
            repository.full_name(),
            environment_segment(&name)
        ),
        html_url: format!("{base}{}", environment_path(repository, &name)),
        name,
        created_at: rfc3339(created),
        updated_at: rfc3339(updated),
        protection_rules: protection_rules.into_iter().flatten().collect(),
        deployment_branch_policy: has_patterns.then_some(policy),
        block_on_findings: rules.0.block_on_findings,
    })
}

/// Lists environments.
#[utoipa::path(get, path = "/environments", operation_id = "repoListEnvironments",
    params(PageQuery), responses((status = 200, body = EnvironmentList)))]
async fn list(context: Context, paging: Paging) -> Result<Response, ApiError> {
    let page = context.environments(paging.slice()).await?;
    let mut list = EnvironmentList {
        total_count: page.total,
        environments: Vec::new(),
    };
    let reviewers = Reviewers::load(&context, &page.items).await?;
    for environment in page.items {
        list.environments
            .push(describe(&context, environment, &reviewers)?);
    }
    Ok(paging.respond(&list, page.total))
}

/// Gets an environment.
#[utoipa::path(get, path = "/environments/{environment_name}", operation_id = "repoGetEnvironment",
    params(("environment_name" = String, Path)), responses((status = 200, body = EnvironmentModel)))]
async fn get(context: Context) -> Result<Json<EnvironmentModel>, ApiError> {
    let environment = context
        .find_environment()
        .await?
        .ok_or(Error::NotFound("environment"))?;
    Ok(Json(model(&context, environment).await?))
}

/// Creates or changes an environment.
#[utoipa::path(put, path = "/environments/{environment_name}", operation_id = "repoCreateOrUpdateEnvironment",
    params(("environment_name" = String, Path)), request_body = EnvironmentOption,
    responses((status = 200, body = EnvironmentModel)))]
async fn put(
    context: Context,
    Body(json): Body<Value>,
) -> Result<Json<EnvironmentModel>, ApiError> {
    // The parser treats null as absent, but here it removes a rule.
    let is_null = |field: &str| json.get(field).is_some_and(Value::is_null);
    let (body, old): (EnvironmentOption, _) = (
        parse(json.to_string().as_bytes())?,
        context.find_environment().await?,
    );
    let mut rules = old
        .as_ref()
        .map(|old| old.rules.0.clone())
        .unwrap_or_default();
    rules.wait_minutes = wait_minutes(body.wait_timer)?.unwrap_or(rules.wait_minutes);
    rules.prevent_self_review = body
        .prevent_self_review
        .unwrap_or(rules.prevent_self_review);
    if let Some(text) = body
        .block_on_findings
        .or(is_null("block_on_findings").then(String::new))
    {
        rules.block_on_findings = severity(&text)?;
    }
    if let Some(reviewers) = body.reviewers.or(is_null("reviewers").then(Vec::new)) {
        let reviewers = Vec::from_iter(reviewers.iter().map(|it| match it.kind {
            ReviewerType::User => Reviewer::UserId(it.id),
            ReviewerType::Team => Reviewer::TeamId(it.id),
        }));
        context.set_reviewers(&mut rules, &reviewers).await?;
    }
    if let Some(policy) = body
        .deployment_branch_policy
        .or(is_null("deployment_branch_policy").then(Default::default))
    {
        let has_patterns = !policy.branches.is_empty() || !policy.tags.is_empty();
        if policy
            .custom_branch_policies
            .is_some_and(|it| it != has_patterns)
        {
            return Err(ApiError::invalid(
                "invalid field `deployment_branch_policy`: put patterns in its `branches` or `tags`; \
                 `custom_branch_policies` says whether there are any",
            ));
        }
        rules.protected_branches = policy.protected_branches;
        (rules.branches, rules.tags) = (policy.branches, policy.tags);
    }
    let environment = context
        .save_environment(old.as_ref(), &context.parameters.environment_name, rules)
        .await?;
    Ok(Json(model(&context, environment).await?))
}

/// Deletes an environment with its secrets and variables. Jobs that wait for it fail.
#[utoipa::path(delete, path = "/environments/{environment_name}", operation_id = "repoDeleteEnvironment",
    params(("environment_name" = String, Path)), responses((status = 204)))]
async fn delete(context: Context) -> Result<StatusCode, ApiError> {
    let environment = context
        .find_environment()
        .await?
        .ok_or(Error::NotFound("environment"))?;
    context.delete_environment(&environment).await?;
    Ok(StatusCode::NO_CONTENT)
}
