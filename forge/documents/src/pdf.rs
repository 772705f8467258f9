//! The viewer of PDF files, which shows each page as an image.

use frontend_ui::components::{Button, Pager};
use frontend_ui::format::plural;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use crate::{Documents, Failure, Load, Task};

/// The pages of the file on one web page.
const PAGES_PER_VIEW: u32 = 10;

/// Returns whether a file's name is that of a PDF file.
pub fn is_pdf(path: &str) -> bool {
    let extension = path.rsplit_once('.').map_or("", |(_, extension)| extension);
    extension.eq_ignore_ascii_case("pdf")
}

/// A PDF file that the viewer may read.
pub struct Pdf<'a> {
    /// A hash of the content, by which results are cached.
    pub key: String,
    /// Reads the content.
    pub load: Load<'a>,
}

/// The addresses of a PDF file.
#[derive(Clone, Debug)]
pub struct Addresses {
    /// The image of a page, without the parameter `page`.
    pub image: String,
    /// The file itself.
    pub download: String,
}

impl Documents {
    /// Renders the pages that the request asks for. Browsers load each when it is about to be seen.
    #[boxed::future]
    pub async fn pdf_viewer(
        &self,
        visitor: &Visitor,
        pdf: Pdf<'_>,
        addresses: &Addresses,
    ) -> Result<Markup, Failure> {
        let sizes = self.run(Task::PdfSizes, pdf.key, pdf.load).await?;
        let count = sizes.lines().count();
        let pager = Pager::new(visitor).rows(PAGES_PER_VIEW);
        let first = usize::try_from(pager.slice().offset).unwrap_or(usize::MAX);
        let pages = sizes.lines().filter_map(|line| line.split_once(' '));
        let shown = pages
            .zip(1_usize..)
            .skip(first)
            .take(PAGES_PER_VIEW as usize);
        Ok(html! {
            div.pdf-viewer {
                div.row {
                    span.grow.faint { (plural(count as u64, "page", "pages")) }
                    (Button::link("Download", &addresses.download).small())
                }
                @for ((width, height), number) in shown {
                    figure id={ "page-" (number) } {
                        img src={ (addresses.image) "?page=" (number) } width=(width) height=(height)
                            loading="lazy" alt={ "Page " (number) };
                        figcaption.faint.small { a href={ "#page-" (number) } { (number) } " / " (count) }
                    }
                }
                (pager.links(count as u64))
            }
        })
    }

    /// Draws a page, counted from 1, as SVG.
    #[boxed::future]
    pub async fn pdf_page(&self, pdf: Pdf<'_>, number: usize) -> Result<String, Failure> {
        let svg = self.run(Task::PdfPage(number), pdf.key, pdf.load).await?;
        Ok(svg.to_string())
    }
}

/// Returns the SVG that stands in for a page that could not be drawn.
pub fn failed_page(failure: &Failure) -> String {
    let image = html! {
        svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 600 800" font-family="sans-serif" text-anchor="middle" {
            text x="300" y="100" { "This page could not be drawn because" }
            text x="300" y="124" { (failure.to_string()) "." }
        }
    };
    image.into_string()
}
