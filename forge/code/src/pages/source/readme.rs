use std::sync::Arc;

use frontend_code_ui::{CodePage, Location};
use frontend_content::{RefKind, TreeNode, Weight, blob_size, decode_path, read_blob};
use frontend_documents::Documents;
use frontend_repositories::find_readme;
use frontend_ui::components::{Button, icon};
use frontend_ui::error::PageError;
use frontend_ui::format::byte_size;
use frontend_ui::icons;
use git_pack::{Objects, ReadError};
use maud::{Markup, html};

use super::preview::{Format, Preview, Request, notice};
use super::stored::Stored;

/// The README of a directory.
pub(super) struct Readme {
    /// The file, after symbolic links are followed.
    path: String,
    content: Content,
}

enum Content {
    Preview(Arc<Preview>),
    /// A document that is rendered for the page, or taken from the cache of previews.
    Pending(Request),
    /// A file above this limit.
    TooLarge(u64),
}

impl Weight for Readme {
    fn weight(&self) -> usize {
        match &self.content {
            Content::Preview(preview) => preview.weight(),
            _ => 0,
        }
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
        let format =
            Format::rendered(location, &path).or_else(|| Format::rendered(location, &name));
        let request = Request {
            blob: file.id,
            is_lfs: false,
            format: format.unwrap_or(Format::Plain),
            path: path.clone(),
        };
        let limit = request.format.max_bytes();
        let content = if blob_size(objects, &file.id)? > limit {
            Content::TooLarge(limit)
        } else if request.format.is_immediate() {
            let bytes = read_blob(objects, &file.id, limit)?.unwrap_or_default();
            Content::Preview(request.render(&bytes))
        } else {
            Content::Pending(request)
        };
        Ok(Some(Self { path, content }))
    }

    pub(super) async fn render(
        &self,
        page: &CodePage,
        documents: &Documents,
        location: &Location,
    ) -> Result<Markup, PageError> {
        let preview = match &self.content {
            Content::Preview(preview) => Ok(Arc::clone(preview)),
            Content::Pending(request) => {
                let file = Stored {
                    blob: request.blob,
                    lfs: None,
                };
                Ok(Box::pin(request.load(page, documents, file)).await?)
            }
            Content::TooLarge(limit) => Err(*limit),
        };
        let name = self
            .path
            .strip_prefix(&format!("{}/", location.path))
            .unwrap_or(&self.path);
        let edit = Button::link("Edit the README", location.url("edit", &self.path));
        let is_utf8 = preview
            .as_ref()
            .is_ok_and(|preview| matches!(preview.text, Some((_, "UTF-8"))));
        Ok(html! {
            section #readme .card aria-label="README" {
                header {
                    a.readme-title href=(location.url("src", &self.path)) { (icon(icons::LuBookOpen)) (name) }
                    @if is_utf8 && location.kind == RefKind::Branch && page.can_write() {
                        (edit.icon_only(icons::LuPencil).quiet().small().class("end"))
                    }
                }
                @match &preview {
                    Ok(preview) => { (preview.html) }
                    Err(limit) => {
                        (notice(format!("This file is too large to be shown; the limit is {}.", byte_size(*limit))))
                    }
                }
            }
        })
    }
}
