use crate::{assert_has, assert_html};

#[test]
fn code_formulas_and_diagrams_name_their_language() {
    assert_html(&[
        (
            ".. code-block:: Rust\n   :linenos:\n\n   fn a() {\n       b\n   }",
            "<pre lang=\"rust\"><code>fn a() {\n    b\n}</code></pre>",
        ),
        (
            ".. highlight:: sh\n\n::\n\n  ls",
            r#"<pre lang="sh"><code>ls</code></pre>"#,
        ),
        (
            ".. math:: a^2",
            r#"<pre lang="math"><code>a^2</code></pre>"#,
        ),
        (
            ".. mermaid::\n\n   graph TD",
            r#"<pre lang="mermaid"><code>graph TD</code></pre>"#,
        ),
    ]);
}

#[test]
fn images_share_a_line_and_have_sizes() {
    assert_html(&[
        (
            ".. image:: a.svg\n\n.. image::\n   b.png\n   :alt: B\n   :width: 200px\n   :scale: 50%\n   :target: c",
            r#"<p><img src="a.svg" alt="a.svg"><a href="c"><img src="b.png" alt="B" width="100"></a></p>"#,
        ),
        (
            ".. figure:: a.png\n   :align: center\n\n   The *plan*.",
            r#"<div align="center"><figure><img src="a.png" alt="a.png"><figcaption>The <em>plan</em>.</figcaption></figure></div>"#,
        ),
    ]);
}

#[test]
fn admonitions_are_alerts() {
    assert_has(
        ".. Warning:: Hot\n   parts.\n\n   More.\n\n.. versionadded:: 2.0 Why.\n.. admonition:: Own\n\n   Text.",
        &[
            r#"<div class="markdown-alert markdown-alert-warning"><p class="markdown-alert-title">Warning</p>"#,
            "<p>Hot\nparts.</p><p>More.</p>",
            "Added in version 2.0</p><p>Why.</p>",
            "Own</p><p>Text.</p>",
        ],
    );
}

#[test]
fn contents_list_the_sections_below_the_title() {
    assert_has(
        "T\n#\n\n.. contents:: :depth: 2\n.. sectnum::\n\nA\n=\n\nB\n-\n\nC\n~\n\nD\n=\n",
        &[
            r##"<ul><li><a href="#a">1 A</a><ul><li><a href="#b">1.1 B</a></li></ul></li><li><a href="#d">2 D</a></li></ul>"##,
            r#"<h4 id="c">1.1.1 C</h4>"#,
        ],
    );
}

#[test]
fn other_files_are_linked_and_never_read() {
    let link = r#"<p>Included file: <a href="../a.txt">../a.txt</a></p>"#;
    assert_html(&[
        (".. include:: ../a.txt", link),
        (".. raw:: html\n   :file: ../a.txt", link),
        (".. csv-table::\n   :url: ../a.txt", link),
        (
            ".. toctree::\n   :maxdepth: 1\n\n   intro",
            r#"<ul><li><a href="intro.rst">intro</a></li></ul>"#,
        ),
    ]);
}

#[test]
fn only_raw_html_is_passed_on_and_unknown_directives_stay_source() {
    assert_html(&[
        (".. raw:: html\n\n   <b>a</b>", "<b>a</b>"),
        (".. raw:: latex\n\n   \\newpage", ""),
        (
            ".. role:: h(raw)\n   :format: html\n\n:h:`<br>`",
            "<p><br></p>",
        ),
        (
            ".. automodule:: a\n   :members:",
            "<pre><code>.. automodule:: a\n   :members:</code></pre>",
        ),
        (
            ".. py:function:: f(x)\n\n   Does.",
            "<dl><dt><code>f(x)</code></dt><dd><p>Does.</p></dd></dl>",
        ),
    ]);
}
