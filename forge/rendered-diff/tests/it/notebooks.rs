use serde_json::{Value, json};

use crate::frontend_rendered_diff::{assert_has, commit, compare, start};

fn code(count: u64, source: &str, output: &str) -> Value {
    let output = json!({ "output_type": "execute_result", "data": { "text/plain": output } });
    json!({
        "cell_type": "code", "id": count.to_string(), "execution_count": count,
        "source": source, "outputs": [output],
    })
}

fn notebook(cells: &[Value]) -> String {
    format!("{:#}", json!({ "nbformat": 4, "cells": cells }))
}

#[tokio::test(flavor = "multi_thread")]
async fn cells_are_aligned_and_their_changes_shown() {
    let markdown = |source: &str| json!({ "cell_type": "markdown", "source": source });
    let old = notebook(&[
        markdown("The first try"),
        code(1, "load()", "same output"),
        code(2, "dropped", ""),
        code(3, "rate = 1\nfit(rate)", "loss 0.9"),
        code(4, "score()", "12"),
    ]);
    let new = notebook(&[
        markdown("The second try"),
        code(5, "load()", "same output"),
        code(6, "rate = 2\nfit(rate)", "loss 0.4"),
        code(7, "score()", "13"),
        code(8, "save()", "saved"),
    ]);
    assert_has(
        &compare(&[("a.ipynb", &old, &new)]).await[0],
        &[
            "The <del>first</del><ins>second</ins> try",
            "1 unchanged cell<",
            "!same output",
            "Cell 3: removed",
            "Cell 3: source and outputs changed",
            "<mark><span class=\"hl-n\">2</span></mark>",
            "loss 0.9",
            "loss 0.4",
            "Cell 4: outputs changed",
            "Cell 5: added",
            "saved",
        ],
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn another_run_is_no_change_and_a_broken_version_shows_its_source() {
    let old = notebook(&[code(1, "plot()", "<Line at 0x10f>")]);
    let new = notebook(&[code(9, "plot()", "<Line at 0x7fe2>")]);
    let broken = format!("<<<<<<< HEAD\n{old}");
    let pages = compare(&[("a.ipynb", &old, &new), ("b.ipynb", &old, &broken)]).await;
    assert_has(&pages[0], &["cells and outputs are unchanged"]);
    assert_has(
        &pages[1],
        &[
            "because the notebook is not valid JSON",
            "line 1",
            "diff-table",
            "HEAD",
        ],
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_notebook_has_only_added_cells() {
    let text = notebook(&[code(1, "a", "b")]);
    let pages = commit(&start().await, &[("a.ipynb", &text)]).await;
    assert_has(&pages[0], &["Cell 1: added", "Out[1]:"]);
}
