//! Shows documents other than Markdown, and draws the diagrams of all pages.
//!
//! [`Format`] chooses by a file's name. reStructuredText and notebooks are converted in this process.
//! Mermaid, AsciiDoc and PDF need large libraries, so they go to a [`Renderer`]; in the binary, that
//! is a [`ChildProcess`] that runs `frontend-renderers`.

mod child;
mod diagram;
mod format;
pub mod limits;
mod outside_images;
pub mod pdf;
mod renderer;
mod service;

use frontend_core::Asset;

pub use child::{ChildProcess, REFUSED_STATUS};
pub use diagram::routes;
pub use format::Format;
pub use outside_images::hold_outside_images;
pub use renderer::{Failure, Renderer, Task};
pub use service::{Documents, Load};

/// Returns the scripts and styles of diagrams, PDF files and images from other hosts.
pub fn assets() -> [Asset; 3] {
    [
        Asset::style(include_str!("../assets/documents.css")),
        Asset::script("diagrams.js", include_str!("../assets/diagrams.js")),
        Asset::script(
            "outside-images.js",
            include_str!("../assets/outside-images.js"),
        ),
    ]
}
