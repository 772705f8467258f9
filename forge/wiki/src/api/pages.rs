//! Routes for wiki pages.

use axum::Json;
use axum::extract::Path;
use axum::response::Response;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Read, Write};
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::model::{WikiCommit, WikiCommitList, WikiPage, WikiPageMetaData};
use crate::change::{self, PageEdit};
use crate::context::Context;
use crate::error::WikiError;
use crate::index::Page;
use crate::limits::REQUEST_BYTES;
use crate::wiki::Wiki;

/// Options for creating or changing a wiki page.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct CreateWikiPageOptions {
    /// The title. In an edit, an empty one keeps the old.
    #[serde(default)]
    title: String,
    /// The Markdown source in Base64. In an edit, an absent one keeps the old.
    content_base64: Option<String>,
    /// The commit message.
    #[serde(default)]
    message: String,
    /// In an edit, the `sha` that the page must still have. Gitea has no such field.
    #[serde(default)]
    sha: String,
}

/// Saves a page and describes it as of the new commit.
async fn save(
    context: &Context<Write>,
    page: Option<&Page>,
    body: &CreateWikiPageOptions,
) -> Result<Json<WikiPage>, WikiError> {
    let decode = |text: &String| STANDARD.decode(text.replace(['\r', '\n'], ""));
    let content = body.content_base64.as_ref().map(decode).transpose();
    let content = content.map_err(|error| {
        WikiError::invalid(
            "content",
            format!("`content_base64` is not valid Base64: {error}"),
        )
    })?;
    let base = Some(body.sha.trim())
        .filter(|sha| !sha.is_empty())
        .map(str::parse);
    let invalid_sha = |_| WikiError::invalid("sha", "`sha` is not a full object id");
    let title = match (body.title.trim(), page) {
        ("", Some(page)) => &page.title,
        (title, _) => title,
    };
    let edit = PageEdit {
        page,
        base: base.transpose().map_err(invalid_sha)?,
        title,
        content: content.as_deref(),
        message: &body.message,
    };
    let commit = change::save(context, edit).await?;
    let wiki = context.open(commit).await?.ok_or(WikiError::NotFound)?;
    let page = wiki.index.by_title(title).ok_or(WikiError::NotFound)?;
    describe(context, &wiki, page).await
}

async fn describe<P>(
    context: &Context<P>,
    wiki: &Wiki,
    page: &Page,
) -> Result<Json<WikiPage>, WikiError> {
    let mut history = wiki.newest_revision(page).await?;
    let encode = |found: Option<(&Page, Vec<u8>)>| {
        found
            .map(|(_, content)| STANDARD.encode(content))
            .unwrap_or_default()
    };
    Ok(Json(WikiPage {
        metadata: WikiPageMetaData::new(context, page, history.items.pop()),
        content_base64: STANDARD.encode(wiki.read(page).await?),
        sha: page.blob.to_string(),
        commit_count: history.total,
        sidebar: encode(wiki.fragment("_Sidebar").await?),
        footer: encode(wiki.fragment("_Footer").await?),
    }))
}

/// Creates a wiki page.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/wiki/new",
    tag = "repository",
    operation_id = "repoCreateWikiPage",
    request_body = CreateWikiPageOptions,
    responses(
        (status = 201, body = WikiPage),
        (status = 400, description = "The title is invalid or taken, or the content is invalid"),
        (status = 423, description = "The repository is archived"),
    ),
)]
pub(super) async fn create(
    context: Context<Write>,
    Body(body): Body<CreateWikiPageOptions, REQUEST_BYTES>,
) -> Result<(StatusCode, Json<WikiPage>), ApiError> {
    Ok((StatusCode::CREATED, save(&context, None, &body).await?))
}

/// Lists wiki pages by title.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/wiki/pages",
    tag = "repository",
    operation_id = "repoGetWikiPages",
    params(PageQuery),
    responses((status = 200, body = [WikiPageMetaData])),
)]
pub(super) async fn list(context: Context<Read>, paging: Paging) -> Result<Response, ApiError> {
    let Some(wiki) = context.open(None).await? else {
        return Ok(paging.respond(&Vec::<WikiPageMetaData>::new(), 0));
    };
    let (pages, total) = paging.cut(wiki.index.pages().to_vec());
    let changes = wiki.last_changes(&pages).await?;
    let pages = pages.iter().zip(changes);
    let items = pages.map(|(page, last)| WikiPageMetaData::new(&context, page, last));
    Ok(paging.respond(&Vec::from_iter(items), total))
}

/// Gets a wiki page.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/wiki/page/{pageName}",
    tag = "repository",
    operation_id = "repoGetWikiPage",
    params(("pageName" = String, Path, description = "The page's title or `sub_url`")),
    responses((status = 200, body = WikiPage)),
)]
pub(super) async fn get(
    context: Context<Read>,
    Path((_, _, name)): Path<(String, String, String)>,
) -> Result<Json<WikiPage>, ApiError> {
    let (wiki, page) = context.open_page(&name).await?;
    Ok(describe(&context, &wiki, &page).await?)
}

/// Changes or renames a wiki page.
#[utoipa::path(
    patch,
    path = "/repos/{owner}/{repo}/wiki/page/{pageName}",
    tag = "repository",
    operation_id = "repoEditWikiPage",
    params(("pageName" = String, Path, description = "The page's title or `sub_url`")),
    request_body = CreateWikiPageOptions,
    responses(
        (status = 200, body = WikiPage),
        (status = 400, description = "The title is invalid or taken, or the content is invalid"),
        (status = 409, description = "The page no longer has the given `sha`"),
        (status = 423, description = "The repository is archived"),
    ),
)]
pub(super) async fn edit(
    context: Context<Write>,
    Path((_, _, name)): Path<(String, String, String)>,
    Body(body): Body<CreateWikiPageOptions, REQUEST_BYTES>,
) -> Result<Json<WikiPage>, ApiError> {
    let (_, page) = context.open_page(&name).await?;
    Ok(save(&context, Some(&page), &body).await?)
}

/// Deletes a wiki page.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/wiki/page/{pageName}",
    tag = "repository",
    operation_id = "repoDeleteWikiPage",
    params(("pageName" = String, Path, description = "The page's title or `sub_url`")),
    responses((status = 204), (status = 423, description = "The repository is archived")),
)]
pub(super) async fn delete(
    context: Context<Write>,
    Path((_, _, name)): Path<(String, String, String)>,
) -> Result<StatusCode, ApiError> {
    let (_, page) = context.open_page(&name).await?;
    change::delete(&context, &page, None).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists the commits that changed a wiki page.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/wiki/revisions/{pageName}",
    tag = "repository",
    operation_id = "repoGetWikiPageRevisions",
    params(("pageName" = String, Path, description = "The page's title or `sub_url`"), PageQuery),
    responses((status = 200, body = WikiCommitList)),
)]
pub(super) async fn revisions(
    context: Context<Read>,
    Path((_, _, name)): Path<(String, String, String)>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let (wiki, page) = context.open_page(&name).await?;
    let history = wiki.history(&page, paging.slice()).await?;
    let list = WikiCommitList {
        commits: history.items.into_iter().map(WikiCommit::from).collect(),
        count: history.total,
    };
    Ok(paging.respond(&list, history.total))
}
