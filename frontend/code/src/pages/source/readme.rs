use std::sync::Arc;

use frontend_code_ui::{CodePage, Location};
use frontend_content::{RefKind, TreeNode, Weight, decode_path, read_blob};
use frontend_markup::markdown::is_markdown;
use frontend_ui::components::{Button, icon};
use frontend_ui::format::byte_size;
use frontend_ui::icons;
use git_pack::{Objects, ReadError};
use git_services::Mode;
use maud::{Markup, html};

use super::preview::{Format, Preview, Request, notice};
use crate::limits::MAX_DISPLAYED_FILE_BYTES;

/// The directories in which the README of the root is looked for, in GitHub's order.
const ROOT_PLACES: [&str; 3] = [".github", "", "docs"];

/// The extensions of READMEs that are shown as plain text, in order of preference.
const PLAIN_EXTENSIONS: [&str; 10] = [
    "",
    "txt",
    "rst",
    "adoc",
    "asciidoc",
    "org",
    "rdoc",
    "textile",
    "pod",
    "mediawiki",
];

/// The most candidates in one directory that are tried.
const MAX_CANDIDATES: usize = 8;

/// The README of a directory.
pub(super) struct Readme {
    /// The file, after symbolic links are followed.
    path: String,
    /// `None` if the file is too large.
    preview: Option<Arc<Preview>>,
}

impl Weight for Readme {
    fn weight(&self) -> usize {
        self.preview.as_deref().map_or(0, Weight::weight)
    }
}

impl Readme {
    pub(super) fn find(
        objects: &Objects,
        location: &Location,
        directory: &TreeNode,
    ) -> Result<Option<Self>, ReadError> {
        let own = [location.path.as_str()];
        let places: &[&str] = if directory.path.is_empty() {
            &ROOT_PLACES
        } else {
            &own
        };
        for place in places {
            let Some((name, file)) = find_in(objects, location, place)? else {
                continue;
            };
            let path = decode_path(&file.path);
            let request = Request {
                blob: file.id,
                is_lfs: false,
                format: match is_markdown(&name) || is_markdown(&path) {
                    true => Format::Markdown(location.links.clone()),
                    false => Format::Plain,
                },
                path: path.clone(),
            };
            let content = read_blob(objects, &file.id, MAX_DISPLAYED_FILE_BYTES)?;
            let preview = content.map(|content| request.render(&content));
            return Ok(Some(Self { path, preview }));
        }
        Ok(None)
    }

    pub(super) fn render(&self, page: &CodePage, location: &Location) -> Markup {
        let name = self
            .path
            .strip_prefix(&format!("{}/", location.path))
            .unwrap_or(&self.path);
        let edit = Button::link("Edit the README", location.url("edit", &self.path));
        let is_utf8 = self
            .preview
            .as_ref()
            .is_some_and(|preview| matches!(preview.text, Some((_, "UTF-8"))));
        html! {
            section #readme .card aria-label="README" {
                header {
                    a.readme-title href=(location.url("src", &self.path)) { (icon(icons::LuBookOpen)) (name) }
                    @if is_utf8 && location.kind == RefKind::Branch && page.can_write() {
                        (edit.icon_only(icons::LuPencil).quiet().small().class("end"))
                    }
                }
                @match &self.preview {
                    Some(preview) => { (preview.html) }
                    None => {
                        (notice(format!("This file is too large to be shown; the limit is {}.", byte_size(MAX_DISPLAYED_FILE_BYTES))))
                    }
                }
            }
        }
    }
}

/// Returns the name of the best README in a directory, and the file that it is or links to.
fn find_in(
    objects: &Objects,
    location: &Location,
    place: &str,
) -> Result<Option<(String, TreeNode)>, ReadError> {
    let directory = TreeNode::follow(objects, &location.tip, place)?;
    let Some(directory) = directory.filter(|node| node.mode == Mode::Directory) else {
        return Ok(None);
    };
    let entries = objects.tree(&directory.id)?.unwrap_or_default();
    let names = entries
        .iter()
        .filter_map(|entry| str::from_utf8(&entry.name).ok());
    let mut candidates: Vec<_> = names.filter_map(|name| Some((rank(name)?, name))).collect();
    candidates.sort_unstable();
    for (_, name) in candidates.into_iter().take(MAX_CANDIDATES) {
        let file = TreeNode::follow(objects, &location.tip, &format!("{place}/{name}"))?;
        if let Some(file) = file.filter(|file| file.mode.is_file()) {
            return Ok(Some((name.to_owned(), file)));
        }
    }
    Ok(None)
}

/// Ranks the name of a README, lowest first: Markdown, then other text, then translations.
fn rank(name: &str) -> Option<usize> {
    let name = name.to_ascii_lowercase();
    let (stem, extension) = name.split_once('.').unwrap_or((&name, ""));
    match (stem, is_markdown(&name)) {
        ("readme", true) if extension == "md" => Some(0),
        ("readme", true) if !extension.contains('.') => Some(1),
        ("readme", true) => Some(usize::MAX - usize::from(extension.starts_with("en"))),
        ("readme", false) => Some(
            2 + PLAIN_EXTENSIONS
                .iter()
                .position(|known| *known == extension)?,
        ),
        _ => None,
    }
}
