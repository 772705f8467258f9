//! Each case in `lockfiles.txt` is a line with a file's name and its expected packages, and then the file.

use scan_core::TextFile;
use scan_dependencies::{Dependency, cyclonedx, is_lockfile, parse_graph};
use serde_json::json;

fn cases() -> impl Iterator<Item = (&'static str, &'static str, &'static str)> {
    include_str!("lockfiles.txt")
        .split("=== ")
        .skip(1)
        .map(|case| {
            let (heading, text) = case.split_once('\n').unwrap();
            let (path, expected) = heading.split_once(": ").unwrap();
            (path, expected, text)
        })
}

pub(crate) fn describe(graph: &[Dependency]) -> String {
    let one = |it: &Dependency| {
        let package = &it.package;
        let parts = [
            Some(format!(
                "{} {} L{}",
                package.name, package.version, package.line
            )),
            (it.is_direct == Some(true)).then(|| "direct".to_owned()),
            it.is_dev.then(|| "dev".to_owned()),
            it.through
                .map(|index| format!("through {}", graph[index].package.name)),
            it.license.clone(),
        ];
        Vec::from_iter(parts.into_iter().flatten()).join(" ")
    };
    Vec::from_iter(graph.iter().map(one)).join("; ")
}

#[test]
fn every_format_is_read_in_every_encoding() {
    for (path, expected, text) in cases() {
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let utf16 = Vec::from_iter(windows.encode_utf16().flat_map(u16::to_le_bytes));
        let latin1 = Vec::from_iter(text.chars().map(|c| c as u8));
        for bytes in [
            text.as_bytes(),
            text.trim_end().as_bytes(),
            windows.as_bytes(),
            &utf16,
            &latin1,
        ] {
            let graph = parse_graph(&TextFile::decode(path, bytes).unwrap());
            assert_eq!(
                graph.map(|it| describe(&it)).as_deref(),
                Ok(expected),
                "{path}"
            );
        }
    }
    assert!(is_lockfile("a/requirements/base.txt") && !is_lockfile("package.json"));
}

#[test]
fn damaged_files_are_skipped_with_a_reason() {
    let nested = |name: &str, count| {
        let children = vec![r#""b": {}"#; count].join(",");
        format!(r#"{{"dependencies": {{"{name}": {{"dependencies": {{{children}}}}}}}}}"#)
    };
    for (path, text, detail) in [
        ("package-lock.json", "{\n\"packages\": ", "line 2"),
        (
            "composer.lock",
            &format!("{}{}", "[".repeat(9999), "]".repeat(9999)),
            "64 levels",
        ),
        ("pom.xml", &"<project>".repeat(9999), "64 levels"),
        (
            "package-lock.json",
            &nested(&"a".repeat(1000), 1),
            "a path of",
        ),
        (
            "package-lock.json",
            &nested("a", 100_000),
            "100000 packages, or",
        ),
        ("pom.xml", "<project><dependencies>", "cut off"),
        ("yarn.lock", "a@1:\n<<<<<<< HEAD\n", "conflict in line 2"),
        ("yarn.lock", "not a lockfile", "no version"),
        ("pnpm-lock.yaml", "a: b", "lockfileVersion"),
        ("Cargo.lock", "\n[[package]\n", "line 2"),
        ("go.mod", "require a", "line 1"),
        ("Gemfile.lock", "GEM\n", "DEPENDENCIES"),
    ] {
        let skipped = parse_graph(&TextFile::new(path, text)).unwrap_err();
        assert!(skipped.detail.contains(detail), "{skipped}");
    }
    // A file that is cut off anywhere gives an error or fewer packages, and no panic.
    for (path, expected, text) in cases() {
        for (end, _) in text.char_indices() {
            let graph = parse_graph(&TextFile::new(path, &text[..end])).unwrap_or_default();
            assert!(
                graph.len() <= expected.split(';').count() + 1,
                "{path} at {end}"
            );
        }
    }
}

#[test]
fn a_bill_of_materials_has_each_package_once_with_its_edges() {
    let read = |(path, _, text): (&str, &str, &str)| {
        (
            path.to_owned(),
            parse_graph(&TextFile::new(path, text)).unwrap(),
        )
    };
    let bom = cyclonedx("alice/app", "1", &Vec::from_iter(cases().map(read)));
    let find = |list: &str, key: &str, purl: &str| {
        let all = Vec::from_iter(
            bom[list]
                .as_array()
                .unwrap()
                .iter()
                .filter(|it| it[key] == purl),
        );
        assert_eq!(all.len(), 1, "{purl}");
        all[0].clone()
    };
    for purl in "npm/%40s/a@1.2.0 pypi/flask-login@0.6 pypi/c cargo/a@2.0.0 golang/y.org/b@v2.1.0%2Bincompatible \
                 maven/g/a@1.2 gem/a@1.0 nuget/A@1.0 composer/v/a@v1.0".split(' ') {
        find("components", "purl", &format!("pkg:{purl}"));
    }
    assert_eq!(
        find("components", "purl", "pkg:npm/a@1.0.0")["licenses"],
        json!([{"expression": "MIT"}])
    );
    assert_eq!(
        find("dependencies", "ref", "pkg:gem/a@1.0")["dependsOn"],
        json!(["pkg:gem/b@2.0.rc1"])
    );
}
