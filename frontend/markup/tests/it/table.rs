use frontend_markup::limits::MAX_TABLE_CELLS;
use frontend_markup::table::{TableError, render};

use crate::assert_contains;

#[test]
fn delimiters_and_quotes_are_understood() {
    for (path, text) in [
        ("a.csv", "name,note\r\n<b>,\"1,5\"\r\nshort\r\n"),
        ("a.csv", "name;note\n<b>;1,5\nshort"),
        ("a.csv", "sep=:\r\nname:note\n<b>:1,5\nshort"),
        ("a.TSV", "name\tnote\n<b>\t1,5\nshort"),
    ] {
        let html = render(path, text).unwrap().into_string();
        let cells = [
            "<td>&lt;b&gt;</td><td>1,5</td>",
            "<td>short</td><td></td>",
            ">note</th>",
        ];
        assert_contains(&html, &cells);
    }
}

#[test]
fn padding_counts_towards_the_limit() {
    let text = format!(
        "{}\n{}",
        ",".repeat(1_000),
        "a\n".repeat(MAX_TABLE_CELLS / 1_000)
    );
    assert!(matches!(render("a.csv", &text), Err(TableError::TooLarge)));
}
