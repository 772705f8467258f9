//! Reduces a diagram's SVG to shapes, text and web links. The Mermaid library copies styles and addresses
//! into it unchecked.

use roxmltree::{Document, Node};

const ELEMENTS: &str = "a animate circle clipPath defs desc ellipse feDropShadow filter g line \
    linearGradient marker path polygon polyline rect stop svg text title tspan";

const ATTRIBUTES: &str = "aria-describedby aria-labelledby aria-roledescription class \
    clip-path cx cy d dominant-baseline dur dx dy fill fill-opacity filter flood-color flood-opacity \
    font-family font-size font-style font-weight gradientUnits height id marker-end marker-start \
    markerHeight markerWidth offset opacity orient points r refX refY repeatCount role rx ry \
    stdDeviation stop-color stroke stroke-dasharray stroke-linecap stroke-linejoin stroke-opacity \
    stroke-width text-anchor text-decoration transform viewBox width x x1 x2 y y1 y2";

/// Writes an SVG again with only the allowed elements and attributes. Returns `None` if it is malformed.
pub(crate) fn sanitize(svg: &str) -> Option<String> {
    let mut clean = String::with_capacity(svg.len());
    write(Document::parse(svg).ok()?.root_element(), &mut clean);
    Some(clean)
}

fn write(node: Node<'_, '_>, svg: &mut String) {
    if node.is_text() {
        svg.push_str(&escape(node.text().unwrap_or_default()));
        return;
    }
    let name = node.tag_name().name();
    let attributes = node.attributes().filter(|it| it.namespace().is_none());
    if !ELEMENTS.split(' ').any(|allowed| allowed == name) {
        return;
    }
    svg.extend(["<", name]);
    if name == "svg" {
        svg.push_str(" xmlns=\"http://www.w3.org/2000/svg\"");
    }
    for attribute in attributes.filter(|it| is_allowed(name, it.name(), it.value())) {
        svg.extend([
            " ",
            attribute.name(),
            "=\"",
            &escape(attribute.value()),
            "\"",
        ]);
    }
    if !node.has_children() {
        svg.push_str("/>");
        return;
    }
    svg.push('>');
    node.children().for_each(|child| write(child, svg));
    svg.extend(["</", name, ">"]);
}

fn is_allowed(element: &str, name: &str, value: &str) -> bool {
    let value = value.to_ascii_lowercase();
    match name {
        "href" => {
            element == "a"
                && ["http://", "https://", "mailto:"]
                    .iter()
                    .any(|scheme| value.starts_with(scheme))
        }
        // Any other animation could set a link's address.
        "attributeName" => value == "stroke-dashoffset",
        "values" => value
            .chars()
            .all(|it| it.is_ascii_digit() || ";.-".contains(it)),
        // A backslash could hide `url(` in a CSS escape.
        _ => {
            ATTRIBUTES.split(' ').any(|allowed| allowed == name)
                && !value.contains('\\')
                && value
                    .split("url(")
                    .skip(1)
                    .all(|target| target.starts_with('#'))
        }
    }
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace('"', "&quot;")
}
