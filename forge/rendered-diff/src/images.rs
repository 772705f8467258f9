//! Shows two versions of an image side by side. A script lays them over each other.

use frontend_code_ui::CodePage;
use frontend_ui::error::PageError;
use frontend_ui::format::byte_size;
use maud::{Markup, PreEscaped, html};

use crate::limits::MAX_MEASURED_IMAGE_BYTES;
use crate::version::{Storage, Version};

const MODES: [(&str, &str); 3] = [
    ("side", "Side by side"),
    ("swipe", "Swipe"),
    ("onion", "Onion skin"),
];

pub(crate) async fn compare(
    page: &CodePage,
    [old, new]: &[Option<Version>; 2],
) -> Result<Markup, PageError> {
    let is_shown = |it: &Option<Version>| {
        let storage = it.as_ref().map(|it| it.storage);
        matches!(storage, Some(Storage::Git | Storage::Lfs(_)))
    };
    let mut figures = String::new();
    if let Some(version) = old {
        let label = if new.is_some() { "Before" } else { "Deleted" };
        figures += &figure(page, version, "old", label, None).await?.0;
    }
    if let Some(version) = new {
        let label = if old.is_some() { "After" } else { "Added" };
        let old_size = old.as_ref().map(|old| old.size);
        figures += &figure(page, version, "new", label, old_size).await?.0;
    }
    Ok(html! {
        div.rendered-images data-mode="side" {
            @if is_shown(old) && is_shown(new) {
                div.rendered-image-tools.needs-script {
                    div.button-group role="group" aria-label="Comparison" {
                        @for (mode, label) in MODES {
                            button.button.small type="button" value=(mode) aria-pressed=(mode == "side") { (label) }
                        }
                    }
                    input type="range" min="0" max="100" value="50" aria-label="Balance of the two images";
                }
            }
            div.rendered-stage { (PreEscaped(figures)) }
        }
    })
}

async fn figure(
    page: &CodePage,
    version: &Version,
    side: &str,
    label: &str,
    old_size: Option<u64>,
) -> Result<Markup, PageError> {
    let content = version.read(page, MAX_MEASURED_IMAGE_BYTES).await?;
    let pixels = content.and_then(|content| imagesize::blob_size(&content).ok());
    let growth = old_size.filter(|old| *old != version.size).map(|old| {
        let sign = if version.size > old { '+' } else { '−' };
        format!(" ({sign}{})", byte_size(version.size.abs_diff(old)))
    });
    let location = &version.location;
    Ok(html! {
        figure data-side=(side) {
            figcaption {
                strong { (label) } " · "
                span.rendered-pixels { @if let Some(size) = pixels { (size.width) " × " (size.height) " · " } }
                (byte_size(version.size)) (growth.unwrap_or_default())
            }
            @if matches!(version.storage, Storage::Missing) {
                p.rendered-note { "This LFS object was never uploaded to this repository." }
            } @else {
                div.rendered-frame { img src=(location.url_of("media")) alt={ (label) ": " (location.path) }; }
            }
        }
    })
}
