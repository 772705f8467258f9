//! The list of skips that CI accepts.

use std::fs;
use std::path::Path;

use crate::files::failed;
use crate::outcome::Outcome;

pub(crate) const LIST: &str = ".ci/allowed-skips.txt";

/// Turns each skip that is not on the list into a failure.
pub(crate) fn enforce(outcome: &mut Outcome) -> Result<(), String> {
    let list = fs::read_to_string(LIST).map_err(failed("read", Path::new(LIST)))?;
    fail_unlisted(outcome, &list);
    Ok(())
}

/// Returns the lines of the list without its comments.
pub(crate) fn patterns(list: &str) -> Vec<&str> {
    let lines = list.trim_start_matches('\u{feff}').lines().map(str::trim);
    lines.filter(|line| !line.starts_with('#')).collect()
}

fn fail_unlisted(outcome: &mut Outcome, list: &str) {
    let patterns = patterns(list);
    let is_listed = |line: &str| patterns.iter().any(|pattern| matches(pattern, line));
    let is_unlisted = |skip: &mut String| !skip.lines().all(is_listed);
    for skip in outcome.skipped.extract_if(.., is_unlisted) {
        outcome
            .failed
            .push(format!("{skip} (skipped, and not in {LIST})"));
    }
}

/// Returns whether `text` equals `pattern`, in which `*` stands for any text.
pub(crate) fn matches(pattern: &str, text: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else {
        return pattern == text;
    };
    text.strip_prefix(start).is_some_and(|text| {
        let mut tails = (0..=text.len()).filter_map(|at| text.get(at..));
        tails.any(|tail| matches(rest, tail))
    })
}

#[cfg(test)]
mod tests {
    use super::{Outcome, fail_unlisted};

    #[test]
    fn a_skip_fails_unless_both_its_test_and_its_reason_are_listed() {
        let skips = [
            "kv s3::put: no server",
            "kv s3::get: no server started",
            "kv s3::list: no disk\nkv s3::list: no server",
            "kv disk: no server",
            "clippy: needs its rustup component",
        ];
        let mut outcome = Outcome {
            skipped: skips.map(str::to_owned).to_vec(),
            ..Outcome::default()
        };
        fail_unlisted(&mut outcome, "\u{feff}kv s3::*: no server \r\n\r\n# *\r\n");
        assert_eq!(outcome.skipped, skips[..1]);
        assert_eq!(outcome.failed.len(), 4);
    }
}
