//! The package and the advisory of a Dependabot alert. A stored finding has them only in the texts that the scanner wrote.

use review_findings::StoredFinding;
use scan_core::Severity;
use serde_json::{Value, json};

/// GitHub's name of each ecosystem, OSV's, and parts of the names of its manifests.
const ECOSYSTEMS: [(&str, &str, &str); 12] = [
    (
        "npm",
        "npm",
        "package.json package-lock npm-shrinkwrap yarn.lock pnpm-lock bun.lock",
    ),
    (
        "pip",
        "PyPI",
        "requirements Pipfile poetry.lock uv.lock pdm.lock pylock pyproject",
    ),
    ("rust", "crates.io", "Cargo."),
    ("maven", "Maven", "pom.xml gradle .versions.toml"),
    ("rubygems", "RubyGems", "Gemfile gems.locked"),
    ("composer", "Packagist", "composer."),
    (
        "nuget",
        "NuGet",
        "packages.lock.json packages.config .csproj .props",
    ),
    ("erlang", "Hex", "mix.lock"),
    ("pub", "Pub", "pubspec."),
    ("swift", "SwiftURL", "Package.resolved"),
    ("go", "Go", "go.mod go.sum"),
    ("actions", "GitHub Actions", ".yml .yaml"),
];

/// Returns GitHub's name of an ecosystem of OSV.
pub fn ecosystem(name: &str) -> &str {
    ECOSYSTEMS
        .iter()
        .find(|it| it.1 == name)
        .map_or(name, |it| it.0)
}

/// Returns GitHub's id among those of an advisory, or else the first.
pub fn ghsa_id<'a>(ids: &[&'a str]) -> Option<&'a str> {
    ids.iter()
        .find(|it| it.starts_with("GHSA-"))
        .or(ids.first())
        .copied()
}

pub(super) fn add_advisory(finding: &StoredFinding, mut alert: Value) -> Value {
    let (subject, summary) = finding.title.split_once(": ").unwrap_or_default();
    let (name, version) = subject.split_once(' ').unwrap_or_default();
    let file = finding.path.rsplit('/').next().unwrap_or_default();
    let ecosystem = ECOSYSTEMS
        .iter()
        .find(|it| it.2.split(' ').any(|part| file.contains(part)));
    let package = json!({ "ecosystem": ecosystem.map_or("other", |it| it.0), "name": name });
    let fixed = finding
        .remediation
        .strip_prefix(&format!("Upgrade {name} to "))
        .and_then(|it| it.split(' ').next());
    let severity = finding.severity.max(Severity::Low);
    let vulnerability = json!({
        "package": package, "severity": severity, "vulnerable_version_range": format!("= {version}"),
        "first_patched_version": fixed.map(|it| json!({ "identifier": it })),
    });
    let ids = Vec::from_iter(
        finding
            .description
            .split([' ', ',', '.'])
            .filter(|it| it.starts_with("CVE-") || it.starts_with("GHSA-")),
    );
    alert["dependency"] =
        json!({ "package": package, "manifest_path": finding.path, "scope": null });
    alert["security_advisory"] = json!({
        "ghsa_id": ghsa_id(&ids).unwrap_or(&finding.rule), "cve_id": ids.iter().find(|it| it.starts_with("CVE-")),
        "summary": summary, "description": finding.description, "severity": severity, "vulnerabilities": [vulnerability],
        "identifiers": Vec::from_iter(ids.iter().map(|it| json!({ "type": it.split('-').next(), "value": it }))),
        "references": Vec::from_iter(finding.url.iter().map(|url| json!({ "url": url }))),
        "withdrawn_at": null,
    });
    alert["security_vulnerability"] = vulnerability;
    alert
}
