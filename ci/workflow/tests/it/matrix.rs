//! The expansion of matrices.

use ci_workflow::matrix::{Strategy, describe};
use ci_workflow::{Error, Node};

use crate::node::{contexts, json, node};

fn strategy(source: &str) -> Result<Strategy, Error> {
    let contexts =
        contexts(r#"{"list": "[1, 2]", "rules": [{"a": 2}], "whole": {"matrix": {"a": [5]}}}"#);
    Strategy::evaluate(&node(source), &contexts.with("big", "x".repeat(1 << 20)))
}

fn matrix(source: &str) -> Result<Strategy, Error> {
    strategy(&format!(r#"{{"matrix": {source}}}"#))
}

/// Returns a matrix of variables with two values each, and further keys.
fn binary(variables: usize, rest: &str) -> String {
    let variables = Vec::from_iter((0..variables).map(|index| format!(r#""v{index}": [0, 1]"#)));
    format!("{{{}{rest}}}", variables.join(","))
}

#[test]
fn combinations_follow_the_rules_and_the_order_of_github() {
    for (source, expected) in [
        (
            r#"{"z": [1, 2], "a": ["x", "y"]}"#,
            "1, x; 1, y; 2, x; 2, y",
        ),
        (
            r#"{"a": [1, 2], "b": ["x", "y"], "exclude": [{"A": "1"}, {"a": 2, "b": "Y"}]}"#,
            "2, x",
        ),
        (
            r#"{"a": [{"n": 1, "l": [3, 4]}, {"n": 2}], "exclude": [{"a": {"l": [3]}}]}"#,
            "2",
        ),
        (
            r#"{"a": [{"n": 1, "m": 2}], "include": [{"a": {"n": 1}, "b": 3}]}"#,
            "1, 2, 3",
        ),
        (
            r#"{"include": [{"b": 9, "a": 1}], "a": [1, 2], "exclude": [{"a": 1}]}"#,
            "2; 1, 9",
        ),
        (
            r#"{"include": [{"a": 1}, {"a": 1, "b": null, "c": true}]}"#,
            "1; 1, true",
        ),
        (
            r#"{"a": "${{ fromJSON(list) }}", "exclude": "${{ rules }}"}"#,
            "1",
        ),
        (
            r#"{"a": [0, "${{ fromJSON(list) }}"], "exclude": ["${{ rules }}"]}"#,
            "0; 1",
        ),
        (r#""${{ whole.matrix }}""#, "5"),
    ] {
        let combinations = matrix(source).unwrap().combinations;
        assert_eq!(
            Vec::from_iter(combinations.iter().map(describe)).join("; "),
            expected,
            "{source}"
        );
    }
}

#[test]
fn include_overwrites_only_added_values_and_extends_only_the_product() {
    let source = r#"{"os": ["linux", "mac"], "include":
        [{"cc": "gcc"}, {"os": "mac", "cc": "clang"}, {"os": "bsd"}, {"os": "bsd", "cc": "tcc"}]}"#;
    let expected = r#"[{"os": "linux", "cc": "gcc"}, {"os": "mac", "cc": "clang"}, {"os": "bsd"},
        {"os": "bsd", "cc": "tcc"}]"#;
    let strategy = matrix(source).unwrap();
    assert_eq!(strategy.combinations, json(expected).items());
    assert_eq!(strategy.descriptions, ["linux", "mac", "bsd", "bsd, tcc"]);
}

#[test]
fn settings_have_defaults_and_are_checked() {
    let absent = Strategy::evaluate(&Node::default(), &contexts("{}")).unwrap();
    assert_eq!(absent.combinations, [json("null")]);
    assert_eq!((absent.fail_fast, absent.max_parallel), (true, None));
    let given = strategy(r#"{"fail-fast": "${{ !list }}", "max-parallel": 2}"#).unwrap();
    assert_eq!((given.fail_fast, given.max_parallel), (false, Some(2)));
    assert_eq!(strategy(r#""${{ whole }}""#).unwrap().descriptions, ["5"]);
    for source in [
        r#"{"fail-fast": "no"}"#,
        r#"{"max-parallel": 0}"#,
        r#"{"a": 1}"#,
        r#""${{ absent }}""#,
    ] {
        assert!(strategy(source).is_err(), "{source}");
    }
}

#[test]
fn faulty_and_oversized_matrices_are_refused() {
    for source in [binary(8, ""), binary(9, r#", "exclude": [{"v3": 0}]"#)] {
        assert_eq!(matrix(&source).unwrap().combinations.len(), 256);
    }
    for (source, line, expected) in [
        (r#""${{ absent }}""#, 3, "expected a mapping"),
        (r#"{"include": []}"#, 3, "no combinations"),
        (
            r#"{"a": [2], "exclude": "${{ rules }}"}"#,
            3,
            "no combinations",
        ),
        (r#"{"a": []}"#, 5, "no values"),
        (r#"{"a": "${{ list }}"}"#, 5, "expected a sequence"),
        (r#"{"include": [1]}"#, 5, "must be a mapping"),
        (r#"{"a": [1], "exclude": [{"b": 1}]}"#, 8, "not a variable"),
        (
            &binary(8, r#", "include": [{"v0": 2}]"#),
            3,
            "more than 256 jobs",
        ),
        (&binary(100, ""), 3, "more than 256 jobs"),
        (
            &binary(100, r#", "exclude": [{"v0": 0}]"#),
            3,
            "before `exclude`",
        ),
        (
            &binary(8, r#", "include": [{"b": "${{ big }}"}]"#),
            3,
            "exceeds the limit",
        ),
    ] {
        let error = matrix(source).unwrap_err();
        assert!(
            error.position.line == line && error.message.contains(expected),
            "{source:.80}: {error}"
        );
    }
}
