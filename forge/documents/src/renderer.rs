//! The interface to the libraries for diagrams, AsciiDoc and PDF.

use std::fmt;
use std::str::FromStr;

use async_trait::async_trait;

/// A conversion. Its text form is the argument of a child process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Task {
    /// Mermaid to SVG.
    Diagram,
    /// AsciiDoc to HTML that is not sanitised yet.
    AsciiDoc,
    /// PDF to one line for each page, with its width and height in whole points.
    PdfSizes,
    /// The page of a PDF with this number, from 1, to SVG.
    PdfPage(usize),
}

impl Task {
    /// Returns the CPU time after which a child process is ended.
    pub fn cpu_seconds(self) -> u64 {
        match self {
            Self::Diagram => 5,
            Self::AsciiDoc | Self::PdfSizes => 10,
            Self::PdfPage(_) => 20,
        }
    }
}

impl fmt::Display for Task {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Diagram => formatter.write_str("diagram"),
            Self::AsciiDoc => formatter.write_str("asciidoc"),
            Self::PdfSizes => formatter.write_str("pdf-sizes"),
            Self::PdfPage(number) => write!(formatter, "pdf-page-{number}"),
        }
    }
}

impl FromStr for Task {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "diagram" => Ok(Self::Diagram),
            "asciidoc" => Ok(Self::AsciiDoc),
            "pdf-sizes" => Ok(Self::PdfSizes),
            _ => text
                .strip_prefix("pdf-page-")
                .and_then(|number| number.parse().ok())
                .map(Self::PdfPage)
                .ok_or("expected diagram, asciidoc, pdf-sizes or pdf-page-NUMBER"),
        }
    }
}

/// The reason why a document is not shown, as a clause that can follow "because".
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// The document is broken or exceeds a limit, so another attempt would fail too.
    #[error("{0}")]
    Refused(String),
    /// Another attempt may succeed.
    #[error("{0}")]
    Unavailable(String),
}

impl Failure {
    pub(crate) fn refused(reason: impl fmt::Display) -> Self {
        Self::Refused(reason.to_string())
    }

    pub(crate) fn unavailable(reason: impl fmt::Display) -> Self {
        Self::Unavailable(reason.to_string())
    }
}

/// Carries out conversions of untrusted input.
#[async_trait]
pub trait Renderer: fmt::Debug + Send + Sync {
    /// Converts the input. The work should stop when the future is dropped.
    async fn render(&self, task: Task, input: Vec<u8>) -> Result<String, Failure>;
}
