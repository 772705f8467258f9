//! Version orders, OSV records and licence policies.

use scan_core::Severity::{Critical, High, Info, Low, Medium};
use scan_dependencies::{
    Package, Ratings, Record, Vulnerability, compare_versions, is_license_permitted,
    normalize_license, vulnerabilities,
};
use serde_json::{Value, json};

/// Returns a record for a package, with one range of events such as `introduced=0 fixed=1.0`.
pub(crate) fn record(id: &str, (ecosystem, name): (&str, &str), events: &str) -> Value {
    let events = events.split(' ').filter_map(|it| it.split_once('='));
    let events = Vec::from_iter(events.map(|(kind, version)| json!({kind: version})));
    let package = json!({"ecosystem": ecosystem, "name": name});
    let affected =
        json!([{"package": package, "ranges": [{"type": "ECOSYSTEM", "events": events}]}]);
    json!({"id": id, "modified": "2025-01-01T00:00:00Z", "affected": affected})
}

pub(crate) fn matches(
    records: &[Value],
    (ecosystem, name): (&str, &str),
    version: &str,
) -> Vec<Vulnerability> {
    let [ecosystem, name, version] = [ecosystem, name, version].map(str::to_owned);
    let package = Package {
        ecosystem,
        name,
        version,
        line: 1,
    };
    let affected = records
        .iter()
        .flat_map(|it| Record::parse(it).unwrap().affected);
    let affected = Vec::from_iter(
        affected.filter(|it| (it.ecosystem.clone(), it.name.clone()) == package.key()),
    );
    let mut ratings = Ratings::default();
    for rating in records
        .iter()
        .flat_map(|it| Record::parse(it).unwrap().ratings)
    {
        ratings.add(rating);
    }
    vulnerabilities(&package, affected.iter().map(|it| &it.advisory), &ratings)
}

#[test]
fn versions_are_in_each_ecosystems_order() {
    for (ecosystem, ascending) in [
        (
            "npm",
            "1.0.0-2 1.0.0-10 1.0.0-a 1.0.0=1.0.0+b=1.0 1.2.0 1.10.0",
        ),
        (
            "Go",
            "0.0.0-20190101000000-ab 0.0.0-20200101000000-aa v0.1.0=0.1.0 2.0.0+incompatible",
        ),
        ("PyPI", "1.0.dev1 1.0a1 1.0rc1 1.0=1.0.0 1.0.post1 1!0.1"),
        // Invalid versions stand beside the release of their leading numbers.
        (
            "npm",
            "latest-1 0.9.0 1.0.0-B 1.0.0-alpha.8 1.0.0beta 1.0.0rc1 1=1.0.0=01.0. 1.0.0.4 1.0.1",
        ),
        (
            "PyPI",
            "0.9 1.0a1+b 1.0-SNAPSHOT 1.0 1.0-custom 1.0-other 1.0+b 1.0.post1.dev2 1.0.0.1x 1.1",
        ),
        ("Maven", "1-alpha-1 1-rc1 1=1.0=1.0.RELEASE 1-sp 1.0.1"),
        ("RubyGems", "1.0.a 1.0.rc1 1=1.0 1.0.1"),
        ("NuGet", "1.0-beta=1.0.0-BETA 1.0=1.0.0.0 1.0.0.1"),
        (
            "Packagist",
            "1.0-dev 1.0-a1 1.0-beta.2=1.0.0-b2 1.0-beta10 1.0-RC1 v1.0=1.0.0 1.0-p1 1.0.1",
        ),
        ("Ubuntu:22.04", "1.0~rc1 1.0=0:1.0 1.0-1 1.0-1ubuntu1 1:0.1"),
        (
            "Alpine:v3.20",
            "1.0_rc1-r1 1.0 1.0-r2 1.0-r10 1.0_git1 1.0_p1 1.0a 1.0.1 1.02 1.1 1.10",
        ),
        (
            "Rocky Linux:9",
            "1.0~rc1-1 1.0-1.el9=0:1.0-1.el9 1.0-1.el9_1 1:0.1-1",
        ),
    ] {
        let ranked = ascending.split(' ').enumerate();
        let ranked = Vec::from_iter(
            ranked.flat_map(|(rank, equal)| equal.split('=').map(move |it| (rank, it))),
        );
        for (a, b) in ranked
            .iter()
            .flat_map(|a| ranked.iter().map(move |b| (a, b)))
        {
            assert_eq!(
                compare_versions(ecosystem, a.1, b.1),
                Some(a.0.cmp(&b.0)),
                "{ecosystem} {a:?} {b:?}"
            );
        }
    }
}

