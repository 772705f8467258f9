use std::sync::Arc;

use domain::lfs::{LfsObject, parse_pointer};
use frontend_code_ui::{CodePage, Location};
use frontend_content::limits::MAX_SYMLINK_BYTES;
use frontend_content::{
    RefKind, TreeNode, Weight, blob_size, decode_path, read_blob, read_submodule_urls, short_id,
};
use frontend_documents::Documents;
use frontend_documents::limits::MAX_PDF_BYTES;
use frontend_documents::pdf::is_pdf;
use frontend_markup::media_type;
use frontend_ui::components::{Button, Tone, badge, icon};
use frontend_ui::error::PageError;
use frontend_ui::form::Confirm;
use frontend_ui::format::{byte_size, plural};
use frontend_ui::icons;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::Mode;
use maud::{Markup, html};

use super::pdf;
use super::preview::{Format, Preview, Request, notice};
use super::stored::Stored;
use super::submodule::Submodule;
use crate::limits::{MAX_DISPLAYED_FILE_BYTES, MAX_EDITABLE_FILE_BYTES};
use crate::pages::toolbar;

const SVG: &str = "image/svg+xml";

/// A file, a symbolic link or a submodule.
pub(super) struct File {
    id: ObjectId,
    mode: Mode,
    /// The size in bytes; for an LFS pointer, that of its object.
    size: u64,
    lfs: Option<LfsObject>,
    content: Content,
}

enum Content {
    Preview(Arc<Preview>),
    /// A document that may wait for another process, or an LFS object, which is rendered once it is
    /// known to belong to the repository.
    Pending(Request),
    Pdf,
    /// An image, audio or video file of this media type.
    Media(&'static str),
    /// A file above this limit.
    TooLarge(u64),
    /// The link's text, and the path that it leads to.
    Link(String, Option<String>),
    Submodule(Submodule),
}

impl Weight for File {
    fn weight(&self) -> usize {
        match &self.content {
            Content::Preview(preview) => preview.weight(),
            Content::Link(text, _) => 2 * text.len(),
            _ => 0,
        }
    }
}

impl File {
    pub(super) fn read(
        objects: &Objects,
        location: &Location,
        node: &TreeNode,
        as_source: bool,
    ) -> Result<Self, ReadError> {
        let (tip, path) = (&location.tip, &location.path);
        let (mut size, mut lfs) = (0, None);
        let content = match node.mode {
            Mode::Submodule => {
                Content::Submodule(Submodule::new(node, &read_submodule_urls(objects, tip)?))
            }
            Mode::Link => {
                let text = read_blob(objects, &node.id, MAX_SYMLINK_BYTES)?.unwrap_or_default();
                let target = TreeNode::follow(objects, tip, path)?;
                Content::Link(
                    decode_path(&text),
                    target.map(|target| decode_path(&target.path)),
                )
            }
            _ => {
                let bytes = read_blob(objects, &node.id, MAX_DISPLAYED_FILE_BYTES)?;
                lfs = bytes.as_deref().and_then(parse_pointer);
                size = lfs.map_or(blob_size(objects, &node.id)?, |object| object.size);
                let format = Format::rendered(location, path).filter(|_| !as_source);
                let request = Request {
                    blob: node.id,
                    is_lfs: lfs.is_some(),
                    path: path.clone(),
                    format: format.unwrap_or(Format::Source),
                };
                let limit = match is_pdf(path) {
                    true => MAX_PDF_BYTES,
                    false => request.format.max_bytes(),
                };
                match (media_type(path), bytes) {
                    (Some(media), _) if !(as_source && media == SVG) => Content::Media(media),
                    _ if size > limit => Content::TooLarge(limit),
                    _ if is_pdf(path) => Content::Pdf,
                    (_, Some(bytes)) if lfs.is_none() && request.format.is_immediate() => {
                        Content::Preview(request.render(&bytes))
                    }
                    _ => Content::Pending(request),
                }
            }
        };
        Ok(Self {
            id: node.id,
            mode: node.mode,
            size,
            lfs,
            content,
        })
    }

    pub(super) async fn render(
        &self,
        page: &CodePage,
        documents: &Documents,
        location: &Location,
        as_source: bool,
        commit_bar: Markup,
    ) -> Result<Markup, PageError> {
        let lfs = &page.visitor.state().forge.lfs;
        let stored = match self.lfs {
            Some(pointer) => lfs.find(page.repo.key, &[pointer.id]).await?.pop(),
            None => None,
        };
        let is_missing = self.lfs.is_some() && stored.is_none();
        let file = Stored {
            blob: self.id,
            lfs: stored,
        };
        let fits = |limit: u64| !is_missing && stored.is_none_or(|object| object.size <= limit);
        let (mut preview, mut viewer) = (None, None);
        match &self.content {
            Content::Preview(rendered) => preview = Some(Arc::clone(rendered)),
            Content::Pending(request) if fits(request.format.max_bytes()) => {
                preview = Some(Box::pin(request.load(page, documents, file)).await?);
            }
            Content::Pdf if fits(MAX_PDF_BYTES) => {
                viewer = Some(Box::pin(pdf::viewer(page, documents, location, file)).await);
            }
            _ => {}
        }
        let text = preview.as_ref().and_then(|preview| preview.text);
        Ok(html! {
            h1.visually-hidden { (location.path) }
            div.tools { (toolbar::path_bar(page, location, "src")) div.row.end { (toolbar::go_to_file(location, "src")) } }
            div.card.last-commit { (commit_bar) }
            section.card.file-card aria-label="File" {
                header { (self.views(location, as_source, text.is_some())) (self.details(text)) (self.actions(page, location, text)) }
                @if let Some(preview) = &preview {
                    (preview.html)
                } @else if let Some(viewer) = viewer {
                    (viewer)
                } @else if is_missing {
                    (notice(html! { "This LFS object was never uploaded. Run " code { "git lfs push --all" } "." }))
                } @else {
                    (self.body(page, location))
                }
            }
        })
    }

