//! Checks that a library or program has a test harness if and only if it has unit tests.

use std::fs;
use std::path::{Path, PathBuf};

use crate::files::{self, failed};
use crate::tidy::Member;

/// A library or program of a crate.
pub(crate) struct Target {
    /// The flag that selects it for cargo.
    pub(crate) flag: String,
    pub(crate) has_harness: bool,
    /// Its file, or `src` for the library and for the program of a crate without one.
    sources: PathBuf,
}

/// Returns the library and the programs of a crate.
pub(crate) fn targets(member: &Member) -> Vec<Target> {
    let manifest = fs::read_to_string(member.path.join("Cargo.toml")).unwrap_or_default();
    let section = |header: &str| manifest.split("\n[").find(|it| it.starts_with(header));
    let target = |flag, header: &str, sources| Target {
        flag,
        has_harness: !section(header).is_some_and(|it| it.contains("\ntest = false")),
        sources,
    };
    let program = |name: &str, sources| {
        target(
            format!("--bin={name}"),
            &format!("[bin]]\nname = {name:?}"),
            sources,
        )
    };
    let (src, mut targets) = (member.path.join("src"), Vec::new());
    if src.join("lib.rs").exists() {
        targets.push(target("--lib".to_owned(), "lib]", src.clone()));
    }
    let main = src.join("main.rs");
    if main.exists() {
        let sources = if targets.is_empty() {
            src.clone()
        } else {
            main
        };
        targets.push(program(&member.name, sources));
    }
    for entry in fs::read_dir(src.join("bin"))
        .into_iter()
        .flatten()
        .flatten()
    {
        let name = entry.file_name();
        targets.push(program(
            name.to_string_lossy().trim_end_matches(".rs"),
            entry.path(),
        ));
    }
    targets
}

/// Adds a fault for each harness without tests, and for tests without a harness.
pub(crate) fn check(member: &Member, faults: &mut Vec<String>) -> Result<(), String> {
    for target in targets(member) {
        let files = files::list(&target.sources).map_err(failed("list", &target.sources))?;
        let advice = match (files.iter().any(|file| has_tests(file)), target.has_harness) {
            (true, false) => "has unit tests: remove `test = false` from",
            (false, true) => "has no unit tests: set `test = false` in",
            _ => continue,
        };
        let (name, flag, path) = (&member.name, target.flag, member.path.display());
        faults.push(format!("{name} {flag} {advice} {path}/Cargo.toml"));
    }
    Ok(())
}

fn has_tests(file: &Path) -> bool {
    let text = fs::read_to_string(file).unwrap_or_default();
    // An indented attribute without `cfg(test)` is in a macro that other crates expand.
    ["#[cfg(test)]", "\n#[test]", "\n#[tokio::test"]
        .iter()
        .any(|it| text.contains(it))
}

#[cfg(test)]
mod tests {
    use super::{Member, check};
    use crate::files::Scratch;

    #[test]
    fn empty_harnesses_and_tests_that_never_run_are_faults() {
        let scratch = Scratch::new("harnesses");
        scratch.write("src/lib.rs", "#[cfg(test)]\nmod tests;");
        scratch.write("src/main.rs", "fn main() {}");
        let faults = |manifest: &str| {
            scratch.write("Cargo.toml", format!("[package]\n{manifest}\ntest = false"));
            let (name, path, mut faults) = ("a".to_owned(), scratch.0.clone(), Vec::new());
            check(&Member { name, path }, &mut faults).unwrap();
            faults.join("\n")
        };
        assert_eq!(faults("[[bin]]\nname = \"a\""), "");
        let wrong = faults("[lib]");
        assert!(wrong.contains("a --lib has unit tests"), "{wrong}");
        assert!(wrong.contains("a --bin=a has no unit tests"), "{wrong}");
    }
}
