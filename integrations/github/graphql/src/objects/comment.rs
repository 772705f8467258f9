//! The comments of issues and of pull requests' conversations.

use std::sync::Arc;

use async_trait::async_trait;
use github_core::NodeId;
use platform_db::sql;
use tracker_core::{Comment, EntryId, Post};

use super::text::{self, Text};
use super::{IssueNode, address, reaction};
use crate::context::Context;
use crate::engine::{Field, Object, Record, Result, Value, encode_cursor};
use crate::links::{Link, Loaded};
use crate::listing::{Listing, SortKey};

pub(crate) struct CommentNode {
    pub(crate) parent: Arc<IssueNode>,
    pub(crate) comment: Comment,
}

/// Returns the edge of a mutation's payload. It is in no list, so no connection accepts its cursor.
pub(crate) fn edge(node: Value) -> Record {
    Record::new()
        .with("node", node)
        .with("cursor", encode_cursor(""))
}

pub(super) fn listing(field: &Field<'_>) -> Listing<'static> {
    let (order, is_descending) = field.order();
    Listing {
        from: sql!("FROM issue_posts p WHERE p.is_comment = 1"),
        parent: "p.issue_id",
        id: "p.id",
        key: SortKey::Number(if order.is_empty() {
            "p.sequence"
        } else {
            "p.updated"
        }),
        tie: "p.sequence",
        is_descending,
    }
}

impl CommentNode {
    #[boxed::future]
    pub(crate) async fn load_visible(cx: &Context, ids: &[i64]) -> Result<Loaded> {
        let ids = Vec::from_iter(ids.iter().copied().map(EntryId));
        let comments = cx.tracker().comments_by_ids(&ids).await?;
        cx.budget
            .hold(0, comments.iter().map(|it| it.body.len()).sum())?;
        let issues = Vec::from_iter(comments.iter().map(|it| it.issue_id.0));
        let issues = cx.values(Link::Issue, &issues).await?;
        let loaded = comments
            .into_iter()
            .zip(issues)
            .filter_map(|(comment, issue)| {
                Some((
                    comment.id.0,
                    Value::object(Self {
                        parent: IssueNode::of(&issue)?,
                        comment,
                    }),
                ))
            });
        Ok(loaded.collect())
    }

    fn text(&self) -> Text<'_> {
        Text {
            repository: &self.parent.repository,
            id: self.comment.id.0,
            author: self.comment.author_id,
            body: &self.comment.body,
        }
    }

    fn post(&self) -> Post<'_> {
        Post::comment(&self.parent.issue, &self.comment)
    }
}

#[async_trait]
impl Object for CommentNode {
    fn type_name(&self) -> &'static str {
        "IssueComment"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let Self { parent, comment } = self;
        Some(match field.name {
            "id" => NodeId::IssueComment(parent.repository.key, comment.id.0).into(),
            "url" | "resourcePath" => address(
                field,
                &format!("{}#issuecomment-{}", parent.url(field.cx), comment.id),
            ),
            "issue" => Arc::clone(parent).into(),
            "pullRequest" => comment.is_pull.then(|| parent.link()).into(),
            "createdAt" | "publishedAt" => comment.created.into(),
            "updatedAt" => comment.updated.into(),
            "lastEditedAt" => (comment.content_version > 0)
                .then_some(comment.updated)
                .into(),
            "includesCreatedEdit" => (comment.content_version > 0).into(),
            "isMinimized" => comment.minimized_reason.is_some().into(),
            "minimizedReason" => comment.minimized_reason.map(|it| it.as_str()).into(),
            "viewerCanReact" => return parent.get(field),
            "viewerCanUpdate" | "viewerCanDelete" | "viewerCanMinimize" => self
                .post()
                .authorize_edit(&field.cx.viewer, &parent.repository)
                .is_ok()
                .into(),
            _ => return self.text().get(field),
        })
    }

    async fn load(items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        let loading = match field.name {
            "reactionGroups" | "reactions" => reaction::load(
                Link::Comment,
                items.iter().map(|it| it.post().into()).collect(),
                field,
            ),
            _ => text::load(items.iter().map(|it| it.text()).collect(), field),
        };
        loading.await
    }
}
