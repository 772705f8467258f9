//! The switch between the source of a file's diff and its rendered form, which
//! `frontend-rendered-diff` serves.

use frontend_content::decode_path;
use frontend_core::request::encode_path;
use frontend_markup::markdown::is_markdown;
use frontend_markup::media_type;
use git_id::ObjectId;
use git_services::FileChange;
use maud::{Markup, html};

/// The extensions of reStructuredText and AsciiDoc.
const PROSE_EXTENSIONS: [&str; 3] = ["rst", "adoc", "asciidoc"];

/// A kind of file whose changes can be shown rendered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RenderedKind {
    /// Markdown, reStructuredText or AsciiDoc.
    Prose,
    /// A Jupyter notebook.
    Notebook,
    /// An image that has no readable source.
    Image,
    /// An SVG image.
    Svg,
}

impl RenderedKind {
    /// Returns the kind of a file, by its name.
    pub fn of(path: &str) -> Option<Self> {
        let extension = path.rsplit_once('.')?.1.to_ascii_lowercase();
        match media_type(path) {
            Some("image/svg+xml") => Some(Self::Svg),
            Some(media) => media.starts_with("image/").then_some(Self::Image),
            None if extension == "ipynb" => Some(Self::Notebook),
            None => (is_markdown(path) || PROSE_EXTENSIONS.contains(&extension.as_str()))
                .then_some(Self::Prose),
        }
    }

    fn as_str(self) -> &'static str {
        match self {
            Self::Prose => "prose",
            Self::Notebook => "notebook",
            Self::Image => "image",
            Self::Svg => "svg",
        }
    }
}

/// Renders the switch for a change between two commits of the repository at `url`. It is empty if
/// the change has no rendered form.
pub fn rendered_switch(
    url: &str,
    (old, new): (Option<ObjectId>, ObjectId),
    change: &FileChange,
) -> Markup {
    let kind = RenderedKind::of(&decode_path(change.path()));
    let Some(kind) = kind.filter(|_| !change.is_same_content()) else {
        return html! {};
    };
    let mut parameters = Vec::new();
    for (name, commit, side) in [
        ("old", old, &change.before),
        ("new", Some(new), &change.after),
    ] {
        parameters.extend(commit.map(|commit| format!("{name}={commit}")));
        match side {
            Some(side) if !side.mode.is_file() => return html! {},
            Some(side) => {
                let path = encode_path(&decode_path(&side.path));
                parameters.push(format!("{name}_path={path}"));
            }
            None => {}
        }
    }
    html! {
        span.rendered-switch.button-group data-kind=(kind.as_str()) {
            button.button.small.needs-script type="button" { "Source" }
            a.button.small href={ (url) "/rendered-diff?" (parameters.join("&")) } rel="nofollow" { "Rendered" }
        }
    }
}
