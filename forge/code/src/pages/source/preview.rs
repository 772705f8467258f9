//! Renders the content of a file. The result is cached by blob, so it outlives a push.

use std::sync::{Arc, LazyLock};

use frontend_code_ui::{CodePage, Location, parent};
use frontend_content::{SizedCache, Weight, sized_cache};
use frontend_documents::{Documents, Failure, hold_outside_images};
use frontend_markup::markdown::{self, Options, RepositoryLinks, is_markdown};
use frontend_markup::table::{self, is_table};
use frontend_markup::{budget, highlight, text};
use frontend_ui::components::Alert;
use frontend_ui::error::PageError;
use git_id::ObjectId;
use maud::{Markup, Render, html};

use super::stored::Stored;
use crate::limits::{LARGE_CACHE_BYTES, MAX_DISPLAYED_FILE_BYTES, MAX_DISPLAYED_LINES};

static PREVIEWS: LazyLock<SizedCache<Request, Preview>> =
    LazyLock::new(|| sized_cache(LARGE_CACHE_BYTES));

/// The form in which text is shown.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Format {
    /// Numbered, highlighted lines.
    Source,
    /// Wrapped text, for a README without a rendered form.
    Plain,
    Markdown(RepositoryLinks),
    /// Rendered only by [`Request::load`], because it may wait for another process.
    Document(frontend_documents::Format, RepositoryLinks),
    Table,
}

impl Format {
    /// Returns the rendered form of a file, if it has one.
    pub(super) fn rendered(location: &Location, path: &str) -> Option<Self> {
        let links = || location.links.clone();
        match frontend_documents::Format::of(path) {
            Some(format) => Some(Self::Document(format, links())),
            None if is_markdown(path) => Some(Self::Markdown(links())),
            None => is_table(path).then_some(Self::Table),
        }
    }

    /// Returns whether [`Request::render`] suffices.
    pub(super) fn is_immediate(&self) -> bool {
        !matches!(self, Self::Document(..))
    }

    /// Returns the size of the largest file that is shown in this form.
    pub(super) fn max_bytes(&self) -> u64 {
        match self {
            Self::Document(format, _) => format.max_bytes(),
            _ => MAX_DISPLAYED_FILE_BYTES,
        }
    }
}

/// Everything that a preview depends on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Request {
    pub(super) blob: ObjectId,
    /// Whether the content is that of the LFS object to which the blob points.
    pub(super) is_lfs: bool,
    pub(super) path: String,
    pub(super) format: Format,
}

/// A rendered file.
pub(super) struct Preview {
    pub(super) html: Markup,
    /// The number of lines and the encoding; `None` if the file is not text.
    pub(super) text: Option<(usize, &'static str)>,
}

impl Preview {
    fn new(mut html: Markup, text: Option<(usize, &'static str)>) -> Arc<Self> {
        html.0.shrink_to_fit();
        Arc::new(Self { html, text })
    }
}

impl Weight for Preview {
    fn weight(&self) -> usize {
        self.html.0.capacity()
    }
}

impl Request {
    /// Reads and renders a file in any format, unless its preview is cached.
    pub(super) async fn load(
        &self,
        page: &CodePage,
        documents: &Documents,
        file: Stored,
    ) -> Result<Arc<Preview>, PageError> {
        if let Some(preview) = PREVIEWS.get(self) {
            return Ok(preview);
        }
        let content = file.read(page, self.format.max_bytes()).await?;
        let request = self.clone();
        let Format::Document(format, links) = &self.format else {
            return Ok(page
                .view
                .read(move |_| Ok(request.render(&content)))
                .await?);
        };
        let decode = page.view.read(move |_| {
            let decoded = text::decode(&content).filter(|decoded| !decoded.text.is_empty());
            Ok(match decoded {
                Some(decoded) => Ok((decoded.text.into_owned(), decoded.encoding)),
                None => Err(request.render(&content)),
            })
        });
        let (text, encoding) = match decode.await? {
            Ok(decoded) => decoded,
            Err(notice) => return Ok(notice),
        };
        let is_cacheable = budget::is_ample();
        let rendered = documents
            .render(*format, &text, links, parent(&self.path))
            .await;
        let is_final = is_cacheable && !matches!(rendered, Err(Failure::Unavailable(_)));
        let path = self.path.clone();
        let finish = page.view.read(move |_| {
            let html = rendered.map_or_else(
                |why| explained_source(&path, &text, &why.to_string()),
                hold_outside_images,
            );
            Ok(Preview::new(html, Some((text.lines().count(), encoding))))
        });
        let preview = finish.await?;
        if is_final {
            PREVIEWS.insert(self.clone(), Arc::clone(&preview));
        }
        Ok(preview)
    }

    /// Renders the content unless the preview is cached. This may take a second of CPU time.
    pub(super) fn render(&self, content: &[u8]) -> Arc<Preview> {
        if let Some(preview) = PREVIEWS.get(self) {
            return preview;
        }
        let is_cacheable = budget::is_ample();
        let decoded = text::decode(content);
        let html = match &decoded {
            Some(decoded) => self.render_text(&decoded.text),
            None => notice("This file is not text."),
        };
        let text = decoded.map(|decoded| (decoded.text.lines().count(), decoded.encoding));
        let preview = Preview::new(html, text);
        if is_cacheable {
            PREVIEWS.insert(self.clone(), Arc::clone(&preview));
        }
        preview
    }

    fn render_text(&self, text: &str) -> Markup {
        let rendered = match &self.format {
            _ if text.is_empty() => return notice("This file is empty."),
            Format::Source | Format::Document(..) => return source(&self.path, text),
            Format::Plain => return html! { div.inside.prose { pre.wrap { (text) } } },
            Format::Markdown(links) => render_markdown(links, &self.path, text),
            Format::Table => table::render(&self.path, text).map_err(|error| error.to_string()),
        };
        rendered.unwrap_or_else(|reason| explained_source(&self.path, text, &reason))
    }
}

/// Renders the source of a document that could not be rendered, with the reason.
fn explained_source(path: &str, text: &str, reason: &str) -> Markup {
    if text.len() as u64 > MAX_DISPLAYED_FILE_BYTES {
        return notice(format!("This file is not shown because {reason}."));
    }
    html! {
        div.inside { (Alert::info(format!("The source is shown because {reason}."))) }
        (source(path, text))
    }
}

fn source(path: &str, text: &str) -> Markup {
    match text.lines().count() <= MAX_DISPLAYED_LINES {
        true => highlight::render_file(path, text),
        false => notice("This file has too many lines to be shown."),
    }
}

/// Renders a Markdown file as the body of a card, or returns the reason for a refusal.
pub(in crate::pages) fn render_markdown(
    links: &RepositoryLinks,
    path: &str,
    text: &str,
) -> Result<Markup, String> {
    let options = Options {
        directory: parent(path),
        ..Options::new(links)
    };
    let content = markdown::render_fragment(text, &options).map_err(|error| error.to_string())?;
    Ok(html! { article.inside.prose { (content) } })
}

/// Renders a message in the place of a file's content.
pub(super) fn notice(message: impl Render) -> Markup {
    html! { p.file-notice { (message) } }
}
