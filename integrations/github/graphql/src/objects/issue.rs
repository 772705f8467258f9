//! Issues, and the conversations of pull requests.

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;
use domain::accounts::USER_IS_AUTHOR;
use domain::{Action, Repository};
use github_core::NodeId;
use github_models::issues::known_lock_reason;
use platform_db::sql;
use runtime::Timestamp;
use tracker_core::query::{concat, is_in};
use tracker_core::{Issue, IssueId, Kind, Post, Relation, readable_condition, readable_sub_issues};

use super::text::{self, Text};
use super::{
    PullNode, RepositoryNode, address, closing, comment, each, label, milestone, reaction, timeline,
};
use crate::context::Context;
use crate::engine::{Field, Object, Record, Result, Value};
use crate::limits::IDS_PER_QUERY;
use crate::links::{Link, Loaded};
use crate::listing::{Listing, SortKey};

pub(crate) struct IssueNode {
    pub(crate) repository: Arc<Repository>,
    pub(crate) issue: Issue,
}

impl IssueNode {
    /// Returns the issue of a value, or the conversation of its pull request.
    pub(crate) fn of(value: &Value) -> Option<Arc<Self>> {
        value
            .downcast()
            .or_else(|| Some(Arc::clone(&value.downcast::<PullNode>()?.conversation)))
    }

    /// Loads issues and pull requests.
    #[boxed::future]
    pub(crate) async fn load_visible(cx: &Context, ids: &[i64]) -> Result<Loaded> {
        let ids = Vec::from_iter(ids.iter().copied().map(IssueId));
        let mut issues = cx.tracker().issues_by_ids(&ids).await?;
        let keys = Vec::from_iter(issues.iter().map(|it| it.repository_id.0));
        let repositories = cx
            .objects::<RepositoryNode>(Link::Repository, &keys)
            .await?;
        issues.retain(|issue| {
            let found = repositories.get(&issue.repository_id.0);
            found.is_some_and(|it| {
                issue
                    .authorize(&cx.viewer, &it.repository, Action::Read)
                    .is_ok()
            })
        });
        cx.budget
            .hold(0, issues.iter().map(|it| it.body.len()).sum())?;
        let (pulls, issues): (Vec<_>, Vec<_>) = issues.into_iter().partition(|it| it.is_pull);
        let mut loaded = Vec::new();
        for pull in cx.pulls().of_issues(pulls).await? {
            let repository = &repositories[&pull.issue.repository_id.0].repository;
            loaded.push((pull.issue.id.0, PullNode::value(repository, pull)));
        }
        for issue in issues {
            let repository = Arc::clone(&repositories[&issue.repository_id.0].repository);
            loaded.push((issue.id.0, Value::object(Self { repository, issue })));
        }
        Ok(loaded)
    }

    pub(super) fn link(&self) -> Value {
        Value::Link(Link::Issue, self.issue.id.0)
    }

    pub(super) fn url(&self, cx: &Context) -> String {
        match self.issue.kind() {
            Kind::Issue => cx.urls.issue_html(&self.repository, self.issue.number),
            Kind::Pull => cx.urls.pull_html(&self.repository, self.issue.number),
        }
    }

    fn text(&self) -> Text<'_> {
        Text {
            repository: &self.repository,
            id: self.issue.id.0,
            author: self.issue.author_id,
            body: &self.issue.body,
        }
    }
}

/// Returns GitHub's name for the reason of a lock, which is free text here.
pub(super) fn lock_reason(reason: &str) -> Option<String> {
    Some(
        known_lock_reason(reason)?
            .to_ascii_uppercase()
            .replace([' ', '-'], "_"),
    )
}

