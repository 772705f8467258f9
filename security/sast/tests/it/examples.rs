//! Runs the unsafe examples and their safe twins in `examples.txt`.

use std::collections::BTreeSet;

use scan_core::TextFile;

#[test]
fn every_rule_reports_its_examples_and_not_their_twins() {
    let choice = regex::Regex::new("«(.*?)¦(.*?)»").unwrap();
    let (mut covered, mut failures) = (BTreeSet::new(), Vec::new());
    for example in include_str!("examples.txt").split("\n# ").skip(1) {
        let (header, code) = example.split_once('\n').unwrap();
        let words = Vec::from_iter(header.split(' '));
        let path = match words[0].split('/').next().unwrap() {
            _ if words.len() > 2 => words[2],
            "python" => "a.py",
            "javascript" => "a.js",
            "go" => "a.go",
            "rust" => "a.rs",
            "java" => "A.java",
            "csharp" => "A.cs",
            "php" => "a.php",
            _ => ".github/workflows/a.yml",
        };
        for (side, expected) in [("${1}", vec![words[..2].join(" ")]), ("${2}", vec![])] {
            let code = choice.replace_all(code, side) + "\n";
            let found = scan_sast::scan(&TextFile::new(path, &code)).map(|findings| {
                Vec::from_iter(
                    findings
                        .iter()
                        .map(|it| format!("{} {}", it.rule, it.severity)),
                )
            });
            if found.as_ref() != Ok(&expected) {
                failures.push(format!("{code}expected {expected:?}, found {found:?}\n"));
            }
        }
        covered.insert(words[0].to_owned());
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert_eq!(covered, BTreeSet::from_iter(scan_sast::rule_ids()));
}
