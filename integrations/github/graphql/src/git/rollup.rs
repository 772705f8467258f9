//! Commit statuses, and their combination with check runs.

use std::collections::{BTreeMap, HashMap};

use async_trait::async_trait;
use ci_checks::{Rollup, Scope};
use domain::Access;
use domain::statuses::{Status, StatusId, StatusState};
use domain::tokens::{Level, TokenPermission};
use git_id::ObjectId;
use github_core::NodeId;
use review_protection::EffectiveRules;

use super::batch::{Repo, RepositoryObject};
use super::checks::{RunNode, scope};
use super::commit::{commit, commit_from_hex};
use super::non_empty;
use crate::context::Context;
use crate::engine::{Error, Field, Record, Result, Value};
use crate::limits::{GIT_NODE_BYTES, PAGE};
use crate::links::Link;

struct RollupNode {
    commit: ObjectId,
    state: StatusState,
    contexts: Vec<Value>,
    run_states: Counts,
    status_states: Counts,
}

type Counts = BTreeMap<&'static str, usize>;

struct StatusNode(Status);

fn state_name(state: StatusState) -> &'static str {
    match state {
        StatusState::Error => "ERROR",
        _ if state.has_passed() => "SUCCESS",
        _ if state.has_failed() => "FAILURE",
        _ => "PENDING",
    }
}

/// Fails for a token that reads checks but no statuses, since half a rollup could look successful.
fn require_statuses(cx: &Context) -> Result<()> {
    let lack = cx
        .viewer
        .signed_in()
        .and_then(|it| it.scopes.lack(Level::Read, TokenPermission::Statuses));
    Ok(github_core::Error::require(
        lack.map_or(Access::Granted, Access::Forbidden),
    )?)
}

/// Resolves `status` or `statusCheckRollup`.
pub(super) async fn of_commits(
    ids: &[ObjectId],
    repo: &Repo,
    field: &Field<'_>,
) -> Result<Vec<Value>> {
    let cx = field.cx;
    let Some(scope) = scope(cx, repo)? else {
        return Ok(vec![Value::Null; ids.len()]);
    };
    require_statuses(cx)?;
    let mut values = HashMap::new();
    for ids in ids.chunks(PAGE as usize) {
        cx.budget.load(1)?;
        for (id, found) in cx.checks.rollups(scope, ids).await? {
            cx.budget.hold(
                0,
                (found.runs.len() + found.statuses.len()) * GIT_NODE_BYTES,
            )?;
            let value = match field.name {
                "status" => combined_status(repo, id, found.statuses),
                _ => rollup(repo, scope, id, found),
            };
            values.insert(id, value);
        }
    }
    Ok(ids
        .iter()
        .map(|id| values.get(id).cloned().into())
        .collect())
}

fn combined_status(repo: &Repo, id: ObjectId, statuses: Vec<Status>) -> Value {
    let Some(state) = StatusState::combine(statuses.iter().map(|it| it.state)) else {
        return Value::Null;
    };
    let contexts = statuses
        .into_iter()
        .map(|it| StatusNode(it).into_value(repo));
    Record::new()
        .with("state", state_name(state))
        .with("commit", commit(repo, id))
        .with("contexts", Value::list(contexts))
        .into()
}

fn rollup(repo: &Repo, scope: Scope, commit: ObjectId, found: Rollup) -> Value {
    let (mut contexts, mut run_states, mut status_states) =
        (Vec::new(), Counts::new(), Counts::new());
    for run in found.runs {
        let state = run.conclusion.map_or(run.status.as_str(), |it| it.as_str());
        *run_states.entry(state).or_default() += 1;
        contexts.push(RunNode { scope, run }.into_value(repo));
    }
    for status in found.statuses {
        *status_states.entry(state_name(status.state)).or_default() += 1;
        contexts.push(StatusNode(status).into_value(repo));
    }
    RollupNode {
        commit,
        state: found.state,
        contexts,
        run_states,
        status_states,
    }
    .into_value(repo)
}

pub(super) async fn node(cx: &Context, repo: &Repo, id: &NodeId) -> Result<Value> {
    let hex = match id {
        NodeId::Status(_, id) => cx
            .state
            .forge
            .statuses
            .get(StatusId(*id))
            .await?
            .map(|it| it.commit_id),
        NodeId::StatusCheckRollup(_, hex) => Some(hex.clone()),
        _ => None,
    };
    let commit = hex.and_then(|hex| hex.parse::<ObjectId>().ok());
    let Some((scope, commit)) = Scope::of(&cx.viewer, repo).zip(commit) else {
        return Ok(Value::Null);
    };
    require_statuses(cx)?;
    // Reading the rollup also proves that a status belongs to this repository.
    Ok(
        match (
            cx.checks.rollups(scope, &[commit]).await?.remove(&commit),
            id,
        ) {
            (Some(found), NodeId::Status(_, id)) => {
                let status = found.statuses.into_iter().find(|it| it.id.0 == *id);
                status.map(|it| StatusNode(it).into_value(repo)).into()
            }
            (found, _) => found.map(|found| rollup(repo, scope, commit, found)).into(),
        },
    )
}

