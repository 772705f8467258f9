//! `./dev conformance`: test suites of other projects, run against this one.

use crate::test::binaries;
use crate::{setup, tools};

pub(crate) const USAGE: &str = "usage: ./dev conformance actions PATH [WORKFLOWS]
  PATH       a checkout of github.com/actions/languageservices
  WORKFLOWS  a directory with the workflow files of real repositories, one directory each
usage: ./dev conformance gitea PATH
  PATH       Gitea's swagger file: templates/swagger/v1_json.tmpl in its source
usage: ./dev conformance pipelines PATH [OUT]
  PATH       a directory with checkouts of repositories that use GitLab CI or Bitbucket Pipelines
  OUT        an existing directory that keeps the converted workflows and the reports";

/// Runs the ignored tests of the crate that reads these directories.
pub(crate) fn run(arguments: &[String]) -> Result<(), String> {
    let (suite, directories) = match arguments {
        [suite, rest @ ..] if matches!(rest.len(), 1 | 2) => (suite.as_str(), rest),
        _ => return Err(USAGE.to_owned()),
    };
    let mut environment = Vec::new();
    let (package, test, variables): (_, _, &[&str]) = match suite {
        "actions" => (
            "ci-workflow",
            "it",
            &["ACTIONS_TEST_DATA", "ACTIONS_REAL_WORKFLOWS"],
        ),
        "gitea" if directories.len() == 1 => ("devflow", "cli", &["GITEA_SWAGGER"]),
        "pipelines" => {
            let prefix = tools::directory("actionlint")?;
            tools::conda(&prefix, &["actionlint=1.7.12"])?;
            environment.push(("ACTIONLINT", prefix.join("bin/actionlint")));
            (
                "integrations-convert",
                "it",
                &["PIPELINES", "PIPELINES_OUT"],
            )
        }
        _ => return Err(USAGE.to_owned()),
    };
    for (name, directory) in variables.iter().zip(directories) {
        // Tests run in the directory of their crate, so the path must be absolute.
        let path = std::fs::canonicalize(directory);
        environment.push((name, path.map_err(|error| format!("{directory}: {error}"))?));
    }
    setup::for_building()?;
    let (name, binaries) = (
        format!("{package}/{test}"),
        binaries::build_package(package)?,
    );
    let binary = binaries.iter().find(|binary| binary.name == name);
    let mut tests = binary.ok_or(format!("{name} was not built"))?.command();
    tests.args([
        "--ignored",
        "--nocapture",
        "--test-threads=1",
        "conformance::",
    ]);
    tools::install(tests.envs(environment))
}
