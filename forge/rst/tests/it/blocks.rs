use crate::{assert_has, assert_html, html};

#[test]
fn sections_take_their_levels_from_the_order_of_their_styles() {
    assert_html(&[
        (
            "=====\n Top\n=====\n\nA b\n===\n\nC\n-\n\nA b\n===\n",
            r#"<h1 id="top">Top</h1><h2 id="a-b">A b</h2><h3 id="c">C</h3><h2 id="a-b-1">A b</h2>"#,
        ),
        ("1. One\n======\n", r#"<h1 id="1-one">1. One</h1>"#),
        ("Longer\n--\n", "<p>Longer\n--</p>"),
        ("a\n\n----\n\nb", "<p>a</p><hr><p>b</p>"),
    ]);
}

#[test]
fn files_are_read_as_people_save_them() {
    let clean = "Title\n=====\n\nCode::\n\n        x\n";
    let saved = "\u{feff}Title  \r\n=====\r\n \r\nCode::\r\n\r\n\tx\r\n";
    assert_eq!(html(saved), html(clean));
}

#[test]
fn lists_nest_and_are_numbered() {
    assert_html(&[
        (
            "* a\n  b\n\n  - c\n\n* d\n",
            "<ul><li>a\nb<ul><li>c</li></ul></li><li>d</li></ul>",
        ),
        (
            "- a\n\n  b\n- c",
            "<ul><li><p>a</p><p>b</p></li><li><p>c</p></li></ul>",
        ),
        ("3. a\n#. b", r#"<ol start="3"><li>a</li><li>b</li></ol>"#),
        ("(i) a\n(ii) b", r#"<ol type="i"><li>a</li><li>b</li></ol>"#),
        (
            "H) a\nI) b",
            r#"<ol type="A" start="8"><li>a</li><li>b</li></ol>"#,
        ),
        ("A. Smith wrote\nthis.", "<p>A. Smith wrote\nthis.</p>"),
        (
            "term\n  text\n\n*other*\n  more\n- item\n  two",
            "<dl><dt>term</dt><dd>text</dd><dt><em>other</em></dt><dd>more</dd></dl><ul><li>item\ntwo</li></ul>",
        ),
    ]);
}

#[test]
fn fields_and_options_are_tables() {
    assert_has(
        ":Version: 1.0\n:Long name: a\n   b\n\n-v, --out=FILE  Writes.\n--all\n    Everything.",
        &[
            ">Version</th><td>1.0</td>",
            ">Long name</th><td>a\nb</td>",
            "<code>-v, --out=FILE</code></th><td>Writes.</td>",
            "<code>--all</code></th><td>Everything.</td>",
        ],
    );
    assert_html(&[(":orphan:\n\n-1 is small", "<p>-1 is small</p>")]);
}

#[test]
fn literal_blocks_keep_their_text() {
    assert_html(&[
        (
            "Run::\n\n    a <b>\n\n      *c*\n\nDone",
            "<p>Run:</p><pre><code>a &lt;b&gt;\n\n  *c*</code></pre><p>Done</p>",
        ),
        ("Run ::\n\n  a", "<p>Run</p><pre><code>a</code></pre>"),
        ("::\n\n> a\n> b", "<pre><code>&gt; a\n&gt; b</code></pre>"),
        ("::\n  a", "<pre><code>a</code></pre>"),
        (
            ">>> 1\n1",
            "<pre lang=\"python\"><code>&gt;&gt;&gt; 1\n1</code></pre>",
        ),
    ]);
}

#[test]
fn quotes_line_blocks_and_comments() {
    assert_html(&[
        (
            "  Said.\n\n  -- Someone\n",
            "<blockquote><p>Said.</p><p>— Someone</p></blockquote>",
        ),
        ("| a\n  b\n|   c", "<p>a\nb<br>\u{2002}\u{2002}c</p>"),
        (".. hidden\n   too\n\nshown", "<p>shown</p>"),
        ("..\n\n  quoted", "<blockquote><p>quoted</p></blockquote>"),
    ]);
}
