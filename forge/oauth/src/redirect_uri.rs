//! Which redirect URIs may be registered, and which requested ones match them.

use url::{Host, Url};

use crate::limits::REDIRECT_URI_BYTES;

/// The schemes that a browser handles itself instead of calling an application.
const BROWSER_SCHEMES: [&str; 8] = [
    "about",
    "blob",
    "data",
    "file",
    "filesystem",
    "javascript",
    "vbscript",
    "view-source",
];

/// Parses a redirect URI. The error is the rest of a sentence about it.
pub(crate) fn parse(text: &str) -> Result<Url, String> {
    if text.len() > REDIRECT_URI_BYTES {
        return Err(format!("is longer than {REDIRECT_URI_BYTES} bytes"));
    }
    let not_absolute = "is not an absolute URI, such as https://ci.example.org/callback";
    let url = Url::parse(text).map_err(|_| not_absolute)?;
    let problem = if text.contains(|c: char| c.is_whitespace() || c.is_control() || c == '\\') {
        "contains a space, a backslash or a control character"
    } else if BROWSER_SCHEMES.contains(&url.scheme()) {
        "has a scheme that no application receives"
    } else if url.cannot_be_a_base() {
        not_absolute
    } else if url.fragment().is_some() {
        "has a fragment"
    } else if !url.username().is_empty() || url.password().is_some() {
        "has a user name or a password"
    } else if text.contains('*') {
        "has a wildcard, but redirect URIs are compared exactly"
    } else {
        return Ok(url);
    };
    Err(problem.to_owned())
}

/// Returns whether two URIs name the same loopback address and differ at most in the port, which a
/// native application chooses when it starts (RFC 8252, section 7.3).
pub(crate) fn is_same_on_loopback(registered: &str, requested: &str) -> bool {
    let registered = without_loopback_port(registered);
    registered.is_some() && registered == without_loopback_port(requested)
}

/// Returns whether a URI leads to a program on the user's computer, and not to a web site.
pub(crate) fn is_native(text: &str) -> bool {
    // Other schemes can open a browser at any address.
    const EDITORS: [&str; 7] = [
        "cursor",
        "jetbrains",
        "vscode",
        "vscode-insiders",
        "vscodium",
        "windsurf",
        "zed",
    ];
    parse(text).is_ok_and(|url| match url.scheme() {
        "http" => is_loopback(&url) || url.host_str() == Some("localhost"),
        scheme => EDITORS.contains(&scheme),
    })
}

fn without_loopback_port(text: &str) -> Option<Url> {
    let mut url = parse(text).ok().filter(is_loopback)?;
    url.set_port(None).ok()?;
    Some(url)
}

fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        _ => false,
    }
}

/// Returns where a URI leads, for the person who decides.
pub(crate) fn destination(url: &Url) -> String {
    match url.scheme() {
        "http" | "https" if is_loopback(url) => "a program on this computer".to_owned(),
        "http" | "https" => url.origin().ascii_serialization(),
        scheme => format!("the program that opens {scheme}: links"),
    }
}
