//! Renders Markdown that a client sends. Nothing is read from a repository, so no account is needed.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{FromRequestParts, Request, State};
use axum::response::{Html, IntoResponse, Response};
use domain::Viewer;
use domain::permissions::authorize_browsing;
use domain::tokens::Category;
use frontend_content::limits::MAX_PAGE_PATH_BYTES;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::request::{BaseUrl, read_body};
use frontend_markup::limits::MAX_MARKDOWN_BYTES;
use frontend_markup::markdown::{
    Link, LinkKind, MarkdownError, Options, RepositoryLinks, Resolver, is_markdown, render_fragment,
};
use frontend_markup::text::decode;
use http::request::Parts;
use http::{StatusCode, header};
use percent_encoding::percent_decode_str;
use runtime::run_blocking;
use serde::Deserialize;
use utoipa::ToSchema;

/// The largest request body, in bytes. JSON escapes make a text longer.
const BODY_BYTES: usize = 2 * MAX_MARKDOWN_BYTES;

/// A text to render.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default, rename_all = "PascalCase")]
pub(super) struct MarkupOption {
    /// The text, of at most 1 MiB.
    text: String,
    /// `markdown` (the default), `gfm`, `comment`, `wiki` or `file`.
    mode: String,
    /// The page that relative links start from, such as `/alice/project/src/branch/main/docs`.
    context: String,
    /// The path of the file in its repository. In mode `file` it must be that of a Markdown file.
    file_path: String,
    /// The same as mode `wiki`.
    wiki: bool,
}

/// Rejects a body whose declared length is too large. The middleware then discards it, so that the
/// client receives the error even if it sends everything first.
pub(super) struct CheckedLength;

impl<S: Sync> FromRequestParts<S> for CheckedLength {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        let length = parts.headers.get(header::CONTENT_LENGTH);
        match length.and_then(|length| length.to_str().ok()?.parse::<usize>().ok()) {
            Some(length) if length > BODY_BYTES => {
                let message = MarkdownError::TooLarge.to_string();
                Err(ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message))
            }
            _ => Ok(Self),
        }
    }
}

/// Renders Markdown as sanitised HTML.
#[utoipa::path(
    post,
    path = "/markdown",
    tag = "miscellaneous",
    operation_id = "renderMarkdown",
    request_body = MarkupOption,
    responses((status = 200, body = String, content_type = "text/html")),
)]
pub(super) async fn markdown(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    _: CheckedLength,
    Body(option): Body<MarkupOption, BODY_BYTES>,
) -> Result<Response, ApiError> {
    respond(&state, &viewer, move || render(&option, &base)).await
}

/// Renders a document as sanitised HTML. Markdown is the only markup language.
#[utoipa::path(
    post,
    path = "/markup",
    tag = "miscellaneous",
    operation_id = "renderMarkup",
    request_body = MarkupOption,
    responses((status = 200, body = String, content_type = "text/html")),
)]
pub(super) async fn markup(
    state: State<Arc<AppState>>,
    viewer: Extension<Viewer>,
    base: Extension<BaseUrl>,
    length: CheckedLength,
    option: Body<MarkupOption, BODY_BYTES>,
) -> Result<Response, ApiError> {
    markdown(state, viewer, base, length, option).await
}

/// Renders the request body, which is Markdown in any common encoding, as sanitised HTML.
#[utoipa::path(
    post,
    path = "/markdown/raw",
    tag = "miscellaneous",
    operation_id = "renderMarkdownRaw",
    request_body(content = String, content_type = "text/plain"),
    responses((status = 200, body = String, content_type = "text/html")),
)]
pub(super) async fn markdown_raw(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    _: CheckedLength,
    request: Request,
) -> Result<Response, ApiError> {
    let body = read_body(request.into_body(), &state.runtime, BODY_BYTES).await?;
    let work = move || {
        let decoded = decode(&body).ok_or_else(|| ApiError::invalid("the body is not text"))?;
        let option = MarkupOption {
            text: decoded.text.into_owned(),
            ..MarkupOption::default()
        };
        render(&option, &base)
    };
    respond(&state, &viewer, work).await
}

