//! Pure functions on the lines of texts: following them through a change, and quoting them.

use std::collections::VecDeque;
use std::ops::Range;

use git_services::{Change, LineKind, LineOptions, diff_text};

use crate::Side;
use crate::limits::{HUNK_LINE_BYTES, HUNK_LINES, QUOTED_BYTES, QUOTED_CONTEXT};

/// Ends every line with a line feed, so that line endings make no difference.
pub(crate) fn normalize(text: &str) -> String {
    text.lines().flat_map(|line| [line, "\n"]).collect()
}

/// Returns the runs of lines that differ, in order, or `None` if the texts are too long to compare.
pub(crate) fn changes(old: &str, new: &str) -> Option<Vec<Change>> {
    let options = LineOptions {
        context: 0,
        ..LineOptions::default()
    };
    let diff = diff_text(old.as_bytes(), new.as_bytes(), &options);
    let hunks = diff.hunks.into_iter();
    (!diff.is_binary).then(|| {
        hunks
            .map(|it| Change {
                before: it.before,
                after: it.after,
            })
            .collect()
    })
}

/// Returns where `lines`, counted from 0, start after `changes`. Returns `None` if one of them
/// changed, or if lines were inserted between them.
pub(crate) fn follow(changes: &[Change], lines: Range<u32>) -> Option<u32> {
    let above = changes.partition_point(|change| change.before.end <= lines.start);
    if changes
        .get(above)
        .is_some_and(|next| next.before.start < lines.end)
    {
        return None;
    }
    Some(match changes[..above].last() {
        Some(last) => last.after.end + (lines.start - last.before.end),
        None => lines.start,
    })
}

/// Returns the line, counted from 0, at which `quoted` starts, if `text` has it exactly once.
pub(crate) fn find_once(text: &str, quoted: &str) -> Option<u32> {
    let (text, quoted) = (format!("\n{text}"), format!("\n{quoted}"));
    let start = text.find(&quoted)?;
    let is_certain = quoted.ends_with('\n') && !text[start + 1..].contains(&quoted);
    is_certain.then(|| text[..start].matches('\n').count() as u32)
}

/// Returns the text of lines counted from 0, or `None` if the text has fewer.
pub(crate) fn quote(text: &str, lines: Range<u32>) -> Option<String> {
    let all: Vec<_> = text
        .split_inclusive('\n')
        .take(lines.end as usize)
        .collect();
    let quoted = all.get(lines.start as usize..lines.end as usize)?.concat();
    Some(storable(&quoted, QUOTED_BYTES))
}

/// Returns the part of a unified diff that ends with lines of one side, counted from 0.
pub(crate) fn hunk(old: &str, new: &str, side: Side, lines: Range<u32>) -> String {
    let options = LineOptions {
        context: u32::MAX,
        ..LineOptions::default()
    };
    let diff = diff_text(old.as_bytes(), new.as_bytes(), &options);
    let (mut old_lines, mut new_lines) = (old.lines(), new.lines());
    let kinds = diff
        .hunks
        .iter()
        .flat_map(|hunk| &hunk.lines)
        .map(|line| line.kind);
    // Each row has the numbers of old and new lines above it.
    let (mut rows, mut above) = (VecDeque::new(), [0, 0]);
    let own = usize::from(side == Side::New);
    for kind in kinds.chain(std::iter::repeat(LineKind::Context)) {
        let (sign, text, step) = match kind {
            LineKind::Removed => ('-', old_lines.next(), [1, 0]),
            LineKind::Added => ('+', new_lines.next(), [0, 1]),
            LineKind::Context => (' ', old_lines.next().or(new_lines.next()), [1, 1]),
        };
        let Some(text) = text.filter(|_| above[own] < lines.end) else {
            break;
        };
        if above[own] + QUOTED_CONTEXT >= lines.start {
            rows.push_back((above, sign, text));
        }
        if rows.len() > HUNK_LINES {
            rows.pop_front();
        }
        above = [above[0] + step[0], above[1] + step[1]];
    }
    let first = rows.front().map_or(above, |row| row.0);
    let range = |index: usize| {
        let count = above[index] - first[index];
        format!("{},{count}", first[index] + u32::from(count > 0))
    };
    let mut hunk = format!("@@ -{} +{} @@", range(0), range(1));
    for (_, sign, text) in rows {
        hunk += &format!("\n{sign}{}", storable(text, HUNK_LINE_BYTES));
    }
    hunk
}

fn storable(text: &str, bytes: usize) -> String {
    let end = (0..=bytes.min(text.len())).rfind(|end| text.is_char_boundary(*end));
    text[..end.unwrap_or_default()].replace('\0', "\u{fffd}")
}

#[cfg(test)]
mod tests {
    use runtime::{Random, SeededRandom};

    use super::*;

    /// Edits a text whose lines come from `distinct` values. Returns both versions.
    fn edited(random: &SeededRandom, distinct: u64) -> (Vec<String>, Vec<String>) {
        let line = || format!("{}\n", random.u64() % distinct);
        let old: Vec<_> = (0..=random.u64() % 30).map(|_| line()).collect();
        let mut new = Vec::new();
        for kept in old.iter().cloned() {
            match random.u64() % 12 {
                0 => {}
                1 => new.push(line()),
                2 => new.extend([line(), kept]),
                3 => new.extend([kept, line(), line()]),
                _ => new.push(kept),
            }
        }
        (old, new)
    }

    #[test]
    fn lines_are_followed_exactly_if_they_stay_together() {
        for seed in 0..400 {
            let is_unique = seed % 2 == 0;
            let (old, new) = edited(
                &SeededRandom::new(seed),
                if is_unique { u64::MAX } else { 3 },
            );
            let changes = changes(&old.concat(), &new.concat()).unwrap();
            for length in 1..4 {
                for (start, lines) in old.windows(length).enumerate() {
                    let found = follow(&changes, start as u32..(start + length) as u32);
                    let found = found.map(|start| start as usize);
                    if let Some(start) = found {
                        assert_eq!(&new[start..start + length], lines, "seed {seed}");
                    }
                    if is_unique {
                        let expected = new.windows(length).position(|other| other == lines);
                        assert_eq!(found, expected, "seed {seed}");
                        let searched = find_once(&new.concat(), &lines.concat());
                        assert_eq!(
                            searched.map(|start| start as usize),
                            expected,
                            "seed {seed}"
                        );
                    }
                }
            }
        }
    }

    #[test]
    fn repeated_or_cut_text_is_not_found() {
        assert_eq!(find_once("a\na\na\n", "a\na\n"), None);
        assert_eq!(find_once("abc\n", "ab"), None);
        assert_eq!(find_once("ba\na\n", "a\n"), Some(1));
    }

    #[test]
    fn a_hunk_ends_with_the_lines() {
        let (old, new) = ("1\n2\n3\n4\n5\n6\n", "1\n2\n3\n4\nfive\n6\n");
        for (old, new, side, lines, expected) in [
            (
                old,
                new,
                Side::New,
                4..5,
                "@@ -2,4 +2,4 @@\n 2\n 3\n 4\n-5\n+five",
            ),
            (old, new, Side::Old, 4..5, "@@ -2,4 +2,3 @@\n 2\n 3\n 4\n-5"),
            (old, old, Side::New, 0..2, "@@ -1,2 +1,2 @@\n 1\n 2"),
            ("", new, Side::New, 0..1, "@@ -0,0 +1,1 @@\n+1"),
        ] {
            assert_eq!(hunk(old, new, side, lines), expected);
        }
    }
}
