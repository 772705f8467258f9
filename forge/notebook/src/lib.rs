//! Jupyter notebooks of the formats 4 and 3 as HTML, without I/O.
//!
//! Nothing in a notebook runs. Markdown and HTML pass the sanitiser of `frontend-markup`, images
//! (SVG too) become `data:` URLs of `<img>` elements, and everything else is escaped text.
//!
//! A page that shows a notebook links [`STYLE`], which `frontend-rendered-diff` serves.

mod embedded;
mod json;
pub mod limits;
mod model;
mod outputs;
mod parse;
mod render;
mod terminal;

use frontend_markup::markdown::{MarkdownError, Options};
use maud::{Markup, html};

pub use limits::MAX_NOTEBOOK_BYTES;
pub use model::{Cell, CellKind, Notebook, Output};
pub use render::RenderedCell;

/// The style sheet for notebooks.
pub const STYLE: &str = include_str!("style.css");

/// The reason why a notebook is not rendered.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The text exceeds [`MAX_NOTEBOOK_BYTES`].
    #[error("the notebook is too large to render; the limit is {} MiB", MAX_NOTEBOOK_BYTES >> 20)]
    TooLarge,
    /// The text is not JSON.
    #[error("the notebook is not valid JSON: {reason}")]
    Json {
        /// The parser's message, with the line and column.
        reason: String,
    },
    /// The JSON has no list of cells.
    #[error("the file is not a notebook: it has no list of cells")]
    NoCells,
    /// The format is older or newer than those known.
    #[error("the notebook has format {0}; only the formats 3 and 4 are rendered")]
    Version(u64),
    /// The notebook has more than [`limits::MAX_ENTRIES`] cells.
    #[error(
        "the notebook has too many cells to render; the limit is {}",
        limits::MAX_ENTRIES
    )]
    TooManyCells,
    /// Its Markdown or HTML expands too far.
    #[error(transparent)]
    Markup(#[from] MarkdownError),
}

/// Returns whether a file's name is that of a notebook.
pub fn is_notebook(path: &str) -> bool {
    let extension = path.rsplit_once('.').map_or("", |(_, extension)| extension);
    extension.eq_ignore_ascii_case("ipynb")
}

/// Renders a notebook in a `<div class="notebook">`. The result is safe to put into a page.
pub fn render(text: &str, options: &Options<'_>) -> Result<Markup, Error> {
    let notebook = Notebook::parse(text)?;
    let cells = notebook.render_cells(options)?;
    let omitted = notebook.cells.len() - cells.len();
    Ok(html! {
        div.notebook {
            @for cell in &cells { div.notebook-cell { (cell.source) (cell.outputs) } }
            @if notebook.cells.is_empty() { p.notebook-note { "This notebook has no cells." } }
            @if omitted > 0 { p.notebook-note { "The notebook is too long to show in full. Cells left out: " (omitted) "." } }
        }
    })
}
