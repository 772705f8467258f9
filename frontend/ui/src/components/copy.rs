use maud::{Markup, html};

use crate::components::icon;
use crate::icons;

/// Renders a button that copies `text`. `label` is its tooltip, such as "Copy the commit id".
pub fn copy_button(label: &str, text: &str) -> Markup {
    html! {
        button.button.square.small.copy.needs-script type="button" data-copy=(text)
            title=(label) aria-label=(label) {
            (icon(icons::LuCopy)) (icon(icons::LuCheck))
        }
    }
}

/// Renders a read-only line, such as a clone URL or a new token, with a copy button.
pub fn copy_field(label: &str, text: &str) -> Markup {
    html! {
        div.copy-field {
            input.mono type="text" readonly value=(text) aria-label=(label);
            (copy_button(&format!("Copy: {label}"), text))
        }
    }
}

/// Renders commands or other code with a copy button.
pub fn code_block(text: &str) -> Markup {
    html! { div.code-block { pre.box tabindex="0" { (text) } (copy_button("Copy", text)) } }
}
