use axum::extract::Path;
use axum::response::Response;
use frontend_code_ui::{CodePage, path_commit_list};
use frontend_content::TreeNode;
use frontend_core::request::encode_path;
use frontend_ui::components::{Alert, Button, Heading, Pager};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use git_services::{LogOptions, path_log};
use maud::html;

use crate::pages::toolbar;

/// `GET /{owner}/{repo}/commits/{kind}/{ref}/{path}`: lists the commits that changed a path, newest
/// first. A file is followed across renames.
pub(super) async fn list(
    Path((_, _, rest)): Path<(String, String, String)>,
    page: CodePage,
) -> Result<Response, PageError> {
    let (location, _) = page.follow(&rest).await?;
    let pager = Pager::new(&page.visitor);
    let (tip, path, slice) = (location.tip, location.path.clone(), pager.slice());
    let read = page.view.run(move |services| {
        // A deleted file has a history too.
        let node = TreeNode::find(services.objects, &tip, &path)?;
        let options = LogOptions {
            path: node.map_or_else(|| path.into_bytes(), |node| node.path),
            follow: true,
            skip: usize::try_from(slice.offset).unwrap_or(usize::MAX),
            limit: slice.limit as usize,
            ..LogOptions::default()
        };
        path_log(services.objects, &tip, &options, services.cancel)
    });
    let log = read.await?;
    if log.commits.is_empty() {
        return Err(PageError::not_found());
    }
    let list = path_commit_list(&page, log.commits).await?;
    let compare = Button::link(
        "Compare",
        format!("{}/compare/{}", page.url, encode_path(&location.revision)),
    );
    let content = html! {
        (Heading::page("Commits"))
        div.tools { (toolbar::path_bar(&page, &location, "commits")) (compare.icon(icons::LuGitCompareArrows).class("end")) }
        @if log.is_incomplete {
            (Alert::info("This file was renamed too often to follow all of its names. Open an old version and view its history to go further back."))
        }
        (list)
        (pager.steps(log.more))
    };
    let subject = if location.path.is_empty() {
        location.label()
    } else {
        location.path.clone()
    };
    page.render(&format!("History of {subject}"), content).await
}
