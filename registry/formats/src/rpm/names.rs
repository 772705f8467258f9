//! Names, and RPM's version order. A version is stored as `[EPOCH:]VERSION-RELEASE`.

use std::cmp::Ordering;

use registry_protocol::{Error, Result};

use crate::distro::is_word;

/// The most segments of a group.
const MAX_GROUP_SEGMENTS: usize = 8;

/// An epoch, a version and a release. A missing part is empty.
#[derive(Clone, Copy)]
pub(super) struct Evr<'a> {
    pub(super) epoch: &'a str,
    pub(super) version: &'a str,
    pub(super) release: &'a str,
}

impl<'a> Evr<'a> {
    /// Splits any text. The epoch defaults to 0.
    pub(super) fn parse(text: &'a str) -> Self {
        let is_number = |it: &str| !it.is_empty() && it.bytes().all(|it| it.is_ascii_digit());
        let split = text.split_once(':').filter(|it| is_number(it.0));
        let (epoch, rest) = split.unwrap_or(("0", text));
        let (version, release) = rest.rsplit_once('-').unwrap_or((rest, ""));
        Self {
            epoch,
            version,
            release,
        }
    }

    /// Returns the stored form, which has no epoch of 0.
    pub(super) fn text(self) -> String {
        let mut text = match self.epoch {
            "" | "0" => self.version.to_owned(),
            epoch => format!("{epoch}:{}", self.version),
        };
        if !self.release.is_empty() {
            text.extend(["-", self.release]);
        }
        text
    }
}

pub(super) fn is_name(name: &str) -> bool {
    is_word(name.strip_prefix('_').unwrap_or(name), "+-._")
}

pub(super) fn is_version(version: &str) -> bool {
    let evr = Evr::parse(version);
    [evr.version, evr.release]
        .iter()
        .all(|it| is_word(it, "+._~^"))
}

pub(super) fn is_architecture(architecture: &str) -> bool {
    is_word(architecture, "_")
}

/// Whether path segments can be a group. The words that end a group in a route cannot.
pub(super) fn is_group(segments: &[&str]) -> bool {
    let is_valid = |it: &&str| is_word(it, "+-._") && !matches!(*it, "package" | "repodata");
    segments.len() <= MAX_GROUP_SEGMENTS && segments.iter().all(is_valid)
}

pub(super) fn check_name(name: &str) -> Result<()> {
    is_name(name).then_some(()).ok_or_else(|| {
        Error::invalid(format!(
            "invalid package name {name:?}: use letters, digits and '+-._'"
        ))
    })
}

pub(super) fn file_name(name: &str, version: &str, architecture: &str) -> String {
    let evr = Evr::parse(version);
    format!("{name}-{}-{}.{architecture}.rpm", evr.version, evr.release)
}

/// Returns the architecture in a result of [`file_name`].
pub(super) fn architecture_of(file: &str) -> Option<&str> {
    Some(file.strip_suffix(".rpm")?.rsplit_once('.')?.1)
}

/// A piece of a version. The order of the variants is RPM's.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Token<'a> {
    Tilde,
    End,
    Caret,
    Letters(&'a str),
    /// The number of digits without leading zeros, and those digits.
    Number(usize, &'a str),
}

fn tokens(mut rest: &str) -> impl Iterator<Item = Token<'_>> {
    let next = move || {
        rest = rest.trim_start_matches(|c: char| !c.is_ascii_alphanumeric() && !"~^".contains(c));
        let run = |is_part: fn(&u8) -> bool| rest.bytes().take_while(is_part).count();
        let (token, length) = match rest.bytes().next()? {
            b'~' => (Token::Tilde, 1),
            b'^' => (Token::Caret, 1),
            b'0'..=b'9' => {
                let length = run(u8::is_ascii_digit);
                let digits = rest[..length].trim_start_matches('0');
                (Token::Number(digits.len(), digits), length)
            }
            _ => {
                let length = run(u8::is_ascii_alphabetic);
                (Token::Letters(&rest[..length]), length)
            }
        };
        rest = &rest[length..];
        Some(token)
    };
    std::iter::from_fn(next).chain([Token::End])
}

/// Orders versions as RPM does, for which `1.0-1`, `1_00-1` and `0:1.0-1` are equal.
pub(super) fn compare(a: &str, b: &str) -> Ordering {
    let [a, b] = [a, b]
        .map(Evr::parse)
        .map(|it| [it.epoch, it.version, it.release]);
    (a.into_iter().flat_map(tokens)).cmp(b.into_iter().flat_map(tokens))
}