#[async_trait]
impl Object for IssueNode {
    fn type_name(&self) -> &'static str {
        "Issue"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let Self { repository, issue } = self;
        let permissions = || issue.permissions(&field.cx.viewer, repository);
        Some(match field.name {
            "id" if issue.is_pull => NodeId::PullRequest(repository.key, issue.number).into(),
            "id" => NodeId::Issue(repository.key, issue.number).into(),
            "number" => issue.number.into(),
            "titleHTML" => issue
                .title
                .replace('&', "&amp;")
                .replace('<', "&lt;")
                .replace('>', "&gt;")
                .replace('"', "&quot;")
                .into(),
            "title" => issue.title.as_str().into(),
            "url" | "resourcePath" | "permalink" => address(field, &self.url(field.cx)),
            "state" => if issue.is_closed { "CLOSED" } else { "OPEN" }.into(),
            "stateReason" if issue.is_closed => issue
                .close_reason
                .unwrap_or_default()
                .as_str()
                .to_ascii_uppercase()
                .into(),
            "closed" => issue.is_closed.into(),
            "closedAt" => issue.closed.into(),
            "createdAt" | "publishedAt" => issue.created.into(),
            "updatedAt" => issue.updated.into(),
            "lastEditedAt" if issue.content_version == 0 => Value::Null,
            "includesCreatedEdit" => (issue.content_version > 0).into(),
            "isPinned" => (issue.pin_order > 0).into(),
            "locked" => issue.is_locked().into(),
            "activeLockReason" => issue.lock_reason.as_deref().and_then(lock_reason).into(),
            "viewerCanReact" => permissions().comment.into(),
            "viewerCanUpdate" => permissions().edit.into(),
            "viewerCanLabel" => permissions().triage.into(),
            "viewerCanDelete" => permissions().delete.into(),
            _ => return self.text().get(field),
        })
    }

    async fn load(items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        let (cx, ids) = (
            field.cx,
            Vec::from_iter(items.iter().map(|it| it.issue.id.0)),
        );
        if let Some((listing, link)) = listing(field) {
            let parents = Vec::from_iter(items.iter().map(|it| {
                (link != Link::Comment || it.issue.comment_count > 0).then_some(it.issue.id.0)
            }));
            return listing.links(field, parents, link).await;
        }
        let loading = match field.name {
            "stateReason" => {
                let ids = Vec::from_iter(ids.into_iter().map(IssueId));
                let changed = cx.tracker().last_state_actors(&ids).await?;
                return Ok(each(&ids, |id| {
                    changed.contains_key(id).then_some("REOPENED")
                }));
            }
            "lastEditedAt" => {
                let rows = cx
                    .rows(sql!("SELECT id, updated FROM issue_posts WHERE id"), &ids)
                    .await?;
                let times: HashMap<i64, Timestamp> = rows.into_iter().collect();
                return Ok(each(&ids, |id| times.get(id).copied()));
            }
            "parent" => {
                let select = sql!("SELECT child_id, issue_id FROM sub_issues WHERE child_id");
                let parents: HashMap<i64, i64> = cx.rows(select, &ids).await?.into_iter().collect();
                return Ok(each(&ids, |id| {
                    parents.get(id).map(|it| Value::Link(Link::Issue, *it))
                }));
            }
            "subIssuesSummary" => {
                let ids = Vec::from_iter(ids.into_iter().map(IssueId));
                let progress = cx.tracker().sub_issue_progress(&cx.viewer, &ids).await?;
                return Ok(each(&ids, |id| {
                    let it = progress.get(id).copied().unwrap_or_default();
                    Record::new()
                        .with("total", it.total)
                        .with("completed", it.completed)
                        .with("percentCompleted", it.percent())
                }));
            }
            "projectItems" | "projectsV2" | "projectV2" => projects(items, field),
            "isReadByViewer" => read_marks(items, field.cx),
            "issueDependenciesSummary" => dependency_summaries(items, field.cx),
            "labels" => label::of_issues(items, field),
            "milestone" => milestone::of_issues(items, cx),
            "timelineItems" | "timeline" => timeline::load(items, &[], field),
            "closedByPullRequestsReferences" => closing::pulls_of(items, field),
            "reactionGroups" | "reactions" => reaction::load(
                Link::Issue,
                items
                    .iter()
                    .map(|it| Post::body(&it.issue).into())
                    .collect(),
                field,
            ),
            _ => text::load(items.iter().map(|it| it.text()).collect(), field),
        };
        loading.await
    }
}

