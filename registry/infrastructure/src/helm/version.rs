//! Chart versions: Semantic Versioning, read as leniently as Helm reads it.

use std::cmp::Ordering;

use registry_common::file_names::MAX_VERSION_BYTES;
use semver::Version;

/// Parses a version that may start with `v`, have leading zeros, or lack its last numbers.
pub(super) fn parse(text: &str) -> Option<Version> {
    let bare = text.strip_prefix('v').unwrap_or(text);
    let (numbers, labels) = bare.split_at(bare.find(['-', '+']).unwrap_or(bare.len()));
    let mut numbers = numbers.splitn(3, '.').map(|it| it.parse::<u64>().ok());
    let [major, minor, patch] = std::array::from_fn(|_| numbers.next().unwrap_or(Some(0)));
    let parsed = Version::parse(&format!("{}.{}.{}{labels}", major?, minor?, patch?));
    parsed.ok().filter(|_| text.len() <= MAX_VERSION_BYTES)
}

pub(super) fn is_valid(text: &str) -> bool {
    parse(text).is_some()
}

/// Orders versions. Invalid ones come first, in byte order.
pub(super) fn compare(a: &str, b: &str) -> Ordering {
    (parse(a), a).cmp(&(parse(b), b))
}
