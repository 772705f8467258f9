use std::iter::Peekable;

use super::patch::ApplyError;
use crate::attributes::unquote;
use crate::limits::APPLIED_PATCH_BYTES;
use crate::mode::Mode;

/// What a patch says of one file.
#[derive(Debug, Default)]
pub(super) struct FilePatch<'a> {
    /// Where it was; nothing if it is new.
    pub(super) before: Option<Vec<u8>>,
    /// Where it is; nothing if it is gone.
    pub(super) after: Option<Vec<u8>>,
    /// What it is, if that is new.
    pub(super) mode: Option<Mode>,
    /// The file stays where it was too.
    pub(super) is_copy: bool,
    pub(super) hunks: Vec<Hunk<'a>>,
}

/// Lines that replace others.
#[derive(Debug, Default)]
pub(super) struct Hunk<'a> {
    /// Where the first one is before and after, counted from 1.
    pub(super) old_line: usize,
    pub(super) new_line: usize,
    /// Nothing is above, or below.
    pub(super) is_first: bool,
    pub(super) is_last: bool,
    pub(super) old: Vec<&'a [u8]>,
    pub(super) new: Vec<&'a [u8]>,
}

type Lines<'a> = Peekable<Box<dyn Iterator<Item = (usize, &'a [u8])> + 'a>>;

fn malformed(line: usize, reason: &'static str) -> ApplyError {
    ApplyError::Malformed { line, reason }
}

/// Reads a patch. What stands between the files, such as a mail's text, is passed over.
pub(super) fn parse(patch: &[u8]) -> Result<Vec<FilePatch<'_>>, ApplyError> {
    if patch.len() > APPLIED_PATCH_BYTES {
        return Err(malformed(1, "the patch is too long"));
    }
    let lines = patch.split_inclusive(|byte| *byte == b'\n');
    let numbered: Box<dyn Iterator<Item = (usize, &[u8])>> = Box::new((1..).zip(lines));
    let mut lines: Lines<'_> = numbered.peekable();
    let mut files = Vec::new();
    while let Some((number, line)) = lines.next() {
        let file = if let Some(names) = line.strip_prefix(b"diff --git ") {
            extended(names, number, &mut lines)?
        } else if let Some(name) = line.strip_prefix(b"--- ")
            && lines
                .peek()
                .is_some_and(|(_, next)| next.starts_with(b"+++ "))
        {
            let mut file = FilePatch::default();
            named(&mut file, name, number, &mut lines)?;
            // Other programs write all kinds of names after "---".
            if file.before.is_some() && file.after.is_some() {
                file.before.clone_from(&file.after);
            }
            file
        } else {
            continue;
        };
        files.push(file);
    }
    match files.is_empty() {
        true => Err(malformed(1, "there is no change of a file in it")),
        false => Ok(files),
    }
}

/// The lines below `diff --git`.
fn extended<'a>(
    names: &[u8],
    number: usize,
    lines: &mut Lines<'a>,
) -> Result<FilePatch<'a>, ApplyError> {
    let name = common_name(names.trim_ascii_end());
    let mut file = FilePatch {
        before: name.clone(),
        after: name,
        ..FilePatch::default()
    };
    let mode = |text: &[u8], number: usize| {
        let text = std::str::from_utf8(text.trim_ascii()).ok();
        let bits = text.and_then(|text| u32::from_str_radix(text, 8).ok());
        let bits = bits.ok_or_else(|| malformed(number, "a mode is an octal number"))?;
        match Mode::of(bits) {
            Mode::Directory | Mode::Submodule => {
                Err(malformed(number, "only files and links can be patched"))
            }
            mode => Ok(mode),
        }
    };
    let whole = |text: &[u8]| plain_name(text.trim_ascii_end());
    while let Some((number, line)) = lines.peek().copied() {
        if let Some(text) = line.strip_prefix(b"new file mode ") {
            file.before = None;
            file.mode = Some(mode(text, number)?);
        } else if line.starts_with(b"deleted file mode ") {
            file.after = None;
        } else if let Some(text) = line.strip_prefix(b"new mode ") {
            file.mode = Some(mode(text, number)?);
        } else if let Some(text) = line.strip_prefix(b"rename from ") {
            file.before = whole(text);
        } else if let Some(text) = line.strip_prefix(b"copy from ") {
            file.before = whole(text);
            file.is_copy = true;
        } else if let Some(text) = line.strip_prefix(b"rename to ") {
            file.after = whole(text);
        } else if let Some(text) = line.strip_prefix(b"copy to ") {
            file.after = whole(text);
        } else if line.starts_with(b"GIT binary patch") || line.starts_with(b"Binary files ") {
            return Err(malformed(number, "only text can be patched"));
        } else if let Some(text) = line.strip_prefix(b"--- ") {
            lines.next();
            named(&mut file, text, number, lines)?;
            break;
        } else if !is_header(line) {
            break;
        }
        lines.next();
    }
    match (&file.before, &file.after) {
        (None, None) => Err(malformed(number, "the file name is missing")),
        _ => Ok(file),
    }
}

