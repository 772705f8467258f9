//! Reads outputs, and chooses which of their representations is shown.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::embedded::is_base64;
use crate::json::{Json, Object};
use crate::limits::{MAX_ENTRIES, MAX_OUTPUTS, MAX_SOURCE_BYTES};
use crate::model::{Channel, Content, Output};

const INTERACTIVE: &str = "This output is interactive. Open the notebook in Jupyter to use it.";
const UNSUPPORTED: &str = "This output is damaged, or of a type that cannot be shown here.";
const TOO_MANY: &str = "This cell has more outputs, which are not shown.";

const SVG: &str = "image/svg+xml";

/// The types of images, each with its key in format 3.
const IMAGES: [[&str; 2]; 5] = [
    [SVG, "svg"],
    ["image/png", "png"],
    ["image/jpeg", "jpeg"],
    ["image/gif", "gif"],
    ["image/webp", "webp"],
];

/// Elements that need a script or a player, or that the sanitiser drops.
const ACTIVE_TAGS: [&str; 7] = [
    "<iframe", "<canvas", "<audio", "<video", "<object", "<svg", "<button",
];

pub(crate) fn read_outputs(items: &[Json<'_>]) -> Vec<Output> {
    let (mut outputs, mut is_cut) = (Vec::<Output>::new(), items.len() > MAX_ENTRIES);
    for item in items {
        let output = read_output(&item.object());
        if let Some(Content::Text(text, channel)) = outputs.last_mut().map(|it| &mut it.content)
            && let Content::Text(more, next) = &output.content
            && channel == next
            && matches!(next, Channel::Stdout | Channel::Stderr)
        {
            text.push_str(more);
        } else if outputs.len() < MAX_OUTPUTS {
            outputs.push(output);
        } else {
            is_cut = true;
            break;
        }
    }
    if let Some(last) = outputs.last_mut().filter(|_| is_cut) {
        last.note = Some(TOO_MANY);
    }
    outputs
}

fn read_output(output: &Object<'_>) -> Output {
    let kind = output.get("output_type").text();
    let (content, note) = match kind.as_str() {
        "stream" => {
            let channel = match output.first(&["name", "stream"]).text().as_str() {
                "stderr" => Channel::Stderr,
                _ => Channel::Stdout,
            };
            (Content::Text(output.get("text").text(), channel), None)
        }
        "error" | "pyerr" => (Content::Text(traceback(output), Channel::Traceback), None),
        _ if output.get("data").exists() => choose(&output.get("data").object(), output),
        // Format 3 has the representations in the output itself.
        _ => choose(output, output),
    };
    Output {
        content,
        is_result: matches!(kind.as_str(), "execute_result" | "pyout"),
        note,
    }
}

fn traceback(output: &Object<'_>) -> String {
    let frames = output.get("traceback").array().unwrap_or_default();
    let frames: Vec<String> = frames.into_iter().map(Json::text).collect();
    match frames.is_empty() {
        true => [output.get("ename").text(), output.get("evalue").text()].join(": "),
        false => frames.join("\n"),
    }
}

/// Returns the richest representation that needs no script, with a note if a richer one does.
fn choose(bundle: &Object<'_>, output: &Object<'_>) -> (Content, Option<&'static str>) {
    let html = bundle.first(&["text/html", "html"]).text();
    // Libraries such as xarray and scikit-learn hide this class with the style sheet that they need.
    let prefers_text = html.contains("-text-repr-fallback");
    let needs_script = |key: &String| {
        key.ends_with("javascript")
            || (key.starts_with("application/vnd.") && !key.contains("colaboratory"))
    };
    let is_interactive = !html.is_empty() || bundle.0.keys().any(needs_script);
    let shown = static_html(&html).filter(|_| !prefers_text);
    if let Some((content, None)) = shown {
        return (content, None);
    }
    if let Some((keys, url)) = image_url(bundle) {
        let metadata = output.get("metadata").object().first(&keys).object();
        let width = metadata.get("width").number();
        return (Content::Image { url, width }, None);
    }
    // HTML that has lost a script is worth less than an image.
    if let Some(shown) = shown {
        return shown;
    }
    let note = (is_interactive && !prefers_text).then_some(INTERACTIVE);
    let markdown = bundle.first(&["text/markdown", "text/latex", "latex"]);
    if markdown.exists() {
        return (Content::Markdown(markdown.text()), note);
    }
    let json = bundle.first(&["application/json", "json"]);
    if json.exists() {
        return (Content::Json(pretty(json)), note);
    }
    let text = bundle.first(&["text/plain", "text"]);
    let is_lost = |key: &String| key.starts_with("image/") || key == "application/pdf";
    let is_unsupported = !text.exists() || bundle.0.keys().any(is_lost);
    let note = note.or(is_unsupported.then_some(UNSUPPORTED));
    (Content::Text(text.text(), Channel::Display), note)
}

/// Returns HTML without its scripts and styles, unless it shows nothing without them.
fn static_html(html: &str) -> Option<(Content, Option<&'static str>)> {
    let trimmed = html.trim();
    if trimmed.starts_with("<svg") && trimmed.ends_with("</svg>") {
        let url = svg_url(trimmed);
        return Some((Content::Image { url, width: None }, None));
    }
    let has_script = html.to_ascii_lowercase().contains("<script");
    let rest = without_element(&without_element(html, "script"), "style");
    let lower = rest.to_ascii_lowercase();
    // Colab adds buttons with scripts to every table.
    if lower.contains("<table") {
        return Some((Content::Html(rest), None));
    }
    let mut texts = rest.split('<').filter_map(|it| it.rsplit('>').next());
    let has_text = texts.any(|text| !text.trim().is_empty());
    let is_active = ACTIVE_TAGS.iter().any(|tag| lower.contains(tag));
    let is_shown = !html.is_empty() && !is_active && (has_text || !has_script);
    is_shown.then_some((Content::Html(rest), has_script.then_some(INTERACTIVE)))
}

fn without_element(html: &str, name: &str) -> String {
    let (open, close) = (format!("<{name}"), format!("</{name}>"));
    let lower = html.to_ascii_lowercase();
    let (mut rest, mut position) = (String::new(), 0);
    while let Some(start) = lower[position..].find(&open).map(|at| position + at) {
        rest.push_str(&html[position..start]);
        let end = lower[start..].find(&close);
        position = end.map_or(html.len(), |at| start + at + close.len());
    }
    rest + &html[position..]
}

fn svg_url(svg: &str) -> String {
    // Inside HTML the namespace is implied, but an image must declare it.
    let svg = match svg.contains("xmlns=") {
        true => svg.trim_start().to_owned(),
        false => svg.replacen("<svg", "<svg xmlns=\"http://www.w3.org/2000/svg\"", 1),
    };
    format!("data:{SVG};base64,{}", STANDARD.encode(svg))
}

/// Returns the keys and the `data:` URL of the first intact image in a bundle.
pub(crate) fn image_url(bundle: &Object<'_>) -> Option<([&'static str; 2], String)> {
    IMAGES.into_iter().find_map(|keys| {
        let mut data = bundle.first(&keys).text();
        if keys[0] == SVG && data.contains("<svg") {
            return Some((keys, svg_url(&data)));
        }
        if data.contains('\n') {
            data = data.lines().collect();
        }
        let is_intact = !data.is_empty() && data.bytes().all(is_base64);
        is_intact.then(|| (keys, format!("data:{};base64,{data}", keys[0])))
    })
}

fn pretty(json: Json<'_>) -> String {
    let source = json.source();
    let value = (source.len() <= MAX_SOURCE_BYTES).then(|| serde_json::from_str(source).ok());
    match value.flatten() {
        // Format 3 stores JSON as a string.
        Some(serde_json::Value::String(text)) => text,
        Some(value) => format!("{value:#}"),
        None => source.to_owned(),
    }
}
