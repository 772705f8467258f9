//! The values of placeholders.

use std::sync::atomic::AtomicBool;

use encoding_rs::Encoding;
use git_id::ObjectId;
use git_pack::{Commit, Objects, ReadError, Signature};

use super::date::format_date;
use super::describe::Describe;
use super::mailmap::Mailmap;
use super::{FormatContext, parenthesized};

/// The shortest abbreviation that git chooses by itself.
const DEFAULT_DIGITS: usize = 7;

/// The placeholders for colours, after their `%`.
const COLOURS: [&[u8]; 4] = [b"Cred", b"Cgreen", b"Cblue", b"Creset"];

/// The values of one commit. Those that are costly are computed once, so that the cost of a
/// placeholder is proportional to its output.
pub(in crate::archive) struct Fields<'a> {
    objects: &'a Objects,
    context: &'a FormatContext,
    cancel: &'a AtomicBool,
    id: ObjectId,
    commit: Commit,
    /// The author and the committer after `.mailmap`.
    mapped: [Signature; 2],
    short_id: String,
    short_tree: String,
    short_parents: String,
    decorations: String,
    message: Message,
    /// As in git, an archive expands only its first `%(describe)`.
    is_described: bool,
}

impl<'a> Fields<'a> {
    pub(in crate::archive) fn read(
        objects: &'a Objects,
        id: ObjectId,
        context: &'a FormatContext,
        cancel: &'a AtomicBool,
    ) -> Result<Self, ReadError> {
        let missing = ReadError::Missing { id, referrer: None };
        let commit = to_utf8(objects.commit(&id)?.ok_or(missing)?);
        let mailmap = Mailmap::read(objects, context)?;
        let short = |id: &ObjectId| abbreviate(objects, id, None);
        let parents: Vec<_> = commit.parents.iter().map(short).collect();
        Ok(Self {
            objects,
            context,
            cancel,
            id,
            mapped: [&commit.author, &commit.committer].map(|person| mailmap.map(person)),
            short_id: short(&id),
            short_tree: short(&commit.tree),
            short_parents: parents.join(" "),
            decorations: context.decorations(&id),
            message: Message::parse(&commit.message),
            commit,
            is_described: false,
        })
    }

    /// Returns the value and the length of the placeholder that `text` starts with, if it is known.
    pub(super) fn expand(&mut self, text: &[u8]) -> Result<Option<(Vec<u8>, usize)>, ReadError> {
        if text.starts_with(b"(describe") {
            return self.describe(text);
        }
        Ok(match text {
            [b'a', part, ..] => self.person(false, *part).map(|value| (value, 2)),
            [b'c', part, ..] => self.person(true, *part).map(|value| (value, 2)),
            [b'x', high, low, ..] => {
                let digit = |byte: &u8| char::from(*byte).to_digit(16);
                let digits = digit(high).zip(digit(low));
                digits.map(|(high, low)| (vec![(high * 16 + low) as u8], 3))
            }
            // An archive has no reflog and no colours.
            [b'g', part, ..] if b"dDsnNeE".contains(part) => Some((Vec::new(), 2)),
            [b'C', rest @ ..] => {
                let named = COLOURS.iter().find(|name| text.starts_with(name));
                let length = named.map(|name| name.len());
                let length = length.or_else(|| Some(parenthesized(rest)?.len() + 3));
                length.map(|length| (Vec::new(), length))
            }
            [letter, ..] => self.single(*letter).map(|value| (value, 1)),
            [] => None,
        })
    }

    fn single(&self, letter: u8) -> Option<Vec<u8>> {
        Some(match letter {
            b'n' => b"\n".to_vec(),
            b'm' => b">".to_vec(),
            b'H' => self.id.to_string().into(),
            b'h' => self.short_id.clone().into(),
            b'T' => self.commit.tree.to_string().into(),
            b't' => self.short_tree.clone().into(),
            b'P' => {
                let parents = self.commit.parents.iter().map(ToString::to_string);
                parents.collect::<Vec<_>>().join(" ").into()
            }
            b'p' => self.short_parents.clone().into(),
            b'd' if self.decorations.is_empty() => Vec::new(),
            b'd' => format!(" ({})", self.decorations).into(),
            b'D' => self.decorations.clone().into(),
            b'e' => self.commit.encoding.clone().unwrap_or_default(),
            b's' => self.message.subject.clone(),
            b'f' => self.message.file_name.clone(),
            b'b' => self.message.body.clone(),
            b'B' => self.commit.message.clone(),
            _ => return None,
        })
    }

