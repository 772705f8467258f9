//! Releases and their assets.

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;
use domain::{Action, Unit};
use frontend_releases::{
    Order, ReleaseAsset, ReleaseError, ReleaseRow, ReleaseStore, Scope, Selector,
};
use git_id::RefName;
use github_core::NodeId;

use super::batch::{Repo, RepositoryObject, read_each, view};
use super::commit;
use super::reference::{commit_time, reference};
use crate::context::Context;
use crate::engine::{Field, Result, Value};
use crate::limits::{GIT_NODE_BYTES, PAGE};
use crate::links::Link;
use crate::objects::address;

struct ReleaseNode(Arc<ReleaseRow>);

struct AssetNode {
    release: Arc<ReleaseRow>,
    asset: ReleaseAsset,
}

/// Returns the releases that the viewer may see; `None` if the unit is disabled or hidden.
fn scope(cx: &Context, repo: &Repo) -> Result<Option<Scope>> {
    match cx.require(repo, Action::Read, Unit::Releases) {
        Ok(()) => Ok(Some(Scope::of(repo, &cx.viewer))),
        Err(error) if error.kind == Some("NOT_FOUND") => Ok(None),
        Err(error) => Err(error),
    }
}

fn release(cx: &Context, repo: &Repo, row: ReleaseRow) -> Result<Value> {
    cx.budget.hold(0, row.notes.len())?;
    Ok(ReleaseNode(Arc::new(row)).into_value(repo))
}

pub(super) async fn find(repo: &Repo, field: &Field<'_>) -> Result<Value> {
    let Some(scope) = scope(field.cx, repo)? else {
        return Ok(Value::Null);
    };
    let selector = field
        .args
        .str("tagName")
        .map_or(Selector::Latest, Selector::TagName);
    let found = ReleaseStore::new(&field.cx.state)
        .find(scope, selector)
        .await?;
    Ok(found.map(|row| release(field.cx, repo, row)).into())
}

pub(super) async fn list(repo: &Repo, field: &Field<'_>) -> Result<Value> {
    let (cx, paging, order) = (field.cx, field.paging()?, field.args.get("orderBy"));
    let Some(scope) = scope(cx, repo)? else {
        return Ok(paging.all(Vec::new()).into());
    };
    let (store, is_ascending) = (
        ReleaseStore::new(&cx.state),
        order.text("direction") == "ASC",
    );
    let order = if order.text("field") == "NAME" {
        Order::Name
    } else {
        Order::Created
    };
    let mut total = u64::MAX;
    if paging.is_backward {
        total = store
            .list_by(scope, order, is_ascending, paging.slice(0))
            .await?
            .total;
    }
    let page = store
        .list_by(scope, order, is_ascending, paging.slice(total))
        .await?;
    let nodes = page.items.into_iter().map(|row| release(cx, repo, row));
    Ok(paging
        .page(nodes.collect::<Result<_>>()?, page.total)
        .into())
}

pub(super) async fn node(cx: &Context, repo: &Repo, id: &NodeId) -> Result<Value> {
    let store = ReleaseStore::new(&cx.state);
    match (id, scope(cx, repo)) {
        (NodeId::Release(_, id), Ok(Some(scope))) => {
            let found = store.find(scope, Selector::Id(*id)).await?;
            Ok(found.map(|row| release(cx, repo, row)).into())
        }
        (NodeId::ReleaseAsset(_, id), Ok(Some(scope))) => {
            match store.find_asset(scope, *id).await {
                Ok((release, asset)) => Ok(AssetNode {
                    release: Arc::new(release),
                    asset,
                }
                .into_value(repo)),
                Err(error) if is_missing(&error) => Ok(Value::Null),
                Err(error) => Err(error.into()),
            }
        }
        _ => Ok(Value::Null),
    }
}

fn is_missing(error: &ReleaseError) -> bool {
    frontend_core::error::ToFailure::failure(error) == domain::Failure::NotFound
}

