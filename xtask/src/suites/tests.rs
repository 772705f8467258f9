use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use super::output::check_skips;
use super::suite::suite;
use super::{Runner, SUITES, Snapshot, ci, find, postgres, run_remaining};
use crate::files::{self, Scratch};
use crate::{CHORES, clients, conformance};

const ROOT: &str = "..";

fn has_command(command: &str) -> bool {
    SUITES
        .iter()
        .any(|it| format!("{} ", it.command).contains(&format!("./dev {command} ")))
}

#[test]
fn names_are_unique_and_watched_paths_exist() {
    assert_eq!(
        BTreeSet::from_iter(SUITES.iter().map(|it| it.name)).len(),
        SUITES.len()
    );
    for path in SUITES.iter().flat_map(|it| it.watched.split(' ')) {
        assert!(Path::new(ROOT).join(path).exists(), "{path}");
    }
    for name in ci::BROWSER {
        find(name).unwrap();
    }
    let script = fs::read_to_string("../.ci/run").unwrap();
    assert!(
        ci::EARLIER
            .iter()
            .all(|name| script.contains(find(name).unwrap().command))
    );
}

/// One run of `release-check` sets them all, and the servers of other suites inherit them.
#[test]
fn no_variable_of_a_suite_looks_like_a_setting() {
    for suite in SUITES {
        for text in suite.prerequisites().chain(suite.expected_skips.to_vec()) {
            assert!(!text.contains("DEVFLOW_"), "{}: {text}", suite.name);
        }
    }
}

#[test]
fn every_end_to_end_test_is_named_by_a_suite() {
    let watched = BTreeSet::from_iter(SUITES.iter().flat_map(|it| it.watched.split(' ')));
    for file in files::list(Path::new("../e2e")).unwrap() {
        let file = file.strip_prefix(ROOT).unwrap().to_str().unwrap();
        assert!(
            !file.ends_with(".test.js") || watched.contains(file),
            "{file}"
        );
    }
    for name in SUITES.iter().filter_map(|it| it.word_after("clients web")) {
        assert!(
            watched.contains(format!("e2e/{name}.test.js").as_str()),
            "{name}"
        );
    }
}

#[test]
fn every_checking_command_is_a_suite() {
    // `lint` includes `tidy`.
    let others = [
        "serve",
        "demo",
        "setup",
        "tidy",
        "bench",
        "figures",
        "suites",
        "release-check",
        "ci",
    ];
    for (name, ..) in CHORES {
        assert!(has_command(name) != others.contains(name), "{name}");
    }
    for usage in conformance::USAGE.split("./dev conformance ").skip(1) {
        let name = usage.split(' ').next().unwrap();
        assert!(has_command(&format!("conformance {name}")), "{name}");
    }
    assert!(has_command("test --all") && has_command("test --postgres"));
}

#[test]
fn every_client_is_a_suite_with_a_function() {
    for suite in SUITES {
        let needs_function = suite.word_after("clients").is_some_and(|it| it != "web");
        assert_eq!(suite.client.is_some(), needs_function, "{}", suite.name);
    }
    let page = fs::read_to_string("../docs/testing.md").unwrap();
    let names = page
        .split("./dev clients ")
        .skip(1)
        .flat_map(|it| it.split([' ', '`']).next());
    for name in names.filter(|it| it.starts_with(char::is_lowercase)) {
        assert!(has_command(&format!("clients {name}")), "{name}");
    }
    assert!(
        clients::run(&["teapot".to_owned()])
            .unwrap_err()
            .contains(" tea,")
    );
    assert!(
        clients::run(&["tea", "pot"].map(str::to_owned))
            .unwrap_err()
            .contains("no arguments")
    );
}

#[test]
fn all_sql_has_crates_that_test_it() {
    let crates = postgres::crates(Path::new(ROOT)).unwrap();
    assert_eq!(
        Vec::from_iter(crates.iter().filter_map(|it| it.testers().err())),
        [""; 0]
    );
    let members = postgres::members(Path::new(ROOT)).unwrap();
    for (name, testers) in postgres::TESTED_BY {
        assert!(
            crates.iter().any(|it| it.name == *name),
            "{name} has no SQL"
        );
        for tester in *testers {
            let (_, path) = members.iter().find(|it| it.0 == *tester).expect(tester);
            assert!(
                Path::new(ROOT).join(path).join("tests").is_dir(),
                "{tester} has no tests"
            );
        }
    }
}

#[test]
fn a_skip_in_any_format_is_no_pass_unless_it_is_expected() {
    for output in [
        "skipped: kv s3: no server\n3 passed, 0 failed, 1 skipped",
        "  ﹣ a (1ms) # no server\nℹ pass 1\nℹ skipped 1",
        "test_a ... SKIPPED: no server",
    ] {
        assert!(check_skips(output, &["*disk"]).is_err());
        assert_eq!(check_skips(output, &["* no server"]), Ok(1));
    }
    assert!(check_skips("3 passed, 0 failed, 1 skipped", &["*"]).is_err());
    assert!(check_skips("ℹ pass 0", &[]).is_err());
}

