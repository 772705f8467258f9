//! Tests of parsing.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

use scan_core::{SkipReason, Skipped, TextFile};
use scan_syntax::{Language, Source, walk};

fn count_nodes(path: &str, text: &str) -> Result<usize, Skipped> {
    let file = TextFile::new(path, text);
    let source = Source::parse(&file, Language::of_path(path).unwrap())?;
    assert!(!source.root().has_error(), "{path}");
    assert_eq!(
        walk(source.root()).count(),
        source.root().descendant_count()
    );
    Ok(source.root().descendant_count())
}

#[test]
fn every_language_parses() {
    for (path, text) in [
        ("A.PY", "def f(a):\n    return a\n"),
        ("a.jsx", "const f = (a) => <b>{a}</b>;\n"),
        ("a.ts", "const f = (a: unknown) => <number>a;\n"),
        ("a.tsx", "const f = (a: number) => <b>{a}</b>;\n"),
        ("a.go", "package a\nfunc F(a int) int { return a }\n"),
        ("a.rs", "fn f(a: u8) -> u8 { a }\n"),
        ("A.cs", "class A { int F(int a) => a; }\n"),
        ("a.php", "<b><?php echo f($a); ?></b>\n"),
        ("A.java", "class A { int f(int a) { return a; } }\n"),
    ] {
        assert!(count_nodes(path, text).unwrap() > 8, "{path}");
    }
}

#[test]
fn broken_deep_and_huge_files_are_skipped() {
    let deep = format!("x = {}1{}", "(\n".repeat(5000), ")\n".repeat(5000));
    for (text, reason) in [
        ("def ) : : class ( @@ ]\n", SkipReason::Unparsable),
        (&deep, SkipReason::TooLarge),
        (&"x = 1\n".repeat(200_000), SkipReason::TooLarge),
    ] {
        assert_eq!(count_nodes("a.py", text).unwrap_err().reason, reason);
    }
}
