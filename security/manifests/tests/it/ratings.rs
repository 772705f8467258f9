//! The severity of advisories, in the form of each feed.

use scan_core::Severity::{Critical, High, Info, Low, Medium};
use serde_json::{Value, json};

use crate::advisories::{matches, record};

const CRITICAL: &str = "CVSS:3.1/AV:N/AC:L/PR:N/UI:N/S:U/C:H/I:H/A:H";

/// Returns a record about the package `a`. The fields in `entry` go into its `affected` entry.
fn with(id: &str, ecosystem: &str, fields: &Value) -> Value {
    let mut record = record(id, (ecosystem, "a"), "introduced=0");
    for (name, value) in fields.as_object().unwrap() {
        record[name] = value.clone();
    }
    for (name, value) in fields["entry"].as_object().into_iter().flatten() {
        record["affected"][0][name] = value.clone();
    }
    record
}

/// Returns records of other feeds, which rate `CVE-1-1` to `CVE-1-4`.
#[rustfmt::skip]
fn other_feeds() -> Vec<Value> {
    let (cvss, unimportant) = (json!([{"score": CRITICAL}]), json!({"ecosystem_specific": {"urgency": "unimportant"}}));
    vec![
        with("DEBIAN-CVE-1-1", "Debian:9", &json!({"severity": cvss, "entry": unimportant})),
        with("GHSA-b", "Hex", &json!({"aliases": ["CVE-1-2"], "database_specific": {"severity": "LOW"}})),
        with("ALSA-1:8", "AlmaLinux:8", &json!({"summary": "Critical: a", "related": ["CVE-1-2", "CVE-1-3"]})),
        with("ALSA-1:9", "AlmaLinux:8", &json!({"summary": "Important: a", "related": ["CVE-1-3", "CVE-1-4"]})),
        with("DEBIAN-CVE-1-5", "Debian:9", &json!({"entry": unimportant})),
        with("CVE-1-5", "GIT", &json!({"severity": cvss, "withdrawn": "2025-01-01T00:00:00Z"})),
    ]
}

#[test]
fn a_rating_comes_from_the_feed_then_from_the_same_cve_and_is_otherwise_missing() {
    let (cvss, priority) = (
        json!([{"score": CRITICAL}]),
        json!([{"score": CRITICAL}, {"score": "high"}]),
    );
    #[rustfmt::skip]
    let cases = [
        ("ALSA-1:1", "AlmaLinux:9", json!({"summary": "Critical: a"}), "critical"),
        ("ALSA-1:1", "AlmaLinux:9", json!({"summary": "low: a", "related": ["CVE-1-1"]}), "low"),
        ("ALBA-1:1", "AlmaLinux:9", json!({"summary": "perl:5 bug fix"}), "unrated"),
        ("RLSA-1:1", "Rocky Linux:9", json!({"summary": "Important: a", "severity": cvss}), "high"),
        ("RHSA-1:1", "Red Hat:9", json!({"summary": "Red Hat Security Advisory: a", "severity": cvss}), "critical"),
        ("SUSE-SU-1:1", "SUSE:X", json!({"related": ["CVE-1-2", "CVE-1-1"]}), "critical"),
        ("DSA-1-1", "Debian:12", json!({"upstream": ["CVE-1-2", "CVE-1-4"]}), "high"),
        ("DEBIAN-CVE-1-2", "Debian:12", json!({"entry": {"ecosystem_specific": {"urgency": "not yet assigned"}}}), "low"),
        ("UBUNTU-CVE-1-1", "Ubuntu:24.04", json!({"severity": priority}), "high"),
        ("UBUNTU-CVE-1-1", "Ubuntu:24.04", json!({"entry": {"ecosystem_specific": {"ubuntu_priority": "low"}}}), "low"),
        ("USN-1-1", "Ubuntu:24.04", json!({"entry": {"database_specific": {"cves_map": {"cves": [{"severity": priority}]}}}}), "high"),
        ("ALPINE-CVE-1-1", "Alpine:v3.20", json!({}), "critical"),
        ("CGA-a", "Wolfi", json!({"related": ["CVE-1-1"]}), "critical"),
        ("GO-1-1", "Go", json!({"aliases": ["cve-1-1"]}), "critical"),
        ("GO-1-1", "Go", json!({"aliases": ["GHSA-b"]}), "low"),
        ("GO-1-1", "Go", json!({"aliases": ["CVE-1-3"]}), "high"),
        ("GO-1-1", "Go", json!({"aliases": ["CVE-1-5"]}), "unrated"),
        ("GO-1-1", "Go", json!({"summary": "Low: a", "related": ["CVE-1-1"]}), "unrated"),
        ("PYSEC-1-1", "PyPI", json!({"severity": [{"score": "7.5"}]}), "high"),
        ("PYSEC-1-1", "PyPI", json!({"severity": [{"score": "AV:N/AC:L/Au:N/C:P/I:P/A:P"}]}), "high"),
        ("PYSEC-1-1", "PyPI", json!({"severity": [{"score": "NaN"}]}), "unrated"),
        ("RUSTSEC-1-1", "crates.io", json!({"entry": {"database_specific": {"cvss": CRITICAL}}}), "critical"),
        ("GHSA-a", "npm", json!({"aliases": ["CVE-1-1"], "database_specific": {"severity": "MODERATE"}}), "medium"),
    ];
    for (id, ecosystem, fields, expected) in cases {
        let mut records = other_feeds();
        records.push(with(id, ecosystem, &fields));
        for _ in 0..2 {
            let found = matches(&records, (ecosystem, "a"), "1.0.0");
            assert_eq!(found[0].label(), expected, "{id} {fields}");
            records.reverse();
        }
    }
}

#[test]
fn a_partly_rated_erratum_keeps_its_id_and_counts_as_at_least_its_rated_part() {
    for (cve, expected) in [
        ("CVE-1-2", [Medium, Low, Critical]),
        ("CVE-1-4", [High, High, Critical]),
    ] {
        let mut records = other_feeds();
        records.push(with(
            "DSA-1-1",
            "Debian:12",
            &json!({"upstream": [cve, "CVE-1-9"]}),
        ));
        let found = matches(&records, ("Debian:12", "a"), "1").remove(0);
        assert!(found.unrated && found.id == "DSA-1-1" && found.cves == [cve, "CVE-1-9"]);
        assert!(found.is_listed(&found.cves) && !found.is_listed(&found.cves[..1]));
        assert_eq!(
            [None, Some(Info), Some(Critical)].map(|it| found.counts_as(it)),
            expected
        );
    }
}
