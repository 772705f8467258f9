//! Converts Mermaid, AsciiDoc and PDF with their libraries.
//!
//! The libraries may panic, recurse or loop on untrusted input. A server therefore never calls
//! [`render`] itself, but starts a process that runs [`run_as_child`].

mod asciidoc;
mod child;
mod diagram;
mod pdf;
mod svg;

use frontend_documents::Task;

pub use child::run_as_child;

/// Carries out a task without limits. An error is a clause that can follow "because".
pub fn render(task: Task, input: Vec<u8>) -> Result<String, String> {
    let text = |input: &[u8]| {
        let text = String::from_utf8_lossy(input);
        text.trim_start_matches('\u{feff}').replace("\r\n", "\n")
    };
    match task {
        Task::Diagram => diagram::draw(&text(&input)),
        Task::AsciiDoc => Ok(asciidoc::convert(&text(&input))),
        Task::PdfSizes => pdf::sizes(input),
        Task::PdfPage(number) => pdf::page(input, number),
    }
}
