//! Shell completions and man pages.

use std::os::unix::fs::PermissionsExt;

use crate::support::Sandbox;

#[test]
fn completions_cover_nested_commands() {
    for shell in ["bash", "zsh", "fish"] {
        let script = Sandbox::new().run(&format!("completions {shell}"));
        assert!(script.contains("storage-node") && script.contains("advertise"));
    }
}

#[test]
fn man_pages_are_written_for_every_command_with_the_callers_umask() {
    let sandbox = Sandbox::new();
    sandbox.run("manpages @/man/man1");
    let ordinary = sandbox.root().join("ordinary");
    std::fs::write(&ordinary, "").unwrap();
    let mode = |path: &std::path::Path| path.metadata().unwrap().permissions().mode();
    for name in ["devflow", "devflow-serve", "devflow-cluster-node-drain"] {
        let page = sandbox.root().join(format!("man/man1/{name}.1"));
        assert!(
            std::fs::read_to_string(&page)
                .unwrap()
                .contains(".SH SYNOPSIS")
        );
        assert_eq!(mode(&page), mode(&ordinary));
    }
}
