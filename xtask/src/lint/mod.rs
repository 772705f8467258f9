//! `./dev lint`: tidy, the formatters, the linters and the type checkers.

mod linters;

use self::linters::LINTERS;
use crate::build::{self, Cost};
use crate::outcome::Outcome;
use crate::phases::Phases;
use crate::{cargo, setup, skips, tidy};

/// Runs every check, also after one has failed. With `--strict`, a missing linter is a failure.
pub(crate) fn run(arguments: &[String]) -> Result<(), String> {
    let is_strict = arguments == ["--strict"];
    if !is_strict && !arguments.is_empty() {
        return Err("usage: ./dev lint [--strict]".to_owned());
    }
    let (mut phases, mut total) = (Phases::default(), Outcome::default());
    phases.time("setup", setup::for_testing)?;
    let mut check = |name, missing: Option<&str>, run: &dyn Fn() -> Result<(), String>| {
        if let Some(prerequisite) = missing {
            return total.skipped.push(format!("{name}: needs {prerequisite}"));
        }
        match phases.time(name, run) {
            Ok(()) => total.passed += 1,
            Err(error) => total.failed.push(format!("{name}: {error}")),
        }
    };
    check("tidy", None, &tidy::run);
    for linter in &LINTERS {
        let missing = (!linter.is_installed()).then_some(linter.needs);
        check(linter.name, missing, &|| linter.run());
    }
    let missing = |name| (!cargo::has_subcommand(name)).then_some("its rustup component");
    check("rustfmt", missing("fmt"), &|| {
        cargo::run(&["fmt", "--all", "--check"])
    });
    check("clippy", missing("clippy"), &clippy);
    if is_strict {
        skips::enforce(&mut total)?;
    }
    phases.finish(&total);
    Ok(())
}

fn clippy() -> Result<(), String> {
    // `--all-targets` would check every library once more, as a benchmark harness.
    // A denied lint would stop the crates that depend on its crate, so that each run revealed only one layer.
    let arguments = "--workspace --lib --bins --tests --examples --keep-going -- --cap-lints warn";
    let mut clippy = build::command("clippy")?;
    Cost::CLIPPY.run(clippy.args(arguments.split(' ')))?;
    // Cargo repeats the stored warnings without compiling.
    let repeat = arguments.replace(" -- ", " --message-format=json -- ");
    let output = build::command("clippy")?.args(repeat.split(' ')).output();
    let output = output.map_err(|error| format!("run clippy: {error}"))?;
    let has_warnings =
        String::from_utf8_lossy(&output.stdout).contains(r#""reason":"compiler-message""#);
    match output.status.success() && !has_warnings {
        true => Ok(()),
        false => Err("clippy reported the warnings above".to_owned()),
    }
}
