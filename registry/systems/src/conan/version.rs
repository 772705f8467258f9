//! The order of versions, which may have any number of numeric or textual parts.

use std::cmp::Ordering;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Part<'a> {
    Number(u128),
    Text(&'a str),
}

fn parts(text: &str) -> Vec<Part<'_>> {
    let parts = text.split_terminator('.');
    let mut parts = Vec::from_iter(parts.map(|it| it.parse().map_or(Part::Text(it), Part::Number)));
    while parts.last() == Some(&Part::Number(0)) {
        parts.pop();
    }
    parts
}

/// Splits `MAIN-PRERELEASE+BUILD`.
fn split(version: &str) -> [&str; 3] {
    let (rest, build) = version.rsplit_once('+').unwrap_or((version, ""));
    let (main, prerelease) = rest.split_once('-').unwrap_or((rest, ""));
    [main, prerelease, build]
}

fn key(version: &str) -> (Vec<Part<'_>>, bool, [Vec<Part<'_>>; 2]) {
    let [main, prerelease, build] = split(version).map(parts);
    (main, !is_prerelease(version), [prerelease, build])
}

pub(super) fn compare(a: &str, b: &str) -> Ordering {
    key(a).cmp(&key(b)).then_with(|| a.cmp(b))
}

pub(super) fn is_prerelease(version: &str) -> bool {
    !split(version)[1].is_empty()
}

pub(super) fn without_revision(version: &str) -> &str {
    version.split_once('#').map_or(version, |it| it.0)
}
