//! Inline comments.

use axum::extract::Path;
use domain::Repository;
use git_id::ObjectId;
use github_core::{Body, Error, Paging, Query, Result, Routes, created, no_content, ok};
use github_models::issues::ReviewComment;
use review_pulls::Pull;
use review_reviews::{CommentFilter, CommentId, NewComment, Position, ReviewInput, Side, Target};
use serde::Deserialize;

use super::{InPull, InRepository, parse_commit};
use crate::api::Api;
use crate::input::{CommentQuery, TextInput};
use crate::media::Json;
use crate::reactions::{Content, ReactionPath, respond_with_added, respond_with_list};

const RESOURCE: &str = "PullRequestReviewComment";

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/pulls/comments", of_repository)
        .get("/repos/{owner}/{repo}/pulls/comments/{comment_id}", get)
        .get(
            "/repos/{owner}/{repo}/pulls/comments/{comment_id}/reactions",
            reactions,
        )
        .post(
            "/repos/{owner}/{repo}/pulls/comments/{comment_id}/reactions",
            add_reaction,
        )
        .delete(
            "/repos/{owner}/{repo}/pulls/comments/{comment_id}/reactions/{reaction_id}",
            remove_reaction,
        )
        .patch("/repos/{owner}/{repo}/pulls/comments/{comment_id}", edit)
        .delete("/repos/{owner}/{repo}/pulls/comments/{comment_id}", delete)
        .get(
            "/repos/{owner}/{repo}/pulls/{pull_number}/comments",
            of_pull,
        )
        .post("/repos/{owner}/{repo}/pulls/{pull_number}/comments", create)
        .post(
            "/repos/{owner}/{repo}/pulls/{pull_number}/comments/{comment_id}/replies",
            reply,
        )
}

#[derive(Deserialize)]
struct CommentPath {
    comment_id: CommentId,
}

#[derive(Clone, Copy, Default, PartialEq, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
enum DiffSide {
    Left,
    #[default]
    Right,
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Subject {
    Line,
    File,
}

/// A new comment, alone or in a review.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct CommentInput {
    body: String,
    commit_id: String,
    path: String,
    position: Option<u32>,
    line: Option<u32>,
    side: DiffSide,
    start_line: Option<u32>,
    start_side: Option<DiffSide>,
    in_reply_to: Option<CommentId>,
    subject_type: Option<Subject>,
}

impl CommentInput {
    /// Returns its place, unless only `position` can give it.
    fn target(&self) -> Result<Option<Target>> {
        if let Some(parent) = self.in_reply_to {
            return Ok(Some(Target::Reply(parent)));
        }
        if self.subject_type == Some(Subject::File) {
            return Ok(Some(Target::File(self.path.clone())));
        }
        if self.start_line.is_some() && self.start_side.is_some_and(|side| side != self.side) {
            return Err(Error::custom(RESOURCE, "`start_side` must equal `side`"));
        }
        let side = match self.side {
            DiffSide::Left => Side::Old,
            DiffSide::Right => Side::New,
        };
        let lines = self.line.map(|end_line| Position {
            path: self.path.clone(),
            start_line: self.start_line.unwrap_or(end_line),
            end_line,
        });
        Ok(lines.map(|lines| Target::Lines(side, lines)))
    }
}

impl InPull {
    /// Converts comments on the diff up to `commit`.
    pub(super) async fn new_comments(
        &self,
        commit: Option<ObjectId>,
        inputs: Vec<CommentInput>,
    ) -> Result<Vec<NewComment>> {
        let missing = || Error::missing_field(RESOURCE, "line");
        let mut positions = Vec::new();
        for input in &inputs {
            if input.target()?.is_none() {
                positions.push((input.path.clone(), input.position.ok_or_else(missing)?));
            }
        }
        let found = self
            .api
            .reviews()
            .targets_at(&self.repo, &self.pull, commit, positions);
        let mut found = found.await?.into_iter();
        let comments = inputs.into_iter().map(|input| {
            Ok(NewComment {
                target: input
                    .target()?
                    .or_else(|| found.next())
                    .ok_or_else(missing)?,
                body: input.body,
            })
        });
        comments.collect()
    }

    async fn comment_json(&self, id: CommentId) -> Result<Json> {
        let (api, (viewer, repo, pull)) = (&self.api, self.scope());
        let (thread, comment) = api.reviews().comment(viewer, repo, pull, id).await?;
        let located = api
            .reviews()
            .locate_comment(repo, pull, thread, comment)
            .await?;
        let models = ReviewComment::load_all(&api.cx, api.tracker(), repo, &[located]).await?;
        api.present(repo, &models.first()).await
    }

