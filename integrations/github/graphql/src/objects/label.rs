//! Labels.

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;
use domain::Repository;
use github_core::NodeId;
use platform_db::sql;
use tracker_core::query::concat;
use tracker_core::{LABEL_SETS, Label, LabelId, name_key};

use super::issue_list::{self, Scope};
use super::repository::readable_keys;
use super::{IssueNode, by_repository, each};
use crate::context::Context;
use crate::engine::{Field, Object, Result, Value};
use crate::links::Link;
use crate::listing::{Listing, SortKey, matches_query};

/// A label as a repository uses it; it may be the organisation's.
pub(crate) struct LabelNode {
    pub(crate) repository: Arc<Repository>,
    pub(crate) label: Label,
}

impl LabelNode {
    pub(crate) fn value(repository: &Arc<Repository>, label: &Label) -> Value {
        Value::object(Self {
            repository: Arc::clone(repository),
            label: label.clone(),
        })
    }

    #[boxed::future]
    pub(crate) async fn find(cx: &Context, repository: &Arc<Repository>, id: i64) -> Result<Value> {
        if !cx.reads(repository, None)? {
            return Ok(Value::Null);
        }
        let select = sql!(
            "SELECT id FROM labels WHERE owner_id + 0 IN ($1, $2) AND id",
            repository.key,
            repository.owner.id
        );
        let labels = by_ids(cx, cx.rows(select, &[id]).await?).await?;
        Ok(labels.get(&id).map(|it| Self::value(repository, it)).into())
    }
}

async fn by_ids(cx: &Context, ids: Vec<i64>) -> Result<HashMap<i64, Label>> {
    let ids = Vec::from_iter(ids.into_iter().map(LabelId));
    let labels = cx.tracker().labels_by_ids(&ids).await?;
    Ok(labels.into_iter().map(|it| (it.id.0, it)).collect())
}

/// Resolves `label` or `labels`. Labels have no creation time, so both orders go by name.
#[boxed::future]
pub(super) async fn of_repositories(
    repositories: &[&Arc<Repository>],
    field: &Field<'_>,
) -> Result<Vec<Value>> {
    let (cx, keys) = (field.cx, readable_keys(repositories, field));
    let from = format!(
        "FROM repositories r CROSS JOIN labels l WHERE {}",
        Label::IS_USABLE
    );
    if field.name == "label" {
        let select = format!("SELECT r.id AS parent, l.id {from} AND l.name_key = $1 AND r.id");
        let keys = Vec::from_iter(keys.into_iter().flatten());
        let rows: Vec<(i64, i64)> = cx
            .rows(sql!(select, name_key(field.args.text("name"))), &keys)
            .await?;
        let ids: HashMap<_, _> = rows.into_iter().collect();
        let labels = by_ids(cx, ids.values().copied().collect()).await?;
        return Ok(each(repositories, |it| {
            Some(LabelNode::value(it, labels.get(ids.get(&it.key.0)?)?))
        }));
    }
    let listing = Listing {
        from: concat([
            sql!(from),
            matches_query(field, &["l.name_key", "lower(l.description)"]),
        ]),
        parent: "r.id",
        id: "l.id",
        key: SortKey::Text("(l.name_key || '')"),
        tie: "l.id",
        is_descending: field.order().1,
    };
    let pages = listing.pages(field, keys).await?;
    let labels = by_ids(cx, pages.ids()).await?;
    Ok(pages.connections(&|index, row| {
        labels
            .get(&row.id)
            .map(|it| LabelNode::value(repositories[index], it))
            .into()
    }))
}

#[boxed::future]
pub(super) async fn of_issues(items: &[&IssueNode], field: &Field<'_>) -> Result<Vec<Value>> {
    let ids = Vec::from_iter(items.iter().map(|it| it.issue.id));
    let (labels, paging) = (field.cx.tracker().labels_of(&ids).await?, field.paging()?);
    field
        .cx
        .budget
        .hold(labels.values().map(Vec::len).sum(), 0)?;
    Ok(each(items, |item| {
        let labels = labels.get(&item.issue.id).into_iter().flatten();
        let mut nodes = Vec::from_iter(labels.map(|it| LabelNode::value(&item.repository, it)));
        if field.order().1 {
            nodes.reverse();
        }
        paging.all(nodes)
    }))
}

#[async_trait]
impl Object for LabelNode {
    fn type_name(&self) -> &'static str {
        "Label"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let Self { repository, label } = self;
        Some(match field.name {
            "id" => NodeId::Label(repository.key, label.id.0).into(),
            "name" => label.name.as_str().into(),
            "color" => label.color.as_str().into(),
            "description" => label.description.as_str().into(),
            "isDefault" => LABEL_SETS
                .iter()
                .flat_map(|it| it.labels)
                .any(|it| it.0 == label.name)
                .into(),
            "url" => field
                .cx
                .urls
                .repo_html(repository, format_args!("/issues?labels={}", label.id))
                .into(),
            "repository" => Value::Link(Link::Repository, repository.key.0),
            _ => return None,
        })
    }

    async fn load(items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        issue_list::kind(field).ok_or_else(|| field.unknown())?;
        let mut values = vec![Value::Null; items.len()];
        let groups = by_repository(items.iter().map(|it| &it.repository));
        for (repository, indexes) in groups {
            let parents = indexes
                .iter()
                .map(|it| issue_list::if_readable(field, repository, items[*it].label.id.0))
                .collect();
            let lists = issue_list::load(
                field,
                Scope::Label(repository.key),
                parents,
                Some(repository),
            )
            .await?;
            for (index, list) in indexes.into_iter().zip(lists) {
                values[index] = list;
            }
        }
        Ok(values)
    }
}
