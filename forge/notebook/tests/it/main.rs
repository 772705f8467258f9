//! Tests of notebooks as HTML.

mod cells;
mod fuzz;
mod outputs;

use frontend_markup::markdown::{Link, Options};
use frontend_notebook::Error;
use serde_json::{Value, json};

fn render(text: &str) -> Result<String, Error> {
    frontend_notebook::render(text, &Options::new(&Link::encoded_path)).map(|html| html.0)
}

fn with_cells(cells: Value) -> String {
    let notebook = json!({ "nbformat": 4, "cells": cells });
    render(&notebook.to_string()).expect("the notebook is rendered")
}

/// Asserts that HTML has these parts, and lacks those that begin with `!`.
#[track_caller]
fn assert_has(html: &str, parts: &[&str]) {
    for part in parts {
        let absent = part.strip_prefix('!');
        let holds = html.contains(absent.unwrap_or(part)) == absent.is_none();
        assert!(holds, "{part}: {html:.5000}");
    }
}
