use std::sync::Arc;

use frontend_code_ui::{CodePage, Location};
use frontend_content::{RefKind, TreeNode, Weight, decode_path, read_blob};
use frontend_markup::markdown::is_markdown;
use frontend_repositories::find_readme;
use frontend_ui::components::{Button, icon};
use frontend_ui::format::byte_size;
use frontend_ui::icons;
use git_pack::{Objects, ReadError};
use maud::{Markup, html};

use super::preview::{Format, Preview, Request, notice};
use crate::limits::MAX_DISPLAYED_FILE_BYTES;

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
        let place = if directory.path.is_empty() {
            ""
        } else {
            location.path.as_str()
        };
        let Some((name, file)) = find_readme(objects, &location.tip, place)? else {
            return Ok(None);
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
        Ok(Some(Self { path, preview }))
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
