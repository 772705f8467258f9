//! Addresses of GitHub and Gitea that lead to pages with other addresses here.

use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::Visitor;
use http::Uri;

/// Redirects `/{owner}/{repo}/{alias}/{rest}`. The target page checks access.
pub(super) async fn resolve(visitor: Visitor, uri: Uri) -> Redirect {
    let mut segments: Vec<&str> = visitor.path().split('/').collect();
    if let Some(alias) = segments.get_mut(3) {
        *alias = match *alias {
            "blob" | "tree" => "src",
            "commits" => "commits/HEAD",
            "upload" | "_upload" => "upload/branch",
            _ => "edit/branch",
        };
    }
    let query = uri.query().map(|query| format!("?{query}"));
    redirect(segments.join("/") + &query.unwrap_or_default())
}
