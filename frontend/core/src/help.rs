//! The links from a page to the parts of the manual that explain it.

use http::Uri;

/// A link to a page or a section of the manual.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HelpLink {
    /// The link's text.
    pub label: &'static str,
    /// The link's address, from the root.
    pub href: String,
}

/// A function that returns the help links for the page at an address. It runs for every page.
pub type HelpLookup = fn(&Uri) -> Vec<HelpLink>;
