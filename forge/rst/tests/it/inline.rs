use crate::{assert_has, assert_html};

#[test]
fn markup_follows_the_rules_of_recognition() {
    assert_html(&[
        (
            "*a* **b** ``*c* \\`` `d`",
            "<p><em>a</em> <strong>b</strong> <code>*c* \\</code> <cite>d</cite></p>",
        ),
        (
            "2*x*y a * b (*) \\*c* snake_case_name __init__",
            "<p>2*x*y a * b (*) *c* snake_case_name __init__</p>",
        ),
        ("H\\ :sub:`2`\\ O", "<p>H<sub>2</sub>O</p>"),
        ("（**重要**）", "<p>（<strong>重要</strong>）</p>"),
        ("*open <b>", "<p>*open &lt;b&gt;</p>"),
    ]);
}

#[test]
fn references_find_their_targets() {
    let text = "Word_, `Two\nwords`_, `in <https://a.test/>`_, in_, first__, `second`__, \
        alias_, `Usage`_, label_, lost_.\n\n\
        .. _word: https://b.test/\n   x\n.. _chained:\n.. _`two words`: docs/a.rst\n\
        __ https://c.test/\n.. __: chained_\n.. _alias: word_\n\n.. _label:\n\nUsage\n=====\n";
    assert_has(
        text,
        &[
            r#"<a href="https://b.test/x">Word</a>"#,
            "<a href=\"docs/a.rst\">Two\nwords</a>",
            r#"<a href="https://a.test/">in</a>, <a href="https://a.test/">in</a>"#,
            r#"<a href="https://c.test/">first</a>, <a href="docs/a.rst">second</a>"#,
            r#"<a href="https://b.test/x">alias</a>"#,
            r##"<a href="#usage">Usage</a>, <a href="#usage">label</a>, lost."##,
        ],
    );
}

#[test]
fn urls_and_addresses_are_linked() {
    assert_html(&[(
        "(https://a.test/b?c=1&d). <me@a.test> git@a.test/x",
        "<p>(<a href=\"https://a.test/b?c=1&amp;d\">https://a.test/b?c=1&amp;d</a>). \
        &lt;<a href=\"mailto:me@a.test\">me@a.test</a>&gt; git@a.test/x</p>",
    )]);
}

#[test]
fn notes_are_numbered_and_linked() {
    assert_has(
        "[#]_ [1]_ [#x]_ [*]_ [Book]_ [9]_\n\n.. [1] a\n.. [#] b\n.. [#x] c\n.. [*] d\n.. [Book] e",
        &[
            r##"<sup class="footnote-ref"><a href="#footnote-2">2</a></sup>"##,
            r##"<a href="#footnote-1">1</a>"##,
            r##"<a href="#footnote-3">3</a>"##,
            r##"<a href="#footnote-4">*</a>"##,
            r##"<a href="#footnote-5">[Book]</a> [9]"##,
            r#"<section class="footnotes"><div id="footnote-1"><p>[1] a</p></div>"#,
            r#"<div id="footnote-2"><p>[2] b</p></div>"#,
        ],
    );
}

#[test]
fn substitutions_make_badges() {
    assert_has(
        "|Build| |name|_ |c| |none|\n\n.. |build| image:: b.svg\n   :target: https://ci.test/\n\
        .. |name| replace:: *Rocket*\n.. _name: https://r.test/\n.. |c| unicode:: U+A9 .. sign",
        &[
            r#"<a href="https://ci.test/"><img src="b.svg" alt="build"></a>"#,
            r#"<a href="https://r.test/"><em>Rocket</em></a> © |none|"#,
        ],
    );
}

#[test]
fn the_roles_of_sphinx_stay_readable() {
    assert_has(
        ":py:func:`~a.b.run` :class:`the type <a.T>` :ref:`elsewhere` :doc:`Guide <docs/guide>` \
        :pep:`8` :math:`\\alpha<1` `x`:sup: :unknown:`y`",
        &[
            "<code>run()</code> <code>the type</code> elsewhere",
            r#"<a href="docs/guide.rst">Guide</a>"#,
            r#"<a href="https://peps.python.org/pep-0008/">PEP 8</a>"#,
            r#"<span data-math-style="inline">\alpha&lt;1</span> <sup>x</sup> <code>y</code>"#,
        ],
    );
}
