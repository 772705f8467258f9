//! Manifests that refer to other files.
//!
//! In `manifests.txt`, `=== TITLE` starts a repository and `--- PATH` a file. A line with `>` has the packages
//! that the file must give, and one with `!` what is not checked. The registry serves the files below `~/`.

use std::collections::{BTreeMap, BTreeSet};

use scan_core::TextFile;
use scan_dependencies::{
    Files, Manifest, PublishedPom, PublishedPoms, Resolver, classify_manifest, parse_sbom,
};

use crate::lockfiles::describe;

/// Expands `«ARTIFACT VERSION»` to coordinates in the group `g`, and the short tags of POMs.
fn expand(text: &str) -> String {
    let mut text = text
        .replace("<M>", "<dependencyManagement><D>")
        .replace("</M>", "</D></dependencyManagement>");
    for (short, long) in [("D", "dependencies"), ("d", "dependency")] {
        text = text
            .replace(&format!("<{short}>"), &format!("<{long}>"))
            .replace(&format!("</{short}>"), &format!("</{long}>"));
    }
    while let Some((before, rest)) = text.split_once('«') {
        let (id, after) = rest.split_once('»').unwrap();
        let (artifact, version) = id.split_once(' ').map_or((id, String::new()), |it| {
            (it.0, format!("<version>{}</version>", it.1))
        });
        text = format!(
            "{before}<groupId>g</groupId><artifactId>{artifact}</artifactId>{version}{after}"
        );
    }
    text
}

fn resolve(texts: &BTreeMap<&str, String>, path: &str) -> Manifest {
    let load = |path: &str| TextFile::decode(path, texts[path].as_bytes());
    if path.starts_with("sbom") {
        return parse_sbom(&load(path).unwrap()).unwrap_or_default();
    }
    let Some((kind, _)) = classify_manifest(path) else {
        return Manifest::default();
    };
    let (paths, mut poms) = (
        BTreeSet::from_iter(texts.keys().map(ToString::to_string)),
        PublishedPoms::default(),
    );
    poms.set_fetching(true);
    loop {
        let files = Files::new(&paths, &load);
        let manifest = Resolver::new(&files, &mut poms).read(path, kind);
        let wanted = poms.take_wanted();
        if wanted.is_empty() {
            return manifest;
        }
        for id in wanted {
            let name = id
                .pom_path()
                .rsplit('/')
                .next()
                .unwrap()
                .replace(".pom", "");
            // A version that ends in `.0` exists and has no dependencies.
            let empty = name.ends_with(".0").then_some("<project/>");
            if let Some(text) = texts
                .get(format!("~/{name}").as_str())
                .map(String::as_str)
                .or(empty)
            {
                poms.insert(id, PublishedPom::parse(text.as_bytes()));
            }
        }
    }
}

/// Returns the texts and the expected results of each repository, by path.
fn cases() -> impl Iterator<Item = [BTreeMap<&'static str, String>; 2]> {
    include_str!("manifests.txt")
        .split("=== ")
        .skip(1)
        .map(|case| {
            let (mut texts, mut results) = (BTreeMap::new(), BTreeMap::new());
            for (path, text) in case
                .split("--- ")
                .skip(1)
                .map(|it| it.split_once('\n').unwrap())
            {
                let (expected, content): (Vec<_>, Vec<_>) =
                    text.lines().partition(|it| it.starts_with(['>', '!']));
                texts.insert(path, expand(&content.join("\n")));
                results.insert(path, expected.join("\n"));
            }
            [texts, results]
        })
}

#[test]
fn every_declaration_is_resolved_or_named_as_not_checked() {
    let mut failures = BTreeSet::new();
    for [texts, results] in cases() {
        let windows = texts
            .iter()
            .map(|(path, text)| (*path, format!("\u{feff}{}\r\n", text.replace('\n', "\r\n"))));
        let returns = texts
            .iter()
            .map(|(path, text)| (*path, text.replace('\n', "\r")));
        for texts in [
            &BTreeMap::from_iter(windows),
            &BTreeMap::from_iter(returns),
            &texts,
        ] {
            for (path, expected) in &results {
                let manifest = resolve(texts, path);
                let packages = (!manifest.dependencies.is_empty())
                    .then(|| format!("> {}", describe(&manifest.dependencies)));
                let gaps = manifest
                    .unchecked
                    .iter()
                    .map(|it| format!("! {}", it.detail));
                let found = Vec::from_iter(packages.into_iter().chain(gaps)).join("\n");
                if found != *expected {
                    failures.insert(format!("{path} gave\n{found}\ninstead of\n{expected}\n"));
                }
            }
        }
    }
    assert!(failures.is_empty(), "{}", String::from_iter(failures));
}

#[test]
fn damaged_manifests_are_named_with_the_cause() {
    for (path, text, cause) in [
        ("build.gradle", "dependencies { api \"é${", "not closed"),
        ("build.gradle.kts", &"(".repeat(9999), "64 levels"),
        ("build.gradle", "\n<<<<<<< HEAD\n", "conflict in line 2"),
        (
            "build.gradle",
            &format!("dependencies {{ api {} a }}", "a,".repeat(10_000)),
            "10000 dependencies",
        ),
        ("pyproject.toml", "\n[project", "line 2"),
        ("App.csproj", "<Project><ItemGroup>", "cut off"),
        ("bun.lock", "{\"a\": \"\\", "line 1"),
    ] {
        let manifest = resolve(&BTreeMap::from([(path, text.to_owned())]), path);
        assert!(manifest.unchecked[0].detail.contains(cause), "{manifest:?}");
    }
}

#[test]
fn the_work_on_a_maven_graph_is_limited() {
    let list = String::from_iter((0..32).map(|it| format!("<d>«m{it} 1»</d>")));
    let profiles = String::from_iter(
        (0..32).map(|it| format!("<profile><id>{it}</id><D><d>«m0 1»</d></D></profile>")),
    );
    let root = format!("<project><D>{list}</D><profiles>{profiles}</profiles></project>");
    let parent = expand("<project><D><d>«a 1»<scope>?</scope></d></D></project>")
        .replace('?', &"a".repeat(300_000));
    let names = Vec::from_iter((0..32).map(|it| format!("~/m{it}-1")));
    let mut texts = BTreeMap::from([("pom.xml", expand(&root)), ("~/p-1", parent)]);
    texts.extend(names.iter().map(|it| {
        (
            it.as_str(),
            expand("<project><parent>«p 1»</parent></project>"),
        )
    }));
    let unchecked = resolve(&texts, "pom.xml").unchecked;
    assert!(
        unchecked[0].detail.contains("graph of this size"),
        "{unchecked:?}"
    );
}