#[test]
fn ranges_give_the_affected_and_the_fixed_versions() {
    // `-` is not affected, and `!` has no fix.
    for (events, expected) in [
        ("introduced=0 fixed=2", "0a1:2 1.9:2 2.0:-"),
        (
            "fixed=4 introduced=3 fixed=2 introduced=1",
            "0.9:- 1:2 2:- 3.5:4 4:-",
        ),
        ("introduced=1 fixed=2 introduced=2 fixed=3", "1:3 2:3 3:-"),
        ("last_affected=2 introduced=2", "1:- 2.0:! 2.1:-"),
        ("introduced=1 limit=3", "2:! 3:-"),
        ("introduced=1 limit=*", "9:!"),
    ] {
        let records = [record("X-1", ("PyPI", "A.b"), events)];
        for (version, outcome) in expected.split(' ').filter_map(|it| it.split_once(':')) {
            let all = matches(&records, ("PyPI", "a_B"), version);
            let actual = all
                .first()
                .map_or("-", |it| it.fixed_version.as_deref().unwrap_or("!"));
            assert_eq!(actual, outcome, "{version} in {events}");
        }
    }
    let mut listed = record("X-1", ("PyPI", "a"), "introduced=0");
    listed["affected"][0]["ranges"][0]["type"] = json!("GIT");
    listed["affected"][0]["versions"] = json!(["1.0"]);
    assert_eq!(
        ["1.0.0", "2", ""].map(|it| matches(&[listed.clone()], ("PyPI", "a"), it).len()),
        [1, 0, 0]
    );
    listed["withdrawn"] = json!("2025-01-01T00:00:00Z");
    assert_eq!(matches(&[listed], ("PyPI", "a"), "1.0"), []);
}

#[test]
fn releases_and_module_streams_are_kept_apart() {
    let (rhel, sles) = (
        "Red Hat:enterprise_linux:9::appstream",
        "SUSE:Linux Enterprise Server 15 SP5",
    );
    for (written, fixed, installed, version, count) in [
        ("Ubuntu:22.04:LTS", "2", "Ubuntu:22.04", "1", 1),
        ("Ubuntu:Pro:22.04:LTS", "2", "Ubuntu:22.04", "1", 1),
        ("Ubuntu:Pro:20.04:LTS", "2", "Ubuntu:22.04", "1", 0),
        ("Ubuntu:Pro:FIPS:22.04:LTS", "2", "Ubuntu:22.04", "1", 0),
        ("Debian:11", "2", "Debian:12", "1", 0),
        (
            "SUSE:Linux Enterprise Module for Python 3 15 SP5",
            "2-1",
            sles,
            "1-1",
            1,
        ),
        (
            rhel,
            "1:22.2-1.module+el9",
            "Red Hat:9",
            "1:22.1-1.module+el9",
            1,
        ),
        (
            rhel,
            "1:22.2-1.module+el9",
            "Red Hat:9",
            "1:20.1-1.module+el9",
            0,
        ),
    ] {
        let records = [record(
            "X-1",
            (written, "a"),
            &format!("introduced=0 fixed={fixed}"),
        )];
        assert_eq!(
            matches(&records, (installed, "a"), version).len(),
            count,
            "{written} {version}"
        );
    }
}

