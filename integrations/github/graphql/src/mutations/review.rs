//! Reviews, their threads and their comments.

use std::sync::Arc;

use review_reviews::limits::COMMENTS_PER_REQUEST;
use review_reviews::{NewComment, Position, Review, ReviewId, ReviewInput, Side, Target};
use tracker_core::Verdict;

use super::{payload, pull};
use crate::context::Context;
use crate::engine::{Error, Input, Record, Result, Value};
use crate::links::Link;
use crate::objects::{PullNode, ReviewCommentNode, ReviewNode, ThreadNode, edge};

const REVIEW_ID: &str = "pullRequestReviewId";

fn review_payload(id: ReviewId) -> Record {
    let review = Value::Link(Link::Review, id.0);
    payload("reviewEdge", edge(review.clone())).with("pullRequestReview", review)
}

fn review_input(input: Input<'_>) -> Result<ReviewInput> {
    Ok(ReviewInput {
        verdict: input.str("event").map(|event| match event {
            "APPROVE" => Verdict::Approved,
            "REQUEST_CHANGES" => Verdict::ChangesRequested,
            _ => Verdict::Commented,
        }),
        body: input.string("body"),
        commit: input.optional_oid("commitOID")?,
        ..ReviewInput::default()
    })
}

fn line(input: Input<'_>, name: &str) -> Result<u32> {
    let number = input.int(name).and_then(|it| u32::try_from(it).ok());
    number.ok_or_else(|| Error::unprocessable(format!("`{name}` must be a line number.")))
}

fn comment(input: Input<'_>, target: Target) -> NewComment {
    NewComment {
        target,
        body: input.text("body").to_owned(),
    }
}

/// Reads the first comment of a thread.
fn new_thread(input: Input<'_>) -> Result<NewComment> {
    if input.text("subjectType") == "FILE" {
        return Ok(comment(input, Target::File(input.text("path").to_owned())));
    }
    let side = |name| {
        if input.text(name) == "LEFT" {
            Side::Old
        } else {
            Side::New
        }
    };
    let end_line = line(input, "line")?;
    let start_line = match input.int("startLine") {
        None => end_line,
        Some(_) if side("startSide") == side("side") => line(input, "startLine")?,
        Some(_) => return Err(Error::unprocessable("`startSide` must equal `side`.")),
    };
    let position = Position {
        path: input.text("path").to_owned(),
        start_line,
        end_line,
    };
    Ok(comment(input, Target::Lines(side("side"), position)))
}

/// Finds the pull request that the input names, directly or through a review.
async fn find_pull(cx: &Context, input: Input<'_>) -> Result<Arc<PullNode>> {
    match input.str(REVIEW_ID) {
        Some(id) if input.str("pullRequestId").is_none() => {
            Ok(Arc::clone(&cx.node_as::<ReviewNode>(id).await?.parent))
        }
        _ => pull::find(cx, input).await,
    }
}

/// Returns the viewer's pending review, which must be the one that the input names, if it names one.
async fn pending(cx: &Context, node: &PullNode, input: Input<'_>) -> Result<Option<Review>> {
    cx.reviews()
        .participant(&cx.viewer, &node.repository, &node.pull)
        .await?;
    let [pending, _] = cx.reviews().own(&cx.viewer, &node.pull).await?;
    if let Some(id) = input.str(REVIEW_ID) {
        let named = cx.node_as::<ReviewNode>(id).await?.review.id;
        if pending.as_ref().is_none_or(|it| it.id != named) {
            return Err(Error::unprocessable(
                "This is not your pending review of the pull request.",
            ));
        }
    }
    Ok(pending)
}

