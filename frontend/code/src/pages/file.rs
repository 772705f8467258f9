use domain::Repository;
use frontend_ui::format::byte_size;
use maud::{Markup, html};

use crate::content::{RefKind, is_text, parse_pointer};
use crate::pages::browse::File;
use crate::pages::location::Location;

/// Renders a file with line numbers, or the reason why it is not shown.
pub(super) fn card(repo: &Repository, location: &Location, file: &File, can_edit: bool) -> Markup {
    let is_in_lfs = file.content.as_deref().and_then(parse_pointer).is_some();
    let download = if is_in_lfs { "media" } else { "raw" };
    let raw = format!(
        "/{}/{}",
        repo.full_name(),
        location.url(download, &location.path)
    );
    let text = file.content.as_ref().filter(|content| is_text(content));
    let text = text.map(|content| String::from_utf8_lossy(content));
    html! {
        section.card {
            header {
                strong { (location.path.rsplit('/').next().unwrap_or_default()) }
                span.faint { (byte_size(file.size)) }
                a.end href=(raw) { "Raw" }
                @if can_edit && text.is_some() && location.kind == RefKind::Branch {
                    a href={ "/" (repo.full_name()) "/" (location.url("edit", &location.path)) } { "Edit" }
                }
                @for (view, title) in [("blame", "Blame"), ("commits", "History")] {
                    a href={ "/" (repo.full_name()) "/" (location.url(view, &location.path)) } { (title) }
                }
            }
            @match &text {
                Some(text) if text.is_empty() => div.inside.faint { "This file is empty." },
                Some(text) => div.code { table { (lines(text)) } },
                None if file.content.is_some() => div.inside.faint { "This file is not text." },
                None => div.inside.faint { "This file is too large to be shown." },
            }
        }
    }
}

fn lines(text: &str) -> Markup {
    html! {
        @for (number, line) in (1_u32..).zip(text.lines()) {
            tr id={ "L" (number) } {
                td { a href={ "#L" (number) } { (number) } }
                td { (line) }
            }
        }
    }
}
