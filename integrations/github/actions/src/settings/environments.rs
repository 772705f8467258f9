//! Environments.

use ci_engine::EnvironmentRules;
use ci_management::{ScopeSettings, wait_minutes};
use github_core::{Context, Error, NodeId, Paging, Patch, Result, Routes, no_content, ok};
use serde::{Deserialize, Serialize};

use super::{Administer, ENVIRONMENT};
use crate::reviewers::{EnvironmentSummary, Reviewer, Reviewers};

pub(super) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/environments", list)
        .get(ENVIRONMENT, show)
        .put(ENVIRONMENT, save)
        .delete(ENVIRONMENT, delete)
}

#[derive(Serialize)]
struct Environment {
    #[serde(flatten)]
    summary: EnvironmentSummary,
    can_admins_bypass: bool,
    protection_rules: Vec<Rule>,
    deployment_branch_policy: Option<BranchPolicy>,
}

/// A rule is part of its environment, and has that one's ids.
#[derive(Serialize)]
struct Rule {
    id: i64,
    node_id: NodeId,
    #[serde(flatten)]
    condition: Condition,
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Condition {
    WaitTimer {
        wait_timer: u32,
    },
    RequiredReviewers {
        prevent_self_review: bool,
        reviewers: Vec<Reviewer>,
    },
    BranchPolicy,
}

#[derive(Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct BranchPolicy {
    protected_branches: bool,
    custom_branch_policies: bool,
}

impl BranchPolicy {
    fn of(rules: &EnvironmentRules) -> Option<Self> {
        let has_patterns = !rules.branches.is_empty() || !rules.tags.is_empty();
        has_patterns.then_some(Self {
            protected_branches: rules.protected_branches,
            custom_branch_policies: !rules.protected_branches,
        })
    }
}

#[derive(Deserialize)]
struct Change {
    wait_timer: Option<i64>,
    can_admins_bypass: Option<bool>,
    prevent_self_review: Option<bool>,
    reviewers: Option<Vec<ReviewerId>>,
    deployment_branch_policy: Option<BranchPolicy>,
}

#[derive(Deserialize)]
struct ReviewerId {
    r#type: ReviewerType,
    id: i64,
}

#[derive(Deserialize)]
enum ReviewerType {
    User,
    Team,
}

async fn describe(
    cx: &Context,
    settings: &ScopeSettings,
    rows: &[ci_engine::Environment],
) -> Result<Vec<Environment>> {
    let repo = settings.repository()?;
    let reviewers = Reviewers::load(cx, repo, rows).await?;
    let models = rows.iter().map(|row| {
        let (id, rules, wait_timer) = (row.id.0, &row.rules, row.rules.wait_minutes);
        let conditions = [
            (wait_timer > 0).then_some(Condition::WaitTimer { wait_timer }),
            rules.has_reviewers().then(|| Condition::RequiredReviewers {
                prevent_self_review: rules.prevent_self_review,
                reviewers: reviewers.select(&rules.users, &rules.teams),
            }),
            BranchPolicy::of(rules).map(|_| Condition::BranchPolicy),
        ];
        let rule = |condition| Rule {
            id,
            node_id: NodeId::Environment(repo.key, id),
            condition,
        };
        Environment {
            summary: EnvironmentSummary::new(&cx.urls, repo, row),
            can_admins_bypass: rules.admins_may_review,
            protection_rules: conditions.into_iter().flatten().map(rule).collect(),
            deployment_branch_policy: BranchPolicy::of(rules),
        }
    });
    Ok(models.collect())
}

async fn list(Administer(settings): Administer, cx: Context, paging: Paging) -> Result {
    let page = settings.environments(paging.slice()).await?;
    let models = describe(&cx, &settings, &page.items).await?;
    Ok(paging.respond_counted("environments", &models, page.total))
}

async fn show(Administer(settings): Administer, cx: Context) -> Result {
    let row = settings
        .find_environment()
        .await?
        .ok_or_else(Error::not_found)?;
    Ok(ok(&describe(&cx, &settings, &[row]).await?[0]))
}

async fn save(
    Administer(settings): Administer,
    cx: Context,
    Patch(body, nulls): Patch<Change>,
) -> Result {
    const POLICY: &str = "deployment_branch_policy";
    let old = settings.find_environment().await?;
    let mut rules = old
        .as_ref()
        .map(|old| old.rules.0.clone())
        .unwrap_or_default();
    rules.wait_minutes = wait_minutes(body.wait_timer)?.unwrap_or(rules.wait_minutes);
    rules.prevent_self_review = body
        .prevent_self_review
        .unwrap_or(rules.prevent_self_review);
    if let Some(reviewers) = body
        .reviewers
        .or(nulls.contains("reviewers").then(Vec::new))
    {
        let reviewers = Vec::from_iter(reviewers.iter().map(|it| match it.r#type {
            ReviewerType::User => ci_management::Reviewer::UserId(it.id),
            ReviewerType::Team => ci_management::Reviewer::TeamId(it.id),
        }));
        settings.set_reviewers(&mut rules, &reviewers).await?;
    }
    if let Some(may_review) = body.can_admins_bypass {
        rules.admins_may_review = may_review;
    }
    if nulls.contains(POLICY) {
        (rules.branches, rules.tags, rules.protected_branches) = Default::default();
    } else if let Some(policy) = body
        .deployment_branch_policy
        .filter(|it| Some(it) != BranchPolicy::of(&rules).as_ref())
    {
        if policy.protected_branches == policy.custom_branch_policies {
            return Err(Error::invalid(
                "Environment",
                POLICY,
                "choose either `protected_branches` or `custom_branch_policies`",
            ));
        }
        rules.protected_branches = policy.protected_branches;
        (rules.branches, rules.tags) = (vec![EnvironmentRules::NO_BRANCH.to_owned()], Vec::new());
    }
    let name = &settings.parameters.environment_name;
    let row = settings.save_environment(old.as_ref(), name, rules).await?;
    Ok(ok(&describe(&cx, &settings, &[row]).await?[0]))
}

async fn delete(Administer(settings): Administer) -> Result {
    let row = settings
        .find_environment()
        .await?
        .ok_or_else(Error::not_found)?;
    settings.delete_environment(&row).await?;
    Ok(no_content())
}
