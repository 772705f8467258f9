//! The test binaries that the crates of a directory share.
//!
//! A crate whose tests start a forge keeps them in `tests/it/mod.rs`. The crate `forge-tests` beside it includes that
//! file as a module with the crate's name.

use std::fs;
use std::path::PathBuf;

use crate::files::{self, failed};
use crate::tidy::Member;

const DIRECTORY: &str = "forge-tests";
const ROOT: &str = "tests/it/mod.rs";

/// Returns whether a crate only holds the tests of others.
pub(crate) fn is_host(member: &Member) -> bool {
    member.path.ends_with(DIRECTORY)
}

/// Returns the directory of the crate that compiles a crate's integration tests, if that is another crate.
pub(crate) fn host(member: &Member) -> Option<PathBuf> {
    let is_hosted = member.path.join(ROOT).exists();
    is_hosted.then(|| member.path.with_file_name(DIRECTORY))
}

/// Returns the name of the module that holds a crate's tests.
pub(crate) fn module(member: &Member) -> String {
    member.name.replace('-', "_")
}

/// Returns the modules of the other crates in the same binary.
pub(crate) fn other_modules(member: &Member, members: &[Member]) -> Vec<String> {
    let own = host(member);
    let others = members.iter().filter(|it| it.name != member.name);
    others.filter(|it| host(it) == own).map(module).collect()
}

/// Adds a fault for tests that would never run.
pub(crate) fn check(
    member: &Member,
    members: &[Member],
    faults: &mut Vec<String>,
) -> Result<(), String> {
    let Some(host) = host(member) else {
        return Ok(());
    };
    let (main, module) = (host.join("main.rs"), module(member));
    let directory = member.path.file_name().unwrap_or_default().display();
    let declaration = format!("#[path = \"../{directory}/{ROOT}\"]\nmod {module};");
    let is_declared = fs::read_to_string(&main).is_ok_and(|it| it.contains(&declaration));
    if !is_declared || !members.iter().any(|it| it.path == host) {
        let (name, main) = (&member.name, main.display());
        faults.push(format!(
            "the tests of {name} never run: {main} must be in the workspace, and have {declaration}"
        ));
    }
    // A crate's tests are selected by skipping every name that contains another crate's module.
    let (tests, others) = (member.path.join("tests"), other_modules(member, members));
    for file in files::list(&tests).map_err(failed("list", &tests))? {
        let text = fs::read_to_string(&file).unwrap_or_default();
        for name in text
            .split("mod ")
            .skip(1)
            .filter_map(|it| it.split([';', ' ']).next())
        {
            if others.iter().any(|other| name.ends_with(other)) {
                let file = file.display();
                faults.push(format!(
                    "{file}: rename the module {name}, which ends with the name of another crate"
                ));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::{Member, check};
    use crate::files::Scratch;

    #[test]
    fn tests_that_would_never_run_are_faults() {
        let scratch = Scratch::new("forge-tests");
        let members = ["web", "logs", "forge-tests"].map(|name| Member {
            name: format!("ci-{name}"),
            path: scratch.0.join(name),
        });
        let faults = |members: &[Member]| {
            let mut faults = Vec::new();
            check(&members[0], members, &mut faults).unwrap();
            faults.join("\n")
        };
        scratch.write("logs/tests/it/mod.rs", "");
        scratch.write("web/tests/it/mod.rs", "mod logs;");
        assert!(faults(&members).contains("never run"));
        scratch.write(
            "forge-tests/main.rs",
            "#[path = \"../web/tests/it/mod.rs\"]\nmod ci_web;",
        );
        assert_eq!(faults(&members), "");
        assert!(faults(&members[..2]).contains("never run"));
        scratch.write("web/tests/it/mod.rs", "mod long_ci_logs;");
        assert!(faults(&members).contains("rename the module long_ci_logs"));
    }
}