#[boxed::future]
pub(super) async fn add(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = pull::find(cx, input).await?;
    let (reviews, repository, pull) = (cx.reviews(), &node.repository, &node.pull);
    // Saving would publish its draft comments.
    if pending(cx, &node, input).await?.is_some() {
        return Err(Error::unprocessable(
            "You can only have one pending review per pull request.",
        ));
    }
    let mut review = review_input(input)?;
    let [drafts, threads] =
        ["comments", "threads"].map(|name| input.list(name).unwrap_or_default());
    if drafts.len() + threads.len() > COMMENTS_PER_REQUEST {
        return Err(Error::unprocessable(format!(
            "A review takes at most {COMMENTS_PER_REQUEST} comments at once."
        )));
    }
    let mut positions = Vec::new();
    for draft in &drafts {
        positions.push((draft.text("path").to_owned(), line(*draft, "position")?));
    }
    if !positions.is_empty() {
        let targets = reviews
            .targets_at(repository, pull, review.commit, positions)
            .await?;
        review.comments.extend(
            drafts
                .iter()
                .zip(targets)
                .map(|(draft, target)| comment(*draft, target)),
        );
    }
    for thread in threads {
        review.comments.push(new_thread(thread)?);
    }
    let (saved, _) = reviews.save(&cx.viewer, repository, pull, review).await?;
    Ok(review_payload(saved.id))
}

#[boxed::future]
pub(super) async fn submit(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = find_pull(cx, input).await?;
    let Some(Review { id, .. }) = pending(cx, &node, input).await? else {
        return Err(Error::unprocessable(
            "You have no pending review of this pull request.",
        ));
    };
    let review = review_input(input)?;
    cx.reviews()
        .submit(&cx.viewer, &node.repository, &node.pull, id, review)
        .await?;
    Ok(review_payload(id))
}

#[boxed::future]
pub(super) async fn update(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = cx.node_as::<ReviewNode>(input.text(REVIEW_ID)).await?;
    let (repository, pull, id) = (&node.parent.repository, &node.parent.pull, node.review.id);
    cx.reviews()
        .edit_body(&cx.viewer, repository, pull, id, input.text("body"))
        .await?;
    Ok(review_payload(id))
}

#[boxed::future]
pub(super) async fn dismiss(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = cx.node_as::<ReviewNode>(input.text(REVIEW_ID)).await?;
    let subject = (&cx.viewer, &*node.parent.repository, &node.parent.pull);
    cx.reviews()
        .set_dismissed(subject, node.review.id, true, input.text("message"), false)
        .await?;
    Ok(review_payload(node.review.id))
}

/// Deletes a pending review.
#[boxed::future]
pub(super) async fn delete(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = cx.node_as::<ReviewNode>(input.text(REVIEW_ID)).await?;
    pending(cx, &node.parent, input).await?;
    let (repository, pull) = (&node.parent.repository, &node.parent.pull);
    cx.reviews()
        .delete(&cx.viewer, repository, pull, node.review.id)
        .await?;
    Ok(payload("pullRequestReview", node))
}

/// Adds a thread to the viewer's pending review, which it starts if there is none.
#[boxed::future]
pub(super) async fn add_thread(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = find_pull(cx, input).await?;
    let commit = pending(cx, &node, input).await?.map(|it| it.commit);
    let review = ReviewInput {
        commit,
        comments: vec![new_thread(input)?],
        ..ReviewInput::default()
    };
    let (_, ids) = cx
        .reviews()
        .save(&cx.viewer, &node.repository, &node.pull, review)
        .await?;
    Ok(payload(
        "thread",
        ids.first().map(|id| Value::Link(Link::Thread, id.0)),
    ))
}

/// Adds a reply to the pending review that the input names, or else publishes it.
#[boxed::future]
pub(super) async fn reply(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = cx
        .node_as::<ThreadNode>(input.text("pullRequestReviewThreadId"))
        .await?;
    let (repository, pull) = (&node.parent.repository, &node.parent.pull);
    let mut review = ReviewInput::default();
    review
        .comments
        .push(comment(input, Target::Reply(first_comment(&node))));
    let (_, ids) = if input.str(REVIEW_ID).is_some() {
        review.commit = pending(cx, &node.parent, input).await?.map(|it| it.commit);
        cx.reviews()
            .save(&cx.viewer, repository, pull, review)
            .await?
    } else {
        cx.reviews()
            .publish(&cx.viewer, repository, pull, review)
            .await?
    };
    Ok(payload(
        "comment",
        ids.first().map(|id| Value::Link(Link::ReviewComment, id.0)),
    ))
}

