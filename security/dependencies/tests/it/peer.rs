//! A comparison with osv-scanner. docs/test-coverage.md has the command.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use scan_core::TextFile;
use scan_dependencies::{Package, parse_lockfile};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::review_dependencies::{archive, record, start};

const ARGUMENTS: &str = "scan source --offline --offline-vulnerabilities --no-resolve --no-call-analysis=all \
                         --no-ignore --all-packages --all-vulns --format=json --recursive";

/// OSV records by ecosystem.
type Records = BTreeMap<String, Vec<Value>>;
/// Packages, each with its lockfile and the ids of its vulnerabilities.
type Scan = Vec<(PathBuf, Package, Vec<String>)>;

fn list(directory: PathBuf) -> impl Iterator<Item = PathBuf> {
    let entries = fs::read_dir(directory).unwrap();
    entries.map(|it| it.unwrap().path())
}

fn osv_scanner(directory: &Path, database: &Path, records: &Records) -> Scan {
    for (ecosystem, records) in records {
        let place = database.join("osv-scanner").join(ecosystem);
        fs::create_dir_all(&place).unwrap();
        fs::write(place.join("all.zip"), archive(records)).unwrap();
    }
    let mut command = std::process::Command::new("osv-scanner");
    command.env("OSV_SCANNER_LOCAL_DB_CACHE_DIRECTORY", database);
    let output = command.args(ARGUMENTS.split(' ')).arg(directory).output();
    let report: Value = serde_json::from_slice(&output.unwrap().stdout).unwrap();
    let all = |list: &Value| list.as_array().cloned().unwrap_or_default();
    let id = |group: Value| {
        let texts = |key| Vec::<String>::deserialize(&group[key]).unwrap().into_iter();
        let cve = texts("aliases").filter(|id| id.starts_with("CVE-")).min();
        let own = texts("ids").min_by_key(|id| (id.starts_with("GHSA-"), id.clone()));
        cve.or(own).unwrap()
    };
    let mut scan = Scan::new();
    for result in all(&report["results"]) {
        for it in all(&result["packages"]) {
            let path = result["source"]["path"].as_str().unwrap().into();
            let package = serde_json::from_value(it["package"].clone()).unwrap();
            let ids = all(&it["groups"]).into_iter().map(id).collect();
            scan.push((path, package, ids));
        }
    }
    scan
}

/// Makes each version start a range and end one, and gives it a range that ends at a neighbour's version.
fn generate<'a>(packages: impl Iterator<Item = &'a Package>, records: &mut Records) {
    let pinned = packages.filter(|it| !it.version.is_empty());
    let all = BTreeSet::from_iter(pinned.map(|it| (it.key().0, &*it.name, &*it.version)));
    for ((ecosystem, name, own), next) in all.iter().zip(all.iter().cycle().skip(1)) {
        let other = if next.0 == *ecosystem { next.2 } else { own };
        let list = records.entry(ecosystem.clone()).or_default();
        for range in [[own, "99999999.0.0"], ["0", own], ["0", other]] {
            let id = format!("GEN-{ecosystem}-{}", list.len());
            list.push(record(&id, (ecosystem, name), range));
        }
    }
}

/// Returns whether a package is an entry of a pnpm 6 file with peers or a pre-release. osv-scanner 2.2 does not
/// list those.
fn is_unread_by_peer((path, name, version): &(PathBuf, String, String)) -> bool {
    let text = fs::read_to_string(path).unwrap_or_default();
    let entry = format!("\n  /{name}@{version}");
    text.starts_with("lockfileVersion: '6.")
        && (text.contains(&format!("{entry}(")) || version.contains('-') && text.contains(&entry))
}

#[tokio::test]
#[ignore = "long: needs osv-scanner, real lockfiles and advisories"]
async fn findings_equal_those_of_osv_scanner() {
    let Some(corpus) = std::env::var_os("OSV_CORPUS").map(PathBuf::from) else {
        return println!("SKIPPED: OSV_CORPUS is not set");
    };
    let (harness, advisories) = start(json!({})).await;
    let (lockfiles, database) = (corpus.join("lockfiles"), harness.forge.path("osv"));
    let (mut records, mut ours) = (Records::new(), Scan::new());
    for path in list(corpus.join("advisories")) {
        let ecosystem = path.file_stem().unwrap().display().to_string();
        let bytes = fs::read(path).unwrap();
        records.insert(ecosystem, serde_json::from_slice(&bytes).unwrap());
    }
    for path in list(lockfiles.clone()).flat_map(list) {
        let file = TextFile::decode(path.to_str().unwrap(), &fs::read(&path).unwrap());
        let packages = parse_lockfile(&file.unwrap()).unwrap().into_iter();
        ours.extend(packages.map(|it| (path.clone(), it, Vec::new())));
    }
    let seen = osv_scanner(&lockfiles, &database, &records);
    generate(seen.iter().chain(&ours).map(|it| &it.1), &mut records);
    let all = records.values().flatten().cloned().collect();
    advisories.import(all).await.unwrap();
    let packages = Vec::from_iter(ours.iter().map(|it| it.1.clone()));
    let matches = advisories.matches(&packages).await.unwrap();
    for (it, all) in ours.iter_mut().zip(matches) {
        it.2.extend(all.into_iter().map(|it| it.id));
    }
    let [mut ours, theirs] = [ours, osv_scanner(&lockfiles, &database, &records)].map(|scan| {
        let key = |path, it: Package| (path, it.key().1, it.version);
        let entries = scan.into_iter();
        BTreeMap::from_iter(entries.map(|it| (key(it.0, it.1), BTreeSet::from_iter(it.2))))
    });
    for (key, ids) in theirs.iter().filter(|it| !ours.contains_key(it.0)) {
        println!(
            "only osv-scanner lists {key:?}, with {} findings",
            ids.len()
        );
    }
    ours.retain(|key, _| {
        let is_unread = !theirs.contains_key(key) && is_unread_by_peer(key);
        if is_unread {
            println!("only we list {key:?}");
        }
        !is_unread
    });
    let different = ours.iter().filter(|it| theirs.get(it.0) != Some(it.1));
    let different = Vec::from_iter(different.map(|it| (it, theirs.get(it.0))));
    let ids = Vec::from_iter(ours.values().flatten());
    let real = ids.iter().filter(|id| !id.starts_with("GEN-")).count();
    println!(
        "{} packages, {} findings, {real} real",
        ours.len(),
        ids.len()
    );
    assert!(!ids.is_empty() && different.is_empty(), "{different:?}");
}
