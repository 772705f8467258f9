//! Refs, git objects, branch protection, releases and checks.

mod actor;
mod batch;
mod checks;
mod commit;
mod comparison;
mod history;
mod object;
mod protection;
mod pull;
mod reference;
mod release;
mod rollup;
mod signature;
pub(crate) mod submodules;

use domain::{Action, Unit};
use git_pack::Kind;
use github_core::NodeId;

pub(crate) use batch::Views;
pub(crate) use commit::{commit, pull_commit};
pub(crate) use pull::{can_be_rebased, dated_commits, pull_field};
pub(crate) use reference::reference;

use crate::context::Context;
use crate::engine::{Field, Result, Value};
use crate::objects::RepositoryNode;
use batch::Repo;

/// Resolves a field that this module adds to repositories.
pub(crate) async fn repository_field(
    items: &[&RepositoryNode],
    field: &Field<'_>,
) -> Result<Vec<Value>> {
    field.cx.budget.load(items.len())?;
    if field.name == "defaultBranchRef" {
        return reference::default_branches(items, field.cx).await;
    }
    let mut values = Vec::new();
    for item in items {
        // Checks the time limit.
        field.cx.budget.load(0)?;
        let repo = &item.repository;
        let value = match field.name {
            "ref" => reference::by_name(repo, field).await,
            "refs" => reference::list(repo, field).await,
            "object" => object::by_expression(repo, field).await,
            "branchProtectionRules" => protection::list(repo, field).await,
            "release" | "latestRelease" => release::find(repo, field).await,
            "projectV2" | "projectsV2" => {
                crate::projects::of_holder(NodeId::Repository(repo.key), field).await
            }
            "submodules" => crate::objects::submodules(repo, None, field).await,
            "dependencyGraphManifests" => crate::objects::manifests(repo, field).await,
            "releases" => release::list(repo, field).await,
            _ => return Err(field.unknown()),
        };
        values.push(value.into());
    }
    Ok(values)
}

/// Finds an object of this module in a visible repository. It is null if it is missing or hidden.
#[boxed::future]
pub(crate) async fn node(cx: &Context, repo: &Repo, id: &NodeId) -> Result<Value> {
    match id {
        NodeId::Release(..) | NodeId::ReleaseAsset(..) => release::node(cx, repo, id).await,
        NodeId::Status(..) | NodeId::StatusCheckRollup(..) => rollup::node(cx, repo, id).await,
        NodeId::CheckRun(..) | NodeId::CheckSuite(..) | NodeId::WorkflowRun(..) => {
            checks::node(cx, repo, id).await
        }
        _ if cx.require(repo, Action::Read, Unit::Code).is_err() => Ok(Value::Null),
        NodeId::Ref(_, name) => reference::first_of(cx, repo, std::slice::from_ref(name)).await,
        NodeId::BranchProtectionRule(_, id) => protection::node(cx, repo, *id).await,
        NodeId::Commit(_, oid) => object::node(cx, repo, oid, Kind::Commit).await,
        NodeId::Tree(_, oid) => object::node(cx, repo, oid, Kind::Tree).await,
        NodeId::Blob(_, oid) => object::node(cx, repo, oid, Kind::Blob).await,
        NodeId::Tag(_, oid) => object::node(cx, repo, oid, Kind::Tag).await,
        _ => Ok(Value::Null),
    }
}

fn non_empty(text: &str) -> Value {
    (!text.is_empty()).then_some(text).into()
}
