//! Reactions to issues and comments.

use axum::extract::Path;
use frontend_core::permission::Read;
use github_core::models::SimpleUser;
use github_core::{
    Body, Error, NodeId, Paging, Query, Result, Routes, Time, Urls, created, no_content, ok,
};
use serde::{Deserialize, Serialize};
use tracker_api::{Participate, Target};
use tracker_core::{REACTIONS, Reactable};

use crate::api::Api;

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get(
            "/repos/{owner}/{repo}/issues/{issue_number}/reactions",
            list,
        )
        .post("/repos/{owner}/{repo}/issues/{issue_number}/reactions", add)
        .delete(
            "/repos/{owner}/{repo}/issues/{issue_number}/reactions/{reaction_id}",
            remove,
        )
        .get(
            "/repos/{owner}/{repo}/issues/comments/{comment_id}/reactions",
            list,
        )
        .post(
            "/repos/{owner}/{repo}/issues/comments/{comment_id}/reactions",
            add,
        )
        .delete(
            "/repos/{owner}/{repo}/issues/comments/{comment_id}/reactions/{reaction_id}",
            remove,
        )
}

#[derive(Serialize)]
struct Reaction {
    id: i64,
    node_id: NodeId,
    user: SimpleUser,
    content: String,
    created_at: Time,
}

impl Reaction {
    fn new(reaction: tracker_core::Reaction, post: Reactable<'_>, urls: &Urls) -> Self {
        let id = post.reaction_id(reaction.user.id, &reaction.content);
        Self {
            id,
            node_id: NodeId::Reaction(post.issue.repository_id, id),
            user: SimpleUser::new(&reaction.user, urls),
            content: reaction.content,
            created_at: reaction.created.into(),
        }
    }
}

#[derive(Deserialize)]
pub(crate) struct Content {
    pub(crate) content: Option<String>,
}

#[derive(Deserialize)]
pub(crate) struct ReactionPath {
    reaction_id: i64,
}

impl ReactionPath {
    /// Returns the name of the caller's reaction with this id.
    pub(crate) fn own_content(&self, api: &Api, post: Reactable<'_>) -> Result<&'static str> {
        let account = api.cx.user()?.id;
        REACTIONS
            .into_iter()
            .map(|it| it.0)
            .find(|name| post.reaction_id(account, name) == self.reaction_id)
            .ok_or_else(Error::not_found)
    }
}

async fn list(
    api: Api,
    target: Target<Read>,
    Query(query): Query<Content>,
    paging: Paging,
) -> Result {
    respond_with_list(&api, &target.repo, target.post().into(), query, paging).await
}

pub(crate) async fn respond_with_list(
    api: &Api,
    repo: &domain::Repository,
    post: Reactable<'_>,
    query: Content,
    paging: Paging,
) -> Result {
    // An unescaped plus sign in a query arrives as a space.
    let content = query.content.map(|name| name.replace(' ', "+"));
    let content = content.as_deref();
    if content.is_some_and(|name| REACTIONS.iter().all(|it| it.0 != name)) {
        return Err(Error::unsupported("content"));
    }
    let page = api
        .tracker()
        .reactions_named(api.viewer(), repo, post, content, paging.slice())
        .await?;
    let models = page
        .items
        .into_iter()
        .map(|it| Reaction::new(it, post, &api.cx.urls));
    Ok(paging.respond(&Vec::from_iter(models), page.total))
}

async fn add(api: Api, target: Target<Participate>, Body(input): Body<Content>) -> Result {
    let (post, content) = (target.post(), input.content.unwrap_or_default());
    let added = api
        .tracker()
        .react(api.viewer(), &target.repo, post, &content, true)
        .await?;
    Ok(respond_with_added(&api, post.into(), added))
}

pub(crate) fn respond_with_added(
    api: &Api,
    post: Reactable<'_>,
    (reaction, is_new): (tracker_core::Reaction, bool),
) -> axum::response::Response {
    let model = Reaction::new(reaction, post, &api.cx.urls);
    if is_new { created(&model) } else { ok(&model) }
}

/// Removes one of the caller's own reactions.
async fn remove(api: Api, target: Target<Participate>, Path(path): Path<ReactionPath>) -> Result {
    let (post, content) = (target.post(), path.own_content(&api, target.post().into())?);
    let (_, existed) = api
        .tracker()
        .react(api.viewer(), &target.repo, post, content, false)
        .await?;
    existed.then(no_content).ok_or_else(Error::not_found)
}
