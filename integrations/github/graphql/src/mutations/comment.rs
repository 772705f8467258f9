//! Comments and reactions.

use std::sync::Arc;

use tracker_core::{Comment, MinimizedReason, Post};

use super::{link, payload};
use crate::context::Context;
use crate::engine::{Error, Input, Record, Result, Value};
use crate::links::Link;
use crate::objects::{CommentNode, IssueNode, edge, reaction, reaction_name};

fn comment_link(comment: &Comment) -> Value {
    Value::Link(Link::Comment, comment.id.0)
}

#[boxed::future]
pub(super) async fn add(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = cx.issue(input.text("subjectId")).await?;
    let (repository, issue) = (&node.repository, &node.issue);
    let comment = cx
        .tracker()
        .add_comment(&cx.viewer, repository, issue, input.text("body"), &[])
        .await?;
    Ok(payload("commentEdge", edge(comment_link(&comment))).with("subject", link(issue)))
}

#[boxed::future]
pub(super) async fn update(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = cx.node_as::<CommentNode>(input.text("id")).await?;
    let (repository, issue, body) = (
        &node.parent.repository,
        &node.parent.issue,
        input.text("body"),
    );
    cx.tracker()
        .edit_comment(&cx.viewer, repository, issue, &node.comment, body, None)
        .await?;
    Ok(payload("issueComment", comment_link(&node.comment)))
}

#[boxed::future]
pub(super) async fn delete(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = cx.node_as::<CommentNode>(input.text("id")).await?;
    let (repository, issue) = (&node.parent.repository, &node.parent.issue);
    cx.tracker()
        .delete_comment(&cx.viewer, repository, issue, &node.comment)
        .await?;
    Ok(Record::new())
}

/// Minimizes a comment, or restores it if the input has no classifier.
#[boxed::future]
pub(super) async fn minimize(cx: &Context, input: Input<'_>) -> Result<Record> {
    let Some(node) = cx
        .node(input.text("subjectId"))
        .await?
        .downcast::<CommentNode>()
    else {
        return Err(Error::unprocessable(
            "Only an IssueComment can be minimized.",
        ));
    };
    let classifier = input.text("classifier").to_lowercase().replace('_', "-");
    let reason = MinimizedReason::ALL
        .into_iter()
        .find(|it| it.as_str() == classifier);
    let (repository, issue) = (&node.parent.repository, &node.parent.issue);
    cx.tracker()
        .minimize_comment(&cx.viewer, repository, issue, &node.comment, reason)
        .await?;
    let comment = comment_link(&node.comment);
    Ok(payload("minimizedComment", comment.clone()).with("unminimizedComment", comment))
}

#[boxed::future]
pub(super) async fn react(cx: &Context, input: Input<'_>, is_added: bool) -> Result<Record> {
    let subject = cx.node(input.text("subjectId")).await?;
    let name = reaction_name(input.text("content")).unwrap_or_default();
    if let Some(node) = subject.downcast::<crate::objects::ReviewCommentNode>() {
        let (parent, id) = (&node.parent.parent, node.comment.id);
        let (made, _) = cx
            .reviews()
            .react(
                &cx.viewer,
                &parent.repository,
                &parent.pull,
                id,
                name,
                is_added,
            )
            .await?;
        let made = reaction(
            Link::ReviewComment,
            id.reactable(&parent.pull),
            made.user.id,
            name,
            made.created,
        );
        return Ok(payload("reaction", made).with("subject", subject));
    }
    let node = subject.downcast::<CommentNode>();
    let parent = node.as_ref().map(|it| Arc::clone(&it.parent));
    let Some(parent) = parent.or_else(|| IssueNode::of(&subject)) else {
        return Err(Error::unprocessable(
            "Only an Issue, a PullRequest or a comment takes reactions.",
        ));
    };
    let (issue, comment) = (&parent.issue, node.as_ref().map(|it| &it.comment));
    let post = Post { issue, comment };
    let (made, _) = cx
        .tracker()
        .react(&cx.viewer, &parent.repository, post, name, is_added)
        .await?;
    let made = reaction(
        comment.map_or(Link::Issue, |_| Link::Comment),
        post.into(),
        made.user.id,
        name,
        made.created,
    );
    Ok(payload("reaction", made).with("subject", comment.map_or(link(issue), comment_link)))
}