/// Returns a committed workspace whose `./dev` notes its arguments, and fails while the file `broken` exists.
fn checkout(name: &str) -> (Scratch, Runner) {
    let scratch = Scratch::new(name);
    scratch.write(
        "code/dev",
        "#!/bin/sh\necho \"$*\" >>../calls; test ! -e ../broken",
    );
    scratch.write("code/Cargo.toml", r#"members = ["a"]"#);
    scratch.write("code/a/Cargo.toml", r#"name = "ci-runs""#);
    scratch.write(
        "code/a/src/lib.rs",
        r#"const COLUMNS: &str = "x"; f("SELECT {COLUMNS} FROM t");"#,
    );
    let runner = Runner {
        root: scratch.0.join("code"),
        records: scratch.0.join("records"),
    };
    let script = "chmod +x dev; git init -q; git add .; git -c user.name=a -c user.email=a@example.com commit -qm a";
    let mut commit = Command::new("sh");
    commit
        .args(["-ec", script])
        .env_clear()
        .env("PATH", std::env::var_os("PATH").unwrap());
    assert!(
        commit
            .current_dir(&runner.root)
            .output()
            .unwrap()
            .status
            .success()
    );
    (scratch, runner)
}

fn take_calls(scratch: &Scratch) -> String {
    let calls = fs::read_to_string(scratch.0.join("calls")).unwrap_or_default();
    scratch.write("calls", "");
    calls
}

#[test]
fn a_release_check_resumes_until_the_code_changes() {
    let (scratch, runner) = checkout("resume");
    let suites = [
        &suite("good", 1, "./dev good", "a"),
        &suite("bad", 1, "./dev bad; false", "a"),
        &suite("skips", 1, "echo '﹣ no browser'", "a"),
        &suite("program", 1, "./dev program", "a").needs("sh no-such-program"),
        &suite("input", 1, r#"./dev input "$NO_SUCH_VARIABLE""#, "a"),
    ];
    for (changed, calls) in [
        ("code/b", "good\nbad\n"),
        ("code/README.md", "bad\n"),
        ("code/c", "good\nbad\n"),
    ] {
        scratch.write(changed, "");
        let counts = run_remaining(&runner, &suites).unwrap();
        assert_eq!([counts.passed, counts.failed, counts.skipped], [1, 1, 3]);
        assert_eq!(take_calls(&scratch), calls);
    }
    let (edits, before) = (
        suite("edits", 1, "touch d", "a"),
        Snapshot::read(&runner.root).unwrap(),
    );
    runner.run(&edits).unwrap();
    assert!(!runner.state(&edits, &before).has_passed());
}

#[test]
fn a_suite_is_due_from_a_change_of_its_watched_paths_until_it_passes() {
    let (scratch, runner) = checkout("due");
    let suites = [suite("a", 1, "./dev", "a"), suite("b", 1, "./dev", "dev")];
    let due = |base| ci::due(&runner, &suites, base).unwrap().join(" ");
    assert_eq!([due("HEAD"), due("unknown")], ["", "a b"]);
    scratch.write("code/a/src/lib.rs", "");
    assert_eq!(due("HEAD"), "a");
    runner.run(&suites[0]).unwrap();
    scratch.write("code/Cargo.toml", "");
    assert_eq!(due("HEAD"), "");
    scratch.write("broken", "");
    runner.run(&suites[0]).unwrap();
    assert_eq!(due("HEAD"), "a");
}

#[test]
fn changed_sql_runs_on_postgresql_until_it_passes() {
    const CALL: &str = "test --postgres --strict -p ci-web -p github-actions\n";
    let (scratch, runner) = checkout("sql");
    let run = |base, columns, more| {
        let code = format!(
            r#"f("SELECT  {{COLUMNS}} FROM t", "{more}"); const COLUMNS: &str = "{columns}";"#
        );
        scratch.write("code/a/src/lib.rs", code);
        postgres::run_changed(&runner, base).unwrap();
        take_calls(&scratch)
    };
    assert_eq!(run("HEAD", "x", "a message"), "");
    assert_eq!(run("unknown", "x", ""), CALL);
    assert_eq!(run("HEAD", "x", "x DESC"), CALL);
    let broken = scratch.write("broken", "");
    assert_eq!(run("HEAD", "y", ""), CALL);
    fs::remove_file(broken).unwrap();
    assert_eq!([run("HEAD", "y", ""), run("HEAD", "y", "")], [CALL, ""]);
}

#[test]
fn default_tests_pass_only_with_totals_that_have_no_failure() {
    let scratch = Scratch::new("totals");
    let read = |log| {
        ci::read_tests(&scratch.write("log", log))
            .map(|it| it.0.has_passed())
            .ok()
    };
    assert_eq!(read("5 passed, 0 failed, 1 skipped\n"), Some(true));
    assert_eq!(read("5 passed, 1 failed, 1 skipped\n"), Some(false));
    assert_eq!(read("1.0 s  kv: 5 passed, 0 failed, 1 skipped\n"), None);
}
