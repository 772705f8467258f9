//! The controls above files, directories and histories.

use std::cmp::Reverse;

use axum::extract::Path;
use frontend_code_ui::{CodePage, Location, page_url};
use frontend_content::{RefKind, TreeNode, version_key};
use frontend_core::request::encode_path;
use frontend_ui::components::{Button, Link, Menu, breadcrumbs, copy_button, copy_field, icon};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use frontend_ui::redirect::{Redirect, redirect};
use maud::{Markup, Render, html};

use crate::limits::MAX_MENU_REFS;

pub(super) const BRANCHES: &str = "refs/heads/";
pub(super) const TAGS: &str = "refs/tags/";

/// Returns the short names of the refs in a namespace that contain a text, in any letter case.
pub(super) fn ref_names<'a>(
    page: &'a CodePage,
    namespace: &'static str,
    text: &str,
) -> impl DoubleEndedIterator<Item = &'a str> + use<'a> {
    let text = text.to_lowercase();
    let refs = page.view.refs().beginning_with(namespace).iter();
    refs.map(|entry| &entry.name.as_str()[namespace.len()..])
        .filter(move |name| text.is_empty() || name.to_lowercase().contains(&text))
}

/// Renders the menu that opens the same page, such as `src`, at another branch or tag.
///
/// If not all refs fit, the script reloads the menu with the parameter `ref_filter` as one types.
pub(super) fn ref_switcher(page: &CodePage, location: &Location, target: &str) -> Markup {
    let (text, default) = (page.query("ref_filter"), page.default_branch());
    let first = ref_names(page, BRANCHES, &text).find(|name| *name == default);
    let others = ref_names(page, BRANCHES, &text).filter(|name| *name != default);
    let branches: Vec<&str> = first
        .into_iter()
        .chain(others)
        .take(MAX_MENU_REFS)
        .collect();
    let mut tags: Vec<&str> = ref_names(page, TAGS, &text)
        .rev()
        .take(MAX_MENU_REFS)
        .collect();
    tags.sort_by_cached_key(|name| Reverse(version_key(name)));
    // Another ref may lack the path, which only a request for that ref can tell.
    let target = match location.path.is_empty() {
        true => target.to_owned(),
        false => format!("switch/{target}"),
    };
    let is_partial = branches.len().max(tags.len()) == MAX_MENU_REFS;
    let symbol = match location.kind {
        RefKind::Branch => icons::LuGitBranch,
        RefKind::Tag => icons::LuTag,
        RefKind::Commit => icons::LuGitCommitHorizontal,
    };
    let mut menu = Menu::new(html! { (icon(symbol)) span.truncate { (location.label()) } })
        .aria_label(format!("Switch branch or tag, now {}", location.label()))
        .filter("Find a branch or tag");
    for (kind, title, names) in [
        (RefKind::Branch, "Branches", branches),
        (RefKind::Tag, "Tags", tags),
    ] {
        let link = |name: &&str| {
            let revision = format!("{}/{}", kind.as_str(), encode_path(name));
            let url = page_url(&page.url, &target, &revision, &location.path);
            Link::new(*name, url).current(revision == location.links.revision)
        };
        if !names.is_empty() {
            let all = html! { (title) " · " a href={ (page.url) "/" (title.to_lowercase()) } { "view all" } };
            menu = menu.heading(all).links(names.iter().map(link));
        }
    }
    html! { div.ref-switcher data-partial[is_partial] { (menu) } }
}

/// `GET /{owner}/{repo}/switch/{target}/{kind}/{ref}/{path}`: redirects to the page `target`, or to
/// the root directory if the ref lacks the path.
pub(super) async fn switch(
    Path((_, _, target, rest)): Path<(String, String, String, String)>,
    page: CodePage,
) -> Result<Redirect, PageError> {
    if !["blame", "commits", "find", "search", "src"].contains(&target.as_str()) {
        return Err(PageError::not_found());
    }
    let location = page.locate(&rest).await?;
    let (tip, path) = (location.tip, location.path.clone());
    let node = page
        .view
        .read(move |objects| TreeNode::find(objects, &tip, &path));
    Ok(match node.await? {
        Some(_) => redirect(location.url_of(&target)),
        None => {
            let message = format!("{} has no {}.", location.label(), location.path);
            redirect(location.url("src", "")).info(message)
        }
    })
}

/// Renders the switcher and the path, whose parts lead to the page `target`.
pub(super) fn path_bar(page: &CodePage, location: &Location, target: &str) -> Markup {
    let directories = if target == "commits" { target } else { "src" };
    let path = &location.path;
    let mut links = vec![Link::new(&page.repo.name, location.url(directories, ""))];
    let mut end = 0;
    for name in path.split_terminator('/') {
        end += name.len();
        links.push(Link::new(name, location.url(directories, &path[..end])));
        end += 1;
    }
    html! {
        (ref_switcher(page, location, target))
        @if !path.is_empty() { (breadcrumbs(links)) (copy_button("Copy the path", path)) }
    }
}

/// Renders the link to "Go to file", and the permalink that the key `y` opens.
pub(super) fn go_to_file(location: &Location, target: &str) -> Markup {
    html! {
        a.button.go-to-file href=(location.url("find", "")) aria-keyshortcuts="t" data-hotkey="t" data-hotkey-label="Go to file" {
            (icon(icons::LuFileSearch)) "Go to file" kbd.needs-script aria-hidden="true" { "t" }
        }
        a #permalink hidden href=(location.permalink(target)) data-hotkey="y" data-hotkey-label="Change the address to a permalink" {}
    }
}

/// Renders the buttons that add files to a directory, if the visitor can do so.
pub(super) fn new_file(page: &CodePage, location: &Location) -> Markup {
    let button = Button::link("New file", location.url_of("edit"))
        .icon(icons::LuPlus)
        .class("new-file");
    let upload = Button::link("Upload files", location.url_of("upload")).icon_only(icons::LuUpload);
    html! { @if location.kind == RefKind::Branch && page.can_write() { (button) (upload) } }
}

/// Returns the repository's URL for HTTP.
pub(super) fn http_url(page: &CodePage) -> String {
    format!("{}{}.git", page.visitor.base().as_str(), page.url)
}

/// Renders the clone URLs.
pub(super) fn clone_urls(page: &CodePage) -> Markup {
    let base = page.visitor.base();
    let ssh = page.visitor.state().ssh_base_url(base);
    let http = if base.is_secure() { "HTTPS" } else { "HTTP" };
    html! {
        div.clone-urls {
            strong { (http) } (copy_field(&format!("{http} clone URL"), &http_url(page)))
            @if let Some(ssh) = ssh {
                strong { "SSH" } (copy_field("SSH clone URL", &format!("{ssh}{}.git", page.url)))
            }
        }
    }
}

/// Renders the menu with the clone URLs and archives.
pub(super) fn clone_menu(page: &CodePage, location: &Location) -> Markup {
    let archive = format!("{}/archive/{}", page.url, encode_path(&location.revision));
    let download = |format: &str| {
        Link::new(format!("Download {format}"), format!("{archive}.{format}"))
            .icon(icons::LuFileArchive)
    };
    Menu::new(html! { (icon(icons::LuCode)) "Code" })
        .class("primary")
        .right()
        .heading("Clone")
        .item(html! { div.inside.clone-box { (clone_urls(page)) } })
        .divider()
        .links(["zip", "tar.gz"].map(download))
        .render()
}
