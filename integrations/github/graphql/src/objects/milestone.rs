//! Milestones.

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;
use domain::Repository;
use github_core::NodeId;
use platform_db::sql;
use tracker_core::query::{concat, distinct};
use tracker_core::{Milestone, MilestoneId, TrackerError};

use super::issue_list::{self, Scope};
use super::repository::readable_keys;
use super::{IssueNode, address, each};
use crate::context::Context;
use crate::engine::{Field, Object, Result, Value};
use crate::limits::PAGE;
use crate::links::Link;
use crate::listing::{Listing, SortKey, matches_query};

pub(crate) struct MilestoneNode {
    pub(crate) repository: Arc<Repository>,
    pub(crate) milestone: Milestone,
}

impl MilestoneNode {
    #[boxed::future]
    pub(crate) async fn find(cx: &Context, repository: &Arc<Repository>, id: i64) -> Result<Value> {
        Self::of_result(
            repository,
            cx.tracker()
                .milestone(&cx.viewer, repository, &id.to_string())
                .await,
        )
    }

    fn of_result(
        repository: &Arc<Repository>,
        found: Result<Milestone, TrackerError>,
    ) -> Result<Value> {
        match found {
            Err(TrackerError::NotFound) => Ok(Value::Null),
            found => Ok(Value::object(Self {
                repository: Arc::clone(repository),
                milestone: found?,
            })),
        }
    }

    fn value(cx: &Context, repository: &Arc<Repository>, milestone: &Milestone) -> Result<Value> {
        cx.budget.hold(0, milestone.description.len())?;
        Self::of_result(
            repository,
            Ok(milestone.clone().seen_by(&cx.viewer, repository)),
        )
    }
}

async fn by_ids(cx: &Context, ids: Vec<i64>) -> Result<HashMap<i64, Milestone>> {
    let (ids, mut found) = (distinct(ids.into_iter().map(MilestoneId)), HashMap::new());
    for ids in ids.chunks(PAGE as usize) {
        cx.budget.load(1)?;
        for milestone in cx.tracker().milestones_by_ids(ids).await? {
            cx.budget.hold(0, milestone.description.len())?;
            found.insert(milestone.id.0, milestone);
        }
    }
    Ok(found)
}

pub(super) async fn by_number(repository: &Arc<Repository>, field: &Field<'_>) -> Result<Value> {
    let number = field
        .args
        .int("number")
        .and_then(|it| it.try_into().ok())
        .unwrap_or(0);
    let found = field
        .cx
        .tracker()
        .milestone_by_number(&field.cx.viewer, repository, number)
        .await;
    MilestoneNode::of_result(repository, found)
}

#[boxed::future]
pub(super) async fn of_repositories(
    repositories: &[&Arc<Repository>],
    field: &Field<'_>,
) -> Result<Vec<Value>> {
    let from = match distinct(field.args.strings("states").unwrap_or_default())[..] {
        ["OPEN"] => "FROM milestones m WHERE m.closed IS NULL",
        ["CLOSED"] => "FROM milestones m WHERE m.closed IS NOT NULL",
        _ => "FROM milestones m WHERE 1 = 1",
    };
    let (order, is_descending) = field.order();
    let listing = Listing {
        from: concat([sql!(from), matches_query(field, &["m.title_key"])]),
        parent: "m.repository_id",
        id: "m.id",
        key: SortKey::Number(match order {
            "CREATED_AT" => "m.created",
            "DUE_DATE" => "coalesce(m.due, 9007199254740991)",
            "UPDATED_AT" => "m.updated",
            // Those without a stored number follow the others, in the order of their creation.
            _ => "coalesce(m.number, m.created)",
        }),
        tie: "m.id",
        is_descending,
    };
    let pages = listing
        .pages(field, readable_keys(repositories, field))
        .await?;
    let found = by_ids(field.cx, pages.ids()).await?;
    Ok(pages.connections(&|index, row| {
        found
            .get(&row.id)
            .map(|it| MilestoneNode::value(field.cx, repositories[index], it))
            .into()
    }))
}

#[boxed::future]
pub(super) async fn of_issues(items: &[&IssueNode], cx: &Context) -> Result<Vec<Value>> {
    let ids = items
        .iter()
        .filter_map(|it| Some(it.issue.milestone_id?.0))
        .collect();
    let found = by_ids(cx, ids).await?;
    Ok(each(items, |it| {
        Some(MilestoneNode::value(
            cx,
            &it.repository,
            found.get(&it.issue.milestone_id?.0)?,
        ))
    }))
}

#[async_trait]
impl Object for MilestoneNode {
    fn type_name(&self) -> &'static str {
        "Milestone"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let Self {
            repository,
            milestone,
        } = self;
        Some(match field.name {
            "id" => NodeId::Milestone(repository.key, milestone.id.0).into(),
            "number" => milestone.number.into(),
            "title" => milestone.title.as_str().into(),
            "description" => milestone.description.as_str().into(),
            "state" => milestone.state().as_str().to_ascii_uppercase().into(),
            "viewerCanClose" => {
                tracker_core::authorize_any(&field.cx.viewer, repository, domain::Action::Write)
                    .is_ok()
                    .into()
            }
            "closed" => milestone.closed.is_some().into(),
            "closedAt" => milestone.closed.into(),
            // It is not stored, and semantic-release fails on null.
            "creator" => Value::Link(Link::Account, tracker_core::ghost().id.0),
            "dueOn" => milestone.due.into(),
            "createdAt" => milestone.created.into(),
            "updatedAt" => milestone.updated.into(),
            "progressPercentage" => {
                let total = (milestone.open_count + milestone.closed_count).max(1);
                (100.0 * milestone.closed_count as f64 / total as f64).into()
            }
            "url" | "resourcePath" => address(
                field,
                &field
                    .cx
                    .urls
                    .repo_html(repository, format_args!("/milestone/{}", milestone.id)),
            ),
            "repository" => Value::Link(Link::Repository, repository.key.0),
            _ => return None,
        })
    }

    async fn load(items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        issue_list::kind(field).ok_or_else(|| field.unknown())?;
        let parents = items
            .iter()
            .map(|it| issue_list::if_readable(field, &it.repository, it.milestone.id.0))
            .collect();
        issue_list::load(field, Scope::Milestone, parents, None).await
    }
}