#[test]
fn aliases_are_one_vulnerability_with_the_databases_severity() {
    let with = |id: &str, fields: Value| {
        let mut record = record(id, ("npm", "A"), "introduced=0 fixed=2.0.0");
        record
            .as_object_mut()
            .unwrap()
            .extend(fields.as_object().unwrap().clone());
        record
    };
    let v3 = json!({"score": "CVSS:3.1/AV:N/AC:L/PR:N/UI:N/S:U/C:H/I:H/A:H"});
    let v4 = json!({"score": "CVSS:4.0/AV:N/AC:L/AT:N/PR:N/UI:N/VC:H/VI:N/VA:N/SC:N/SI:N/SA:N"});
    let records = [
        with(
            "A-1",
            json!({"aliases": ["B-1"], "details": "# Impact\nText.", "severity": [v4]}),
        ),
        with("C-1", json!({"upstream": ["CVE-1"], "aliases": null})),
        with("B-1", json!({"aliases": ["CVE-1"]})),
        with("D-1", json!({"severity": [v3]})),
        with(
            "E-1",
            json!({"severity": [v3], "database_specific": {"severity": "LOW"}}),
        ),
        with(
            "F-1",
            json!({"severity": [v3, {"type": "Ubuntu", "score": "negligible"}]}),
        ),
        with(
            "G-1",
            json!({"upstream": ["CVE-2", "CVE-3"], "severity": [{"score": "CVSS:3.1/é"}]}),
        ),
        with("MAL-1", json!({})),
    ];
    let all = matches(&records, ("npm", "A"), "1.0.0");
    let expected = [
        ("CVE-1", High),
        ("D-1", Critical),
        ("E-1", Low),
        ("F-1", Info),
        ("G-1", Medium),
        ("MAL-1", Critical),
    ];
    assert_eq!(
        Vec::from_iter(all.iter().map(|it| (it.id.as_str(), it.severity))),
        expected
    );
    assert_eq!(
        (all[0].aliases.join(" ").as_str(), all[0].summary.as_str()),
        ("A-1 B-1 C-1", "Text.")
    );
    for (bad, cause) in [
        (json!([]), "`id`"),
        (with("X-1", json!({"aliases": "CVE-1"})), "`aliases`"),
        (record("X-1", ("npm", "a\0"), "introduced=0"), "name"),
        (record("X-1", ("npm", "a"), "fixed=1"), "`introduced`"),
        (record("X-1", ("npm", "a"), "begun=1"), "`ranges`"),
    ] {
        assert!(Record::parse(&bad).unwrap_err().contains(cause), "{bad}");
    }
}

#[test]
fn a_policy_needs_one_acceptable_choice_of_licences() {
    let classpath = "GPL-2.0-only WITH Classpath-exception-2.0";
    for (license, allowed, denied, expected) in [
        ("MIT/GPL-3.0", "", "GPL-3.0", Some(true)),
        ("MIT AND GPL-3.0+", "", "GPL-3.0-only", Some(false)),
        ("(MIT OR ISC) AND Zlib", "isc,Zlib", "", Some(true)),
        ("Apache-2.0", "MIT", "", Some(false)),
        ("MIT", "MIT", "MIT", Some(false)),
        (classpath, "", "GPL-2.0", Some(false)),
        (classpath, classpath, "GPL-2.0", Some(true)),
        ("SEE LICENSE IN é", "MIT", "", None),
        ("UNLICENSED", "MIT", "", None),
    ] {
        let [allowed, denied] =
            [allowed, denied].map(|it| Vec::from_iter(it.split_terminator(',').map(str::to_owned)));
        let actual =
            normalize_license(license).map(|it| is_license_permitted(&it, &allowed, &denied));
        assert_eq!(actual, expected, "{license}");
    }
}

#[test]
fn a_fix_of_ubuntu_pro_counts_and_kernels_are_left_out() {
    let release = "Ubuntu:22.04:LTS";
    let mut both = record("X-1", (release, "a"), "introduced=0");
    let pro = record(
        "X-1",
        ("Ubuntu:Pro:22.04:LTS", "a"),
        "introduced=0 fixed=1-1+esm1",
    );
    both["affected"] = json!([both["affected"][0], pro["affected"][0]]);
    let records = [both];
    assert_eq!(matches(&records, (release, "a"), "1-1").len(), 1);
    assert_eq!(matches(&records, (release, "a"), "1-1+esm1").len(), 0);
    for (name, count) in [("linux", 0), ("linux-aws-5.15", 0), ("linux-firmware", 1)] {
        let records = [record("X-2", (release, name), "introduced=0")];
        assert_eq!(
            matches(&records, (release, name), "1").len(),
            count,
            "{name}"
        );
    }
}
