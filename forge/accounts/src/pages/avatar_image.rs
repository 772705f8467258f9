//! Serving avatars.
//!
//! The generated image depends only on the requested name, so a hidden account, a missing one and
//! one without an upload get the same response.

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use domain::avatars::AvatarHolder;
use frontend_core::permission::{AnyUnit, Read, Repo};
use frontend_ui::error::PageError;
use frontend_ui::visitor::Visitor;
use http::header;
use maud::html;

use crate::image_metadata;

/// The two ends of each gradient, in the order of the hues of the pages' own placeholders.
const GRADIENTS: [(&str, &str); 8] = [
    ("#b9555f", "#913a11"),
    ("#b55f29", "#7d4e00"),
    ("#4b8d3e", "#006c49"),
    ("#009277", "#006a75"),
    ("#008ba8", "#005c9a"),
    ("#347ec4", "#4a4b9e"),
    ("#7b6ac1", "#73408a"),
    ("#a95a99", "#913250"),
];

pub(super) async fn account(
    visitor: Visitor,
    Path(name): Path<String>,
) -> Result<Response, PageError> {
    let organizations = &visitor.state().forge.organizations;
    let found = organizations
        .follow_namespace(&visitor.viewer, &name)
        .await?;
    let holder = found
        .as_ref()
        .map(|found| AvatarHolder::Account(&found.owner));
    serve(&visitor, holder, &name).await
}

pub(super) async fn repository(
    visitor: Visitor,
    repo: Repo<Read, AnyUnit>,
) -> Result<Response, PageError> {
    serve(&visitor, Some(AvatarHolder::Repository(&repo)), &repo.name).await
}

async fn serve(
    visitor: &Visitor,
    holder: Option<AvatarHolder<'_>>,
    name: &str,
) -> Result<Response, PageError> {
    let uploaded = match holder {
        Some(holder) => visitor.state().forge.avatar(holder).await?,
        None => None,
    };
    // Private, because the image depends on who may see its holder.
    let caching = match visitor.query("v") {
        None => "private, max-age=300",
        Some(wanted) if holder.and_then(AvatarHolder::version) == Some(wanted.as_str()) => {
            "private, max-age=31536000, immutable"
        }
        Some(_) => "private, no-cache",
    };
    let (media_type, bytes) = match uploaded {
        Some(avatar) => (avatar.media_type, image_metadata::strip(&avatar.bytes)),
        None => ("image/svg+xml", generate(name).into_bytes()),
    };
    let headers = [
        (header::CONTENT_TYPE, media_type),
        (header::CACHE_CONTROL, caching),
        (
            header::CONTENT_SECURITY_POLICY,
            "default-src 'none'; sandbox",
        ),
    ];
    Ok((headers, bytes).into_response())
}

/// Draws a name's first letter on a gradient.
fn generate(name: &str) -> String {
    let mix = |hash: u32, byte: u8| hash.wrapping_mul(31).wrapping_add(byte.into());
    let (from, to) = GRADIENTS[name.bytes().fold(0, mix) as usize % GRADIENTS.len()];
    let initial = name
        .chars()
        .find(char::is_ascii_alphanumeric)
        .unwrap_or('?');
    let image = html! {
        svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 100 100" width="256" height="256" {
            linearGradient #g x2="1" y2="1" { stop stop-color=(from) {} stop offset="1" stop-color=(to) {} }
            rect width="100" height="100" fill="url(#g)" {}
            text x="50" y="67" text-anchor="middle" fill="#fff" font-size="48" font-weight="600"
                font-family="system-ui, sans-serif" { (initial.to_ascii_uppercase()) }
        }
    };
    image.into_string()
}
