//! Canonical names and addresses (gitmailmap(5)).

use git_pack::{Objects, ReadError, Signature};

use super::FormatContext;
use crate::limits::MAILMAP_BYTES;
use crate::tree::{RootFile, read_root_file};

/// The text of a `.mailmap`.
pub(super) struct Mailmap(Vec<u8>);

/// A name, which may be empty, and an address.
type Identity<'a> = (&'a [u8], &'a [u8]);

impl Mailmap {
    /// Reads the file of the default branch, as git does in a bare repository.
    pub(super) fn read(objects: &Objects, context: &FormatContext) -> Result<Self, ReadError> {
        let Some(head) = context.head() else {
            return Ok(Self(Vec::new()));
        };
        let file = read_root_file(objects, &head.target(), b".mailmap", MAILMAP_BYTES)?;
        Ok(Self(match file {
            RootFile::Content(text) => text,
            RootFile::Absent | RootFile::TooLarge => Vec::new(),
        }))
    }

    /// Returns a person's canonical identity. A line for the name and the address takes precedence
    /// over those for the address alone.
    pub(super) fn map(&self, person: &Signature) -> Signature {
        let (mut by_address, mut by_both) = (person.clone(), None);
        let lines = self.0.split(|byte| *byte == b'\n');
        for line in lines.filter(|line| !line.starts_with(b"#")) {
            let Some(((name, first_email), rest)) = parse_identity(line) else {
                continue;
            };
            let (email, (old_name, old_email)) = match parse_identity(rest) {
                Some((old, _)) => (Some(first_email), old),
                None => (None, (&[][..], first_email)),
            };
            if !old_email.eq_ignore_ascii_case(&person.email) {
                continue;
            }
            let mapped = match old_name {
                [] => &mut by_address,
                _ if old_name.eq_ignore_ascii_case(&person.name) => by_both.insert(person.clone()),
                _ => continue,
            };
            if !name.is_empty() {
                mapped.name = name.to_vec();
            }
            if let Some(email) = email {
                mapped.email = email.to_vec();
            }
        }
        by_both.unwrap_or(by_address)
    }
}

/// Parses `Name <address>`, and returns the text after it too.
fn parse_identity(text: &[u8]) -> Option<(Identity<'_>, &[u8])> {
    let open = text.iter().position(|byte| *byte == b'<')?;
    let close = open + text[open..].iter().position(|byte| *byte == b'>')?;
    let identity = (text[..open].trim_ascii(), &text[open + 1..close]);
    Some((identity, &text[close + 1..]))
}
