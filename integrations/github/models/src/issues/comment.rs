//! Comments on issues and pull requests.

use domain::Repository;
use github_core::models::SimpleUser;
use github_core::{Context, Error, NodeId, Result, Time};
use serde::Serialize;
use tracker_core::{Comment, CommentDetails, Tracker};

use super::issue::page_url;
use super::reactions::Reactions;

/// A comment in a conversation.
#[derive(Clone, Debug, Serialize)]
pub struct IssueComment {
    /// Its id, which is that of its timeline entry.
    pub id: i64,
    node_id: NodeId,
    url: String,
    html_url: String,
    issue_url: String,
    body: String,
    user: SimpleUser,
    author_association: &'static str,
    created_at: Time,
    updated_at: Time,
    reactions: Reactions,
    performed_via_github_app: (),
}

impl IssueComment {
    /// Loads the model of one comment.
    #[boxed::future]
    pub async fn load(
        cx: &Context,
        tracker: &Tracker,
        repository: &Repository,
        comment: Comment,
    ) -> Result<Self> {
        let details = tracker.comment_details(vec![comment]).await?;
        let mut models = Self::load_all(cx, tracker, repository, &details).await?;
        models.pop().ok_or_else(Error::not_found)
    }

    /// Loads the models of a page, in order.
    #[boxed::future]
    pub async fn load_all(
        cx: &Context,
        tracker: &Tracker,
        repository: &Repository,
        page: &[CommentDetails],
    ) -> Result<Vec<Self>> {
        let posts = Vec::from_iter(
            page.iter()
                .map(|it| (it.comment.issue_id, Some(it.comment.id))),
        );
        let authors = Vec::from_iter(page.iter().map(|it| (repository, it.comment.author_id)));
        let associations = tracker.associations(&cx.viewer, &authors).await?;
        let totals = tracker.reaction_totals(&cx.viewer, &posts).await?;
        let model = |details: &CommentDetails| {
            let (comment, urls) = (&details.comment, &cx.urls);
            let (id, number) = (comment.id, comment.issue_number);
            let url = urls.repo_api(repository, format!("/issues/comments/{id}"));
            let page = page_url(urls, repository, comment.is_pull, number);
            Self {
                id: id.0,
                node_id: NodeId::IssueComment(repository.key, id.0),
                html_url: format!("{page}#issuecomment-{id}"),
                issue_url: urls.repo_api(repository, format!("/issues/{number}")),
                body: comment.body.clone(),
                user: SimpleUser::new(&details.author, urls),
                author_association: associations.get(repository.key, comment.author_id).as_str(),
                created_at: comment.created.into(),
                updated_at: comment.updated.into(),
                reactions: Reactions::new(&url, &totals, (comment.issue_id, Some(id))),
                performed_via_github_app: (),
                url,
            }
        };
        Ok(page.iter().map(model).collect())
    }
}

/// Returns the text of rendered Markdown, in which `<` and `>` occur only around tags.
pub fn plain_text(html: &str) -> String {
    let runs = html
        .split('<')
        .map(|part| part.split_once('>').map_or(part, |it| it.1));
    let entities = [
        ("&lt;", "<"),
        ("&gt;", ">"),
        ("&quot;", "\""),
        ("&#39;", "'"),
        ("&nbsp;", "\u{a0}"),
        ("&amp;", "&"),
    ];
    let text = String::from_iter(runs).trim().to_owned();
    entities
        .iter()
        .fold(text, |text, (entity, plain)| text.replace(entity, plain))
}
