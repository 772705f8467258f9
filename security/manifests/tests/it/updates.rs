//! The edits of updates.
//!
//! In updates.txt, a case starts with an ecosystem, a package and two versions. `---` starts a file, whose lines
//! that change begin with `-` or `+`; the first file lists the package. `>>>` is a document of the registry.
//! `!!! a | b | reason` expects a refusal when `a` is replaced by `b` in the case.

use std::collections::{BTreeMap, HashMap};
use std::io::{Cursor, Write};

use scan_dependencies::Package;
use scan_dependencies::updates::{Inputs, Obstacle, is_input, plan};

/// Returns a document. That of a Go module's archive is its only source file.
fn document(path: &str, text: &str) -> Vec<u8> {
    let Some(root) = path.strip_suffix(".zip") else {
        return text.into();
    };
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    zip.start_file(
        root.replace("/@v/", "@") + "/a.go",
        zip::write::SimpleFileOptions::default(),
    )
    .unwrap();
    zip.write_all(text.as_bytes()).unwrap();
    zip.finish().unwrap().into_inner()
}

fn check(case: &str, encode: fn(String) -> String) -> Result<(), String> {
    let case = case
        .replace("OLDSUM", &"a".repeat(64))
        .replace("NEWSUM", &"b".repeat(64));
    let mut parts = case.split("\n>>> ");
    let mut files = parts.next().unwrap().split("\n--- ");
    let registry: HashMap<_, _> = parts.map(|it| it.split_once(' ').unwrap()).collect();
    let head = Vec::from_iter(files.next().unwrap().split(' '));
    let files = Vec::from_iter(files.map(|it| it.split_once('\n').unwrap()));
    let (mut inputs, mut expected) = (Inputs::default(), BTreeMap::new());
    inputs.has_registry = !registry.is_empty();
    for &(path, diff) in &files {
        let [old, new] = ['+', '-'].map(|other| {
            let lines = diff.lines().filter(|it| !it.starts_with(other));
            encode(
                lines
                    .flat_map(|it| [it.trim_start_matches(['+', '-']), "\n"])
                    .collect(),
            )
        });
        assert!(path == files[0].0 || is_input(head[0], path), "{path}");
        inputs.add_file(path, old.as_bytes());
        expected.extend((old != new).then_some((path.to_owned(), new)));
    }
    let package = Package {
        ecosystem: head[0].into(),
        name: head[1].into(),
        version: head[2].into(),
        line: 0,
    };
    let edits = loop {
        match plan(&inputs, files[0].0, &package, head[3]) {
            Ok(edits) => break edits,
            Err(Obstacle::Refused(reason)) => return Err(reason),
            Err(Obstacle::Needs(paths)) => {
                let fetch = |path: &String| {
                    (
                        path.clone(),
                        registry.get(&**path).map(|it| document(path, it)),
                    )
                };
                inputs.documents.extend(paths.iter().map(fetch));
            }
        }
    };
    let edited = inputs.apply(&edits).unwrap().into_iter();
    assert_eq!(
        BTreeMap::from_iter(edited.map(|it| (it.0, String::from_utf8(it.1).unwrap()))),
        expected
    );
    Ok(())
}

#[test]
fn an_update_is_exact_or_refused_with_its_reason() {
    for case in include_str!("updates.txt").split("=== ").skip(1) {
        let mut variants = case.trim_end().split("\n!!! ");
        let case = variants.next().unwrap();
        assert_eq!(check(case, |it| it), Ok(()), "{case}");
        assert_eq!(
            check(case, |it| format!("\u{feff}{it}").replace('\n', "\r\n")),
            Ok(()),
            "{case}"
        );
        for variant in variants {
            let parts = Vec::from_iter(variant.split(" | "));
            let reason = check(&case.replace(parts[0], parts[1]), |it| it).expect_err(variant);
            assert!(reason.contains(parts[2]), "{variant}: {reason}");
        }
    }
}
