//! Comments on issues and pull requests.

use domain::Repository;
use frontend_core::permission::Read;
use github_core::{Body, Paging, Query, Result, Routes, created, no_content, ok};
use github_models::issues::IssueComment;
use tracker_api::{Context, Edit, Participate, Target};
use tracker_core::{Comment, Issue};

use crate::api::Api;
use crate::input::{CommentQuery, TextInput};
use crate::media::Json;

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/issues/comments", of_repository)
        .get("/repos/{owner}/{repo}/issues/comments/{comment_id}", get)
        .patch("/repos/{owner}/{repo}/issues/comments/{comment_id}", edit)
        .delete("/repos/{owner}/{repo}/issues/comments/{comment_id}", delete)
        .get(
            "/repos/{owner}/{repo}/issues/{issue_number}/comments",
            of_issue,
        )
        .post(
            "/repos/{owner}/{repo}/issues/{issue_number}/comments",
            create,
        )
}

async fn comment_json(api: &Api, repo: &Repository, comment: Comment) -> Result<Json> {
    let model = IssueComment::load(&api.cx, api.tracker(), repo, comment).await?;
    api.present(repo, &model).await
}

async fn list(
    api: &Api,
    repo: &Repository,
    issue: Option<&Issue>,
    query: &CommentQuery,
    paging: &Paging,
) -> Result {
    let (tracker, period, order) = (api.tracker(), query.period(), query.order());
    let page = tracker
        .comments_in_order(api.viewer(), repo, issue, period, order, paging.slice())
        .await?;
    let models = IssueComment::load_all(&api.cx, tracker, repo, &page.items).await?;
    Ok(paging.respond(&api.present(repo, &models).await?, page.total))
}

async fn of_repository(
    api: Api,
    Context { repo, .. }: Context<Read>,
    Query(query): Query<CommentQuery>,
    paging: Paging,
) -> Result {
    list(&api, &repo, None, &query, &paging).await
}

async fn of_issue(
    api: Api,
    target: Target<Read>,
    Query(query): Query<CommentQuery>,
    paging: Paging,
) -> Result {
    list(&api, &target.repo, Some(target.issue()), &query, &paging).await
}

async fn create(api: Api, target: Target<Participate>, Body(input): Body<TextInput>) -> Result {
    let comment = api
        .tracker()
        .add_comment(api.viewer(), &target.repo, target.issue(), &input.body, &[])
        .await?;
    let json = Box::pin(comment_json(&api, &target.repo, comment));
    Ok(created(&api.tracker().state.reads.after_write(json).await?))
}

async fn get(api: Api, target: Target<Read>) -> Result {
    let comment = target.comment()?.clone();
    Ok(ok(&comment_json(&api, &target.repo, comment).await?))
}

async fn edit(api: Api, target: Target<Edit>, Body(input): Body<TextInput>) -> Result {
    let (repo, issue, comment) = (&target.repo, target.issue(), target.comment()?);
    let edited = api
        .tracker()
        .edit_comment(api.viewer(), repo, issue, comment, &input.body, None)
        .await?;
    Ok(ok(&comment_json(&api, repo, edited).await?))
}

async fn delete(api: Api, target: Target<Edit>) -> Result {
    let (repo, issue, comment) = (&target.repo, target.issue(), target.comment()?);
    api.tracker()
        .delete_comment(api.viewer(), repo, issue, comment)
        .await?;
    Ok(no_content())
}
