//! Review threads and their comments.

use std::sync::Arc;

use async_trait::async_trait;
use github_core::NodeId;
use platform_db::sql;
use review_reviews::{Permissions, ReviewComment, Side, Thread};

use super::review::reviewable;
use super::text::{self, Text};
use super::{PullNode, address, by_repository, each};
use crate::context::Context;
use crate::engine::{Field, Object, Result, Value};
use crate::git;
use crate::links::{Link, Loaded};

pub(crate) struct ThreadNode {
    pub(crate) parent: Arc<PullNode>,
    pub(crate) thread: Thread,
}

pub(crate) struct ReviewCommentNode {
    pub(crate) parent: Arc<ThreadNode>,
    pub(crate) comment: ReviewComment,
}

fn items_of(list: &Value) -> &[Value] {
    match list {
        Value::List(items) => items,
        _ => &[],
    }
}

/// Loads all threads of the pull requests that a query selects for some ids.
async fn threads_around(cx: &Context, select: &str, ids: &[i64]) -> Result<Vec<Arc<ThreadNode>>> {
    let pulls: Vec<i64> = cx.rows(sql!(select), ids).await?;
    let lists = cx.values(Link::Threads, &pulls).await?;
    Ok(lists
        .iter()
        .flat_map(items_of)
        .filter_map(Value::downcast)
        .collect())
}

/// Resolves `reviewThreads`.
#[boxed::future]
pub(super) async fn of_pulls(items: &[&PullNode], field: &Field<'_>) -> Result<Vec<Value>> {
    let (paging, ids) = (
        field.paging()?,
        Vec::from_iter(items.iter().map(|it| it.pull.issue.id.0)),
    );
    let lists = field.cx.values(Link::Threads, &ids).await?;
    Ok(each(&lists, |it| paging.all(items_of(it).to_vec())))
}

impl ThreadNode {
    #[boxed::future]
    pub(crate) async fn load_lists(cx: &Context, pulls: &[i64]) -> Result<Loaded> {
        let parents = reviewable(cx, pulls).await?;
        let (all, mut loaded) = (Vec::from_iter(parents.values()), Vec::new());
        for (repository, indexes) in by_repository(all.iter().map(|it| &it.repository)) {
            let ids = Vec::from_iter(indexes.iter().map(|&at| all[at].pull.issue.id));
            cx.budget.load(1)?;
            for group in cx.reviews().thread_groups(&cx.viewer, &ids).await? {
                cx.budget.load(1)?;
                let pulls = Vec::from_iter(group.iter().map(|id| &parents[&id.0].pull));
                let lists = cx
                    .reviews()
                    .threads_of_group(&cx.viewer, repository, &pulls);
                for (id, threads) in lists.await? {
                    loaded.push((id.0, Self::list(cx, &parents[&id.0], threads)?));
                }
            }
        }
        Ok(loaded)
    }

    fn list(cx: &Context, parent: &Arc<PullNode>, threads: Vec<Thread>) -> Result<Value> {
        for thread in &threads {
            let bodies: usize = thread.comments.iter().map(|it| it.body.len()).sum();
            let bytes = bodies + thread.hunk.len() + thread.quoted.len();
            cx.budget.hold(thread.comments.len(), bytes)?;
        }
        Ok(Value::list(threads.into_iter().map(|thread| {
            let parent = Arc::clone(parent);
            Value::object(Self { parent, thread })
        })))
    }

    #[boxed::future]
    pub(crate) async fn load_visible(cx: &Context, ids: &[i64]) -> Result<Loaded> {
        let threads = threads_around(
            cx,
            "SELECT DISTINCT issue_id FROM review_threads WHERE id",
            ids,
        )
        .await?;
        Ok(threads
            .into_iter()
            .map(|it| (it.thread.id.0, it.into()))
            .collect())
    }

    fn comments(&self, field: &Field<'_>) -> Result<Value> {
        field.cx.budget.hold(self.thread.comments.len(), 0)?;
        let links = each(&self.thread.comments, |it| {
            Value::Link(Link::ReviewComment, it.id.0)
        });
        Ok(field.paging()?.all(links).into())
    }

    fn permissions(&self, cx: &Context) -> Permissions {
        Permissions::of(&cx.viewer, &self.parent.repository, &self.parent.pull)
    }
}

