//! `./dev advisories`: checks the dependencies against the RustSec database.

use crate::cargo;

/// Advisories that do not apply, with the reason.
const IGNORED: &[(&str, &str)] = &[(
    "RUSTSEC-2023-0071",
    "a timing leak in RSA private-key operations, without a fix; docs/security.md says which keys are exposed",
)];

/// Checks Cargo.lock against the fetched database, or against a copy in the given directory.
pub(crate) fn check(arguments: &[String]) -> Result<(), String> {
    if !cargo::has_subcommand("audit") {
        cargo::run(&["install", "--locked", "cargo-audit"])?;
    }
    let mut audit = vec!["audit", "--file", "Cargo.lock", "--deny", "unsound"];
    for (advisory, _reason) in IGNORED {
        audit.extend(["--ignore", advisory]);
    }
    match arguments {
        [] => {}
        [database] => audit.extend(["--no-fetch", "--stale", "--db", database]),
        _ => return Err("give nothing, or one directory with the database".to_owned()),
    }
    cargo::run(&audit)
}
