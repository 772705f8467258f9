use frontend_notebook::limits::MAX_ENTRIES;
use frontend_notebook::{Error, MAX_NOTEBOOK_BYTES};
use serde_json::json;

use crate::{assert_has, render, with_cells};

#[test]
fn code_is_highlighted_in_the_language_of_the_kernel() {
    let notebook = json!({
        "nbformat": 4,
        "metadata": { "kernelspec": { "language": "rust" } },
        "cells": [
            { "cell_type": "code", "execution_count": 7, "source": ["fn a() {}\n", "// <b>"] },
            { "cell_type": "code", "execution_count": null, "source": "" },
            { "cell_type": "raw", "source": "*raw*" },
        ],
    });
    assert_has(
        &render(&format!("\u{feff}{notebook}")).unwrap(),
        &["In [7]:", "In [ ]:", "hl-k\">fn<", "&lt;b&gt;", "*raw*"],
    );
}

#[test]
fn markdown_cells_share_anchors_and_have_formulas() {
    let html = with_cells(json!([
        { "cell_type": "markdown", "source": "[down](#The-End) $x^2$ <script>run()</script>" },
        { "cell_type": "markdown", "source": ["# The End\n", "![](plot.png)"] },
    ]));
    assert_has(
        &html,
        &[
            "href=\"#user-content-the-end\"",
            "<msup>",
            "src=\"plot.png\"",
            "!run()",
        ],
    );
}

#[test]
fn attachments_and_embedded_images_may_exceed_the_limit_on_markdown() {
    let data = "A".repeat(1_100_000);
    let source = format!(
        "![](attachment:a%20(1).png) ![](data:image/gif;base64,{data}) \
        ![](attachment:bad) [link](data:text/html;base64,BBBB)"
    );
    let html = with_cells(json!([{
        "cell_type": "markdown",
        "source": source,
        "attachments": {
            "a (1).png": { "image/png": "QUJD\nREVG" },
            "bad": { "image/png": "\" onerror=\"run()" },
        },
    }]));
    assert_has(
        &html,
        &[
            "src=\"data:image/png;base64,QUJDREVG\"",
            &format!("src=\"data:image/gif;base64,{data}\""),
            "!onerror",
            "!text/html",
        ],
    );
}

#[test]
fn a_large_attachment_may_be_used_very_often() {
    let data = "A".repeat(2_000_000);
    let html = with_cells(json!([{
        "cell_type": "markdown",
        "source": format!("![](attachment:a)\n\n{}", "<!-- attachment:a -->\n".repeat(5000)),
        "attachments": { "a": { "image/png": data } },
    }]));
    assert_has(&html, &[&format!("src=\"data:image/png;base64,{data}\"")]);
}

#[test]
fn format_3_is_read() {
    let notebook = json!({ "nbformat": 3, "worksheets": [{ "cells": [
        { "cell_type": "heading", "level": 2, "source": ["Old"] },
        { "cell_type": "code", "input": ["import os"], "prompt_number": 2, "outputs": [
            { "output_type": "stream", "stream": "stderr", "text": ["careful"] },
            { "output_type": "pyout", "png": "QUJD\n", "text": ["<Figure>"] },
            { "output_type": "pyerr", "ename": "KeyError", "evalue": "x" },
        ] },
    ] }] });
    assert_has(
        &render(&notebook.to_string()).unwrap(),
        &[
            "<h2 id=\"user-content-old\">",
            "hl-k\">import<",
            "notebook-error",
            "Out[2]:",
            "image/png;base64,QUJD\"",
            "KeyError: x",
            "!Figure",
        ],
    );
}

#[test]
fn a_broken_notebook_is_refused_with_the_reason() {
    let reason = |text: &str| render(text).unwrap_err().to_string();
    assert_has(&reason("{\n<<<<<<< HEAD"), &["not valid JSON", "line 2"]);
    assert_has(&reason(&"[".repeat(100_000)), &["not valid JSON"]);
    assert_has(&reason("[1]"), &["no list of cells"]);
    assert_has(&reason(r#"{"nbformat": 2}"#), &["format 2"]);
    let many = format!("{{\"cells\": [{}0]}}", "0,".repeat(MAX_ENTRIES));
    assert_eq!(render(&many), Err(Error::TooManyCells));
    let large = " ".repeat(MAX_NOTEBOOK_BYTES + 1);
    assert_eq!(render(&large), Err(Error::TooLarge));
}

#[test]
fn odd_fields_cost_only_themselves() {
    let text = r#"{"cells": [7, {"cell_type": "code", "source": "a\ud83db", "outputs": [null]}]}"#;
    assert_has(&render(text).unwrap(), &["a\u{fffd}", "damaged"]);
}
