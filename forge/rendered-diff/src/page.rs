//! The page of one file's rendered diff.

use std::sync::{Arc, LazyLock};

use axum::response::Response;
use frontend_code_ui::{CodePage, RenderedKind, diff_layout, load_file_diff, parent};
use frontend_content::{SizedCache, Weight, sized_cache};
use frontend_documents::{Documents, Format, hold_outside_images};
use frontend_markup::budget;
use frontend_markup::diff::render_file;
use frontend_markup::highlight::Highlighter;
use frontend_markup::limits::MAX_MARKDOWN_BYTES;
use frontend_markup::markdown::{self, Options, RepositoryLinks};
use frontend_markup::text::decode;
use frontend_ui::components::{Alert, Button};
use frontend_ui::error::PageError;
use frontend_ui::format::byte_size;
use frontend_ui::fragment;
use git_id::ObjectId;
use git_services::{FileChange, LineOptions};
use maud::{Markup, html};

use crate::limits::{CACHE_BYTES, MAX_SOURCE_DIFF_BYTES};
use crate::prose::{self, Revisions};
use crate::version::{Storage, Version};
use crate::{images, notebook};

/// The repository's address, and the commit and path of each version.
type Key = (String, [Option<(ObjectId, String)>; 2]);

static DIFFS: LazyLock<SizedCache<Key, Rendered>> = LazyLock::new(|| sized_cache(CACHE_BYTES));

struct Rendered(Markup);

impl Weight for Rendered {
    fn weight(&self) -> usize {
        self.0.0.capacity()
    }
}

enum RenderError {
    Page(PageError),
    /// A clause that can follow "because". The source is shown instead.
    Document(String),
}

impl RenderError {
    fn document(reason: impl ToString) -> Self {
        Self::Document(reason.to_string())
    }
}

/// The text of a version, and where its relative links lead.
struct Source {
    text: String,
    path: String,
    links: RepositoryLinks,
}

impl Source {
    fn options(&self) -> Options<'_> {
        Options {
            directory: parent(&self.path),
            ..Options::new(&self.links)
        }
    }
}

/// `GET /{owner}/{repo}/rendered-diff?old=COMMIT&old_path=PATH&new=COMMIT&new_path=PATH`. An added
/// file has no `old_path`, and a deleted one no `new_path`. `display=source` shows the lines.
pub(crate) async fn show(documents: Documents, page: CodePage) -> Result<Response, PageError> {
    let versions = [
        Box::pin(Version::find(&page, "old")).await?,
        Box::pin(Version::find(&page, "new")).await?,
    ];
    let latest = versions.iter().flatten().next_back();
    let latest = &latest.ok_or_else(PageError::not_found)?.location;
    let kind = RenderedKind::of(&latest.path).ok_or_else(PageError::not_found)?;
    let as_source = page.query("display") == "source";
    let rendered = match kind {
        _ if as_source => Err(None),
        RenderedKind::Image | RenderedKind::Svg => {
            Ok(Box::pin(images::compare(&page, &versions)).await?)
        }
        _ => match Box::pin(cached(&page, &documents, &versions, kind)).await {
            Ok(rendered) => Ok(rendered.0.clone()),
            Err(RenderError::Page(error)) => return Err(error),
            Err(RenderError::Document(reason)) => Err(Some(reason)),
        },
    };
    let has_lines = rendered.is_err();
    let content = rendered.unwrap_or_else(|reason| {
        html! {
            @if let Some(reason) = reason {
                div.rendered-failure { (Alert::warning(format!("These changes are shown as source, because {reason}."))) }
            }
        }
    });
    if page.visitor.wants_fragment() {
        return Ok(fragment(&page.visitor, content));
    }
    let lines = match has_lines {
        true => Some(Box::pin(source_diff(&page, &versions)).await?),
        false => None,
    };
    let display = |label: &str, value: &str| {
        Button::link(label, page.visitor.query_with("display", value)).small()
    };
    let content = html! {
        div.rendered-heading {
            h1 { "Changes to " a href=(latest.url_of("src")) { (latest.path) } }
            div.button-group {
                (display("Source", "source").pressed(as_source))
                (display("Rendered", "rendered").pressed(!as_source))
            }
        }
        @if let Some(lines) = lines { (content) (lines) } @else { div.rendered-diff.rendered-alone { (content) } }
    };
    let title = format!("Changes to {}", latest.path);
    page.render(&title, content).await
}

async fn source_diff(
    page: &CodePage,
    versions: &[Option<Version>; 2],
) -> Result<Markup, PageError> {
    let [before, after] = versions
        .each_ref()
        .map(|it| Some(it.as_ref()?.entry.clone()));
    let [old, new] = versions
        .each_ref()
        .map(|it| Some(it.as_ref()?.location.tip));
    let commits = (old, new.or(old).ok_or_else(PageError::not_found)?);
    let change = FileChange {
        before,
        after,
        similarity: None,
    };
    let (url, layout) = (page.url.clone(), diff_layout(page));
    let read = page.view.read(move |objects| {
        let mut options = LineOptions {
            most_bytes: MAX_SOURCE_DIFF_BYTES,
            ..LineOptions::default()
        };
        let file = load_file_diff(objects, &url, commits, (0, &change), layout, &mut options)?;
        Ok(render_file(&file, layout, &mut Highlighter::new()))
    });
    Ok(read.await?)
}

