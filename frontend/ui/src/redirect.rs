//! Redirects that stay on this site and can carry a flash message.

use axum::response::{IntoResponse, Response};
use http::HeaderMap;

use crate::components::Tone;
use crate::cookies;
use crate::format::encode_query;
use crate::limits::{FLASH_CHARS, RETURN_ADDRESS_BYTES};
use crate::visitor::Visitor;

const FLASH_COOKIE: &str = "devflow_flash";
const FLASH_SECONDS: u32 = 60;

/// A `303 See Other` response to a page of this site.
#[derive(Clone, Debug)]
#[must_use]
pub struct Redirect {
    target: String,
    flash: Option<Flash>,
}

/// Redirects to a percent-encoded path of this site. Any other target, such as a forged
/// `redirect_to` parameter, leads to the front page.
pub fn redirect(target: impl AsRef<str>) -> Redirect {
    Redirect {
        target: local_path(target.as_ref()).unwrap_or("/").to_owned(),
        flash: None,
    }
}

/// Redirects to the page that sent the request, or to `fallback` if that is unknown.
pub fn redirect_back(visitor: &Visitor, fallback: impl AsRef<str>) -> Redirect {
    redirect(visitor.referrer().unwrap_or(fallback.as_ref()))
}

/// Returns `target` if it is an address on this site that begins with a slash.
pub fn local_path(target: &str) -> Option<&str> {
    // Browsers read a backslash as a slash, drop white space, and take `//` for another host.
    let is_plain = |byte: u8| byte.is_ascii_graphic() && byte != b'\\';
    let is_local = target.starts_with('/') && !target.starts_with("//");
    let is_valid = target.len() <= RETURN_ADDRESS_BYTES && target.bytes().all(is_plain);
    (is_local && is_valid).then_some(target)
}

impl Redirect {
    /// Shows a confirmation on the next page.
    pub fn success(self, message: impl AsRef<str>) -> Self {
        self.flash(Tone::Success, message.as_ref())
    }

    /// Shows a notice on the next page.
    pub fn info(self, message: impl AsRef<str>) -> Self {
        self.flash(Tone::Info, message.as_ref())
    }

    /// Shows an error on the next page.
    pub fn error(self, message: impl AsRef<str>) -> Self {
        self.flash(Tone::Danger, message.as_ref())
    }

    fn flash(mut self, tone: Tone, message: &str) -> Self {
        let message = message.chars().take(FLASH_CHARS).collect();
        self.flash = Some(Flash { tone, message });
        self
    }
}

/// The middleware turns the flash message into a cookie.
impl IntoResponse for Redirect {
    fn into_response(self) -> Response {
        let mut response = axum::response::Redirect::to(&self.target).into_response();
        if let Some(flash) = self.flash {
            response.extensions_mut().insert(flash);
        }
        response
    }
}

/// A message that the next page shows once.
#[derive(Clone, Debug)]
pub(crate) struct Flash {
    pub(crate) tone: Tone,
    pub(crate) message: String,
}

impl Flash {
    pub(crate) fn of(headers: &HeaderMap) -> Option<Self> {
        let cookie = cookies::get(headers, FLASH_COOKIE)?;
        let (class, message) = form_urlencoded::parse(cookie.as_bytes()).next()?;
        let mut tones = [Tone::Success, Tone::Info, Tone::Danger].into_iter();
        Some(Self {
            tone: tones.find(|tone| tone.class() == class)?,
            message: message.into_owned(),
        })
    }

    pub(crate) fn store(&self, headers: &mut HeaderMap, is_secure: bool) {
        let value = format!("{}={}", self.tone.class(), encode_query(&self.message));
        cookies::set(headers, FLASH_COOKIE, &value, FLASH_SECONDS, is_secure);
    }

    pub(crate) fn clear(headers: &mut HeaderMap, is_secure: bool) {
        cookies::set(headers, FLASH_COOKIE, "", 0, is_secure);
    }
}

#[cfg(test)]
mod tests {
    use super::local_path;

    #[test]
    fn only_paths_of_this_site_are_local() {
        for local in ["/", "/a/b?c=//d#e", "/%2F/a"] {
            assert_eq!(local_path(local), Some(local));
        }
        let long = "/a".repeat(2000);
        for other in [
            "",
            "a",
            "//a",
            "/\\a",
            "/\t/a",
            "https://a",
            "/a\r\nb",
            "/é",
            &long,
        ] {
            assert_eq!(local_path(other), None, "{other}");
        }
    }
}
