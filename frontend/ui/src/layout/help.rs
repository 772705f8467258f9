use maud::{Markup, html};

use crate::components::icon;
use crate::icons;
use crate::visitor::Visitor;

/// Renders the links to the parts of the manual that explain the page, if there are any.
pub(super) fn links(visitor: &Visitor) -> Markup {
    let (lookup, uri) = (visitor.context.site.help, &visitor.context.uri);
    let links = lookup.map(|lookup| lookup(uri)).unwrap_or_default();
    html! {
        @if !links.is_empty() {
            nav.page-help aria-label="Manual" {
                span { (icon(icons::LuBookOpen)) "In the manual:" }
                @for link in links { a href=(link.href) { (link.label) } }
            }
        }
    }
}
