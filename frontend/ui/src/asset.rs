//! The style sheet, scripts and icon, addressed by the hash of their content.
//!
//! The scripts are served as one bundle.

use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use frontend_core::Asset;
use frontend_core::routing::get;
use http::{HeaderMap, StatusCode, header};
use maud::{Markup, html};

use crate::compression::{accepts_gzip, gzip};

const STYLE: &str = concat!(
    include_str!("../assets/css/tokens.css"),
    include_str!("../assets/css/base.css"),
    include_str!("../assets/css/frames.css"),
    include_str!("../assets/css/controls.css"),
    include_str!("../assets/css/content.css"),
    include_str!("../assets/css/editing.css"),
    include_str!("../assets/css/prose.css"),
);
const SCRIPTS: &[(&str, &str)] = &[
    ("ui.js", include_str!("../assets/ui.js")),
    ("ui-copy.js", include_str!("../assets/ui-copy.js")),
    ("ui-dom.js", include_str!("../assets/ui-dom.js")),
    ("ui-drafts.js", include_str!("../assets/ui-drafts.js")),
    ("ui-enhance.js", include_str!("../assets/ui-enhance.js")),
    ("ui-feedback.js", include_str!("../assets/ui-feedback.js")),
    ("ui-forms.js", include_str!("../assets/ui-forms.js")),
    ("ui-frame.js", include_str!("../assets/ui-frame.js")),
    ("ui-hotkeys.js", include_str!("../assets/ui-hotkeys.js")),
    ("ui-menus.js", include_str!("../assets/ui-menus.js")),
    ("ui-morph.js", include_str!("../assets/ui-morph.js")),
    (
        "ui-navigation.js",
        include_str!("../assets/ui-navigation.js"),
    ),
    ("ui-request.js", include_str!("../assets/ui-request.js")),
    ("ui-unsent.js", include_str!("../assets/ui-unsent.js")),
    ("ui-update.js", include_str!("../assets/ui-update.js")),
];
pub(crate) const LOGO: &str = include_str!("../assets/logo.svg");

const JAVASCRIPT: &str = "text/javascript; charset=utf-8";

#[derive(Debug)]
struct File {
    name: &'static str,
    content_type: &'static str,
    hash: String,
    content: Bytes,
    compressed: OnceLock<Option<Bytes>>,
}

impl File {
    fn new(name: &'static str, content_type: &'static str, content: impl Into<Bytes>) -> Self {
        let content = content.into();
        Self {
            name,
            content_type,
            hash: short_hash(&content),
            content,
            compressed: OnceLock::new(),
        }
    }

    fn compressed(&self) -> Option<Bytes> {
        let compress = || gzip(str::from_utf8(&self.content).ok()?, None).map(Bytes::from);
        self.compressed.get_or_init(compress).clone()
    }

    fn path(&self) -> String {
        format!("/-/assets/{}/{}", self.hash, self.name)
    }
}

fn short_hash(content: &[u8]) -> String {
    blake3::hash(content).to_hex()[..12].to_owned()
}

/// The files of the design system and of all modules.
#[derive(Debug)]
pub(crate) struct Assets {
    files: Vec<File>,
    /// The elements that load them.
    pub(crate) head: Markup,
}

impl Assets {
    pub(crate) fn new(of_modules: Vec<Asset>) -> Self {
        let mut css = STYLE.to_owned();
        let mut scripts = SCRIPTS.to_vec();
        for asset in of_modules {
            match asset {
                Asset::Style(text) => css.push_str(&text),
                Asset::Script { name, source } => scripts.push((name, source)),
            }
        }
        let script = File::new("site.js", JAVASCRIPT, crate::bundle::bundle(&scripts));
        let style = File::new("style.css", "text/css; charset=utf-8", css);
        let logo = File::new("logo.svg", "image/svg+xml", LOGO);
        let head = html! {
            link rel="stylesheet" href=(style.path());
            link rel="icon" type="image/svg+xml" href=(logo.path());
            script type="module" src=(script.path()) {}
        };
        let files = vec![script, style, logo];
        Self { files, head }
    }

    /// Returns the routes that serve the files. They need no session.
    pub(crate) fn routes<S: Clone + Send + Sync + 'static>(self: &Arc<Self>) -> Router<S> {
        let by_hash =
            async |State(assets): State<Arc<Self>>,
                   Path(path): Path<(String, String)>,
                   headers: HeaderMap| { assets.serve(&path.0, &path.1, &headers) };
        Router::new()
            .route("/-/assets/{hash}/{name}", get(by_hash))
            .with_state(Arc::clone(self))
    }

    fn serve(&self, hash: &str, name: &str, request: &HeaderMap) -> Response {
        let Some(file) = self.files.iter().find(|file| file.name == name) else {
            return StatusCode::NOT_FOUND.into_response();
        };
        // During an upgrade, the page may come from a frontend with other files.
        let caching = match file.hash == hash {
            true => "public, max-age=31536000, immutable",
            false => "no-store",
        };
        let headers = [
            (header::CONTENT_TYPE, file.content_type),
            (header::CACHE_CONTROL, caching),
            (header::VARY, "accept-encoding"),
        ];
        if accepts_gzip(request)
            && let Some(content) = file.compressed()
        {
            return (headers, [(header::CONTENT_ENCODING, "gzip")], content).into_response();
        }
        (headers, file.content.clone()).into_response()
    }
}
