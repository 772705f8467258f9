//! The style sheet, scripts and icon, addressed by the hash of their content.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use bytes::Bytes;
use frontend_core::Asset;
use http::{StatusCode, header};
use maud::{Markup, html};

const STYLE: &str = concat!(
    include_str!("../assets/css/tokens.css"),
    include_str!("../assets/css/base.css"),
    include_str!("../assets/css/frames.css"),
    include_str!("../assets/css/controls.css"),
    include_str!("../assets/css/content.css"),
    include_str!("../assets/css/prose.css"),
);
const SCRIPT: &str = include_str!("../assets/ui.js");
pub(crate) const LOGO: &str = include_str!("../assets/logo.svg");

const STYLE_NAME: &str = "style.css";
const JAVASCRIPT: &str = "text/javascript; charset=utf-8";

#[derive(Debug)]
struct File {
    name: &'static str,
    content_type: &'static str,
    hash: String,
    content: Bytes,
}

impl File {
    fn new(name: &'static str, content_type: &'static str, content: impl Into<Bytes>) -> Self {
        let content = content.into();
        Self {
            name,
            content_type,
            hash: blake3::hash(&content).to_hex()[..12].to_owned(),
            content,
        }
    }

    fn path(&self) -> String {
        format!("/-/assets/{}/{}", self.hash, self.name)
    }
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
        let mut files = vec![File::new("ui.js", JAVASCRIPT, SCRIPT)];
        for asset in of_modules {
            match asset {
                Asset::Style(text) => css.push_str(&text),
                Asset::Script { name, source } => files.push(File::new(name, JAVASCRIPT, source)),
            }
        }
        let style = File::new(STYLE_NAME, "text/css; charset=utf-8", css);
        let logo = File::new("logo.svg", "image/svg+xml", LOGO);
        let head = html! {
            link rel="stylesheet" href=(style.path());
            link rel="icon" type="image/svg+xml" href=(logo.path());
            @for script in &files { script type="module" src=(script.path()) {} }
        };
        files.extend([style, logo]);
        Self { files, head }
    }

    /// Returns the routes that serve the files. They need no session.
    pub(crate) fn routes<S: Clone + Send + Sync + 'static>(self: &Arc<Self>) -> Router<S> {
        let by_hash = async |State(assets): State<Arc<Self>>,
                             Path(path): Path<(String, String)>| {
            assets.serve(&path.0, &path.1)
        };
        let by_version = async |State(assets): State<Arc<Self>>| assets.serve("", STYLE_NAME);
        Router::new()
            .route("/-/assets/{hash}/{name}", get(by_hash))
            .route("/-/0.1.0/style.css", get(by_version))
            .with_state(Arc::clone(self))
    }

    fn serve(&self, hash: &str, name: &str) -> Response {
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
        ];
        (headers, file.content.clone()).into_response()
    }
}
