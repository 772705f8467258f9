//! The fuzz targets. Each returns whether its parser accepted the input, and must never panic.

use std::collections::BTreeSet;

use scan_core::TextFile;
use scan_dependencies::{
    Files, PublishedPoms, Resolver, classify_manifest, compare_versions, parse_sbom,
    supply_chain_risks,
};

type Target = fn(&[u8]) -> bool;

pub(crate) const ALL: [(&str, Target); 3] = [
    ("manifests", manifests),
    ("sboms", sboms),
    ("versions", versions),
];

/// One ecosystem for each order of versions.
const ECOSYSTEMS: &str = "npm,PyPI,Maven,RubyGems,NuGet,Packagist,Debian,Alpine,Red Hat";

/// Reads a manifest or a lock file. The input's first line is its path.
fn manifests(input: &[u8]) -> bool {
    let text = String::from_utf8_lossy(input);
    let (path, text) = text.split_once('\n').unwrap_or_default();
    drop(supply_chain_risks(&TextFile::new(path, text)));
    let Some((kind, _)) = classify_manifest(path) else {
        return false;
    };
    let paths = BTreeSet::from([path.to_owned()]);
    let load = |path: &str| Ok(TextFile::new(path, text));
    let (files, mut poms) = (Files::new(&paths, &load), PublishedPoms::default());
    let manifest = Resolver::new(&files, &mut poms).read(path, kind);
    !manifest.dependencies.is_empty()
}

fn sboms(input: &[u8]) -> bool {
    parse_sbom(&TextFile::new("sbom", &String::from_utf8_lossy(input))).is_ok()
}

/// Compares the input's first three words. Each order must be total, or sorting may panic.
fn versions(input: &[u8]) -> bool {
    let text = String::from_utf8_lossy(input);
    let [a, b, c, ..] = Vec::from_iter(text.split(' '))[..] else {
        return false;
    };
    for ecosystem in ECOSYSTEMS.split(',') {
        let order = |a: &str, b: &str| compare_versions(ecosystem, a, b).expect("it has an order");
        for [x, y, z] in [[a, b, c], [b, c, a], [c, a, b]] {
            let (first, second) = (order(x, y), order(y, z));
            assert_eq!(first, order(y, x).reverse(), "{ecosystem}: {x:?} {y:?}");
            if first == second || first.is_eq() {
                assert_eq!(order(x, z), second, "{ecosystem}: {x:?} {y:?} {z:?}");
            }
        }
    }
    true
}
