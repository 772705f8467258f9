//! Test results: read from a test binary's output, added up and printed.

use std::collections::BTreeMap;
use std::fmt;

/// The start of the line by which a test reports that it could not run.
const SKIP_MARKER: &str = "SKIPPED: ";

/// The results of one or more test binaries.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Outcome {
    pub(crate) passed: usize,
    /// The number of tests that did not run because they had passed with the same inputs.
    pub(crate) cached: usize,
    /// The name of each failed test.
    pub(crate) failed: Vec<String>,
    /// Each test that could not run, as one line `NAME: REASON` per reason.
    pub(crate) skipped: Vec<String>,
    /// The number of long tests that were left out.
    pub(crate) long: usize,
}

impl Outcome {
    /// Reads the output of a binary that ran with `--show-output`. Returns `None` if it ended before its summary.
    pub(crate) fn parse(binary: &str, output: &str) -> Option<Self> {
        let (body, summary) = output.rsplit_once("\ntest result: ")?;
        let count = |word: &str| -> Option<usize> {
            let before = summary.split_once(word)?.0;
            before.rsplit(' ').next()?.parse().ok()
        };
        let (passed, failed) = (count(" passed;")?, count(" failed;")?);
        // The output of failed tests follows that of the others, and their names come last.
        let successes = match failed {
            0 => body,
            _ => body.split_once("\nfailures:\n")?.0,
        };
        let names = body.trim_end().lines().rev().take(failed);
        let names = names.map(|name| format!("{binary} {}", name.trim()));
        let skipped = skipped_tests(binary, successes);
        Some(Self {
            passed: passed.saturating_sub(skipped.len()),
            cached: 0,
            failed: names.collect(),
            skipped,
            long: count(" ignored;")?,
        })
    }

    pub(crate) fn add(&mut self, other: Self) {
        self.passed += other.passed;
        self.cached += other.cached;
        self.failed.extend(other.failed);
        self.skipped.extend(other.skipped);
        self.long += other.long;
    }

    /// Returns `N passed, N failed, N skipped`.
    pub(crate) fn counts(&self) -> String {
        let (failed, skipped) = (self.failed.len(), self.skipped.len());
        format!("{} passed, {failed} failed, {skipped} skipped", self.passed)
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for test in self.skipped.iter().flat_map(|test| test.lines()) {
            writeln!(out, "skipped: {test}")?;
        }
        for test in &self.failed {
            writeln!(out, "FAILED: {test}")?;
        }
        if self.long > 0 {
            writeln!(out, "long tests left to --all: {}", self.long)?;
        }
        if self.cached > 0 {
            writeln!(out, "cached, not run again: {}", self.cached)?;
        }
        writeln!(out, "{}", self.counts())
    }
}

fn skipped_tests(binary: &str, output: &str) -> Vec<String> {
    let mut skipped = BTreeMap::<String, Vec<&str>>::new();
    let mut test = None;
    for (number, line) in output.lines().enumerate() {
        if let Some(header) = line.strip_prefix("---- ") {
            test = header.strip_suffix(" stdout ----").or(test);
        } else if let Some((_, reason)) = line.split_once(SKIP_MARKER) {
            // With --nocapture the output has no headers.
            let name = test.map_or_else(|| format!("(line {})", number + 1), str::to_owned);
            let reasons = skipped.entry(name).or_default();
            if !reasons.contains(&reason) {
                reasons.push(reason);
            }
        }
    }
    let describe = |(name, reasons): (_, Vec<_>)| {
        let lines = reasons
            .iter()
            .map(|reason| format!("{binary} {name}: {reason}"));
        Vec::from_iter(lines).join("\n")
    };
    skipped.into_iter().map(describe).collect()
}

#[cfg(test)]
mod tests {
    use super::Outcome;

    const OUTPUT: &str = "
running 4 tests
test slow ... ignored, long: minutes
test plain ... ok
test s3 ... ok
test broken ... FAILED

successes:

---- s3 stdout ----
SKIPPED: no server
SKIPPED: still no server


successes:
    plain
    s3

failures:

---- broken stdout ----
SKIPPED: one part of it
test result: a line that the test printed

failures:
    broken

test result: FAILED. 2 passed; 1 failed; 1 ignored; 0 measured; 0 filtered out; finished in 0.00s
";

    #[test]
    fn a_skipped_test_is_not_passed_and_a_failed_test_is_not_skipped() {
        let expected = "skipped: kv s3: no server\nskipped: kv s3: still no server\n\
                        FAILED: kv broken\nlong tests left to --all: 1\n\
                        1 passed, 1 failed, 1 skipped\n";
        assert_eq!(Outcome::parse("kv", OUTPUT).unwrap().to_string(), expected);
    }

    #[test]
    fn output_without_a_summary_has_no_outcome() {
        let (cut_off, _) = OUTPUT.split_once("successes:").unwrap();
        assert_eq!(Outcome::parse("kv", cut_off), None);
    }
}
