//! Bills of materials in CycloneDX 1.6.

use std::collections::{BTreeMap, BTreeSet};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

use crate::{Dependency, Package};

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'.')
    .remove(b'-')
    .remove(b'_')
    .remove(b'~');

impl Package {
    /// Returns the package URL of a lockfile's package.
    pub fn purl(&self) -> String {
        let (kind, name, prefix) = match self.ecosystem.as_str() {
            "crates.io" => ("cargo", self.name.clone(), ""),
            "Go" => ("golang", self.name.clone(), "v"),
            "Maven" => ("maven", self.name.replace(':', "/"), ""),
            "RubyGems" => ("gem", self.name.clone(), ""),
            "Packagist" => ("composer", self.key().1, ""),
            "PyPI" => ("pypi", self.key().1, ""),
            other => (other, self.name.clone(), ""),
        };
        let encode = |text: &str| utf8_percent_encode(text, RESERVED).to_string();
        let name = Vec::from_iter(name.split('/').map(encode)).join("/");
        match self.version.as_str() {
            "" => format!("pkg:{}/{name}", kind.to_ascii_lowercase()),
            version => format!(
                "pkg:{}/{name}@{prefix}{}",
                kind.to_ascii_lowercase(),
                encode(version)
            ),
        }
    }
}

/// Returns the bill of materials of a project, from the paths and graphs of its lockfiles.
pub fn cyclonedx(name: &str, version: &str, lockfiles: &[(String, Vec<Dependency>)]) -> Value {
    const ROOT: &str = "project";
    let mut uses = BTreeMap::<String, Vec<(&String, &Dependency)>>::new();
    let mut edges = BTreeMap::from([(ROOT.to_owned(), BTreeSet::new())]);
    for (path, graph) in lockfiles {
        let purls = Vec::from_iter(graph.iter().map(|it| it.package.purl()));
        for (dependency, purl) in graph.iter().zip(&purls) {
            uses.entry(purl.clone())
                .or_default()
                .push((path, dependency));
            let direct = (dependency.is_direct == Some(true)).then_some((ROOT, purl));
            let required = dependency
                .requires
                .iter()
                .map(|index| (purl.as_str(), &purls[*index]));
            for (from, to) in required.chain(direct) {
                edges.entry(from.to_owned()).or_default().insert(to.clone());
            }
        }
    }
    let components = uses.iter().map(|(purl, uses)| {
        let package = &uses[0].1.package;
        let places = uses
            .iter()
            .map(|(path, it)| json!({"location": path, "line": it.package.line}));
        let mut component = json!({
            "type": "library",
            "bom-ref": purl,
            "purl": purl,
            "name": package.name,
            "scope": if uses.iter().all(|it| it.1.is_dev) { "excluded" } else { "required" },
            "evidence": {"occurrences": Vec::from_iter(places)},
        });
        if !package.version.is_empty() {
            component["version"] = json!(package.version);
        }
        if let Some(license) = uses.iter().find_map(|it| it.1.license.as_ref()) {
            component["licenses"] = json!([{"expression": license}]);
        }
        component
    });
    let edges = edges
        .iter()
        .map(|(from, to)| json!({"ref": from, "dependsOn": to}));
    json!({
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "version": 1,
        "metadata": {
            "tools": {"components": [{"type": "application", "name": "DevFlow Code"}]},
            "component": {"type": "application", "bom-ref": ROOT, "name": name, "version": version},
        },
        "components": Vec::from_iter(components),
        "dependencies": Vec::from_iter(edges),
    })
}
