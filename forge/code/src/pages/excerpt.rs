//! The lines between the hunks of a diff.

use axum::extract::Path;
use axum::response::{Html, IntoResponse, Response};
use frontend_code_ui::{CodePage, diff_layout, diff_links};
use frontend_content::{TreeNode, read_decoded};
use frontend_markup::diff::{self, Direction, Gap};
use frontend_ui::error::PageError;
use http::header;

/// `GET /{owner}/{repo}/blob_excerpt/commit/{id}/{path}`: returns table rows with lines that a diff hides.
pub(super) async fn show(
    Path((_, _, rest)): Path<(String, String, String)>,
    page: CodePage,
) -> Result<Response, PageError> {
    let location = page.locate(&rest).await?;
    let number = |name: &str| {
        page.query(name)
            .parse::<usize>()
            .map_err(|_| PageError::not_found())
    };
    let gap = Gap {
        old: number("old")?,
        new: number("new")?,
        count: number("count")?,
    };
    let index = page
        .query("anchor")
        .strip_prefix("diff-")
        .and_then(|index| index.parse::<usize>().ok());
    let anchor = format!("diff-{}", index.ok_or_else(PageError::not_found)?);
    let direction = if page.query("direction") == "up" {
        Direction::Up
    } else {
        Direction::Down
    };
    // Only whole pages get the sub-path added after rendering.
    let repository = format!("{}{}", page.visitor.base().sub_path(), page.url);
    let layout = diff_layout(&page);
    let links = diff_links(&repository, &location.tip, &location.path, anchor, layout);
    let read = page.view.read(move |objects| {
        let text = match TreeNode::find(objects, &location.tip, &location.path)? {
            Some(file) if file.mode.is_file() => read_decoded(objects, &file.id)?,
            _ => None,
        };
        Ok(text.and_then(|text| {
            diff::render_context(&location.path, &text, gap, direction, layout, &links)
        }))
    });
    let rows = read.await?.ok_or_else(PageError::not_found)?;
    let headers = [
        (
            header::CONTENT_SECURITY_POLICY,
            "default-src 'none'; sandbox",
        ),
        (header::CACHE_CONTROL, "private, no-store"),
    ];
    Ok((headers, Html(rows.into_string())).into_response())
}
