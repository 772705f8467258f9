//! The texts of the bot. A finding's words are untrusted, so they stay text.

use review_findings::{FindingId, StoredFinding};
use scan_core::{Category, Level, excerpt};
use scan_quality::BreakingChange;

use crate::limits::TEXT_CHARS;

/// The most breaking changes that a comment lists.
const SHOWN_CHANGES: usize = 10;

const MARKER: (&str, &str) = ("<!-- findings:", " -->\n");

/// Returns the invisible first line that names the findings of a review or a comment.
pub(crate) fn marker(ids: impl IntoIterator<Item = FindingId>) -> String {
    let ids = String::from_iter(ids.into_iter().map(|id| format!(" {id}")));
    [MARKER.0, &ids, MARKER.1].concat()
}

/// Returns the findings that a text's [`marker`] names.
pub(crate) fn marked(body: &str) -> impl Iterator<Item = FindingId> {
    let list = body
        .strip_prefix(MARKER.0)
        .and_then(|it| it.split_once(MARKER.1));
    let ids = list.unwrap_or_default().0.split(' ');
    ids.filter_map(|id| id.parse().ok().map(FindingId))
}

fn is_plain(word: &str) -> bool {
    let is_inert = |it: char| !it.is_ascii_punctuation() || ",.;'\"()-?/%=+".contains(it);
    word.trim_end_matches([':', '!']).chars().all(is_inert) && !word.to_lowercase().contains("www.")
}

/// Turns text into one line of Markdown. Words that could be markup, a link, a mention or a reference become
/// code, as does text between backticks; a backslash would not stop a mention.
pub(crate) fn escape(text: &str, limit: usize) -> String {
    let mut line = String::new();
    for (index, run) in excerpt(text, limit).split('`').enumerate() {
        let words = run.split(|it: char| it.is_whitespace() || it.is_control());
        let mut words = Vec::from_iter(words.filter(|it| !it.is_empty()).map(str::to_owned));
        let is_code = index % 2 == 1;
        if is_code && !words.is_empty() {
            words = vec![words.join(" ")];
        }
        for word in words {
            if !is_code && !is_plain(&word) && word.chars().all(|it| "()<>=&|*!,.".contains(it)) {
                line.push(' ');
                line.extend(
                    word.chars().flat_map(|it| {
                        "<>&|*".contains(it).then_some('\\').into_iter().chain([it])
                    }),
                );
            } else if is_code || !is_plain(&word) {
                line.extend([" `", &word, "`"]);
            } else {
                let is_attached =
                    line.ends_with('`') && word.starts_with([',', '.', ';', ':', ')']);
                line.extend([if is_attached { "" } else { " " }, &word]);
            }
        }
    }
    line.trim_start().to_owned()
}

fn heading(finding: &StoredFinding, level: Level) -> String {
    let (kind, title) = (
        finding.category.review_type(),
        escape(&finding.title, TEXT_CHARS),
    );
    format!("**{level} · {kind}:** {title}")
}

/// Returns the inline comment on a finding. `line` is the one that the comment is on.
pub(crate) fn comment(finding: &StoredFinding, level: Level, line: u32, url: &str) -> String {
    let mut parts = vec![heading(finding, level)];
    if line != finding.line {
        parts.push(format!(
            "It is on line {}, below this comment.",
            finding.line
        ));
    }
    for text in [&finding.description, &finding.remediation] {
        parts.push(Vec::from_iter(text.lines().map(|it| escape(it, TEXT_CHARS))).join("\n"));
    }
    if let Some(fix) = &finding.fix {
        let longest = fix.split(|it| it != '`').map(str::len).max();
        let fence = "`".repeat(longest.unwrap_or(0).max(2) + 1);
        parts.push(format!("{fence}suggestion\n{fix}\n{fence}"));
    }
    let origin = escape(
        &format!("`{}` from `{}`", finding.rule, finding.sources.join(", ")),
        200,
    );
    parts.push(format!("{origin} · [Details or dismiss](<{url}>)"));
    parts.retain(|it| !it.is_empty());
    marker([finding.id]) + &parts.join("\n\n")
}

/// Returns whether a finding is one of those that share the comment of [`breaking_changes`].
pub(crate) fn is_breaking(finding: &StoredFinding) -> bool {
    finding.category == Category::Breaking && finding.rule.starts_with("quality/")
}

/// Returns the one list item for all breaking changes of a pull request.
pub(crate) fn breaking_changes(changes: &[BreakingChange], level: Level, url: &str) -> String {
    let code = |text: &str| escape(&format!("`{}`", text.replace('`', "'")), TEXT_CHARS);
    let mut text = format!(
        "\n* **{level} · breaking:** This changes the public interface of a library. Keep the old forms as \
         deprecated, or name them in the changelog. [Current list](<{url}>)"
    );
    for change in changes.iter().take(SHOWN_CHANGES) {
        let what = match &change.after {
            Some(after) => format!("{} is now {}", code(&change.before), code(after)),
            None => format!("{} was removed", code(&change.name)),
        };
        text += &format!("\n  * {}: {what}", code(&change.path));
    }
    if changes.len() > SHOWN_CHANGES {
        text += "\n  * and more";
    }
    text
}

/// Returns a list item for a finding that has no place in the diff.
pub(crate) fn list_item(finding: &StoredFinding, level: Level, url: &str) -> String {
    let place = match finding.line {
        0 => format!("`{}`", finding.path),
        line => format!("`{}:{line}`", finding.path),
    };
    let (heading, place, remedy) = (
        heading(finding, level),
        escape(&place, 300),
        escape(&finding.remediation, 400),
    );
    format!("\n* {heading} · {place}\n  {remedy} [Details or dismiss](<{url}>)")
}
