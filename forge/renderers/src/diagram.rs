//! Mermaid to SVG.

use mermaid_svg::{RenderError, Theme, render_with};

use crate::svg::sanitize;

/// The most characters of the parser's message, which may quote the source.
const MAX_REASON_CHARS: usize = 200;

/// The space beside the outermost box, in pixels.
const MARGIN: f64 = 4.0;

pub(crate) fn draw(source: &str) -> Result<String, String> {
    let mut theme = Theme::default_theme();
    // An image needs a size of its own.
    theme.responsive = false;
    let svg = render_with(source, &theme).map_err(|error| {
        let message = match error {
            RenderError::Parse(error) => error.to_string(),
            other => other.to_string(),
        };
        let message: String = message.chars().take(MAX_REASON_CHARS).collect();
        format!("it could not be read ({message})")
    })?;
    sanitize(&with_room_for_notes(&svg).unwrap_or(svg))
        .ok_or_else(|| "a style or label has characters that are not allowed there".to_owned())
}

/// Widens a sequence diagram, because the library cuts off notes beside its outer participants.
fn with_room_for_notes(svg: &str) -> Option<String> {
    let (root, body) = svg.split_once('>')?;
    if !root.contains("aria-roledescription=\"sequence\"") {
        return None;
    }
    let (width, height) = (number(root, "width")?, number(root, "height")?);
    let (mut left, mut right) = (0.0_f64, width);
    let boxes = body.split('<').filter(|tag| tag.starts_with("rect "));
    for (x, size) in boxes.filter_map(|tag| number(tag, "x").zip(number(tag, "width"))) {
        (left, right) = (left.min(x - MARGIN), right.max(x + size + MARGIN));
    }
    let wider = right - left;
    let size = |x: f64, width: f64| {
        format!("width=\"{width}\" height=\"{height}\" viewBox=\"{x} 0 {width} {height}\"")
    };
    Some(svg.replacen(&size(0.0, width), &size(left, wider), 1))
}

fn number(tag: &str, attribute: &str) -> Option<f64> {
    let (_, value) = tag.split_once(&format!(" {attribute}=\""))?;
    value.split('"').next()?.parse().ok()
}