/// Returns a comment that names a thread. The one that gave the thread its id may be deleted.
fn first_comment(node: &ThreadNode) -> review_reviews::CommentId {
    node.thread
        .comments
        .first()
        .map_or(node.thread.id, |it| it.id)
}

#[boxed::future]
pub(super) async fn update_comment(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = cx
        .node_as::<ReviewCommentNode>(input.text("pullRequestReviewCommentId"))
        .await?;
    let (parent, id, body) = (&node.parent.parent, node.comment.id, input.text("body"));
    cx.reviews()
        .edit_comment(&cx.viewer, &parent.repository, &parent.pull, id, body)
        .await?;
    Ok(payload(
        "pullRequestReviewComment",
        Value::Link(Link::ReviewComment, id.0),
    ))
}

#[boxed::future]
pub(super) async fn delete_comment(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = cx.node_as::<ReviewCommentNode>(input.text("id")).await?;
    let (parent, id) = (&node.parent.parent, node.comment.id);
    cx.reviews()
        .delete_comment(&cx.viewer, &parent.repository, &parent.pull, id)
        .await?;
    Ok(review_payload(node.comment.review_id).with("pullRequestReviewComment", node))
}

#[boxed::future]
pub(super) async fn resolve(cx: &Context, input: Input<'_>, is_resolved: bool) -> Result<Record> {
    let node = cx.node_as::<ThreadNode>(input.text("threadId")).await?;
    let (repository, pull) = (&node.parent.repository, &node.parent.pull);
    cx.reviews()
        .resolve(
            &cx.viewer,
            repository,
            pull,
            first_comment(&node),
            is_resolved,
        )
        .await?;
    Ok(payload(
        "thread",
        Value::Link(Link::Thread, node.thread.id.0),
    ))
}

/// Adds a reply, or a comment at a position of the diff, to the viewer's pending review.
#[boxed::future]
pub(super) async fn add_comment(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = find_pull(cx, input).await?;
    let (repository, pull) = (&node.repository, &node.pull);
    let commit = pending(cx, &node, input)
        .await?
        .map(|it| it.commit)
        .or(input.optional_oid("commitOID")?);
    let targets = match input.str("inReplyTo") {
        Some(id) => vec![Target::Reply(
            cx.node_as::<ReviewCommentNode>(id).await?.comment.id,
        )],
        None => {
            cx.reviews()
                .targets_at(
                    repository,
                    pull,
                    commit,
                    vec![(input.text("path").to_owned(), line(input, "position")?)],
                )
                .await?
        }
    };
    let review = ReviewInput {
        commit,
        comments: targets.into_iter().map(|it| comment(input, it)).collect(),
        ..ReviewInput::default()
    };
    let (_, ids) = cx
        .reviews()
        .save(&cx.viewer, repository, pull, review)
        .await?;
    let made = ids.first().map(|id| Value::Link(Link::ReviewComment, id.0));
    Ok(payload("commentEdge", made.clone().map(edge)).with("comment", made))
}

#[boxed::future]
pub(super) async fn set_viewed(cx: &Context, input: Input<'_>, is_viewed: bool) -> Result<Record> {
    let node = pull::find(cx, input).await?;
    cx.reviews()
        .participant(&cx.viewer, &node.repository, &node.pull)
        .await?;
    cx.reviews()
        .set_viewed(
            &cx.viewer,
            &node.repository,
            &node.pull,
            (input.text("path"), None),
            is_viewed,
        )
        .await?;
    Ok(pull::pull_payload(&node.pull))
}