async fn cached(
    page: &CodePage,
    documents: &Documents,
    versions: &[Option<Version>; 2],
    kind: RenderedKind,
) -> Result<Arc<Rendered>, RenderError> {
    let is_missing = |version: &Version| matches!(version.storage, Storage::Missing);
    if versions.iter().flatten().any(is_missing) {
        let reason = "the LFS object was never uploaded to this repository";
        return Err(RenderError::document(reason));
    }
    let locations = versions.each_ref().map(|it| Some(&it.as_ref()?.location));
    let names = locations.map(|it| it.map(|it| (it.tip, it.path.clone())));
    let render = async {
        let revisions = locations[0].zip(locations[1]);
        let revisions = revisions.map(|(old, new)| [old, new].map(|it| it.links.revision.clone()));
        let sources = [
            read(page, versions[0].as_ref()).await?,
            read(page, versions[1].as_ref()).await?,
        ];
        let markup = match kind {
            RenderedKind::Notebook => notebooks(page, sources, Revisions(revisions)).await?,
            _ => texts(page, documents, sources, Revisions(revisions)).await?,
        };
        let mut markup = compute(page, move || hold_outside_images(markup)).await?;
        markup.0.shrink_to_fit();
        Ok(Arc::new(Rendered(markup)))
    };
    let key = (page.url.clone(), names);
    DIFFS.get_or_insert_async(&key, Box::pin(render)).await
}

/// Runs CPU-bound work within the limits on reading repositories.
async fn compute<T: Send + 'static>(
    page: &CodePage,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, RenderError> {
    let result = page.view.read(move |_| Ok(work())).await;
    result.map_err(|error| RenderError::Page(error.into()))
}

async fn read(page: &CodePage, version: Option<&Version>) -> Result<Option<Source>, RenderError> {
    let Some(version) = version else {
        return Ok(None);
    };
    let (path, links) = (&version.location.path, &version.location.links);
    let limit = Format::of(path).map_or(MAX_MARKDOWN_BYTES as u64, Format::max_bytes);
    let Some(bytes) = version.read(page, limit).await.map_err(RenderError::Page)? else {
        let (size, limit) = (byte_size(version.size), byte_size(limit));
        let reason =
            format!("the file is too large to render: it has {size}, and the limit is {limit}");
        return Err(RenderError::Document(reason));
    };
    let text = compute(page, move || Some(decode(&bytes)?.text.into_owned())).await?;
    Ok(Some(Source {
        text: text.ok_or_else(|| RenderError::document("the file is not text"))?,
        path: path.clone(),
        links: links.clone(),
    }))
}

async fn notebooks(
    page: &CodePage,
    sources: [Option<Source>; 2],
    revisions: Revisions,
) -> Result<Markup, RenderError> {
    let compare = move || {
        let versions = sources.each_ref().map(Option::as_ref);
        let versions = versions.map(|it| it.map(|it| (it.text.as_str(), it.options())));
        notebook::compare(versions, &revisions)
    };
    let changes = compute(page, compare)
        .await?
        .map_err(RenderError::document)?;
    Ok(changes.unwrap_or_else(|| {
        html! { p.rendered-note { "The rendered cells and outputs are unchanged. The source shows what changed: execution counts, metadata, or scripts and other parts that are not rendered." } }
    }))
}

async fn texts(
    page: &CodePage,
    documents: &Documents,
    [old, new]: [Option<Source>; 2],
    revisions: Revisions,
) -> Result<Markup, RenderError> {
    let old = render_text(page, documents, old).await?;
    let new = render_text(page, documents, new).await?;
    let changes = compute(page, move || prose::compare(&old, &new, &revisions)).await?;
    Ok(match changes {
        Some(changes) => html! { div.prose.rendered-prose { (changes) } },
        None => {
            html! { p.rendered-note { "The rendered document is unchanged. The source shows what changed: line breaks, comments, or other parts that are not rendered." } }
        }
    })
}

async fn render_text(
    page: &CodePage,
    documents: &Documents,
    source: Option<Source>,
) -> Result<Markup, RenderError> {
    let Some(source) = source else {
        return Ok(html! {});
    };
    budget::renew();
    if let Some(format) = Format::of(&source.path) {
        let rendered = documents.render(format, &source.text, &source.links, parent(&source.path));
        return rendered.await.map_err(RenderError::document);
    }
    let render = move || markdown::render_fragment(&source.text, &source.options());
    compute(page, render).await?.map_err(RenderError::document)
}
