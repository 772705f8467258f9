use frontend_rst::limits::MAX_TEXT_BYTES;
use frontend_rst::{Error, to_html};
use proptest::collection::vec;
use proptest::sample::select;
use proptest::test_runner::{Config, RngSeed, TestRunner};

use crate::assert_has;

#[rustfmt::skip]
const PIECES: &[&str] = &[
    "\n", "\n", "\n", "\n\n", "\n\n", "\n  ", "\n   ", " ", " ", "\t", "\r", "a", "b", "é", "漢", "\u{301}",
    "\u{a0}", "*", "**", "`", "``", "_", "__", "|", "\\", ":", "::", "<", ">", "<i>", "[", "]_", "[#]",
    "[*]", "#", "(", ")", "- ", "• ", "1. ", "i) ", "-v  ", ".. ", ".. _a:", ".. |a| ", "|a|", "a_", ">>> ",
    "====", "----", "== ==", "-- ", "+--+--+", "+==+==+", "| a| b|", "+", "http://a", "@a.b", "\"", ",",
    ":math:", ":ref:", "replace:: ", "image:: ", "unicode:: ", ".. note::", ".. contents::", ":local:",
    ".. list-table::", ".. csv-table::", ".. code::", ".. figure:: ", ".. deprecated::", ".. sectnum::",
    ".. toctree::", ".. table:: ", ":width: ", ":name: ", "* - ",
];

#[test]
fn any_text_gives_balanced_html_without_its_own_tags() {
    let config = Config {
        cases: 5_000,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..Config::default()
    };
    let check = |pieces: Vec<&str>| {
        let html = to_html(&pieces.concat()).unwrap();
        let mut open = Vec::new();
        for tag in html.split('<').skip(1) {
            match tag.split([' ', '>']).next().unwrap() {
                "br" | "hr" | "img" => {}
                name if name.starts_with('/') => assert_eq!(open.pop(), Some(&name[1..])),
                name => open.push(name),
            }
        }
        assert!(open.is_empty() && !html.contains("<i>"), "{html}");
        Ok(())
    };
    let texts = vec(select(PIECES), 0..40);
    TestRunner::new(config).run(&texts, check).unwrap();
}

/// Quadratic time would take minutes on each of these.
#[test]
fn markup_that_never_ends_takes_linear_time() {
    for piece in ["*a ", "`a ", "|a ", "a-", ":a-", "[a-", "== ==\n", "x\n"] {
        assert!(to_html(&piece.repeat(30_000)).is_ok(), "{piece}");
    }
}

#[test]
fn nesting_and_cycles_end() {
    assert_has(&"- ".repeat(10_000), &["nested too deeply"]);
    assert_has(
        "|a| b_\n\n.. |a| replace:: x |a|\n.. _b: c_\n.. _c: b_",
        &["<p>x |a| b</p>"],
    );
}

#[test]
fn expansion_and_size_are_limited() {
    let mut text = format!("|s9|\n\n.. |s0| replace:: {}\n", "x".repeat(1000));
    for level in 1..10 {
        let lower = format!("|s{}| ", level - 1).repeat(10);
        text += &format!(".. |s{level}| replace:: {lower}\n");
    }
    assert_eq!(to_html(&text), Err(Error::TooComplex));
    let large = "a".repeat(MAX_TEXT_BYTES + 1);
    assert_eq!(to_html(&large), Err(Error::TooLarge));
}
