//! Runs the conformance suite of the OCI Distribution Specification.

use std::fs;

use anyhow::{Context, ensure};

use super::Setup;
use crate::harness::ADMINISTRATOR;

/// Optional parts of the suite that are off by default and that the registry supports.
const OPTIONAL: [&str; 4] = [
    "OCI_API_BLOBS_DIGEST_HEADER",
    "OCI_API_BLOBS_UPLOAD_CANCEL",
    "OCI_API_MANIFESTS_DIGEST_HEADER",
    "OCI_API_MANIFESTS_TAG_PARAM",
];

pub(super) fn run(setup: &Setup) -> anyhow::Result<String> {
    let output = setup
        .tools
        .command("conformance")?
        .env("OCI_VERSION", "1.1")
        .env("OCI_REGISTRY", &setup.registry.host)
        .env("OCI_TLS", "disabled")
        .env("OCI_REPO1", format!("{ADMINISTRATOR}/conformance/first"))
        .env("OCI_REPO2", format!("{ADMINISTRATOR}/conformance/second"))
        .env("OCI_USERNAME", ADMINISTRATOR)
        .env("OCI_PASSWORD", &setup.registry.token)
        .envs(OPTIONAL.map(|name| (name, "true")))
        .output()?;
    let report = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    fs::write(setup.path("output.txt"), &report)?;
    let summary = summarize(&report)?;
    ensure!(
        output.status.success(),
        "the suite ended with {}",
        output.status
    );
    Ok(summary)
}

/// Reads the totals of the suite's report. Fails if a test failed or none passed.
fn summarize(report: &str) -> anyhow::Result<String> {
    let (details, totals) = report
        .split_once("OCI Conformance Result:")
        .with_context(|| format!("the suite printed no result: {report}"))?;
    let count = |label: &str| {
        let line = totals
            .lines()
            .find(|line| line.trim_start().starts_with(label));
        let number = line.and_then(|line| line.rsplit(':').next()?.trim().parse::<u32>().ok());
        number.with_context(|| format!("the suite's result has no count of {label}"))
    };
    let (passed, failed) = (count("Pass.")?, count("FAIL.")? + count("Error.")?);
    let skipped = count("Skip.")? + count("Disabled.")?;
    let summary = format!("{passed} tests passed, {failed} failed, {skipped} skipped or disabled");
    let failures = details
        .lines()
        .filter(|line| line.ends_with("FAIL") || line.ends_with("Error"));
    ensure!(
        passed > 0 && failed == 0,
        "{summary}\n{}",
        failures.collect::<Vec<_>>().join("\n")
    );
    Ok(summary)
}
