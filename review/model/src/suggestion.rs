//! Decides whether the model's replacement of some lines is offered.

use scan_core::{ChangedFile, TextFile};

use crate::Request;
use crate::excerpts::LINE_CHARS;

/// The most lines that a suggestion replaces.
const REPLACED_LINES: u32 = 20;

fn indentation(line: &str) -> &str {
    &line[..line.len() - line.trim_start().len()]
}

/// Restores the indentation that models often leave out. Returns `None` if it is unclear which lines lack it.
fn indent(text: &str, wanted: &str) -> Option<String> {
    let is_flush = |line: &str| !line.is_empty() && indentation(line).is_empty();
    if wanted.is_empty() || !is_flush(text) {
        return Some(text.to_owned());
    }
    let lines = text.lines().map(|it| {
        if it.is_empty() {
            String::new()
        } else {
            format!("{wanted}{it}")
        }
    });
    (!text.contains('\n') || text.lines().skip(1).any(is_flush))
        .then(|| Vec::from_iter(lines).join("\n"))
}

fn is_broken(file: &TextFile) -> bool {
    match file.path.ends_with(".json") {
        true => serde_json::from_str::<serde::de::IgnoredAny>(file.text()).is_err(),
        false => scan_quality::has_syntax_errors(file),
    }
}

/// Returns the text to offer, if it replaces added lines that the model saw whole, and the file still parses.
pub(crate) fn check(
    request: &Request,
    change: &ChangedFile,
    first: u32,
    count: u32,
    text: &str,
) -> Option<String> {
    let file = change
        .new
        .as_ref()
        .filter(|_| (1..=REPLACED_LINES).contains(&count))?;
    let (lines, redacted, wanted) = (
        first..first + count,
        request.redact(file),
        indentation(file.line(first)),
    );
    let text = indent(&text.trim_end().replace("\r\n", "\n"), wanted)?;
    let was_seen = |line| {
        change.added.contains(line)
            && redacted.line(line) == file.line(line)
            && file.line(line).chars().count() <= LINE_CHARS
    };
    let is_new = !text.trim().is_empty() && !text.lines().eq(lines.clone().map(|it| file.line(it)));
    // The grammar of Python accepts an indentation that Python refuses.
    let is_misplaced = file.path.ends_with(".py") && indentation(&text) != wanted;
    if !is_new || is_misplaced || !lines.clone().all(was_seen) || text.contains("[REDACTED]") {
        return None;
    }
    let kept = (1..=file.line_count()).filter(|it| *it == first || !lines.contains(it));
    let result = String::from_iter(
        kept.flat_map(|it| [if it == first { &text } else { file.line(it) }, "\n"]),
    );
    (!is_broken(&TextFile::new(&file.path, &result)) || is_broken(file)).then_some(text)
}
