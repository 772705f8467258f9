//! Refs. The name of the default branch or of a pull request's branch needs no access to the code.

use std::collections::HashMap;

use async_trait::async_trait;
use domain::{Action, Repository, Unit};
use frontend_core::api::repository::with_records;
use git_id::{ObjectId, RefName};
use git_pack::{Kind, Objects, ReadError};
use github_core::NodeId;

use super::batch::{Repo, RepositoryObject, read_each, view};
use super::{commit, comparison, object, protection};
use crate::context::Context;
use crate::engine::{Error, Field, Result, Value};
use crate::limits::GIT_NODE_BYTES;
use crate::objects::{RepositoryNode, pulls_of_branches};

struct RefNode {
    name: RefName,
    /// The length of its `prefix`.
    split: usize,
}

/// Returns a ref that is known to exist.
pub(crate) fn reference(repo: &Repo, name: RefName) -> Value {
    let slash = name.as_str().match_indices('/').take(2).last();
    let split = slash.map_or(0, |(at, _)| at + 1);
    RefNode { name, split }.into_value(repo)
}

pub(super) async fn default_branches(
    items: &[&RepositoryNode],
    cx: &Context,
) -> Result<Vec<Value>> {
    let rows = items
        .iter()
        .map(|it| Repository::clone(&it.repository))
        .collect();
    let records = with_records(&cx.state, rows).await?;
    let heads = records.into_iter().filter(|(_, record)| record.packs > 0);
    let heads: HashMap<_, _> = heads.map(|(row, record)| (row.key, record.head)).collect();
    let of = |repo: &Repo| {
        heads
            .get(&repo.key)
            .map(|head| reference(repo, head.clone()))
    };
    Ok(items.iter().map(|it| of(&it.repository).into()).collect())
}

/// Returns the first of some refs that exists, or null.
pub(super) async fn first_of(cx: &Context, repo: &Repo, names: &[String]) -> Result<Value> {
    let view = view(cx, repo).await?;
    let mut names = names.iter().filter_map(|name| RefName::new(name).ok());
    let found = names.find(|name| view.refs().get(name).is_some());
    Ok(found.map(|name| reference(repo, name)).into())
}

pub(super) async fn by_name(repo: &Repo, field: &Field<'_>) -> Result<Value> {
    field.cx.require(repo, Action::Read, Unit::Code)?;
    let name = field.args.text("qualifiedName");
    let names = ["", "refs/heads/", "refs/tags/", "refs/"].map(|prefix| format!("{prefix}{name}"));
    first_of(field.cx, repo, &names).await
}

pub(super) async fn list(repo: &Repo, field: &Field<'_>) -> Result<Value> {
    let (cx, args, paging) = (field.cx, field.args, field.paging()?);
    cx.require(repo, Action::Read, Unit::Code)?;
    let (prefix, query) = (
        args.text("refPrefix").to_owned(),
        args.text("query").to_lowercase(),
    );
    if !prefix.starts_with("refs/") || !prefix.ends_with('/') {
        return Err(Error::unprocessable(
            "`refPrefix` must start with refs/ and end with a slash.",
        ));
    }
    let order = args.get("orderBy");
    let is_by_date = order.text("field") == "TAG_COMMIT_DATE";
    let is_descending = order.str("direction").or(args.str("direction")) == Some("DESC");
    let snapshot = view(cx, repo).await?.snapshot();
    let page = read_each(cx, repo, vec![snapshot], move |services, repo, refs| {
        let (split, mut found) = (prefix.len(), Vec::new());
        for entry in refs.beginning_with(&prefix) {
            if entry.name.as_str()[split..].to_lowercase().contains(&query) {
                let tip = entry.peeled.unwrap_or(entry.id);
                let time = if is_by_date {
                    commit_time(services.objects(), &tip)?
                } else {
                    None
                };
                found.push((time, &entry.name));
            }
        }
        found.sort_by_key(|(time, _)| *time);
        if is_descending {
            found.reverse();
        }
        let range = paging.range(found.len() as u64);
        let shown = &found[range.start as usize..range.end as usize];
        let nodes = shown.iter().map(|&(_, name)| {
            RefNode {
                name: name.clone(),
                split,
            }
            .into_value(repo)
        });
        Ok((
            paging.page(nodes.collect(), found.len() as u64).into(),
            shown.len() * GIT_NODE_BYTES,
        ))
    });
    Ok(page.await?.pop().into())
}

/// Returns the committer's time, or `None` if the object is no commit.
pub(super) fn commit_time(objects: &Objects, id: &ObjectId) -> Result<Option<i64>, ReadError> {
    match objects
        .header(id)?
        .is_some_and(|it| it.kind == Kind::Commit)
    {
        true => Ok(objects.commit(id)?.map(|it| it.committer.time)),
        false => Ok(None),
    }
}

#[async_trait]
impl RepositoryObject for RefNode {
    fn type_name(&self) -> &'static str {
        "Ref"
    }

    fn authorize(&self, repo: &Repo, field: &Field<'_>) -> Result<()> {
        match field.name {
            "target" | "compare" => field.cx.require(repo, Action::Read, Unit::Code),
            _ => Ok(()),
        }
    }

    fn get(&self, repo: &Repo, field: &Field<'_>) -> Option<Value> {
        let (prefix, name) = self.name.as_str().split_at(self.split);
        Some(match field.name {
            "id" => NodeId::Ref(repo.key, self.name.to_string()).into(),
            "name" => name.into(),
            "prefix" => prefix.into(),
            "branchProtectionRule" if self.name.as_branch().is_none() => Value::Null,
            _ => return None,
        })
    }

    async fn load(items: &[&Self], repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
        let branches: Vec<&str> = items
            .iter()
            .map(|it| it.name.as_branch().unwrap_or_default())
            .collect();
        match field.name {
            "target" => targets(items, repo, field.cx).await,
            "branchProtectionRule" => protection::of_branches(field.cx, repo, &branches).await,
            "refUpdateRule" => protection::update_rules(field.cx, repo, &branches).await,
            "associatedPullRequests" => pulls_of_branches(field, repo, &branches).await,
            "compare" => {
                let mut values = Vec::new();
                for item in items {
                    field.cx.budget.load(1)?;
                    values.push(comparison::compare(repo, &item.name, field).await.into());
                }
                Ok(values)
            }
            _ => Err(field.unknown()),
        }
    }
}

async fn targets(items: &[&RefNode], repo: &Repo, cx: &Context) -> Result<Vec<Value>> {
    let view = view(cx, repo).await?;
    let ids: Vec<Option<ObjectId>> = items
        .iter()
        .map(|it| view.refs().get(&it.name).map(|it| it.id))
        .collect();
    // A branch always names a commit, so no pack is needed to learn its kind.
    if items.iter().all(|it| it.name.as_branch().is_some()) {
        return Ok(ids
            .iter()
            .map(|id| id.map(|id| commit(repo, id)).into())
            .collect());
    }
    let values = read_each(cx, repo, ids, |services, repo, id| {
        Ok((
            id.map(|id| object::read(services.objects(), repo, id))
                .transpose()?
                .into(),
            0,
        ))
    });
    values.await
}