fn listing(field: &Field<'_>) -> Option<(Listing<'static>, Link)> {
    Some(match field.name {
        "comments" => (comment::listing(field), Link::Comment),
        "assignees" | "assignedActors" => {
            let from = format!(
                "FROM issue_assignees a JOIN users u ON u.id = a.account_id WHERE {USER_IS_AUTHOR}"
            );
            (Listing::of_users(sql!(from), "a.issue_id"), Link::User)
        }
        "participants" => {
            let from = format!(
                "FROM issues i CROSS JOIN users u WHERE {USER_IS_AUTHOR} \
                 AND u.id IN (SELECT p.author_id FROM issue_posts p WHERE p.issue_id = i.id UNION \
                 SELECT v.reviewer_id FROM issue_reviewers v WHERE v.issue_id = i.id AND v.has_reviewed = 1)"
            );
            (Listing::of_users(sql!(from), "i.id"), Link::User)
        }
        "subIssues" => {
            let listing = Listing {
                from: readable_sub_issues(&field.cx.viewer),
                parent: "s.issue_id",
                id: "i.id",
                key: SortKey::Number("s.sort_order"),
                tie: "i.id",
                is_descending: false,
            };
            (listing, Link::Issue)
        }
        "blockedBy" | "blocking" => {
            let relation = if field.name == "blocking" {
                Relation::Blocks
            } else {
                Relation::BlockedBy
            };
            let from = "FROM issue_relations x JOIN issues i ON i.id = x.other_id WHERE i.is_pull = 0 AND x.relation = $1 AND";
            let listing = Listing {
                from: concat([sql!(from, relation), readable_condition(&field.cx.viewer)]),
                parent: "x.issue_id",
                id: "i.id",
                key: SortKey::Number("x.created"),
                tie: "i.id",
                is_descending: true,
            };
            (listing, Link::Issue)
        }
        _ => return None,
    })
}

#[boxed::future]
async fn projects(items: &[&IssueNode], field: &Field<'_>) -> Result<Vec<Value>> {
    let mut values = Vec::new();
    for node in items {
        field.cx.budget.load(1)?;
        values.push(crate::projects::of_issue(node, field).await.into());
    }
    Ok(values)
}

/// Reading is recorded only where there is a notification.
#[boxed::future]
async fn read_marks(items: &[&IssueNode], cx: &Context) -> Result<Vec<Value>> {
    let select = "SELECT issue_id, status FROM notifications WHERE account_id = $1 AND issue_id";
    let (ids, mut found) = (
        Vec::from_iter(items.iter().map(|it| it.issue.id)),
        HashMap::new(),
    );
    for ids in ids.chunks(IDS_PER_QUERY) {
        let select = is_in(sql!(select, cx.user()?.id), ids);
        found.extend(cx.db().fetch_all::<(IssueId, String)>(select).await?);
    }
    Ok(each(&ids, |id| found.get(id).map(|it| it != "unread")))
}

#[boxed::future]
async fn dependency_summaries(items: &[&IssueNode], cx: &Context) -> Result<Vec<Value>> {
    let select = "SELECT x.issue_id, x.relation, i.is_closed, count(*) FROM issue_relations x \
        JOIN issues i ON i.id = x.other_id WHERE i.is_pull = 0 AND x.issue_id";
    let ids = Vec::from_iter(items.iter().map(|it| it.issue.id));
    let mut rows = Vec::<(IssueId, Relation, bool, usize)>::new();
    for ids in ids.chunks(IDS_PER_QUERY) {
        let select = concat([
            is_in(sql!(select), ids),
            sql!("AND"),
            readable_condition(&cx.viewer),
            sql!("GROUP BY x.issue_id, x.relation, i.is_closed"),
        ]);
        rows.append(&mut cx.db().fetch_all(select).await?);
    }
    Ok(each(&ids, |id| {
        let count = |relation: Relation, with_closed: bool| {
            let own = rows.iter().filter(|it| it.0 == *id && it.1 == relation);
            own.filter(|it| with_closed || !it.2)
                .map(|it| it.3)
                .sum::<usize>()
        };
        Record::new()
            .with("blockedBy", count(Relation::BlockedBy, false))
            .with("totalBlockedBy", count(Relation::BlockedBy, true))
            .with("blocking", count(Relation::Blocks, false))
            .with("totalBlocking", count(Relation::Blocks, true))
    }))
}
