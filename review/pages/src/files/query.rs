//! The query parameters that choose what the tab shows.

use axum::extract::Path;
use frontend_markup::diff::Layout;
use frontend_ui::Preference;
use frontend_ui::components::Pager;
use frontend_ui::error::PageError;
use frontend_ui::format::encode_query;
use frontend_ui::redirect::{Redirect, redirect};
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::Services as _;
use review_reviews::{Permissions, Review, Span};

use super::diff::Request;
use super::limits::{FILES_PER_PAGE, ROWS_PER_PIECE};
use super::parse_commit;
use crate::frame::PullPage;

const PARAMETERS: [&str; 9] = [
    "style",
    "whitespace",
    "since",
    "from",
    "to",
    "commit",
    "file",
    "page",
    "path",
];

/// Returns the page's address after the pull request's path, without some parameters.
pub(super) fn address(page: &PullPage, without: &[&str]) -> String {
    let kept = PARAMETERS.iter().filter(|name| !without.contains(name));
    let pairs = kept.filter_map(|name| Some((name, page.visitor().query(name)?)));
    let filled = pairs.filter(|(_, value)| !value.is_empty());
    filled.fold("/files".to_owned(), |url, (name, value)| {
        append(&url, name, &value)
    })
}

pub(super) fn append(url: &str, name: &str, value: &str) -> String {
    let separator = if url.contains('?') { '&' } else { '?' };
    format!("{url}{separator}{name}={}", encode_query(value))
}

/// Returns the page's address with one parameter changed.
pub(super) fn url_with(page: &PullPage, name: &str, value: &str) -> String {
    page.url(&append(&address(page, &[name]), name, value))
}

/// `GET /{owner}/{repo}/pulls/{index}/commits/{sha}`
pub(super) async fn show_commit(
    page: PullPage,
    Path((_, _, _, sha)): Path<(String, String, String, String)>,
) -> Redirect {
    redirect(page.url(&append("/files", "commit", &sha)))
}

/// Returns a commit's first parent, unless that belongs to the base.
async fn own_parent(page: &PullPage, id: ObjectId) -> Result<Option<ObjectId>, PageError> {
    let (code, analysis) = (page.code().await?, page.pull.analysis.clone());
    let found = code.view.run(move |services| {
        let (ids, commit) = (
            analysis.commit_ids(services)?,
            services.objects().commit(&id)?,
        );
        let parent = commit.and_then(|commit| commit.parents.first().copied());
        Ok::<_, ReadError>(
            ids.contains(&id)
                .then(|| parent.filter(|it| ids.contains(it))),
        )
    });
    found.await?.ok_or_else(PageError::not_found)
}

/// Reads the query. `last` is the viewer's last review.
pub(super) async fn parse_request<'a>(
    page: &'a PullPage,
    last: Option<&Review>,
) -> Result<(Request, Pager<'a>), PageError> {
    let (reviews, repo, pull, visitor) = (page.reviews(), page.repo(), &page.pull, page.visitor());
    let query = |name| visitor.query(name).unwrap_or_default();
    let (from, to) = match parse_commit(&query("commit"))? {
        Some(id) => (Box::pin(own_parent(page, id)).await?, Some(id)),
        None => (parse_commit(&query("from"))?, parse_commit(&query("to"))?),
    };
    let since = match from {
        Some(_) => Some(reviews.span_at(repo, pull, from).await?),
        None => last
            .filter(|_| query("since") == "review")
            .map(Review::span),
    };
    let file = query("file").parse().ok();
    let pager = Pager::new(visitor).rows(if file.is_some() {
        ROWS_PER_PIECE
    } else {
        FILES_PER_PAGE
    });
    let request = Request {
        url: format!("/{}", repo.full_name()),
        whole: Span::of(pull),
        span: reviews.span_at(repo, pull, to).await?,
        since,
        layout: if visitor.prefers(Preference::SplitDiff) {
            Layout::Split
        } else {
            Layout::Unified
        },
        ignores_whitespace: visitor.prefers(Preference::IgnoreWhitespace),
        has_comment_buttons: Permissions::of(page.viewer(), repo, pull)
            .participant
            .is_some(),
        file,
        offset: usize::try_from(pager.slice().offset).unwrap_or(usize::MAX),
    };
    Ok((request, pager))
}