/// Headers that change nothing.
fn is_header(line: &[u8]) -> bool {
    let known: [&[u8]; 4] = [
        b"old mode ",
        b"index ",
        b"similarity index ",
        b"dissimilarity index ",
    ];
    known.iter().any(|key| line.starts_with(key))
}

/// The names after `---` and `+++`, and the hunks below.
fn named<'a>(
    file: &mut FilePatch<'a>,
    before: &[u8],
    number: usize,
    lines: &mut Lines<'a>,
) -> Result<(), ApplyError> {
    let after = lines
        .next()
        .and_then(|(_, line)| line.strip_prefix(b"+++ "));
    let after = after.ok_or_else(|| malformed(number + 1, "\"+++\" is missing"))?;
    file.before = prefixed_name(before);
    file.after = prefixed_name(after);
    while let Some((number, line)) = lines.peek().copied() {
        let Some(header) = line.strip_prefix(b"@@ -") else {
            break;
        };
        lines.next();
        file.hunks.push(hunk(header, number, lines)?);
    }
    match (&file.before, &file.after) {
        (None, None) => Err(malformed(number, "the file name is missing")),
        _ => Ok(()),
    }
}

/// A hunk, whose header goes on after `@@ -`.
fn hunk<'a>(header: &[u8], number: usize, lines: &mut Lines<'a>) -> Result<Hunk<'a>, ApplyError> {
    let bad_header = || malformed(number, "invalid hunk header");
    let text = std::str::from_utf8(
        header
            .split(|byte| *byte == b'@')
            .next()
            .unwrap_or_default(),
    );
    let (old, new) = text
        .ok()
        .and_then(|text| text.trim_end().split_once(" +"))
        .ok_or_else(bad_header)?;
    let range = |text: &str| -> Option<(usize, usize)> {
        match text.split_once(',') {
            Some((start, count)) => Some((start.parse().ok()?, count.parse().ok()?)),
            None => Some((text.parse().ok()?, 1)),
        }
    };
    let (old_line, mut old_left) = range(old).ok_or_else(bad_header)?;
    let (new_line, mut new_left) = range(new).ok_or_else(bad_header)?;
    let mut hunk = Hunk {
        old_line,
        new_line,
        is_first: old_line <= 1,
        is_last: true,
        ..Hunk::default()
    };
    while old_left > 0 || new_left > 0 {
        let (number, line) = lines
            .next()
            .ok_or_else(|| malformed(number, "the hunk is cut off"))?;
        let (is_old, is_new, text) = match line {
            [b' ', text @ ..] => (true, true, text),
            // Some programs cut off white space at the ends of lines.
            b"\n" => (true, true, line),
            [b'-', text @ ..] => (true, false, text),
            [b'+', text @ ..] => (false, true, text),
            _ => return Err(malformed(number, "invalid line in a hunk")),
        };
        let too_long = || malformed(number, "the hunk is longer than its header says");
        let no_end = lines.next_if(|(_, next)| next.starts_with(b"\\")).is_some();
        let text = match no_end {
            true => text.strip_suffix(b"\n").unwrap_or(text),
            false => text,
        };
        if is_old {
            old_left = old_left.checked_sub(1).ok_or_else(too_long)?;
            hunk.old.push(text);
        }
        if is_new {
            new_left = new_left.checked_sub(1).ok_or_else(too_long)?;
            hunk.new.push(text);
        }
        // Without lines below the change, it is at the end of the file.
        hunk.is_last = !(is_old && is_new);
    }
    Ok(hunk)
}

/// A name as git writes it: in quotes if there is something unusual in it.
fn plain_name(text: &[u8]) -> Option<Vec<u8>> {
    match text.strip_prefix(b"\"") {
        Some(quoted) => unquote(quoted).map(|(name, _)| name),
        None => Some(text.to_vec()),
    }
}

/// A name without its first directory, which is `a` or `b`; nothing for `/dev/null`. A time may follow after a tab.
fn prefixed_name(text: &[u8]) -> Option<Vec<u8>> {
    let text = text.strip_suffix(b"\n").unwrap_or(text);
    let text = text.strip_suffix(b"\r").unwrap_or(text);
    let text = match text.starts_with(b"\"") {
        true => text,
        false => text.split(|byte| *byte == b'\t').next().unwrap_or_default(),
    };
    let name = plain_name(text)?;
    if name == b"/dev/null" {
        return None;
    }
    let slash = name.iter().position(|byte| *byte == b'/')?;
    Some(name[slash + 1..].to_vec())
}

/// The name in `a/NAME b/NAME`, if both are the same.
fn common_name(names: &[u8]) -> Option<Vec<u8>> {
    if let Some(quoted) = names.strip_prefix(b"\"") {
        let (name, _) = unquote(quoted)?;
        let slash = name.iter().position(|byte| *byte == b'/')?;
        return Some(name[slash + 1..].to_vec());
    }
    // Names may have spaces: the one in the middle divides them.
    let middle = names.len() / 2;
    let (one, other) = (names.get(..middle)?, names.get(middle + 1..)?);
    let strip = |name: &[u8]| {
        let slash = name.iter().position(|byte| *byte == b'/')?;
        Some(name[slash + 1..].to_vec())
    };
    let (one, other) = (strip(one)?, strip(other)?);
    (names[middle] == b' ' && one == other).then_some(one)
}
