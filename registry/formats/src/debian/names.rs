//! Names, and dpkg's version order.

use std::cmp::Ordering;

use registry_protocol::{Error, Result};

use crate::distro::is_word;

/// The architecture under which source packages are addressed.
pub(super) const SOURCE: &str = "source";

pub(super) fn is_name(name: &str) -> bool {
    is_word(name, "+-.") && !name.contains(|c: char| c.is_ascii_uppercase())
}

pub(super) fn is_architecture(architecture: &str) -> bool {
    is_word(architecture, "-")
}

/// Whether text can be a suite, a component or the name of a source file.
pub(super) fn is_segment(text: &str) -> bool {
    is_word(text, "+-._~")
}

pub(super) fn is_version(version: &str) -> bool {
    let (epoch, upstream, _) = split(version);
    let is_epoch = epoch.bytes().all(|it| it.is_ascii_digit()) && epoch.parse::<i32>().is_ok();
    is_word(version, "+-.:~")
        && (is_epoch || !version.contains(':'))
        && upstream.starts_with(|c: char| c.is_ascii_digit())
        && !version.ends_with('-')
        && !without_epoch(version).contains(':')
}

pub(super) fn check_name(name: &str) -> Result<()> {
    is_name(name).then_some(()).ok_or_else(|| {
        Error::invalid(format!(
            "invalid package name {name:?}: use lower-case letters, digits, '+', '-' and '.'"
        ))
    })
}

pub(super) fn check_version(version: &str) -> Result<()> {
    is_version(version).then_some(()).ok_or_else(|| {
        Error::invalid(format!(
            "invalid version {version:?}: use [EPOCH:]VERSION[-REVISION], starting with a digit"
        ))
    })
}

/// Returns the name of the `.deb` file or, for [`SOURCE`], the `.dsc` file.
pub(super) fn file_name(name: &str, version: &str, architecture: &str) -> String {
    match architecture {
        SOURCE => format!("{name}_{}.dsc", without_epoch(version)),
        _ => format!("{name}_{version}_{architecture}.deb"),
    }
}

/// Returns the architecture in a result of [`file_name`].
pub(super) fn architecture_of(file: &str) -> Option<&str> {
    match file.strip_suffix(".deb") {
        Some(stem) => Some(stem.rsplit_once('_')?.1),
        None => file.ends_with(".dsc").then_some(SOURCE),
    }
}

fn without_epoch(version: &str) -> &str {
    version.split_once(':').map_or(version, |(_, rest)| rest)
}

fn split(version: &str) -> (&str, &str, &str) {
    let (epoch, rest) = version.split_once(':').unwrap_or(("", version));
    let (upstream, revision) = rest.rsplit_once('-').unwrap_or((rest, ""));
    (epoch, upstream, revision)
}

/// Orders versions as dpkg does, for which `1.0`, `1.00` and `0:1.0-0` are equal.
pub(super) fn compare(a: &str, b: &str) -> Ordering {
    let (a, b) = (split(a), split(b));
    (compare_part(a.0, b.0).then_with(|| compare_part(a.1, b.1)))
        .then_with(|| compare_part(a.2, b.2))
}

fn compare_part(mut a: &str, mut b: &str) -> Ordering {
    while !a.is_empty() || !b.is_empty() {
        let ((text_a, number_a), (text_b, number_b)) = (take_pair(&mut a), take_pair(&mut b));
        let order = weights(text_a).cmp(weights(text_b));
        let order = order.then((number_a.len(), number_a).cmp(&(number_b.len(), number_b)));
        if order.is_ne() {
            return order;
        }
    }
    Ordering::Equal
}

/// Takes the text before the first number, and that number without leading zeros.
fn take_pair<'a>(rest: &mut &'a str) -> (&'a str, &'a str) {
    let (text, tail) = rest.split_at(
        rest.find(|c: char| c.is_ascii_digit())
            .unwrap_or(rest.len()),
    );
    let digits = tail.bytes().take_while(u8::is_ascii_digit).count();
    *rest = &tail[digits..];
    (text, tail[..digits].trim_start_matches('0'))
}

/// Ranks `~` before the end of the text, and letters before other characters.
fn weights(text: &str) -> impl Iterator<Item = i32> {
    let weight = |byte: u8| match byte {
        b'~' => -1,
        _ if byte.is_ascii_alphabetic() => i32::from(byte),
        _ => i32::from(byte) + 256,
    };
    text.bytes().map(weight).chain([0])
}