    async fn publish(&self, input: CommentInput) -> Result {
        let (reviews, (viewer, repo, pull)) = (self.api.reviews(), self.scope());
        let commit = match input.in_reply_to {
            Some(_) => None,
            None => parse_commit("commit_id", &input.commit_id)?,
        };
        let input = ReviewInput {
            commit,
            comments: self.new_comments(commit, vec![input]).await?,
            ..ReviewInput::default()
        };
        let (_, mut ids) = reviews.publish(viewer, repo, pull, input).await?;
        let id = ids.pop().ok_or_else(Error::not_found)?;
        Ok(created(&self.comment_json(id).await?))
    }
}

fn filter<'a>(query: &CommentQuery, pull: Option<&'a Pull>) -> CommentFilter<'a> {
    CommentFilter {
        pull,
        review: None,
        updated: query.period(),
        order: query.order(),
    }
}

pub(super) async fn list(
    api: &Api,
    repo: &Repository,
    filter: CommentFilter<'_>,
    paging: &Paging,
) -> Result {
    let page = api
        .reviews()
        .list_comments(api.viewer(), repo, filter, paging.slice())
        .await?;
    let models = ReviewComment::load_all(&api.cx, api.tracker(), repo, &page.items).await?;
    Ok(paging.respond(&api.present(repo, &models).await?, page.total))
}

async fn of_repository(
    InRepository { api, repo }: InRepository,
    Query(query): Query<CommentQuery>,
    paging: Paging,
) -> Result {
    list(&api, &repo, filter(&query, None), &paging).await
}

async fn of_pull(
    InPull { api, repo, pull }: InPull,
    Query(query): Query<CommentQuery>,
    paging: Paging,
) -> Result {
    list(&api, &repo, filter(&query, Some(&pull)), &paging).await
}

async fn create(request: InPull, Body(input): Body<CommentInput>) -> Result {
    request.publish(input).await
}

async fn reply(
    request: InPull,
    Path(path): Path<CommentPath>,
    Body(TextInput { body }): Body<TextInput>,
) -> Result {
    let input = CommentInput {
        body,
        in_reply_to: Some(path.comment_id),
        ..CommentInput::default()
    };
    request.publish(input).await
}

async fn get(request: InPull, Path(path): Path<CommentPath>) -> Result {
    Ok(ok(&request.comment_json(path.comment_id).await?))
}

async fn reactions(
    request: InPull,
    Path(path): Path<CommentPath>,
    Query(query): Query<Content>,
    paging: Paging,
) -> Result {
    let (api, (viewer, repo, pull)) = (&request.api, request.scope());
    api.reviews()
        .comment(viewer, repo, pull, path.comment_id)
        .await?;
    respond_with_list(api, repo, path.comment_id.reactable(pull), query, paging).await
}

async fn add_reaction(
    request: InPull,
    Path(path): Path<CommentPath>,
    Body(input): Body<Content>,
) -> Result {
    let (api, (viewer, repo, pull)) = (&request.api, request.scope());
    let (id, content) = (path.comment_id, input.content.unwrap_or_default());
    let added = api
        .reviews()
        .react(viewer, repo, pull, id, &content, true)
        .await?;
    Ok(respond_with_added(api, id.reactable(pull), added))
}

async fn remove_reaction(
    request: InPull,
    Path(path): Path<CommentPath>,
    Path(reaction): Path<ReactionPath>,
) -> Result {
    let (api, (viewer, repo, pull)) = (&request.api, request.scope());
    let content = reaction.own_content(api, path.comment_id.reactable(pull))?;
    let (_, existed) = api
        .reviews()
        .react(viewer, repo, pull, path.comment_id, content, false)
        .await?;
    existed.then(no_content).ok_or_else(Error::not_found)
}

async fn edit(
    request: InPull,
    Path(path): Path<CommentPath>,
    Body(input): Body<TextInput>,
) -> Result {
    let (reviews, (viewer, repo, pull)) = (request.api.reviews(), request.scope());
    reviews
        .edit_comment(viewer, repo, pull, path.comment_id, &input.body)
        .await?;
    Ok(ok(&request.comment_json(path.comment_id).await?))
}

async fn delete(InPull { api, repo, pull }: InPull, Path(path): Path<CommentPath>) -> Result {
    api.reviews()
        .delete_comment(api.viewer(), &repo, &pull, path.comment_id)
        .await?;
    Ok(no_content())
}
