//! Reads results from the output of `./dev test`, `jepsen`, Node.js and the Python tests.

use crate::skips;

/// The numbers of checks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Counts {
    pub(super) passed: usize,
    pub(super) failed: usize,
    pub(super) skipped: usize,
}

impl Counts {
    /// Adds up the summaries in an output. Returns `None` if it has none.
    pub(super) fn read(output: &str) -> Option<Self> {
        let summaries = output.lines().filter_map(|line| {
            let [passed, failed, skipped] = match Vec::from_iter(line.split(' '))[..] {
                [passed, "passed,", failed, "failed,", skipped, "skipped"] => {
                    [passed, failed, skipped]
                }
                ["ℹ", "pass", count] => [count, "0", "0"],
                ["ℹ", "fail" | "cancelled", count] => ["0", count, "0"],
                ["ℹ", "skipped", count] => ["0", "0", count],
                _ => return None,
            }
            .map(|count| count.parse().ok());
            Some(Self {
                passed: passed?,
                failed: failed?,
                skipped: skipped?,
            })
        });
        summaries.reduce(Self::plus)
    }

    pub(super) fn plus(self, other: Self) -> Self {
        Self {
            passed: self.passed + other.passed,
            failed: self.failed + other.failed,
            skipped: self.skipped + other.skipped,
        }
    }

    /// Prints the counts as the last line, and ends the process.
    pub(super) fn exit(self, is_success: bool) -> ! {
        println!(
            "{} passed, {} failed, {} skipped",
            self.passed, self.failed, self.skipped
        );
        std::process::exit(i32::from(!is_success))
    }
}

/// Returns the number of expected skips in the output of a successful command, or why it is no pass.
pub(super) fn check_skips(output: &str, expected: &[&str]) -> Result<usize, String> {
    let skipped = Vec::from_iter(output.lines().map(str::trim).filter_map(|line| {
        let listed = line.strip_prefix("skipped: ").or(line.strip_prefix("﹣ "));
        listed.or(line.contains("SKIPPED: ").then_some(line))
    }));
    let mut unexpected = skipped
        .iter()
        .filter(|skip| !expected.iter().any(|it| skips::matches(it, skip)));
    if let Some(first) = unexpected.next() {
        return Err(format!("{} skipped, first {first}", 1 + unexpected.count()));
    }
    match Counts::read(output) {
        Some(counts) if counts.skipped > skipped.len() => {
            Err(format!("{} skipped", counts.skipped))
        }
        Some(Counts { passed: 0, .. }) => Err("no check ran".to_owned()),
        _ => Ok(skipped.len()),
    }
}
