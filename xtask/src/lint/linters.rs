//! Linters and type checkers for the code that is not Rust.

use std::process::Command;

use crate::setup;

/// A check, as shell commands.
pub(super) struct Linter {
    pub(super) name: &'static str,
    /// The required programs, for the message when it is skipped.
    pub(super) needs: &'static str,
    probe: &'static str,
    command: &'static str,
}

pub(super) const LINTERS: [Linter; 4] = [
    Linter {
        name: "shellcheck",
        needs: "shellcheck",
        probe: "shellcheck --version",
        command: "shellcheck dev xtask/rustc-wrapper .ci/run benches/samples benches/layer-formats benches/releases deploy/debian/* ci/engine/src/retry.sh ci/executors/src/docker/*.sh review/proposals/scripts/*.sh jepsen/tests/it/released/*.sh \
                  jepsen/tests/it/released/generator/*.sh",
    },
    Linter {
        name: "eslint and tsc",
        needs: "Node.js and npm",
        probe: "npm --version",
        command: "npm ci --silent && npx eslint --max-warnings 0 && npx tsc && npx tsc -p e2e/github && npx tsc -p review/proposals/scripts",
    },
    Linter {
        name: "go vet",
        needs: "Go 1.27",
        probe: "cd e2e/sdk && go list -m all",
        command: "cd e2e/sdk && ! gofmt -l . | grep . && go vet",
    },
    Linter {
        name: "ruff",
        needs: "Python 3 with venv",
        probe: "python3 -c 'import ensurepip'",
        command: r#"venv="${CARGO_TARGET_DIR:-target}/ruff" && python3 -m venv "$venv" &&
            "$venv/bin/pip" install --quiet ruff==0.17.9 && "$venv/bin/ruff" check --no-cache --quiet"#,
    },
];

impl Linter {
    pub(super) fn is_installed(&self) -> bool {
        let output = Command::new("sh").args(["-c", self.probe]).output();
        output.is_ok_and(|output| output.status.success())
    }

    pub(super) fn run(&self) -> Result<(), String> {
        setup::shell(self.command)
    }
}
