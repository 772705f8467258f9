//! The addresses of this server that rendered text shortens or expands.

use std::ops::RangeInclusive;

use git_id::ObjectId;
use percent_encoding::percent_decode_str;

use super::parse::Address;

/// An address below a repository of this server.
#[derive(Clone, Debug)]
pub(super) struct LocalUrl {
    /// The owner and the name, in lower case.
    pub(super) repository: (String, String),
    pub(super) target: Target,
}

#[derive(Clone, Debug)]
pub(super) enum Target {
    /// An issue or a pull request, and a note such as ` (comment)` if a part of it is meant.
    Issue(u64, &'static str),
    Commit(ObjectId),
    Lines(Lines),
}

/// Lines of a file at a commit, counted from 1.
#[derive(Clone, Debug)]
pub(super) struct Lines {
    pub(super) commit: ObjectId,
    pub(super) path: String,
    pub(super) range: RangeInclusive<usize>,
}

impl LocalUrl {
    /// Parses an address below one of the URLs of the front page.
    pub(super) fn parse(url: &str, bases: &[String]) -> Option<Self> {
        let rest = bases
            .iter()
            .find_map(|base| url.strip_prefix(base.as_str())?.strip_prefix('/'))?;
        let (rest, fragment) = rest.split_once('#').unwrap_or((rest, ""));
        let segments: Vec<_> = rest.split('?').next()?.split_terminator('/').collect();
        let [owner, name, rest @ ..] = &segments[..] else {
            return None;
        };
        let target = match rest {
            ["issues" | "pulls" | "pull", number, tab @ ..] => {
                let note = match tab {
                    [] if fragment.is_empty() => "",
                    [] => " (comment)",
                    ["files"] => " (files)",
                    ["commits"] => " (commits)",
                    _ => return None,
                };
                Target::Issue(number.parse::<u32>().ok()?.into(), note)
            }
            ["commit", id] => Target::Commit(id.parse().ok()?),
            ["src", "commit", id, path @ ..] | ["blob" | "src", id, path @ ..] => {
                Target::Lines(Lines {
                    commit: id.parse().ok()?,
                    path: percent_decode_str(&path.join("/"))
                        .decode_utf8_lossy()
                        .into_owned(),
                    range: parse_range(fragment)?,
                })
            }
            _ => return None,
        };
        let repository = (owner.to_ascii_lowercase(), name.to_ascii_lowercase());
        Some(Self { repository, target })
    }

    pub(super) fn issue(&self) -> Option<Address> {
        let Target::Issue(number, _) = self.target else {
            return None;
        };
        let repository = Some(self.repository.clone());
        Some(Address { repository, number })
    }
}

/// Parses `L3`, `L3-L5` or `L3C2-L5C9`.
fn parse_range(fragment: &str) -> Option<RangeInclusive<usize>> {
    let line = |text: &str| {
        text.trim_start_matches('L')
            .split('C')
            .next()?
            .parse::<usize>()
            .ok()
            .filter(|line| *line > 0)
    };
    let text = fragment.strip_prefix('L')?;
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let (first, last) = (line(first)?, line(last)?);
    Some(first.min(last)..=first.max(last))
}
