//! Keeps a document from loading images of other hosts, which would learn who reads it and when.

use maud::{Markup, PreEscaped, html};

/// The attributes from which a browser loads an image without being asked.
const SOURCES: [&str; 3] = [" src=\"", " srcset=\"", " poster=\""];

/// Renames the attributes that name another host, and adds the checkbox with which a script restores
/// them. The HTML must be our own output, in which `<`, `>` and `"` are escaped inside attributes.
pub fn hold_outside_images(document: Markup) -> Markup {
    let (mut output, mut is_held) = (String::with_capacity(document.0.len()), false);
    for piece in document.0.split_inclusive('>') {
        let (text, tag) = piece.split_at(piece.find('<').unwrap_or(piece.len()));
        output.push_str(text);
        let mut parts = tag.split_inclusive('"');
        while let Some(start) = parts.next() {
            let value = parts.next().unwrap_or_default();
            match SOURCES.iter().find(|name| start.ends_with(**name)) {
                Some(name) if is_outside(value) => {
                    output.extend([
                        &start[..start.len() - name.len()],
                        " data-held-",
                        &name[1..],
                    ]);
                    is_held = true;
                }
                _ => output.push_str(start),
            }
            output.push_str(value);
        }
    }
    if !is_held {
        return document;
    }
    html! {
        label.outside-images { input type="checkbox" autocomplete="off"; " Load images from other hosts" }
        (PreEscaped(output))
    }
}

/// Returns whether a URL, or one in a `srcset`, is anything but embedded or a path on this site.
fn is_outside(urls: &str) -> bool {
    urls.split(", ").any(|url| {
        // Browsers skip spaces and control characters, and read a backslash as a slash.
        let start = String::from_iter(url.chars().filter(|it| *it > ' ').take(5));
        let path = start.strip_prefix('/');
        start != "data:" && path.is_none_or(|path| path.starts_with(['/', '\\']))
    })
}
