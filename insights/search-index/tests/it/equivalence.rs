//! Indexed results equal those of a plain scan, for random files, edits and patterns.

use std::collections::{BTreeMap, BTreeSet};

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use regex::RegexBuilder;

use crate::Fixture;

/// Pieces of text, with the letters whose case folding is irregular.
const WORDS: [&str; 26] = [
    "ab",
    "abc",
    "Kelvin",
    "\u{212a}el",
    "ſend",
    "send",
    "SEND",
    "_",
    " ",
    " ",
    "\t",
    "\"",
    "(x)",
    "Привет",
    "привет",
    "ΣΟΦΟΣ",
    "σοφος",
    "ẞß",
    "İi",
    "Ꭰꭰa",
    "Éé",
    "日本語",
    "12",
    ".",
    "\0",
    "*",
];

const OPERATORS: [&str; 14] = [
    ".", ".*", r"\s", r"\s+", r"\w+", r"\b", "^", "$", "[a-c]", "[^a]", r"\d{2}", "[sS_]", r"\A",
    r"\W",
];

fn text(random: &mut StdRng, lines: usize) -> String {
    let mut text = "x".to_owned();
    for _ in 0..lines {
        for _ in 0..random.random_range(0..7) {
            text += WORDS.choose(random).unwrap();
        }
        text += ["\n", "\n", "\r\n"].choose(random).unwrap();
    }
    text + ["", "send"].choose(random).unwrap()
}

fn pattern(random: &mut StdRng, depth: u32) -> String {
    let mut pattern = String::new();
    for _ in 0..random.random_range(1..4) {
        pattern += &match random.random_range(0..10) {
            0 | 1 => (*OPERATORS.choose(random).unwrap()).to_owned(),
            2 | 3 if depth < 2 => {
                let parts =
                    (0..random.random_range(1..4)).map(|_| self::pattern(random, depth + 1));
                let group = Vec::from_iter(parts).join("|");
                let repeat = ["", "", "?", "+", "*", "{2}"].choose(random).unwrap();
                format!("({group}){repeat}")
            }
            _ => regex::escape(WORDS.choose(random).unwrap()),
        };
    }
    pattern
}

fn compare(fixture: &Fixture, files: &BTreeMap<String, String>, random: &mut StdRng) -> usize {
    let (pattern, is_exact) = (pattern(random, 0), random.random_bool(0.3));
    let mut regex = RegexBuilder::new(&pattern);
    let regex = regex.case_insensitive(!is_exact).build().unwrap();
    let mut expected = BTreeSet::new();
    for (path, text) in files {
        let lines = (1..).zip(text.lines()).filter(|it| regex.is_match(it.1));
        expected.extend(lines.map(|(number, line)| (path.clone(), number, line.to_owned())));
    }
    let case = if is_exact { "yes" } else { "no" };
    let query = format!("content:/{pattern}/ case:{case}");
    let mut found = BTreeSet::new();
    for hit in fixture.search(&query).items {
        assert_eq!(hit.matching_lines, hit.lines.len() as u64, "{query:?}");
        assert!(!hit.lines.is_empty(), "{query:?}");
        let lines = hit.lines.into_iter();
        found.extend(lines.map(|line| (hit.file.path.clone(), line.number, line.text)));
    }
    let difference = found.symmetric_difference(&expected).next();
    assert_eq!(difference, None, "{query:?}");
    found.len()
}

#[test]
fn results_equal_a_plain_scan_through_edits_and_compaction() {
    let mut random = StdRng::seed_from_u64(7);
    let (fixture, mut files) = (Fixture::new(&[]), BTreeMap::new());
    let mut with_matches = 0;
    for round in 0..4 {
        // The large file has several blocks.
        let mut changes = BTreeMap::from([("large".to_owned(), text(&mut random, 1500))]);
        for _ in 0..40 {
            let text = match random.random_range(0..8) {
                0 | 1 => "-".to_owned(),
                lines => text(&mut random, lines - 2),
            };
            changes.insert(format!("f{}", random.random_range(0..60)), text);
        }
        fixture.put(1, &Vec::from_iter(&changes));
        files.extend(changes);
        files.retain(|_, text| text != "-");
        if round % 2 == 1 {
            fixture.compact();
        }
        for _ in 0..50 {
            with_matches += usize::from(compare(&fixture, &files, &mut random) > 0);
        }
    }
    assert!(with_matches > 100, "{with_matches}");
}

#[test]
fn hidden_repositories_change_no_result_count_or_cursor() {
    let visible = (0..1200).map(|n| (format!("f{n:04}"), format!("needle {}\n", n % 700)));
    let mut fixture = Fixture::new(&[("tests/a", "needle"), ("z", "def needle")]);
    fixture.add_source(3);
    fixture.put(3, &[("a", "needle"), ("b", "needle")]);
    fixture.put(1, &Vec::from_iter(visible));
    let queries = ["needle", "needle -content:1", "needle 69", "path:f01", "e"];
    let pages = || {
        queries.map(|query| {
            fixture.search_with(query, |it| (it.cursor, it.offset, it.limit) = (3, 2, 10))
        })
    };
    let before = pages();
    assert!(!before[0].is_total_exact && before[0].total > 12);
    // So many candidates that files are scanned in order instead.
    let hidden = (0..3100).map(|n| (format!("f01{n}"), format!("def needle\n{n}")));
    fixture.put(2, &Vec::from_iter(hidden));
    assert_eq!(pages(), before);

    let (mut cursor, mut all) = (Some(0), Vec::new());
    while let Some(start) = cursor {
        let page = fixture.search_with("needle", |it| (it.cursor, it.limit) = (start, 601));
        all.extend(page.items);
        cursor = page.next_cursor;
    }
    assert_eq!(all.len(), 1204);
    assert_eq!(all, fixture.search("needle").items);
}