    /// Renders the switch between the preview, the source and the blame.
    fn views(&self, location: &Location, as_source: bool, is_text: bool) -> Markup {
        let (path, url) = (&location.path, location.url_of("src"));
        let is_svg = media_type(path) == Some(SVG);
        let has_preview = is_svg || Format::rendered(location, path).is_some();
        let source = if has_preview {
            format!("{url}?display=source")
        } else {
            url.clone()
        };
        html! {
            @if self.mode.is_file() && (is_text || is_svg || (as_source && has_preview)) {
                div.button-group {
                    @if has_preview { (Button::link("Preview", &url).small().pressed(!as_source)) }
                    (Button::link("Code", source).small().pressed(as_source || !has_preview))
                    @if self.lfs.is_none() { (Button::link("Blame", location.url_of("blame")).small().class("keeps-lines").hotkey("b")) }
                }
            }
        }
    }

    fn details(&self, text: Option<(usize, &str)>) -> Markup {
        html! {
            span.faint.small {
                @match self.mode {
                    Mode::Link => { "Symbolic link" }
                    Mode::Submodule => { "Submodule" }
                    _ => {
                        @if let Some((lines, _)) = text { (plural(lines as u64, "line", "lines")) " · " }
                        (byte_size(self.size))
                        @if let Some((_, encoding)) = text.filter(|(_, name)| *name != "UTF-8") { " · " (encoding) }
                    }
                }
            }
            @if self.mode == Mode::Executable { (badge(Tone::Neutral, "Executable")) }
            @if self.lfs.is_some() { (badge(Tone::Info, "Stored with Git LFS")) }
        }
    }

    fn actions(&self, page: &CodePage, location: &Location, text: Option<(usize, &str)>) -> Markup {
        const COPY: &str = "Copy the contents";
        let can_change =
            location.kind == RefKind::Branch && page.can_write() && self.mode != Mode::Submodule;
        let is_editable =
            matches!(text, Some((_, "UTF-8"))) && self.size <= MAX_EDITABLE_FILE_BYTES;
        html! {
            div.row.end {
                @if text.is_some() && self.lfs.is_none() { (frontend_code_ui::outline_button(location)) }
                @if self.mode != Mode::Submodule { (Button::link("Raw", self.download_url(location)).small().class("raw-file")) }
                @if let Some((_, encoding)) = text {
                    button.button.square.small.copy.needs-script type="button" data-copy-file=(encoding) title=(COPY) aria-label=(COPY) {
                        (icon(icons::LuCopy)) (icon(icons::LuCheck))
                    }
                }
                (Button::link("Permalink", location.permalink("src")).icon_only(icons::LuLink).small().class("keeps-lines"))
                @if can_change {
                    @if is_editable { (Button::link("Edit", location.url_of("edit")).icon_only(icons::LuPencil).small().hotkey("e")) }
                    (Confirm::new(&page.visitor, location.url_of("edit"), "Delete file")
                        .message(html! { "This commits the deletion of " code { (location.path) } " to " code { (location.name) } "." })
                        .hidden("action", "delete")
                        .hidden("sha", self.id)
                        .trigger(Button::plain("Delete").icon_only(icons::LuTrash2).small().danger()))
                }
            }
        }
    }

    fn download_url(&self, location: &Location) -> String {
        location.url_of(if self.lfs.is_some() { "media" } else { "raw" })
    }

    /// Renders content that has no preview.
    fn body(&self, page: &CodePage, location: &Location) -> Markup {
        let url = self.download_url(location);
        let too_large = |limit: u64| {
            notice(html! {
                "This file is too large to be shown; the limit is " (byte_size(limit)) ". "
                a href=(url) { "Download it" } " instead."
            })
        };
        match &self.content {
            Content::Media(media) => html! {
                div.file-media {
                    @match media.split('/').next() {
                        Some("video") => { video src=(url) controls preload="metadata" {} }
                        Some("audio") => { audio src=(url) controls preload="metadata" {} }
                        _ => { img src=(url) alt=(location.path); }
                    }
                }
            },
            Content::Link(text, Some(path)) => notice(
                html! { "This link leads to " a href=(location.url("src", path)) { (text) } "." },
            ),
            Content::Link(text, None) => notice(
                html! { "This link leads to " code { (text) } ", which is not in the repository." },
            ),
            Content::Submodule(submodule) => notice(html! {
                "This is the commit "
                @match submodule.target(page) {
                    Some(url) => { a href=(url) { (short_id(&submodule.commit)) } " of another repository." }
                    None => { code { (submodule.commit) } " of another repository, whose web address is unknown." }
                }
            }),
            Content::TooLarge(limit) => too_large(*limit),
            // An LFS object may be larger than its pointer says.
            Content::Pending(request) => too_large(request.format.max_bytes()),
            Content::Pdf => too_large(MAX_PDF_BYTES),
            Content::Preview(preview) => preview.html.clone(),
        }
    }
}
