//! Risks in how a lockfile obtains its packages.

use std::cmp::Reverse;

use scan_core::{Category, Finding, Severity, TextFile};

use super::tree::{self, Node};

/// The most findings of one lockfile. The most severe are kept.
const MAX_FINDINGS: usize = 50;

/// The starts of the lines that say where packages are downloaded.
const SOURCE_KEYS: [&str; 11] = [
    "\"resolved\":",
    "resolved ",
    "resolution:",
    "remote:",
    "source =",
    "url =",
    "--index-url",
    "--extra-index-url",
    "--find-links",
    "-i ",
    "-f ",
];

fn risk(rule: &str, severity: Severity, title: String, anchor: &str) -> Finding {
    Finding {
        anchor: anchor.to_lowercase(),
        ..Finding::new(
            format!("dependency/{rule}"),
            Category::Dependency,
            severity,
            title,
        )
    }
}

/// Returns the remote host that a line reaches without TLS.
fn plain_host(line: &str) -> Option<&str> {
    let rest = line.split_once("http://").or(line.split_once("git://"))?.1;
    let authority = rest.split(['/', '"', '\'', ' ', '#', '?']).next()?;
    let host = authority.rsplit('@').next()?.split(':').next()?;
    let is_name = host
        .chars()
        .all(|it| it.is_ascii_alphanumeric() || ".-".contains(it));
    (is_name && !["", "localhost", "127.0.0.1"].contains(&host)).then_some(host)
}

fn line_risks(line: &str) -> impl Iterator<Item = Finding> {
    let is_source = SOURCE_KEYS.iter().any(|key| line.starts_with(key));
    let insecure = plain_host(line).filter(|_| is_source).map(|host| {
        let title = format!("Packages are downloaded from {host} without TLS");
        risk("insecure-download", Severity::Medium, title, host).remedy("Use an https address.")
    });
    let confusion = line.starts_with("--extra-index-url").then(|| {
        let title = "Anyone who publishes to either index can replace a package".to_owned();
        risk("extra-index", Severity::Medium, title, "")
            .remedy("Use one index, such as a virtual registry that has both.")
    });
    insecure.into_iter().chain(confusion)
}

/// Checks an entry of `packages` in a lockfile of npm 7 or later.
fn npm_risks(node: &Node) -> Vec<Finding> {
    let Some((_, directory)) = node.key.rsplit_once("node_modules/") else {
        return Vec::new();
    };
    let name = Some(node.text("name"))
        .filter(|it| !it.is_empty())
        .unwrap_or(directory);
    let address = percent_encoding::percent_decode_str(node.text("resolved")).decode_utf8_lossy();
    let (is_web, mut risks) = (address.starts_with("http"), Vec::new());
    // Registries serve a tarball at `…/NAME/-/…`. GitLab's own paths have `/-/` too.
    let is_tarball = is_web && address.contains("/-/") && address.ends_with(".tgz");
    if is_tarball && !address.contains(&format!("/{name}/-/")) {
        let title = format!("{name} is downloaded from the address of another package");
        let finding = risk("substituted", Severity::High, title, name);
        risks.push(
            finding.remedy("Find out who changed `resolved`, and generate the lockfile again."),
        );
    }
    if is_web && node.text("integrity").is_empty() {
        let title = format!("The download of {name} has no checksum");
        risks.push(
            risk("no-checksum", Severity::Low, title, name).remedy("Generate the lockfile again."),
        );
    }
    if address.starts_with("git") {
        let title = format!("{name} comes from git, so advisories do not cover it");
        risks.push(
            risk("git-source", Severity::Low, title, name).remedy("Use a published version."),
        );
    }
    if node.text("hasInstallScript") == "true" {
        let title = format!("{name} runs a script when it is installed");
        let finding = risk("install-script", Severity::Info, title, name);
        risks.push(finding.remedy("Review the script, or install with --ignore-scripts."));
    }
    risks
}

/// Returns the risks in how a lockfile obtains packages, each once. No finding contains an address,
/// which may have credentials.
pub fn supply_chain_risks(file: &TextFile) -> Vec<Finding> {
    let mut risks = Vec::new();
    for (line, number) in file.text().lines().zip(1_u32..) {
        risks.extend(line_risks(line.trim_start()).map(|it| (number, it)));
    }
    let name = file.path.rsplit('/').next().unwrap_or_default();
    if ["package-lock.json", "npm-shrinkwrap.json"].contains(&name)
        && let Ok(lock) = tree::json(file)
    {
        for node in lock.below(&["packages"]) {
            risks.extend(npm_risks(node).into_iter().map(|it| (node.line, it)));
        }
    }
    risks.sort_by_key(|(_, it)| Reverse(it.severity));
    let mut seen = std::collections::HashSet::new();
    risks.retain(|(_, it)| seen.insert((it.rule.clone(), it.anchor.clone())));
    let place = |(line, finding)| Finding {
        path: file.path.clone(),
        line,
        end_line: line,
        ..finding
    };
    risks.into_iter().take(MAX_FINDINGS).map(place).collect()
}
