use maud::{Markup, PreEscaped};

use crate::Icon;

/// Renders one of the [`icons`](crate::icons) in the colour of the text. Screen readers skip it.
pub fn icon(icon: Icon) -> Markup {
    let start = r#"<svg class="icon" viewBox="0 0 24 24" aria-hidden="true">"#;
    PreEscaped([start, icon.data, "</svg>"].concat())
}
