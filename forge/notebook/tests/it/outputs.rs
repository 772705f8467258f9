use proptest::collection::vec;
use proptest::sample::select;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use serde_json::{Value, json};

use crate::{assert_has, with_cells};

fn with_outputs(outputs: Value) -> String {
    with_cells(json!([{ "cell_type": "code", "source": "", "outputs": outputs }]))
}

fn stream(text: &str) -> Value {
    json!({ "output_type": "stream", "name": "stdout", "text": text })
}

fn display(data: Value) -> String {
    with_outputs(json!([{ "output_type": "display_data", "data": data }]))
}

#[test]
fn streams_look_as_in_a_terminal() {
    let outputs = [" 10%\r", "100%\r\n", "ab\u{8}c long\r\u{1b}[Kok <b>\n"].map(stream);
    assert_has(
        &with_outputs(json!(outputs)),
        &["<samp>100%\nok &lt;b&gt;\n</samp>"],
    );
}

#[test]
fn tracebacks_have_colours() {
    let frames = ["\u{1b}[1;31mKeyError\u{1b}[0m x", "\u{1b}[38;5;28;43mif"];
    assert_has(
        &with_outputs(json!([{ "output_type": "error", "traceback": frames }])),
        &[
            "<span class=\"notebook-red notebook-bold\">KeyError</span> x\n",
            "<span class=\"notebook-green notebook-on-yellow\">if</span>",
        ],
    );
}

#[test]
fn long_outputs_keep_their_start_and_end() {
    let lines: String = (1..=2000).map(|line| format!("line {line}\n")).collect();
    assert_has(
        &with_outputs(json!([stream(&lines), stream(&"x".repeat(9000))])),
        &[
            "line 400\n",
            "!line 401\n",
            "lines left out: 1501",
            "line 2000\n",
            "the rest of this line",
        ],
    );
    let many = vec![json!({ "output_type": "display_data", "data": { "text/plain": "a" } }); 300];
    assert_has(&with_outputs(json!(many)), &["more outputs"]);
}

#[test]
fn the_richest_static_form_is_shown() {
    let table = "<style scoped>td { color: red }</style><table class=\"dataframe\" onclick=\"run()\">\
        <tr><th>a</th></tr></table><script>run()</script>";
    assert_has(
        &display(json!({ "text/html": table, "text/plain": "plain" })),
        &["<th>a</th>", "!run()", "!color", "!plain", "!interactive"],
    );
    assert_has(
        &display(json!({ "image/svg+xml": ["<svg>", "<script>run()</script></svg>"] })),
        &[
            "<img class=\"notebook-image\" src=\"data:image/svg+xml;base64,",
            "!<svg",
        ],
    );
    let latex = json!({ "text/latex": "$\\displaystyle \\frac{a}{b}$", "text/plain": "a/b" });
    assert_has(&display(latex), &["<mfrac>"]);
    assert_has(
        &display(json!({ "text/markdown": "**a**" })),
        &["<strong>a"],
    );
    assert_has(
        &display(json!({ "application/json": { "k": [1] } })),
        &["hl-t", "hl-n\">1<"],
    );
    let retina = json!([{
        "output_type": "display_data",
        "data": { "image/jpeg": "QUJD" },
        "metadata": { "image/jpeg": { "width": 320 } },
    }]);
    assert_has(
        &with_outputs(retina),
        &["image/jpeg;base64,QUJD\" width=\"320\""],
    );
}

#[test]
fn what_needs_a_script_falls_back_to_its_text() {
    let html = display(json!({ "text/html": "<script>run()</script><b>Bold</b>" }));
    assert_has(&html, &["<b>Bold</b>", "interactive", "!run("]);
    for (kind, value) in [
        ("application/javascript", json!("run()")),
        ("application/vnd.jupyter.widget-view+json", json!({})),
        (
            "text/html",
            json!("<div></div><script>run('<table>')</script>"),
        ),
        ("text/html", json!("<IFRAME src=\"https://a.test/run()\">")),
    ] {
        let html = display(json!({ kind: value, "text/plain": "Slider(value=3)" }));
        assert_has(&html, &["Slider(value=3)", "interactive", "!run("]);
    }
}

#[test]
fn no_control_sequence_lets_markup_through() {
    let pieces = [
        "\u{1b}", "\u{1b}[", "\u{1b}]", "38;", "48;", "5;", "2;", "255", "97", "m", "K", "G", "\r",
        "\n", "\u{8}", "é", "<i>", "\"",
    ];
    let config = Config {
        cases: 500,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..Config::default()
    };
    let check = |pieces: Vec<&str>| {
        let html = with_outputs(json!([stream(&pieces.concat())]));
        assert_has(&html, &["!<i>", "!\u{1b}"]);
        Ok(())
    };
    let texts = vec(select(pieces.to_vec()), 0..30);
    TestRunner::new(config).run(&texts, check).unwrap();
}

#[test]
fn numbers_that_only_python_writes_are_read() {
    let notebook = r#"{"metadata": {"limit": Infinity}, "cells": [
        {"cell_type": "raw", "source": "é \" NaN -Infinity \\"},
        {"cell_type": "code", "source": "", "outputs": [{"output_type": "display_data",
            "data": {"application/json": [NaN,-Infinity, -1]}}]}]}"#;
    let html = crate::render(notebook).unwrap();
    assert_has(&html, &[" NaN -Infinity \\"]);
    assert_eq!(html.matches("NaN").count(), 2, "{html}");
    assert_eq!(html.matches("-Infinity").count(), 2, "{html}");
    assert!(crate::render(r#"{"cells": [NaNa]}"#).is_err());
}
