use search_symbols::{MAX_DEFINITIONS, NoOutline, Symbols, definitions};

use crate::listed;

#[test]
fn a_byte_order_mark_and_crlf_change_nothing() {
    let text = "class Tank:\n    def größe(self):\n        pass\n";
    let saved = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    assert_eq!(listed("a.py", &saved), "class Tank, method Tank.größe");
    assert_eq!(definitions("a.py", &saved), definitions("a.py", text));
}

#[test]
fn definitions_around_a_syntax_error_are_kept() {
    let text = "fn before() {}\nimpl A {\nfn broken() { if x {\n}\nfn after() {}\n";
    assert_eq!(
        listed("a.rs", text),
        "function before, function broken, function after"
    );
    assert!(Symbols::parse("a.rs", text).unwrap().has_errors());
}

#[test]
fn a_file_without_an_outline_has_a_reason() {
    for (path, text, reason) in [
        (
            "a.c",
            "int main() {}".to_owned(),
            NoOutline::UnsupportedLanguage,
        ),
        ("a.js", "function f(){};".repeat(1000), NoOutline::Minified),
        (
            "a.js",
            "function f(){}\n".repeat(100_000),
            NoOutline::TooLarge,
        ),
    ] {
        assert_eq!(Symbols::parse(path, &text).unwrap_err(), reason);
        assert!(definitions(path, &text).is_empty());
    }
}

#[test]
fn deep_nesting_and_many_definitions_are_bounded() {
    let deep = "mod a {\n".repeat(5000) + &"}\n".repeat(5000);
    let symbols = Symbols::parse("a.rs", &deep).unwrap();
    assert!((10..100).contains(&symbols.outline().len()));
    assert_eq!(symbols.occurrences("a").len(), 5000);
    let many = "a = 1\n".repeat(MAX_DEFINITIONS + 1);
    assert_eq!(definitions("a.py", &many).len(), MAX_DEFINITIONS);
}
