//! Renders the content of a file. The result is cached by blob, so it outlives a push.

use std::sync::{Arc, LazyLock};

use frontend_code_ui::{Location, parent};
use frontend_content::{SizedCache, Weight, sized_cache};
use frontend_markup::markdown::{self, Options, RepositoryLinks, is_markdown};
use frontend_markup::table::{self, is_table};
use frontend_markup::{highlight, text};
use frontend_ui::components::Alert;
use git_id::ObjectId;
use maud::{Markup, Render, html};

use crate::limits::{LARGE_CACHE_BYTES, MAX_DISPLAYED_LINES};

static PREVIEWS: LazyLock<SizedCache<Request, Preview>> =
    LazyLock::new(|| sized_cache(LARGE_CACHE_BYTES));

/// The form in which text is shown.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Format {
    /// Numbered, highlighted lines.
    Source,
    /// Wrapped text, for a README that is not Markdown.
    Plain,
    Markdown(RepositoryLinks),
    Table,
}

impl Format {
    /// Returns the rendered form of a file, if it has one.
    pub(super) fn rendered(location: &Location, path: &str) -> Option<Self> {
        match is_markdown(path) {
            true => Some(Self::Markdown(location.links.clone())),
            false => is_table(path).then_some(Self::Table),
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

impl Weight for Preview {
    fn weight(&self) -> usize {
        self.html.0.capacity()
    }
}

impl Request {
    /// Returns the preview if it is cached.
    pub(super) fn cached(&self) -> Option<Arc<Preview>> {
        PREVIEWS.get(self)
    }

    /// Renders the content unless the preview is cached. This may take a second of CPU time.
    pub(super) fn render(&self, content: &[u8]) -> Arc<Preview> {
        if let Some(preview) = self.cached() {
            return preview;
        }
        let decoded = text::decode(content);
        let mut html = match &decoded {
            Some(decoded) => self.render_text(&decoded.text),
            None => notice("This file is not text."),
        };
        html.0.shrink_to_fit();
        let text = decoded.map(|decoded| (decoded.text.lines().count(), decoded.encoding));
        let preview = Arc::new(Preview { html, text });
        PREVIEWS.insert(self.clone(), Arc::clone(&preview));
        preview
    }

    fn render_text(&self, text: &str) -> Markup {
        let rendered = match &self.format {
            _ if text.is_empty() => return notice("This file is empty."),
            Format::Source => return source(&self.path, text),
            Format::Plain => return html! { div.inside.prose { pre.wrap { (text) } } },
            Format::Markdown(links) => render_markdown(links, &self.path, text),
            Format::Table => table::render(&self.path, text).map_err(|error| error.to_string()),
        };
        rendered.unwrap_or_else(|reason| {
            html! {
                div.inside { (Alert::info(format!("The source is shown because {reason}."))) }
                (source(&self.path, text))
            }
        })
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
