//! The arguments of `./dev test`.

use std::collections::BTreeSet;

const USAGE: &str = "usage: ./dev test [--all] [--postgres] [--cached] [--strict] [-p CRATE]… [FILTER…] [-- ARGUMENTS OF THE TEST BINARIES]";

/// The selection of tests.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Options {
    /// Whether the long tests run too.
    pub(super) all: bool,
    /// Whether the forges of tests keep their metadata in PostgreSQL.
    pub(super) postgres: bool,
    /// Whether binaries that have passed with the same inputs are left out.
    pub(super) cached: bool,
    /// Whether a skip that is not on the repository's list is a failure.
    pub(super) strict: bool,
    /// The only crates to build and test; all if empty.
    pub(super) packages: BTreeSet<String>,
    /// Filters and flags for every test binary.
    pub(super) test_arguments: Vec<String>,
}

impl Options {
    pub(super) fn parse(arguments: &[String]) -> Result<Self, String> {
        let mut options = Self::default();
        let mut arguments = arguments.iter().cloned();
        while let Some(argument) = arguments.next() {
            match argument.as_str() {
                "--all" => options.all = true,
                "--postgres" => options.postgres = true,
                "--cached" => options.cached = true,
                "--strict" => options.strict = true,
                "-p" | "--package" => {
                    let missing = || format!("{argument} takes a crate\n{USAGE}");
                    options
                        .packages
                        .insert(arguments.next().ok_or_else(missing)?);
                }
                "--" => options.test_arguments.extend(arguments.by_ref()),
                flag if flag.starts_with('-') => {
                    return Err(format!("unknown option {flag}\n{USAGE}"));
                }
                _ => options.test_arguments.push(argument),
            }
        }
        if options.has_flag("--ignored") || options.has_flag("--include-ignored") {
            return Err(format!("ignored tests run with --all\n{USAGE}"));
        }
        if options.cached && !options.is_cacheable() {
            return Err(format!("--cached takes no filter or --all\n{USAGE}"));
        }
        Ok(options)
    }

    /// Returns whether each binary runs exactly its default tests.
    pub(super) fn is_cacheable(&self) -> bool {
        !self.all && self.test_arguments.is_empty()
    }

    /// Returns the arguments for a shared binary with the tests `names`. Filters do not see their `prefix`.
    pub(super) fn arguments_for(&self, prefix: &str, names: &[&str]) -> Vec<String> {
        let (mut filters, mut skips) = (Vec::new(), Vec::new());
        // Without any name, all tests would run. The prefix is the name of none.
        let mut result = vec!["--exact", prefix];
        let mut arguments = self.test_arguments.iter().map(String::as_str);
        while let Some(argument) = arguments.next() {
            match argument {
                "--exact" => {}
                "--skip" => skips.extend(arguments.next()),
                "--color" | "--format" | "--logfile" | "--test-threads" => {
                    result.push(argument);
                    result.extend(arguments.next());
                }
                _ if argument.starts_with("--skip=") => {
                    skips.extend(argument.strip_prefix("--skip="))
                }
                _ if argument.starts_with('-') => result.push(argument),
                _ => filters.push(argument),
            }
        }
        let is_exact = self.has_flag("--exact");
        let is_selected = |name: &str| {
            let matches = |it: &&str| name == *it || !is_exact && name.contains(it);
            (filters.is_empty() || filters.iter().any(matches)) && !skips.iter().any(matches)
        };
        result.extend(
            names
                .iter()
                .filter(|it| it.strip_prefix(prefix).is_some_and(is_selected)),
        );
        result.into_iter().map(str::to_owned).collect()
    }

    /// Returns whether the test binaries get this flag.
    pub(super) fn has_flag(&self, flag: &str) -> bool {
        self.test_arguments.iter().any(|argument| argument == flag)
    }
}

#[cfg(test)]
mod tests {
    use super::Options;

    fn parse(line: &str) -> Result<Options, String> {
        Options::parse(&line.split(' ').map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn filters_stand_before_or_after_the_separator() {
        let expected = Options {
            all: true,
            postgres: true,
            cached: false,
            strict: true,
            packages: ["kv", "rpc"].map(str::to_owned).into(),
            test_arguments: ["one", "two", "--exact"].map(str::to_owned).to_vec(),
        };
        assert_eq!(
            parse("-p kv one -p rpc -p kv --all --postgres --strict -- two --exact"),
            Ok(expected)
        );
    }

    #[test]
    fn filters_do_not_see_the_prefix_of_a_shared_binary() {
        for (line, expected) in [
            ("a", "m::a m::ab"),
            ("m", ""),
            ("-- --skip m --skip=b", "m::a"),
            ("a -- --exact --test-threads 1", "--test-threads 1 m::a"),
        ] {
            let arguments = parse(line)
                .unwrap()
                .arguments_for("m::", &["m::a", "m::ab", "n::a"]);
            assert_eq!(arguments[..2], ["--exact", "m::"]);
            assert_eq!(arguments[2..].join(" "), expected);
        }
    }

    #[test]
    fn bad_arguments_are_refused_with_the_usage() {
        for line in [
            "-p",
            "--al",
            "-- --ignored",
            "--cached --all",
            "--cached one",
        ] {
            assert!(parse(line).unwrap_err().contains("usage:"), "{line}");
        }
    }
}
