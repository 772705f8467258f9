//! Tests of the analysis of changes.

use scan_core::{ChangedFile, SkipReason, TextFile};
use scan_quality::{Analysis, Thresholds, analyze, function_ranges};

use crate::change;

fn run(files: &[ChangedFile]) -> Analysis {
    analyze(files, &[], &[], Thresholds::default(), &|_| true)
}

fn summary(files: &[ChangedFile]) -> String {
    let findings = run(files).findings.into_iter();
    let findings = findings.filter(|it| !it.is_marked);
    Vec::from_iter(findings.map(|it| format!("{} {} {}", it.rule, it.line, it.anchor))).join(", ")
}

/// Returns a Python function with a complexity.
fn branchy(name: &str, complexity: usize) -> String {
    format!(
        "def {name}(a):\n{}",
        "    if a: a()\n".repeat(complexity - 1)
    )
}

/// In patterns.txt, `@@ rule => fix` follows each line that is reported.
#[test]
fn patterns_are_reported_and_their_safe_forms_are_not() {
    for sample in include_str!("patterns.txt").split("\n=== ") {
        let (path, text) = sample.trim_start_matches("=== ").split_once('\n').unwrap();
        let lines = text
            .lines()
            .map(|line| line.split_once("  @@ ").unwrap_or((line, "")));
        let (code, expected): (Vec<_>, Vec<_>) = lines.unzip();
        let mut found = vec![String::new(); code.len()];
        for finding in run(&[change(path, "", &code.join("\r\n"))]).findings {
            let fix = finding
                .fix
                .map(|fix| format!(" => {fix}"))
                .unwrap_or_default();
            let marked = if finding.is_marked { "marked " } else { "" };
            found[finding.line as usize - 1] += format!("{marked}{}{fix}", finding.rule).trim_end();
        }
        assert_eq!(found, expected, "{path}");
    }
    assert_eq!(
        summary(&[change("a.py", "breakpoint()\n", "if a:\n  breakpoint()\n")]),
        ""
    );
}

/// Each line of signatures.txt has a path, the old text, the new text and the broken names.
#[test]
fn only_incompatible_changes_of_public_items_are_breaking() {
    let wrong = include_str!("signatures.txt").lines().filter_map(|case| {
        let parts = Vec::from_iter(case.split('|').map(|it| it.trim().replace('¶', "\n")));
        let broken = run(&[change(&parts[0], &parts[1], &parts[2])]).breaking_changes;
        let names = Vec::from_iter(broken.into_iter().map(|it| it.name)).join(" ");
        (names != parts[3]).then(|| format!("{case}, but found {names:?}\n"))
    });
    assert_eq!(String::from_iter(wrong), "");
}

#[test]
fn an_item_may_move_within_its_package() {
    let text = "package a\nfunc F() {}\n";
    let moved = |to| summary(&[change("a/x.go", text, ""), change(to, "", text)]);
    assert_eq!(
        [moved("a/y.go"), moved("b/y.go")],
        ["", "quality/removed-item 0 F"]
    );
}

#[test]
fn breaking_changes_name_outdated_documents_and_hide_strings() {
    let files = [change(
        "a.py",
        "def send(a='x'): pass\n",
        "\ndef send(b, a='x'): pass\n",
    )];
    let documents = [
        ("a.md", "Call `send`."),
        ("b.md", "We send it."),
        ("c.md", "send(1)"),
    ];
    let documents = documents.map(|(path, text)| TextFile::new(path, text));
    let with = |changed: &str| {
        analyze(
            &files,
            &documents,
            &[changed.into()],
            Thresholds::default(),
            &|_| true,
        )
    };
    let Analysis {
        notes, findings, ..
    } = with("c.md");
    assert_eq!(notes[0], "a.md mentions send and was not changed.");
    assert!(notes.len() == 2 && notes[1].contains("no changelog"));
    assert!(!with("CHANGES.rst").notes.concat().contains("no changelog"));
    assert_eq!(
        findings[0].description,
        "Before: def send(a=\"…\")\nAfter: def send(b, a=\"…\")"
    );
    assert_eq!(findings[0].line, 2);
}

