//! The frame of the "Security" tab.

use axum::response::Response;
use domain::Repository;
use frontend_ui::components::{Link, tabs};
use frontend_ui::error::PageError;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use review_findings::may_read;

/// Renders a page of a repository's "Security" tab. The content has the `h1`. It checks no permission, and
/// leaves out the tab's own links for a visitor who may not follow them.
#[boxed::future]
pub async fn frame(
    visitor: &Visitor,
    repository: &Repository,
    title: &str,
    content: Markup,
) -> Result<Response, PageError> {
    let root = format!("/{}/security", repository.full_name());
    let content = html! { @if may_read(&visitor.viewer, repository) { (sections(visitor, &root, 3)) } (content) };
    let title = &format!("{title} · {}", repository.full_name());
    Page { title, content }
        .in_repository(visitor, repository)
        .await
}

/// Renders the first `count` links of the tab at `root`.
pub fn sections(visitor: &Visitor, root: &str, count: usize) -> Markup {
    let rest = visitor.path().get(root.len()..).unwrap_or_default();
    let links = ["Overview", "Findings", "Dependencies"].into_iter();
    let links = links.zip(["", "/findings", "/dependencies"]).take(count);
    let link = |(label, path): (&str, &str)| {
        let is_current = rest.starts_with(path) && rest.is_empty() == path.is_empty();
        Link::new(label, format!("{root}{path}")).current(is_current)
    };
    tabs("Security", links.map(link))
}
