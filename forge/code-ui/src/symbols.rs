//! Links to the outline of a file, which `insights/search-navigation` serves.

use frontend_ui::components::Button;
use frontend_ui::icons;
use maud::{Markup, html};

use crate::location::Location;

/// The extensions that `forge/scan/syntax` parses. A list spares the pages a dependency on the grammars.
const EXTENSIONS: [&str; 17] = [
    "cjs", "cs", "cts", "go", "java", "js", "jsx", "mjs", "mts", "php", "phtml", "py", "pyi",
    "pyw", "rs", "ts", "tsx",
];

/// Returns whether a file is in a language whose definitions can be found.
pub fn has_symbols(path: &str) -> bool {
    path.rsplit_once('.').is_some_and(|(_, extension)| {
        EXTENSIONS
            .iter()
            .any(|known| known.eq_ignore_ascii_case(extension))
    })
}

/// Renders the link to a file's outline, if its language has one.
pub fn outline_button(location: &Location) -> Markup {
    html! {
        @if has_symbols(&location.path) {
            (Button::link("Outline", location.url_of("symbols")).icon(icons::LuListTree).small().class("symbols-outline").hotkey("r"))
        }
    }
}