#[test]
fn a_function_is_reported_when_it_is_new_crosses_a_limit_or_gets_clearly_worse() {
    let long = |lines| {
        format!(
            "def _f():\n    '''Text.'''\n{}",
            "    a()\n\n    # b\n".repeat(lines)
        )
    };
    for (old, new, expected) in [
        (String::new(), branchy("_f", 10), ""),
        (String::new(), branchy("_f", 11), "quality/complexity 1 _f"),
        (
            branchy("_f", 10),
            branchy("_f", 11),
            "quality/complexity 11 _f",
        ),
        (branchy("_f", 11), branchy("_f", 13), ""),
        (
            branchy("_f", 11),
            branchy("_f", 14),
            "quality/complexity 12 _f",
        ),
        (branchy("_f", 20), branchy("_g", 21), ""),
        (
            String::new(),
            format!("# devflow:ignore\n{}", branchy("_f", 11)),
            "",
        ),
        (String::new(), long(50), ""),
        (String::new(), long(51), "quality/function-length 1 _f"),
    ] {
        assert_eq!(summary(&[change("a.py", &old, &new)]), expected, "{new}");
    }
    assert_eq!(
        run(&[change("a.py", &branchy("f", 9), &branchy("f", 4))]).complexity_delta,
        -5
    );
}

#[test]
#[rustfmt::skip]
fn complexity_counts_decisions_in_every_language() {
    for (path, text) in [
        ("a.py", "def f(a):\n return [b for b in a if b or a] if a else 0"),
        ("a.js", "const f = (a) => {\n if (a && b) switch (a) { case 1: case 2: return a ? 1 : 2 } }"),
        ("a.go", "package a; func f() {\n for a || b { if a { select {} } } }"),
        ("a.rs", "fn f() {\n while a && b { m!(|| 1); if a? { match a { 1 => 1, _ => 2 } } } }"),
        ("A.java", "class A { A() {\n do try { a = b || c ? 1 : 2; } catch (E e) {} while (a); } }"),
    ] {
        assert_eq!(run(&[change(path, "", text)]).complexity_score, 5, "{path}");
        assert_eq!(function_ranges(&TextFile::new(path, text)), Some(1..=2).as_slice(), "{path}");
    }
}

#[test]
fn new_items_follow_the_conventions_of_their_file() {
    let old = "/// A.\n#[inline]\npub fn a() {}\n/// B.\npub fn b() {}\n/// C.\npub fn c() {}\n";
    let added = |old: &str, new| summary(&[change("a.rs", old, &format!("{old}{new}"))]);
    assert_eq!(
        added(old, "pub fn d() {}\nfn e() {}"),
        "quality/missing-documentation 8 d"
    );
    assert_eq!(
        added(
            &old.replace("/// ", "// ").replace(".\n", ".\n\n"),
            "pub fn d() {}"
        ),
        ""
    );
    assert_eq!(added(old, "fn doIt() {}"), "quality/naming 8 doIt");
    assert_eq!(added(&old.replace("a()", "getA()"), "fn doIt() {}"), "");
}

#[test]
fn a_warning_says_that_findings_were_left_out() {
    let analysis = run(&[change("a.py", "", &"breakpoint()\n".repeat(101))]);
    assert_eq!(analysis.findings.len(), 100);
    assert!(analysis.warnings[0].starts_with("a.py may have more findings"));
}

#[test]
fn unreadable_files_are_listed_and_break_nothing() {
    let deep = format!("def f():\n x = {}1{}", "(\n".repeat(390), ")\n".repeat(390));
    let texts = ["def ) : : class ( @@ ]\n", &"a=1;".repeat(500), &deep];
    let analysis = run(&texts.map(|text| change("a.py", "def f(): pass\n", text)));
    let reasons = Vec::from_iter(analysis.skipped.iter().map(|it| it.reason));
    assert_eq!(reasons, [SkipReason::Unparsable, SkipReason::Minified]);
    assert_eq!(analysis.breaking_changes, []);
}

#[test]
fn complexity_is_a_warning_only_when_it_jumps() {
    for (old, new, level) in [
        (10, 11, "info"),
        (2, 19, "info"),
        (30, 36, "info"),
        (20, 31, "warning"),
    ] {
        let analysis = run(&[change("a.py", &branchy("f", old), &branchy("f", new))]);
        assert_eq!(
            analysis.findings[0].severity.level().as_str(),
            level,
            "{old} to {new}"
        );
    }
}

#[test]
fn an_item_and_its_reexport_are_one_breaking_change() {
    let files = [
        change("lib.rs", "pub use a::f;", "mod a;"),
        change("a.rs", "pub fn f() {}", ""),
    ];
    assert_eq!(summary(&files), "quality/removed-item 0 f");
}