/// Returns the rules for the pull request that the arguments of `isRequired` name.
pub(super) async fn rules_of_pull(repo: &Repo, field: &Field<'_>) -> Result<EffectiveRules> {
    let (cx, args) = (field.cx, field.args);
    let number = match (
        args.str("pullRequestId").map(NodeId::parse),
        args.int("pullRequestNumber"),
    ) {
        (Some(Some(NodeId::PullRequest(key, number))), None) if key == repo.key => number,
        (None, Some(number @ 0..)) => number.unsigned_abs(),
        _ => {
            let message =
                "Name a pull request of this repository by `pullRequestId` or `pullRequestNumber`.";
            return Err(Error::unprocessable(message));
        }
    };
    tracker_core::authorize(
        &cx.viewer,
        repo,
        tracker_core::Kind::Pull,
        domain::Action::Read,
    )?;
    let pull = cx.pulls().find(repo, number).await?;
    let pull =
        pull.ok_or_else(|| Error::not_found(format!("a PullRequest with the number of {number}")))?;
    Ok(cx
        .merger
        .protection
        .branch_rules(repo, &pull.base_branch)
        .await?)
}

impl RollupNode {
    fn connection(&self, field: &Field<'_>) -> Result<Record> {
        let by_state = |counts: &Counts| {
            Value::list(counts.iter().map(|(state, count)| {
                Record::new()
                    .with("state", state.to_uppercase())
                    .with("count", *count)
            }))
        };
        Ok(field
            .paging()?
            .all(self.contexts.clone())
            .with("checkRunCount", self.run_states.values().sum::<usize>())
            .with("checkRunCountsByState", by_state(&self.run_states))
            .with(
                "statusContextCount",
                self.status_states.values().sum::<usize>(),
            )
            .with("statusContextCountsByState", by_state(&self.status_states)))
    }
}

impl RepositoryObject for RollupNode {
    fn type_name(&self) -> &'static str {
        "StatusCheckRollup"
    }

    fn get(&self, repo: &Repo, field: &Field<'_>) -> Option<Value> {
        Some(match field.name {
            "id" => NodeId::StatusCheckRollup(repo.key, self.commit.to_string()).into(),
            "state" => state_name(self.state).into(),
            "commit" => commit(repo, self.commit),
            "contexts" => self.connection(field).into(),
            _ => return None,
        })
    }
}

#[async_trait]
impl RepositoryObject for StatusNode {
    fn type_name(&self) -> &'static str {
        "StatusContext"
    }

    fn get(&self, repo: &Repo, field: &Field<'_>) -> Option<Value> {
        let status = &self.0;
        Some(match field.name {
            "id" => NodeId::Status(repo.key, status.id.0).into(),
            "context" => status.context.as_str().into(),
            "state" => state_name(status.state).into(),
            "description" => non_empty(&status.description),
            "targetUrl" if status.target_url.starts_with('/') => {
                field.cx.urls.html(&status.target_url).into()
            }
            "targetUrl" => non_empty(&status.target_url),
            "commit" => commit_from_hex(repo, &status.commit_id),
            "creator" => status
                .creator_id
                .map(|id| Value::Link(Link::Actor, id.0))
                .into(),
            "createdAt" => status.created.into(),
            _ => return None,
        })
    }

    async fn load(items: &[&Self], repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
        if field.name == "avatarUrl" {
            let accounts = field
                .cx
                .tracker()
                .accounts(Vec::from_iter(
                    items.iter().filter_map(|it| it.0.creator_id),
                ))
                .await?;
            let avatar = |id| github_core::models::avatar_url(&accounts.get(id), &field.cx.urls);
            return Ok(items
                .iter()
                .map(|it| it.0.creator_id.map(avatar).into())
                .collect());
        }
        if field.name != "isRequired" {
            return Err(field.unknown());
        }
        let rules = rules_of_pull(repo, field).await?;
        Ok(items
            .iter()
            .map(|it| rules.requires_check(&it.0.context, it.0.job_name()).into())
            .collect())
    }
}
