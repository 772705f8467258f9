//! The pages of PDF files.

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use frontend_code_ui::{CodePage, Location};
use frontend_content::{TreeNode, blob_size, read_pointer};
use frontend_core::request::{file_response, set_file_policies};
use frontend_documents::limits::MAX_PDF_BYTES;
use frontend_documents::pdf::{Addresses, Pdf, failed_page, is_pdf};
use frontend_documents::{Documents, Failure};
use frontend_ui::error::PageError;
use http::{HeaderMap, header};
use maud::{Markup, html};

use super::preview::notice;
use super::stored::Stored;

const SVG: &str = "image/svg+xml";

fn open(page: &CodePage, file: Stored) -> Pdf<'_> {
    let load = async move {
        let content = file.read(page, MAX_PDF_BYTES).await;
        content.map_err(|_| Failure::Unavailable("the file could not be read".to_owned()))
    };
    Pdf {
        // The id of an LFS pointer identifies its object too.
        key: file.blob.to_string(),
        load: Box::pin(load),
    }
}

/// Renders the body of a PDF file's card.
pub(super) async fn viewer(
    page: &CodePage,
    documents: &Documents,
    location: &Location,
    file: Stored,
) -> Markup {
    let addresses = Addresses {
        image: location.permalink("pdf"),
        download: location.url_of("media"),
    };
    let viewer = documents.pdf_viewer(&page.visitor, open(page, file), &addresses);
    viewer.await.unwrap_or_else(|reason| {
        notice(html! {
            "This file is not shown because " (reason.to_string()) ". "
            a href=(addresses.download) { "Download it" } " instead."
        })
    })
}

/// `GET /{owner}/{repo}/pdf/commit/{id}/{path}?page={number}`: returns the image of a page.
pub(in crate::pages) async fn pdf_page(
    Path((_, _, rest)): Path<(String, String, String)>,
    page: CodePage,
    documents: Documents,
    headers: HeaderMap,
) -> Result<Response, PageError> {
    let Location { tip, path, .. } = page.locate(&rest).await?;
    let number = page.query("page").parse::<usize>().ok();
    let number = number.filter(|number| *number > 0 && is_pdf(&path));
    let number = number.ok_or_else(PageError::not_found)?;
    let found = page.view.read(move |objects| {
        Ok(match TreeNode::find(objects, &tip, &path)? {
            Some(node) if node.mode.is_file() && blob_size(objects, &node.id)? <= MAX_PDF_BYTES => {
                Some((node.id, read_pointer(objects, &node.id)?))
            }
            _ => None,
        })
    });
    let (blob, pointer) = found.await?.ok_or_else(PageError::not_found)?;
    let mut lfs = None;
    if let Some(pointer) = pointer {
        let objects = &page.visitor.state().forge.lfs;
        let stored = objects.find(page.repo.key, &[pointer.id]).await?.pop();
        lfs = Some(stored.ok_or_else(PageError::not_found)?);
    }
    let pdf = open(&page, Stored { blob, lfs });
    Ok(match documents.pdf_page(pdf, number).await {
        Ok(svg) => file_response(&headers, &format!("{blob}-{number}"), SVG, svg.into_bytes()),
        Err(failure) => {
            let mut image = ([(header::CONTENT_TYPE, SVG)], failed_page(&failure)).into_response();
            set_file_policies(image.headers_mut());
            image
        }
    })
}
