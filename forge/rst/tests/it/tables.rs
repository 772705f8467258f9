use crate::{assert_has, assert_html};

const PLAIN: &str = "<table><thead><tr><th>a</th><th>b</th></tr></thead>\
    <tbody><tr><td>1</td><td><em>x</em>, y</td></tr></tbody></table>";

#[test]
fn all_four_notations_give_the_same_table() {
    assert_html(&[
        (
            "+---+--------+\n| a | b      |\n+===+========+\n| 1 | *x*, y |\n+---+--------+",
            PLAIN,
        ),
        ("==  ==\na   b\n==  ==\n1   *x*, y\n==  ==", PLAIN),
        (
            ".. list-table::\n   :header-rows: 1\n\n   * - a\n     - b\n   * - 1\n     - *x*, y",
            PLAIN,
        ),
        (
            ".. csv-table::\n   :header: \"a\", \"b\"\n\n   1, \"*x*, y\"",
            PLAIN,
        ),
    ]);
}

#[test]
fn cells_span_and_contain_blocks() {
    let grid = "\
+------+-----+
| 漢字 | - p |
+------+ - q |
| é    |     |
+------+-----+
| wide       |
+------------+";
    assert_has(
        grid,
        &[
            r#"<td>漢字</td><td rowspan="2"><ul><li>p</li><li>q</li></ul></td></tr><tr><td>é</td></tr>"#,
            r#"<td colspan="2">wide</td>"#,
        ],
    );
    assert_has(
        "== == ==\nboth  c\n----- --\n1  2  3\n      4\n== == ==",
        &[r#"<td colspan="2">both</td><td>c</td>"#, "<td>3\n4</td>"],
    );
}

#[test]
fn a_malformed_table_shows_its_source_with_the_reason() {
    assert_has(
        "+---+\n| toolong |\n+---+\n\nafter",
        &["borders do not line up", "| toolong |", "<p>after</p>"],
    );
    assert_has("== ==\nwider\n== ==", &["between its columns", "wider"]);
    assert_has(
        "== ==\na  b\n\nafter",
        &["no bottom border", "<p>after</p>"],
    );
    assert_has(".. list-table::\n\n   text", &["a list of rows", "text"]);
}