#[async_trait]
impl RepositoryObject for ReleaseNode {
    fn type_name(&self) -> &'static str {
        "Release"
    }

    fn get(&self, repo: &Repo, field: &Field<'_>) -> Option<Value> {
        let row = &self.0;
        Some(match field.name {
            "id" => NodeId::Release(repo.key, row.id.0).into(),
            "databaseId" => row.id.0.into(),
            "url" | "resourcePath" => address(field, &field.cx.urls.html(row.path(repo, "tag"))),
            "name" => row.title.as_str().into(),
            "description" => row.notes.as_str().into(),
            "author" => Value::Link(Link::User, row.author_id.0),
            "tagName" => row.tag_name().into(),
            "isDraft" => row.is_draft.into(),
            "isPrerelease" => row.is_prerelease.into(),
            "createdAt" => row.created_at().into(),
            "publishedAt" => (!row.is_draft).then_some(row.published).into(),
            _ => return None,
        })
    }

    async fn load(items: &[&Self], repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
        let cx = field.cx;
        match field.name {
            "isLatest" => {
                let latest = ReleaseStore::new(&cx.state)
                    .find(Scope::of(repo, &cx.viewer), Selector::Latest)
                    .await?;
                let latest = latest.map(|it| it.id);
                Ok(items
                    .iter()
                    .map(|it| (Some(it.0.id) == latest).into())
                    .collect())
            }
            "tag" | "tagCommit" => tags(items, repo, field).await,
            "releaseAssets" => assets(items, repo, field).await,
            _ => Err(field.unknown()),
        }
    }
}

async fn tags(items: &[&ReleaseNode], repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
    field.cx.require(repo, Action::Read, Unit::Code)?;
    let view = view(field.cx, repo).await?;
    let tags = Vec::from_iter(
        items
            .iter()
            .map(|it| view.refs().get(&RefName::tag(it.0.tag_name()).ok()?)),
    );
    if field.name == "tag" {
        return Ok(tags
            .iter()
            .map(|tag| tag.map(|it| reference(repo, it.name.clone())).into())
            .collect());
    }
    let tips = Vec::from_iter(
        tags.iter()
            .map(|tag| tag.map(|it| it.peeled.unwrap_or(it.id))),
    );
    let commits = read_each(field.cx, repo, tips, |services, repo, tip| match tip {
        Some(id) if commit_time(services.objects(), id)?.is_some() => Ok((commit(repo, *id), 0)),
        _ => Ok((Value::Null, 0)),
    });
    commits.await
}

async fn assets(items: &[&ReleaseNode], repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
    let (cx, paging, name) = (field.cx, field.paging()?, field.args.str("name"));
    let mut values = Vec::new();
    for items in items.chunks(PAGE as usize) {
        cx.budget.load(1)?;
        let releases: HashMap<i64, &Arc<ReleaseRow>> =
            items.iter().map(|it| (it.0.id.0, &it.0)).collect();
        let rows = Vec::from_iter(releases.values().map(|it| ReleaseRow::clone(it)));
        let assets = ReleaseStore::new(&cx.state).assets(&rows).await?;
        cx.budget.hold(0, assets.len() * GIT_NODE_BYTES)?;
        let mut nodes: HashMap<i64, Vec<Value>> = HashMap::new();
        for asset in assets
            .into_iter()
            .filter(|it| name.is_none_or(|name| it.name == name))
        {
            let release = Arc::clone(releases[&asset.release_id.0]);
            nodes
                .entry(release.id.0)
                .or_default()
                .push(AssetNode { release, asset }.into_value(repo));
        }
        for item in items {
            values.push(
                paging
                    .all(nodes.get(&item.0.id.0).cloned().unwrap_or_default())
                    .into(),
            );
        }
    }
    Ok(values)
}

impl RepositoryObject for AssetNode {
    fn type_name(&self) -> &'static str {
        "ReleaseAsset"
    }

    fn get(&self, repo: &Repo, field: &Field<'_>) -> Option<Value> {
        let asset = &self.asset;
        Some(match field.name {
            "id" => NodeId::ReleaseAsset(repo.key, asset.id.0).into(),
            "release" => ReleaseNode(Arc::clone(&self.release)).into_value(repo),
            "name" => asset.name.as_str().into(),
            "contentType" => asset.content_type.as_str().into(),
            "size" => asset.size.into(),
            "digest" => format!("sha256:{}", asset.sha256).into(),
            "downloadCount" => asset.downloads.into(),
            "downloadUrl" | "url" => field.cx.urls.html(asset.path(repo, &self.release)).into(),
            "createdAt" => asset.created.into(),
            "updatedAt" => asset.updated.unwrap_or(asset.created).into(),
            _ => return None,
        })
    }
}
