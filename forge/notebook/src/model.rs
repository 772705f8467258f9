//! The parts of a notebook that are shown.

use std::collections::BTreeMap;

use frontend_markup::highlight::Language;

/// A notebook, without its metadata.
pub struct Notebook {
    /// The language of its kernel.
    pub language: Option<Language>,
    /// Its cells, in order.
    pub cells: Vec<Cell>,
}

/// The kind of a cell.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CellKind {
    /// Code in the kernel's language.
    Code,
    /// Markdown with formulas.
    Markdown,
    /// Text that is neither run nor rendered.
    Raw,
}

/// A cell with its outputs.
#[derive(Clone, Debug)]
pub struct Cell {
    /// Its kind.
    pub kind: CellKind,
    /// Its text.
    pub source: String,
    /// The number in its prompt; `None` if it has not run.
    pub execution_count: Option<u64>,
    /// The `data:` URLs of the images that its Markdown names as `attachment:NAME`.
    pub attachments: BTreeMap<String, String>,
    /// Its outputs, in order.
    pub outputs: Vec<Output>,
}

/// An output, in the one of its representations that is shown.
#[derive(Clone, Debug)]
pub struct Output {
    pub(crate) content: Content,
    /// Whether it is the cell's result, which has a prompt.
    pub(crate) is_result: bool,
    /// A note that names omitted content and the reason.
    pub(crate) note: Option<&'static str>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Content {
    /// Text with the control sequences of a terminal.
    Text(String, Channel),
    Image {
        url: String,
        width: Option<u64>,
    },
    Html(String),
    /// Markdown or LaTeX.
    Markdown(String),
    Json(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Channel {
    Stdout,
    Stderr,
    Traceback,
    Display,
}

impl Notebook {
    /// Returns the language of a cell's source. A magic such as `%%bash` overrides the kernel's.
    pub fn language_of(&self, cell: &Cell) -> Option<Language> {
        let magic = cell.source.strip_prefix("%%");
        let magic = magic.and_then(|rest| rest.split_whitespace().next());
        match cell.kind {
            CellKind::Code => magic.and_then(Language::named).or(self.language),
            CellKind::Markdown => Language::named("markdown"),
            CellKind::Raw => None,
        }
    }
}

impl Output {
    /// Returns whether two outputs are equal, apart from what changes with every run: the addresses
    /// of objects, and the attributes of HTML elements other than links and images.
    pub fn looks_like(&self, other: &Self) -> bool {
        match (&self.content, &other.content) {
            (Content::Text(one, channel), Content::Text(other, other_channel)) => {
                channel == other_channel && without_addresses(one).eq(without_addresses(other))
            }
            (Content::Html(one), Content::Html(other)) => {
                without_attributes(one).eq(without_attributes(other))
            }
            (one, other) => one == other,
        }
    }
}

fn without_addresses(text: &str) -> impl Iterator<Item = &str> {
    let pieces = text.split(" at 0x").enumerate();
    pieces.map(|(index, piece)| match index {
        0 => piece,
        _ => piece.trim_start_matches(|found: char| found.is_ascii_hexdigit()),
    })
}

fn without_attributes(html: &str) -> impl Iterator<Item = (&str, &str)> {
    html.split('<').map(|piece| {
        let (tag, text) = piece.split_once('>').unwrap_or(("", piece));
        match tag.split_ascii_whitespace().next() {
            Some("a" | "img") | None => (tag, text),
            Some(name) => (name, text),
        }
    })
}
