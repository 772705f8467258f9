//! Versions. Each platform's gem is a version of its own, such as `1.2.0` or `1.2.0-x86_64-linux`.

use std::cmp::Ordering;

use platform_versions::rubygems;
use registry_common::file_names::{MAX_VERSION_BYTES, is_plain};

/// The platform of a gem that runs everywhere.
pub(super) const ANY_PLATFORM: &str = "ruby";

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

/// Orders as `Gem::Version` does. Among equal numbers, the gem for any platform is the highest.
pub(super) fn compare(a: &str, b: &str) -> Ordering {
    let order = rubygems::compare(split(a).0, split(b).0);
    order.then_with(|| (!a.contains('-'), a).cmp(&(!b.contains('-'), b)))
}

/// Returns the text that equal versions of one platform share, such as `1.0` and `1.0.0`.
pub(super) fn key(version: &str) -> String {
    let (number, platform) = split(version);
    format!("{}-{platform}", rubygems::key(number))
}

/// Whether a text is an operator and a number, such as `~> 1.2`.
pub(super) fn is_constraint(text: &str) -> bool {
    text.split_once(' ').is_some_and(|(operator, number)| {
        ["=", "!=", ">", "<", ">=", "<=", "~>"].contains(&operator) && is_number(number)
    })
}
