//! Follows `docs/tutorial.md` on a new site. `follow.py` does the work, and also runs by itself
//! against a site that was installed in any other way.

use std::process::Command;

use jepsen::harness::{ADMINISTRATOR, PASSWORD};

use crate::support::Sandbox;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cli/tutorial/follow.py");

#[test]
fn the_tutorial_leads_from_signing_in_to_a_published_package() {
    if Command::new("python3").arg("--version").output().is_err() {
        return println!("SKIPPED: python3 is not installed");
    }
    let sandbox = Sandbox::new();
    let serve = "serve --data @/data --http localhost:0 --ssh localhost:0";
    let server = sandbox.start(serve, &[("DEVFLOW_CI__ACTIONS_UPSTREAM", "")], 2);
    let output = Command::new("python3")
        .args(["-B", SCRIPT])
        .env("DEVFLOW_BINARY", env!("CARGO_BIN_EXE_devflow"))
        .env("TUTORIAL_URL", server.listener("http").unwrap())
        .env("TUTORIAL_USER", ADMINISTRATOR)
        .env("TUTORIAL_PASSWORD", PASSWORD)
        .output()
        .unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{error}");
}
