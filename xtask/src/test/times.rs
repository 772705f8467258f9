//! The time that each test took.

use std::fs;
use std::io;
use std::path::Path;
use std::process::Command;

/// The number of tests that a run names as its slowest.
const SLOWEST: usize = 10;

/// Makes a test binary print each test's time.
pub(super) fn request(binary: &mut Command) {
    // The harness offers the flag if the variable is set. The value names no crate, so a compiler ignores it.
    binary.env("RUSTC_BOOTSTRAP", "test-times");
    binary.args(["-Zunstable-options", "--report-time"]);
}

/// Returns the seconds and the name of each test in a binary's output.
pub(super) fn parse(binary: &str, output: &str) -> Vec<(f64, String)> {
    let parse_line = |line: &str| {
        let (name, result) = line.strip_prefix("test ")?.split_once(" ... ")?;
        let seconds = result.rsplit_once(" <")?.1.strip_suffix("s>")?;
        Some((seconds.parse().ok()?, format!("{binary} {name}")))
    };
    output.lines().filter_map(parse_line).collect()
}

/// Writes all times to a file, slowest first, and prints its first lines.
pub(super) fn report(mut times: Vec<(f64, String)>, file: &Path) -> io::Result<()> {
    times.sort_by(|a, b| b.0.total_cmp(&a.0));
    let lines = times
        .iter()
        .map(|(seconds, name)| format!("{seconds:7.1} s  {name}\n"));
    let lines: Vec<String> = lines.collect();
    fs::write(file, lines.concat())?;
    if lines.len() > SLOWEST {
        print!(
            "\nslowest tests, from {}:\n{}",
            file.display(),
            lines[..SLOWEST].concat()
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passed_and_failed_tests_have_a_time() {
        let output =
            "test a::b ... ok <1.500s>\ntest c ... ignored, long\ntest d ... FAILED <0.250s>\n";
        let expected = [(1.5, "kv a::b".to_owned()), (0.25, "kv d".to_owned())];
        assert_eq!(parse("kv", output), expected);
    }

    #[test]
    fn the_installed_harness_reports_times() {
        let mut binary = Command::new(std::env::current_exe().unwrap());
        request(binary.arg("passed_and_failed_tests_have_a_time"));
        let output = String::from_utf8(binary.output().unwrap().stdout).unwrap();
        assert_eq!(parse("xtask", &output).len(), 1, "{output}");
    }
}
