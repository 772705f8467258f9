//! The syntax of revisions: the part of gitrevisions(7) that needs no reflog, index or search.

use git_id::{ObjectId, RefName};
use git_serve::{RefSnapshot, Reference};

use super::Expected;

/// The fewest digits of an abbreviated object id, as in git.
const MIN_DIGITS: usize = 4;

/// The prefixes and suffixes that complete a ref name, in the order in which git tries them.
const REF_RULES: [(&str, &str); 6] = [
    ("", ""),
    ("refs/", ""),
    ("refs/tags/", ""),
    ("refs/heads/", ""),
    ("refs/remotes/", ""),
    ("refs/remotes/", "/HEAD"),
];

/// A parsed revision, such as `main~2`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Spec {
    pub(super) start: Start,
    pub(super) steps: Vec<Step>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Start {
    Ref(Reference),
    /// A full or abbreviated object id.
    Digits(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// `^n`; `^0` is the commit itself.
    Parent(usize),
    /// `~n`.
    Ancestor(usize),
    /// `^{}`, `^{commit}` and the like.
    Peel(Expected),
}

impl Spec {
    /// Returns `None` if the text is malformed, or starts with neither a ref nor an object id.
    pub(super) fn parse(refs: &RefSnapshot, text: &str) -> Option<Self> {
        let (name, suffixes) = text.split_at(text.find(['~', '^']).unwrap_or(text.len()));
        Some(Self {
            steps: parse_steps(suffixes)?,
            start: parse_start(refs, name)?,
        })
    }
}

fn parse_start(refs: &RefSnapshot, name: &str) -> Option<Start> {
    if name.parse::<ObjectId>().is_ok() {
        return Some(Start::Digits(name.to_owned()));
    }
    if let Some(reference) = find_ref(refs, name) {
        return Some(Start::Ref(reference.clone()));
    }
    // The output of `git describe`, such as `v1.2-3-g1a2b3c4`, ends in an abbreviated id.
    let digits = name.rsplit_once("-g").map_or(name, |(_, digits)| digits);
    let is_id = digits.len() >= MIN_DIGITS && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
    (is_id && !name.contains('/')).then(|| Start::Digits(digits.to_owned()))
}

/// Finds the ref that a full or short name stands for.
pub(super) fn find_ref<'a>(refs: &'a RefSnapshot, name: &str) -> Option<&'a Reference> {
    if matches!(name, "HEAD" | "@") {
        return refs.get(refs.head_target()?);
    }
    REF_RULES.iter().find_map(|(prefix, suffix)| {
        refs.get(&RefName::new(&format!("{prefix}{name}{suffix}")).ok()?)
    })
}

fn parse_steps(mut text: &str) -> Option<Vec<Step>> {
    let mut steps = Vec::new();
    while !text.is_empty() {
        if let Some(rest) = text.strip_prefix("^{") {
            let (kind, rest) = rest.split_once('}')?;
            steps.push(Step::Peel(match kind {
                "" => Expected::Any,
                "commit" => Expected::Commit,
                "tree" => Expected::Tree,
                "blob" => Expected::Blob,
                "tag" => Expected::Tag,
                _ => return None,
            }));
            text = rest;
            continue;
        }
        let number = text.strip_prefix(['~', '^'])?;
        let rest = number.trim_start_matches(|character: char| character.is_ascii_digit());
        let count = match &number[..number.len() - rest.len()] {
            "" => 1,
            digits => digits.parse().ok()?,
        };
        steps.push(match text.starts_with('~') {
            true => Step::Ancestor(count),
            false => Step::Parent(count),
        });
        text = rest;
    }
    Some(steps)
}