/// Responds with Markdown as HTML. `context` names the repository that relative links lead to.
#[boxed::future]
pub async fn render_markdown(
    state: &AppState,
    viewer: &Viewer,
    base: BaseUrl,
    text: String,
    is_comment: bool,
    context: String,
) -> Result<Response, ApiError> {
    let option = MarkupOption {
        text,
        mode: if is_comment { "comment" } else { "markdown" }.to_owned(),
        context,
        ..MarkupOption::default()
    };
    respond(state, viewer, move || render(&option, &base)).await
}

async fn respond(
    state: &AppState,
    viewer: &Viewer,
    work: impl FnOnce() -> Result<String, ApiError> + Send + 'static,
) -> Result<Response, ApiError> {
    ApiError::require(authorize_browsing(viewer, Category::Misc))?;
    let html = run_blocking(&*state.runtime.tasks, "render Markdown", work).await;
    let message = "the text could not be rendered; try again";
    let html = html.map_err(|_| ApiError::new(StatusCode::SERVICE_UNAVAILABLE, message))??;
    // A form on another site can make a browser show this response.
    let policy = (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'none'; sandbox",
    );
    Ok(([policy], Html(html)).into_response())
}

fn render(option: &MarkupOption, base: &BaseUrl) -> Result<String, ApiError> {
    let mode = if option.wiki {
        "wiki"
    } else {
        option.mode.as_str()
    };
    if !["", "markdown", "gfm", "comment", "wiki", "file"].contains(&mode) {
        return Err(ApiError::invalid(
            "the mode must be markdown, gfm, comment, wiki or file",
        ));
    }
    if mode == "file" && !option.file_path.is_empty() && !is_markdown(&option.file_path) {
        return Err(ApiError::invalid("only Markdown files can be rendered"));
    }
    if option.context.len().max(option.file_path.len()) > MAX_PAGE_PATH_BYTES {
        let limit = MAX_PAGE_PATH_BYTES;
        let message = format!("the context and the file path may have {limit} bytes each");
        return Err(ApiError::invalid(message));
    }
    let (links, directory) = parse_context(option, base).unzip();
    let resolver = |link: &Link| match &links {
        None => format!(
            "./{}{}",
            "../".repeat(link.levels_above_root),
            link.encoded_path()
        ),
        Some(links) if mode == "wiki" => {
            let raw = if link.kind == LinkKind::Media {
                "raw/"
            } else {
                ""
            };
            format!("{}/wiki/{raw}{}", links.repository, link.encoded_path())
        }
        Some(links) => links.resolve(link),
    };
    let options = Options {
        resolver: &resolver,
        directory: directory.as_deref().unwrap_or_default(),
        wiki_links: mode == "wiki",
        hard_breaks: mode == "comment",
    };
    let html = render_fragment(&option.text, &options);
    Ok(html
        .map_err(|error| ApiError::invalid(error.to_string()))?
        .into_string())
}

/// Returns the repository, revision and directory that the context names.
fn parse_context(option: &MarkupOption, base: &BaseUrl) -> Option<(RepositoryLinks, String)> {
    let context = option.context.as_str();
    let below = |prefix: &str| {
        context
            .strip_prefix(prefix)
            .filter(|rest| rest.starts_with('/'))
    };
    let path = below(base.as_str()).or_else(|| below(base.sub_path()));
    let parts: Vec<&str> = path
        .unwrap_or(context)
        .trim_matches('/')
        .split('/')
        .collect();
    let [owner, name, rest @ ..] = &parts[..] else {
        return None;
    };
    let file_directory = option
        .file_path
        .rsplit_once('/')
        .map(|(directory, _)| directory);
    let (revision, directory) = match (rest, file_directory) {
        (["src", location @ ..], Some(directory)) if location.len() > 1 => {
            let location = location.join("/");
            let revision = location.strip_suffix(&format!("/{directory}"));
            (
                revision.unwrap_or(&location).to_owned(),
                directory.to_owned(),
            )
        }
        (["src", kind, name, directory @ ..], None) => {
            let directory = percent_decode_str(&directory.join("/"))
                .decode_utf8_lossy()
                .into_owned();
            (format!("{kind}/{name}"), directory)
        }
        _ => (
            "HEAD".to_owned(),
            file_directory.unwrap_or_default().to_owned(),
        ),
    };
    let links = RepositoryLinks {
        repository: format!("{}/{owner}/{name}", base.as_str()),
        revision,
    };
    (!name.is_empty()).then_some((links, directory))
}