    fn person(&self, is_committer: bool, part: u8) -> Option<Vec<u8>> {
        let (person, mapped) = match is_committer {
            false => (&self.commit.author, &self.mapped[0]),
            true => (&self.commit.committer, &self.mapped[1]),
        };
        let local_part = |email: &[u8]| email.split(|byte| *byte == b'@').next().map(Vec::from);
        match part {
            b'n' => Some(person.name.clone()),
            b'N' => Some(mapped.name.clone()),
            b'e' => Some(person.email.clone()),
            b'E' => Some(mapped.email.clone()),
            b'l' => local_part(&person.email),
            b'L' => local_part(&mapped.email),
            style => format_date(person, style, self.context.now).map(String::into_bytes),
        }
    }

    fn describe(&mut self, text: &[u8]) -> Result<Option<(Vec<u8>, usize)>, ReadError> {
        if std::mem::replace(&mut self.is_described, true) {
            return Ok(None);
        }
        let Some(inner) = parenthesized(text) else {
            return Ok(None);
        };
        let Some(describe) = Describe::parse(&inner["describe".len()..]) else {
            return Ok(None);
        };
        let name = describe.run(self.objects, self.context, &self.id, self.cancel)?;
        Ok(Some((name, inner.len() + 2)))
    }
}

/// Returns the shortest unambiguous prefix of an id that has at least `digits`. The default grows
/// with the number of objects, as in git.
pub(super) fn abbreviate(objects: &Objects, id: &ObjectId, digits: Option<usize>) -> String {
    let bits = u32::BITS - objects.packed_objects().leading_zeros();
    let default = (bits.div_ceil(2) as usize).max(DEFAULT_DIGITS);
    let mut hex = id.to_string();
    let is_unique = |length: &usize| {
        let found = objects.packed_with_prefix(&hex[..*length]);
        found.iter().all(|other| other == id)
    };
    let length = (digits.unwrap_or(default)..hex.len()).find(is_unique);
    hex.truncate(length.unwrap_or(hex.len()));
    hex
}

/// Converts the names and the message of a commit that declares another encoding.
fn to_utf8(mut commit: Commit) -> Commit {
    let label = commit.encoding.as_deref();
    let Some(encoding) = label.and_then(Encoding::for_label_no_replacement) else {
        return commit;
    };
    for text in [
        &mut commit.message,
        &mut commit.author.name,
        &mut commit.author.email,
        &mut commit.committer.name,
        &mut commit.committer.email,
    ] {
        let encoding = encoding.output_encoding();
        if let Some(decoded) = encoding.decode_without_bom_handling_and_without_replacement(text) {
            *text = decoded.into_owned().into_bytes();
        }
    }
    commit
}

/// The parts of a commit message.
struct Message {
    /// The first paragraph on one line.
    subject: Vec<u8>,
    /// The first line in a form that suits a file name.
    file_name: Vec<u8>,
    body: Vec<u8>,
}

impl Message {
    fn parse(message: &[u8]) -> Self {
        let is_blank = |line: &&[u8]| line.trim_ascii_end().is_empty();
        let lines = message.split_inclusive(|byte| *byte == b'\n');
        let mut lines = lines.skip_while(is_blank);
        let subject = lines.by_ref().take_while(|line| !is_blank(line));
        let subject: Vec<_> = subject.map(<[u8]>::trim_ascii_end).collect();
        let first = subject.first().copied().unwrap_or_default();
        let words = first.split(|byte| !byte.is_ascii_alphanumeric() && !b"._".contains(byte));
        let words: Vec<_> = words.filter(|word| !word.is_empty()).collect();
        let mut file_name = words.join(&b'-');
        file_name.dedup_by(|next, previous| *next == b'.' && *previous == b'.');
        while file_name.pop_if(|byte| b".-".contains(byte)).is_some() {}
        Self {
            subject: subject.join(&b' '),
            file_name,
            body: lines.skip_while(is_blank).flatten().copied().collect(),
        }
    }
}
