//! The tree beside files and directories. It is open along the current path, and a script loads the
//! other directories when they are opened.

use axum::response::Response;
use frontend_code_ui::{CodePage, Location};
use frontend_content::{TreeNode, decode_path};
use frontend_core::request::encode_path;
use frontend_ui::components::icon;
use frontend_ui::error::PageError;
use frontend_ui::{fragment, icons};
use git_pack::{Objects, ReadError};
use git_services::Mode;
use maud::{Markup, html};

use crate::limits::{MAX_TREE_DEPTH, MAX_TREE_ENTRIES};

/// Renders the tree for any path but the root.
pub(super) fn render(objects: &Objects, location: &Location) -> Result<Option<Markup>, ReadError> {
    let Some(root) = TreeNode::root(objects, &location.tip)?.filter(|_| !location.path.is_empty())
    else {
        return Ok(None);
    };
    let open: Vec<_> = location.path.split('/').take(MAX_TREE_DEPTH).collect();
    Ok(Some(html! {
        nav.source-tree aria-label="File tree" data-revision={ (location.tip) "@" (location.url("src", "")) } {
            (list(objects, location, &root, &open)?)
        }
    }))
}

/// Responds with the list of one directory.
pub(super) async fn entries(page: &CodePage, location: Location) -> Result<Response, PageError> {
    let read = page.view.read(move |objects| {
        let node = TreeNode::find(objects, &location.tip, &location.path)?;
        let directory = node.filter(|node| node.mode == Mode::Directory);
        directory
            .map(|it| list(objects, &location, &it, &[]))
            .transpose()
    });
    let entries = read.await?.ok_or_else(PageError::not_found)?;
    Ok(fragment(&page.visitor, entries))
}

fn list_id(path: &str) -> String {
    format!("tree/{}", encode_path(path))
}

/// Renders a directory, and those below it along the names in `open`.
fn list(
    objects: &Objects,
    location: &Location,
    directory: &TreeNode,
    open: &[&str],
) -> Result<Markup, ReadError> {
    let mut entries = Vec::from_iter(objects.tree(&directory.id)?.into_iter().flatten());
    entries.sort_by_key(|entry| Mode::of(entry.mode) != Mode::Directory);
    let mut rows = Vec::new();
    for (index, entry) in entries.iter().enumerate() {
        let name = decode_path(&entry.name);
        let is_open = open.first() == Some(&name.as_str());
        if index >= MAX_TREE_ENTRIES && !is_open {
            continue;
        }
        let node = directory.join(entry);
        let (path, is_directory) = (decode_path(&node.path), node.mode == Mode::Directory);
        rows.push(html! {
            li {
                @if is_directory { button.needs-script type="button" aria-expanded=(is_open) aria-label={ "Contents of " (name) } {} }
                a href=(location.url("src", &path)) aria-current=[(path == location.path).then_some("page")] {
                    (icon(if is_directory { icons::LuFolder } else { icons::LuFile })) (name)
                }
                @if is_directory && is_open { (list(objects, location, &node, &open[1..])?) }
                @else if is_directory { ul id=(list_id(&path)) {} }
            }
        });
    }
    let (path, omitted) = (decode_path(&directory.path), entries.len() - rows.len());
    Ok(html! {
        ul id=(list_id(&path)) {
            @for row in rows { (row) }
            @if omitted > 0 { li { a href=(location.url("src", &path)) { (omitted) " more…" } } }
        }
    })
}
