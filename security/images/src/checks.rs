//! Checks of an image's configuration and build history.

use std::sync::LazyLock;

use regex::Regex;
use scan_core::{Severity, TextFile, excerpt};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::limits::CONFIG_ENTRIES;

/// The rule whose problems only a package's writers see.
pub(crate) const SECRET: &str = "image/secret";

/// The most secrets that are listed.
const MAX_SECRETS: usize = 20;

/// The build steps that add from a URL without a checksum, and those that pipe a download into a shell.
static STEPS: LazyLock<[Regex; 2]> = LazyLock::new(|| {
    let add = r"(?:^|#\(nop\) +)ADD +(?:--(?:chown|chmod|link)\S* +)*https?://";
    let pipe =
        r"\b(?:curl|wget)\s[^|;&]*\|\s*(?:sudo\s+(?:-\S+\s+)*)?(?:\S*/)?(?:ba|da|a|z)?sh(?:\s|;|$)";
    [add, pipe].map(|it| Regex::new(it).expect("the pattern is valid"))
});

/// A problem in an image's configuration.
#[derive(Clone, Debug, Serialize, Deserialize, utoipa::ToSchema)]
pub(crate) struct ImageProblem {
    pub(crate) rule: String,
    #[schema(value_type = String)]
    pub(crate) severity: Severity,
    pub(crate) title: String,
    pub(crate) remediation: String,
}

/// Returns the title of the first secret in a text.
fn secret(path: &str, text: &str) -> Option<String> {
    // Many official images keep the public fingerprints of signing keys in this variable.
    let file = TextFile::new(path, &text.replace("GPG_KEY", "GPG_ID"));
    scan_secrets::scan(&file)
        .into_iter()
        .next()
        .map(|it| it.title)
}

/// Returns the title and place of each secret.
fn secrets(variables: &Value, steps: &[&str]) -> Vec<(String, String)> {
    let (variables, mut found) = (variables.as_array().into_iter().flatten(), Vec::new());
    for variable in variables.filter_map(Value::as_str).take(CONFIG_ENTRIES) {
        if let Some(title) = secret(".env", variable) {
            let name = variable.split_once('=').map(|(name, _)| name);
            let name = name.filter(|it| secret(".env", it).is_none());
            let place = format!("environment variable {}", name.unwrap_or_default());
            found.push((title, excerpt(&place, 80)));
        }
    }
    // An ENV or ARG instruction repeats its secret in the steps that follow.
    for (step, number) in steps.iter().zip(1..) {
        let title = secret("Dockerfile", step).filter(|it| found.iter().all(|(old, _)| old != it));
        found.extend(title.map(|it| (it, format!("build step {number}"))));
    }
    found
}

/// Returns the problems, the most severe first. They quote no value or command, which may hold a secret.
pub(crate) fn check(image: &Value) -> Vec<ImageProblem> {
    let (config, mut problems) = (&image["config"], Vec::new());
    let mut report = |rule: &str, severity, title: &str, remedy: &str| {
        problems.push(ImageProblem {
            rule: rule.to_owned(),
            severity,
            title: title.to_owned(),
            remediation: remedy.to_owned(),
        });
    };
    let history = image["history"].as_array().into_iter().flatten();
    let steps = history.map(|it| it["created_by"].as_str().unwrap_or_default());
    let steps = Vec::from_iter(steps.take(CONFIG_ENTRIES));
    for (title, place) in secrets(&config["Env"], &steps).iter().take(MAX_SECRETS) {
        let fix = "Revoke the secret. Pass secrets at run time, or with RUN --mount=type=secret.";
        report(SECRET, Severity::High, &format!("{title} ({place})"), fix);
    }
    let [add, pipe] = (STEPS.each_ref()).map(|rule| steps.iter().position(|it| rule.is_match(it)));
    if let Some(index) = pipe {
        let title = format!("Build step {} pipes a download into a shell", index + 1);
        let fix = "Download the script, verify its checksum, and then run it.";
        report("image/pipe-to-shell", Severity::Medium, &title, fix);
    }
    let exposes = |port| config["ExposedPorts"].get(port).is_some();
    if exposes("22") || exposes("22/tcp") {
        let title = "The image exposes the SSH port";
        let fix = "Remove EXPOSE 22, unless SSH is the image's service.";
        report("image/ssh-port", Severity::Medium, title, fix);
    }
    if let Some(index) = add {
        let title = format!("Build step {} adds a file from a URL", index + 1);
        let fix = "Use ADD --checksum, or download the file and verify it.";
        report("image/add-from-url", Severity::Low, &title, fix);
    }
    let user = config["User"].as_str().unwrap_or_default();
    if matches!(user.split(':').next(), Some("" | "root" | "0")) && image["os"] != "windows" {
        let title = "The image runs as root";
        let fix = "Add a USER instruction with an unprivileged account.";
        report("image/root-user", Severity::Low, title, fix);
    }
    if let None | Some("NONE") = config["Healthcheck"]["Test"][0].as_str() {
        let title = "The image has no health check";
        let fix = "Add a HEALTHCHECK instruction, unless the orchestrator probes the container.";
        report("image/no-health-check", Severity::Info, title, fix);
    }
    problems
}
