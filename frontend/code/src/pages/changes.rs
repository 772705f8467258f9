use git_services::{FileChange, FileDiff, Hunk, LineKind};
use maud::{Markup, html};

use crate::content::Changes;

/// Renders a diff, file by file.
pub(super) fn diff_view(changes: &Changes) -> Markup {
    html! {
        p.lead {
            (changes.files.len() + changes.omitted) " files changed, "
            (changes.added()) " lines added, " (changes.removed()) " removed"
        }
        @for (change, diff) in &changes.files { (file(change, diff)) }
        @if changes.omitted > 0 { p.faint { "and " (changes.omitted) " more files, which are not shown" } }
    }
}

fn file(change: &FileChange, diff: &FileDiff) -> Markup {
    html! {
        section.card {
            header {
                strong { (title(change)) }
                @if let Some(similarity) = change.similarity {
                    span.faint { "renamed, " (similarity) "% the same" }
                }
                @if let Some(modes) = modes(change) { span.faint { (modes) } }
                span.end.faint { "+" (diff.added) " −" (diff.removed) }
            }
            @if diff.is_binary {
                div.inside.faint { "This file is not text." }
            } @else if diff.is_long {
                div.inside.faint { "These changes are too long to be shown." }
            } @else if !diff.hunks.is_empty() {
                div.code { table.diff { @for hunk in &diff.hunks { (rows(hunk)) } } }
            }
        }
    }
}

fn title(change: &FileChange) -> String {
    let text = |path: &[u8]| String::from_utf8_lossy(path).into_owned();
    match (&change.before, &change.after) {
        (Some(before), Some(after)) if before.path != after.path => {
            format!("{} → {}", text(&before.path), text(&after.path))
        }
        _ => text(change.path()),
    }
}

fn modes(change: &FileChange) -> Option<String> {
    match (&change.before, &change.after) {
        (None, _) => Some("new".to_owned()),
        (_, None) => Some("deleted".to_owned()),
        (Some(before), Some(after)) if before.mode != after.mode => {
            let (before, after) = (before.mode.bits(), after.mode.bits());
            Some(format!("mode {before:06o} → {after:06o}"))
        }
        _ => None,
    }
}

fn rows(hunk: &Hunk) -> Markup {
    let (mut old, mut new) = (hunk.before.start, hunk.after.start);
    let mut numbered = Vec::with_capacity(hunk.lines.len());
    for line in &hunk.lines {
        let is_old = line.kind != LineKind::Added;
        let is_new = line.kind != LineKind::Removed;
        old += u32::from(is_old);
        new += u32::from(is_new);
        numbered.push((is_old.then_some(old), is_new.then_some(new), line));
    }
    html! {
        tr.hunk { td {} td {} td { "@@ " (String::from_utf8_lossy(&hunk.section)) } }
        @for (old, new, line) in numbered {
            @let (class, sign) = match line.kind {
                LineKind::Context => ("", " "),
                LineKind::Removed => ("removed", "-"),
                LineKind::Added => ("added", "+"),
            };
            tr class=(class) {
                td { @if let Some(old) = old { (old) } }
                td { @if let Some(new) = new { (new) } }
                td { (sign) (String::from_utf8_lossy(&line.text).trim_end_matches('\n')) }
            }
        }
    }
}
