//! The text formats, and their way to safe HTML.

use frontend_markup::limits::max_html_bytes;
use frontend_markup::markdown::{MarkdownError, Options, RepositoryLinks, render_html};
use maud::{Markup, html};
use runtime::run_blocking;

use crate::limits::MAX_TEXT_BYTES;
use crate::{Documents, Failure, Task};

/// A text format other than Markdown that has a rendered form.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Format {
    /// AsciiDoc.
    AsciiDoc,
    /// A Mermaid diagram.
    Diagram,
    /// A Jupyter notebook.
    Notebook,
    /// reStructuredText.
    Rst,
}

impl Format {
    /// Chooses by a file's extension, in any letter case.
    pub fn of(path: &str) -> Option<Self> {
        let (_, extension) = path.rsplit_once('.')?;
        match extension.to_ascii_lowercase().as_str() {
            "adoc" | "asciidoc" => Some(Self::AsciiDoc),
            "mermaid" | "mmd" => Some(Self::Diagram),
            "rst" => Some(Self::Rst),
            _ => frontend_notebook::is_notebook(path).then_some(Self::Notebook),
        }
    }

    /// Returns the size of the largest file that is rendered.
    pub fn max_bytes(self) -> u64 {
        let bytes = match self {
            Self::Notebook => frontend_notebook::MAX_NOTEBOOK_BYTES,
            Self::AsciiDoc | Self::Diagram | Self::Rst => MAX_TEXT_BYTES,
        };
        bytes as u64
    }
}

impl Documents {
    /// Renders a file of a repository as the body of a card. Its relative links start at `directory`.
    /// Pass the page's content through [`crate::hold_outside_images`].
    #[boxed::future]
    pub async fn render(
        &self,
        format: Format,
        text: &str,
        links: &RepositoryLinks,
        directory: &str,
    ) -> Result<Markup, Failure> {
        let text = text.trim_start_matches('\u{feff}');
        let room = max_html_bytes(text.len());
        let text = match format {
            Format::AsciiDoc => self.convert(Task::AsciiDoc, text).await?.to_string(),
            _ => text.to_owned(),
        };
        let (links, directory) = (links.clone(), directory.to_owned());
        let work = move || {
            let options = Options {
                directory: &directory,
                ..Options::new(&links)
            };
            finish(format, text, &options, room)
        };
        let rendered = run_blocking(&*self.runtime.tasks, "render a document", work).await;
        rendered.map_err(|_| Failure::unavailable("the renderer failed on it"))?
    }
}

/// Does the part of the work that needs no renderer. AsciiDoc has become HTML by now. `room` is the
/// most HTML that the source may expand to.
fn finish(
    format: Format,
    text: String,
    options: &Options<'_>,
    room: usize,
) -> Result<Markup, Failure> {
    let html = match format {
        Format::Notebook => {
            return frontend_notebook::render(&text, options).map_err(Failure::refused);
        }
        Format::AsciiDoc => text,
        Format::Diagram => html! { pre lang="mermaid" { code { (text) } } }.into_string(),
        Format::Rst => frontend_rst::to_html(&text).map_err(Failure::refused)?,
    };
    let too_complex = |_: MarkdownError| Failure::refused("the document is too complex to render");
    let content = match html.len() <= room {
        true => render_html(&html, options),
        false => Err(MarkdownError::TooComplex),
    };
    let content = content.map_err(too_complex)?;
    Ok(html! { article.inside.prose { (content) } })
}
