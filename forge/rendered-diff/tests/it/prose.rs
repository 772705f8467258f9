use crate::frontend_rendered_diff::{assert_has, commit, compare, start};

#[tokio::test(flavor = "multi_thread")]
async fn changed_words_are_marked_within_their_blocks() {
    let pages = compare(&[
        (
            "a.md",
            "# Guide\n\nA *very slow* boat & [map](old.md).\n\nGone for good.\n\n- one\n- two\n\n| a | b |\n|-|-|\n| 1 | 2 |\n",
            "# Guide\n\nA *very fast* boat & [map](new.md).\n\n- one\n- extra\n- two\n\n| a | b |\n|-|-|\n| 1 | 3 |\n",
        ),
        ("b.md", "One line\nand a [link](a.md).\n", "One line and\na [link](a.md). <!-- x -->\n"),
        ("c.md", "```mermaid\ngraph A\n```\n\n$x^2$\n", "```mermaid\ngraph B\n```\n\n$x^3$\n"),
        ("d.md", "<a title=\"a id=\" href=\"x\">a</a> b", "<a title=\"a id=\" href=\"x\">a</a> c <script>"),
        ("e.rst", "Title\n=====\n\nOld words here.\n", "Title\n=====\n\nNew words here.\n"),
    ])
    .await;
    assert_has(
        &pages[0],
        &[
            "<h1>Guide</h1>",
            "<em>very <del>slow</del><ins>fast</ins></em> boat &amp; ",
            "old.md\"><del>map</del></a>",
            "new.md\"><ins>map</ins></a>",
            "removed: </span><p>Gone for good.</p>",
            "<li>one</li><li data-change=\"added\">extra</li>",
            "<td>1</td><td><del>2</del><ins>3</ins></td>",
        ],
    );
    assert_has(&pages[1], &["The rendered document is unchanged"]);
    assert_has(
        &pages[2],
        &["graph A", "graph B", "<del><span class=\"math\"><math"],
    );
    assert_has(
        &pages[3],
        &["<a title=\"a id=\" href=\"/alice/", "&lt;script&gt;"],
    );
    assert_has(&pages[4], &["<del>Old</del><ins>New</ins> words here."]);
}

#[tokio::test(flavor = "multi_thread")]
async fn unchanged_stretches_are_folded() {
    let lines = |prefix: &str| String::from_iter((1..=9).map(|at| format!("{prefix}text {at}\n")));
    let paragraphs = format!("<div class=\"section\">\n{}\n</div>", lines("\n"));
    let items = lines("- ");
    let [new_paragraphs, new_items] = [&paragraphs, &items].map(|it| it.replace('6', "six"));
    let pages = compare(&[
        ("a.md", &paragraphs, &new_paragraphs),
        ("b.md", &items, &new_items),
    ])
    .await;
    assert_has(
        &pages[0],
        &[
            "<summary>4 unchanged blocks</summary><p>text 1</p>",
            "</details><p>text 5</p>",
            "<p>text 7</p><details",
        ],
    );
    assert_has(&pages[1], &["4 unchanged items", "</li><li>text 5</li>"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_image_is_taken_from_the_old_commit() {
    let project = start().await;
    let old = [("docs/a.md", "See ![](old.png) here")];
    let old = project.commit_here(&old).await;
    let pages = commit(&project, &[("docs/a.md", "See here")]).await;
    assert_has(&pages[0], &[&format!("/media/commit/{old}/docs/old.png")]);
}
