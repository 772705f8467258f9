//! Versions. Each platform's gem is a version of its own, such as `1.2.0` or `1.2.0-x86_64-linux`.

use std::cmp::Ordering;

use crate::file_names::{MAX_VERSION_BYTES, is_plain};

/// The platform of a gem that runs everywhere.
pub(super) const ANY_PLATFORM: &str = "ruby";

/// A run of letters or digits. Letters sort first, which makes them mark a pre-release.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Segment<'a> {
    Letters(&'a str),
    /// The number of digits without leading zeros, and those digits.
    Number(usize, &'a str),
}

const ZERO: Segment<'static> = Segment::Number(0, "");

/// Returns the number and the platform of a stored version.
pub(super) fn split(version: &str) -> (&str, &str) {
    version.split_once('-').unwrap_or((version, ANY_PLATFORM))
}

/// Returns the stored version for a number and a platform, which may be empty.
pub(super) fn join(number: &str, platform: &str) -> String {
    match platform {
        "" | ANY_PLATFORM => number.to_owned(),
        _ => format!("{number}-{platform}"),
    }
}

/// Whether a text is a `Gem::Version` as RubyGems writes it.
pub(super) fn is_number(number: &str) -> bool {
    let is_made_of =
        |part: &str, class: fn(&u8) -> bool| !part.is_empty() && part.as_bytes().iter().all(class);
    let mut parts = number.split('.');
    (parts.next()).is_some_and(|first| is_made_of(first, u8::is_ascii_digit))
        && parts.all(|part| is_made_of(part, u8::is_ascii_alphanumeric))
}

/// Whether a text is a number, with or without a platform.
pub(super) fn is_valid(version: &str) -> bool {
    let (number, platform) = split(version);
    version.len() <= MAX_VERSION_BYTES
        && is_number(number)
        && platform.starts_with(|c: char| c.is_ascii_alphabetic())
        && is_plain(platform)
}

pub(super) fn is_prerelease(version: &str) -> bool {
    split(version).0.contains(|c: char| c.is_ascii_alphabetic())
}

/// Returns the segments without the zeros at the end and before the first letters.
fn segments(number: &str) -> Vec<Segment<'_>> {
    let trim = |segments: &mut Vec<Segment<'_>>| {
        while segments.last() == Some(&ZERO) {
            segments.pop();
        }
    };
    let (mut segments, mut rest, mut has_letters) = (Vec::new(), number, false);
    while let Some(start) = rest.find(|c: char| c.is_ascii_alphanumeric()) {
        rest = &rest[start..];
        let is_digits = rest.as_bytes()[0].is_ascii_digit();
        let end =
            rest.find(|c: char| !c.is_ascii_alphanumeric() || c.is_ascii_digit() != is_digits);
        let run;
        (run, rest) = rest.split_at(end.unwrap_or(rest.len()));
        if is_digits {
            let digits = run.trim_start_matches('0');
            segments.push(Segment::Number(digits.len(), digits));
            continue;
        }
        if !std::mem::replace(&mut has_letters, true) {
            trim(&mut segments);
        }
        segments.push(Segment::Letters(run));
    }
    trim(&mut segments);
    segments
}

/// Orders as `Gem::Version` does. Among equal numbers, the gem for any platform is the highest.
pub(super) fn compare(a: &str, b: &str) -> Ordering {
    let (mut left, mut right) = (segments(split(a).0), segments(split(b).0));
    let length = left.len().max(right.len());
    left.resize(length, ZERO);
    right.resize(length, ZERO);
    (left, !a.contains('-'), a).cmp(&(right, !b.contains('-'), b))
}

/// Returns the text that equal versions of one platform share, such as `1.0` and `1.0.0`.
pub(super) fn key(version: &str) -> String {
    let (number, platform) = split(version);
    let texts = segments(number).into_iter().map(|segment| match segment {
        Segment::Number(0, _) => "0",
        Segment::Letters(text) | Segment::Number(_, text) => text,
    });
    format!("{}-{platform}", Vec::from_iter(texts).join("."))
}

/// Whether a text is an operator and a number, such as `~> 1.2`.
pub(super) fn is_constraint(text: &str) -> bool {
    text.split_once(' ').is_some_and(|(operator, number)| {
        ["=", "!=", ">", "<", ">=", "<=", "~>"].contains(&operator) && is_number(number)
    })
}
