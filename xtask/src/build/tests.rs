use std::time::SystemTime;

use super::*;
use crate::files::{self, Scratch};

/// Writes a checkout whose program prints `text`.
fn write_checkout(scratch: &Scratch, name: &str, text: &str) -> PathBuf {
    let package = "name = \"sample\"\nversion = \"0.1.0\"\n";
    let write = |file, content: String| scratch.write(&format!("{name}/{file}"), content);
    write("Cargo.toml", format!("[workspace]\n[package]\n{package}"));
    write("Cargo.lock", format!("version = 4\n[[package]]\n{package}"));
    write("src/main.rs", format!("fn main() {{ print!({text:?}) }}"));
    scratch.0.join(name)
}

fn open(checkout: &Path) -> Workspace {
    let paths = ["Cargo.lock", "Cargo.toml", "src"].map(PathBuf::from);
    Workspace::open(checkout, &paths.into(), &checkout.with_file_name("target")).unwrap()
}

/// Returns what the program printed, and whether it was compiled.
fn run(cargo: &mut Command) -> (String, bool) {
    let output = cargo.output().unwrap();
    let log = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{log}");
    (
        String::from_utf8(output.stdout).unwrap(),
        log.contains("Compiling"),
    )
}

#[test]
fn a_checkout_is_compiled_if_and_only_if_its_content_differs() {
    let scratch = Scratch::new("fresh");
    let run_in = |checkout: &Path| run(&mut open(checkout).cargo("run"));
    let first = write_checkout(&scratch, "first", "one");
    assert_eq!(run_in(&first), ("one".to_owned(), true));
    let clone = write_checkout(&scratch, "clone", "one");
    assert_eq!(run_in(&clone), ("one".to_owned(), false));

    let older = write_checkout(&scratch, "older", "two");
    let source = File::open(older.join("src/main.rs")).unwrap();
    source.set_modified(SystemTime::UNIX_EPOCH).unwrap();
    assert_eq!(run_in(&older), ("two".to_owned(), true));
    assert_eq!(run_in(&first), ("one".to_owned(), true));

    let mut plain = Command::new("cargo");
    plain.args(["run", "--frozen", "--target-dir=../target"]);
    plain.env_remove("RUSTC_WORKSPACE_WRAPPER");
    plain.current_dir(write_checkout(&scratch, "plain", "three"));
    assert_eq!(run(&mut plain).0, "three");
    assert_eq!(run_in(&first), ("one".to_owned(), false));
}

#[test]
fn incremental_state_starts_with_the_second_compilation_outside_ci() {
    let scratch = Scratch::new("incremental");
    for (text, ci, has_state) in [
        ("one", "", false),
        ("two", "true", false),
        ("three", "", true),
    ] {
        let workspace = open(&write_checkout(&scratch, "checkout", text));
        let mut cargo = workspace.cargo("run");
        assert!(cargo.get_envs().any(|it| it.0 == "CI" && it.1.is_none()));
        cargo.envs([
            ("DEV_IN_CI", ci),
            ("CARGO_INCREMENTAL", "1"),
            ("RUSTC_WRAPPER", RUSTC_WRAPPER),
        ]);
        assert_eq!(run(&mut cargo), (text.to_owned(), true));
        let state = files::list(&workspace.target.join("debug/incremental")).unwrap();
        assert_eq!(state.len() > 1, has_state, "{text}");
    }
}

#[test]
fn the_copy_follows_deletions_and_leaves_out_generated_files() {
    let scratch = Scratch::new("copy");
    scratch.write("first/src/part/mod.rs", "");
    open(&scratch.0.join("first"));
    for name in ["part", ".env", "target/CACHEDIR.TAG", "../data/key"] {
        scratch.write(&format!("second/src/{name}"), "");
    }
    let copy = open(&scratch.0.join("second")).sources();
    assert_eq!(files::list(&copy).unwrap(), [copy.join("src/part")]);
    assert_eq!(fs::read_dir(copy.join("src")).unwrap().count(), 1);
}

#[test]
fn another_checkout_waits_for_every_command_of_the_first() {
    let scratch = Scratch::new("lock");
    let acquire = |checkout| lock::try_acquire(&scratch.0, Path::new(checkout)).unwrap();
    for command in [acquire("/a").unwrap(), acquire("/a").unwrap()] {
        assert_eq!(acquire("/b").unwrap_err(), "/a");
        command.unlock().unwrap();
    }
    let _second = lock::acquire(&scratch.0, Path::new("/b")).unwrap();
    assert_eq!(acquire("/a").unwrap_err(), "/b");
}

#[test]
fn only_outdated_programs_are_deleted() {
    let scratch = Scratch::new("outdated");
    let paths = [
        "1/out/it-1",
        "2/out/it-2",
        "3/out/it-3",
        "4/out/build_script_build-4",
    ]
    .map(|name| scratch.write(&format!("package/{name}"), ""));
    fs::hard_link(&paths[2], scratch.0.join("it")).unwrap();
    remove_other_programs(&[paths[1].as_path()].into()).unwrap();
    assert_eq!(paths.map(|it| it.exists()), [false, true, true, true]);
}