impl Object for ThreadNode {
    fn type_name(&self) -> &'static str {
        "PullRequestReviewThread"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let Self { parent, thread } = self;
        let (position, is_resolved) = (thread.position.as_ref(), thread.resolver_id.is_some());
        let is_range = thread.start_line < thread.end_line;
        let side = if thread.side == Side::Old {
            "LEFT"
        } else {
            "RIGHT"
        };
        Some(match field.name {
            "id" => NodeId::ReviewThread(parent.repository.key, thread.id.0).into(),
            "path" => thread.current_path().into(),
            "line" => position.map(|it| it.end_line).into(),
            "startLine" => position.filter(|_| is_range).map(|it| it.start_line).into(),
            "originalLine" => thread.end_line.into(),
            "originalStartLine" => is_range.then_some(thread.start_line).into(),
            "diffSide" => side.into(),
            "startDiffSide" => is_range.then_some(side).into(),
            "subjectType" if thread.is_on_file => "FILE".into(),
            "subjectType" => "LINE".into(),
            "isOutdated" => position.is_none().into(),
            "isResolved" | "isCollapsed" => is_resolved.into(),
            "resolvedBy" => thread
                .resolver_id
                .map(|it| Value::Link(Link::User, it.0))
                .into(),
            "comments" => self.comments(field).into(),
            "pullRequest" => Arc::clone(parent).into(),
            "repository" => Value::Link(Link::Repository, parent.repository.key.0),
            "viewerCanReply" => self.permissions(field.cx).participant.is_some().into(),
            "viewerCanResolve" => {
                (!is_resolved && self.permissions(field.cx).may_resolve(thread)).into()
            }
            "viewerCanUnresolve" => {
                (is_resolved && self.permissions(field.cx).may_resolve(thread)).into()
            }
            _ => return None,
        })
    }
}

impl ReviewCommentNode {
    #[boxed::future]
    pub(crate) async fn load_visible(cx: &Context, ids: &[i64]) -> Result<Loaded> {
        let select = "SELECT DISTINCT r.issue_id FROM review_comments c JOIN reviews r ON r.id = c.review_id WHERE c.id";
        let mut loaded = Vec::new();
        for parent in threads_around(cx, select, ids).await? {
            for comment in parent
                .thread
                .comments
                .iter()
                .filter(|it| ids.contains(&it.id.0))
            {
                loaded.push((
                    comment.id.0,
                    Value::object(Self {
                        parent: Arc::clone(&parent),
                        comment: comment.clone(),
                    }),
                ));
            }
        }
        Ok(loaded)
    }

    fn text(&self) -> Text<'_> {
        Text {
            repository: &self.parent.parent.repository,
            id: self.comment.id.0,
            author: self.comment.author_id,
            body: &self.comment.body,
        }
    }
}

#[async_trait]
impl Object for ReviewCommentNode {
    fn type_name(&self) -> &'static str {
        "PullRequestReviewComment"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let (comment, thread, pull) = (&self.comment, &self.parent.thread, &self.parent.parent);
        Some(match field.name {
            "id" => NodeId::ReviewComment(pull.repository.key, comment.id.0).into(),
            "url" | "resourcePath" => address(
                field,
                &format!("{}#{}", pull.conversation.url(field.cx), comment.anchor()),
            ),
            "state" => if comment.is_pending {
                "PENDING"
            } else {
                "SUBMITTED"
            }
            .into(),
            "createdAt" => comment.created.into(),
            "publishedAt" => (!comment.is_pending).then_some(comment.created).into(),
            "updatedAt" => comment.edited.unwrap_or(comment.created).into(),
            "lastEditedAt" => comment.edited.into(),
            "includesCreatedEdit" => comment.edited.is_some().into(),
            "diffHunk" => thread.hunk.as_str().into(),
            "outdated" => thread.position.is_none().into(),
            "commit" if thread.position.is_some() => {
                git::pull_commit(&pull.repository, pull.pull.head())
            }
            "commit" | "originalCommit" => git::pull_commit(&pull.repository, thread.commit),
            "replyTo" => {
                let first = thread.comments.first().filter(|it| it.id != comment.id);
                first
                    .map(|it| Value::Link(Link::ReviewComment, it.id.0))
                    .into()
            }
            "viewerCanReact" => (!comment.is_pending
                && self.parent.permissions(field.cx).participant.is_some())
            .into(),
            "pullRequestReview" => Value::Link(Link::Review, comment.review_id.0),
            "viewerCanUpdate" | "viewerCanDelete" => {
                self.parent.permissions(field.cx).may_edit(comment).into()
            }
            _ => return self.text().get(field).or_else(|| self.parent.get(field)),
        })
    }

    async fn load(items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        if matches!(field.name, "position" | "originalPosition") {
            return positions(items, field).await;
        }
        if matches!(field.name, "reactions" | "reactionGroups") {
            let posts = items
                .iter()
                .map(|it| it.comment.id.reactable(&it.parent.parent.pull))
                .collect();
            return super::reaction::load(Link::ReviewComment, posts, field).await;
        }
        let texts = items.iter().map(|it| it.text()).collect();
        text::load(texts, field).await
    }
}

/// Resolves the places of comments in the diff, once for each thread.
async fn positions(items: &[&ReviewCommentNode], field: &Field<'_>) -> Result<Vec<Value>> {
    let mut values = Vec::new();
    for comments in items.chunk_by(|a, b| a.parent.thread.id == b.parent.thread.id) {
        field.cx.budget.load(1)?;
        let ThreadNode { parent, thread } = &*comments[0].parent;
        let located = field
            .cx
            .reviews()
            .locate_comment(
                &parent.repository,
                &parent.pull,
                thread.clone(),
                comments[0].comment.clone(),
            )
            .await?;
        let position = match field.name {
            "position" => located.diff_position,
            _ => located
                .original_diff_position
                .or(Some(thread.hunk.matches('\n').count())),
        };
        values.extend(each(comments, |_| position));
    }
    Ok(values)
}
