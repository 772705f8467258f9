//! The inputs of workflows, and calls between workflows.

use ci_workflow::{Call, Contexts, Permissions, Value, Workflow, check_calls};

use crate::parse::parse;

const LEAF: &str = "jobs: {a: {runs-on: x}}";

fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap()
}

#[test]
fn inputs_get_their_types_and_defaults() {
    let workflow = parse(&format!(
        "on:
  workflow_dispatch:
    inputs:
      Who: {{required: true}}
      n: {{type: number, default: '2'}}
      dry: {{type: boolean}}
      level: {{type: choice, options: [1, high], default: 1}}
  workflow_call:
    inputs:
      ref: {{type: string, default: '${{{{ github.ref }}}}'}}
      n: {{type: number}}
{LEAF}"
    ));
    let contexts = Contexts::default().with("github", json(r#"{"ref": "main"}"#));
    let large = format!(r#"{{"who": "{}"}}"#, "a".repeat(70_000));
    for (trigger, given, expected) in [
        (
            0,
            r#"{"who": 7, "n": ""}"#,
            Ok(r#"{"Who": "7", "n": 2, "dry": false, "level": "1"}"#),
        ),
        (
            0,
            r#"{"who": "bob", "n": "1.5", "dry": "true", "level": "high"}"#,
            Ok(r#"{"Who": "bob", "n": 1.5, "dry": true, "level": "high"}"#),
        ),
        (0, r#"{"who": ""}"#, Err("the input `Who` is required")),
        (0, r#"{"x": 1}"#, Err("the workflow has no input `x`")),
        (
            0,
            r#"{"who": "a", "n": "x"}"#,
            Err("the input `n` must be a number"),
        ),
        (
            0,
            r#"{"who": "a", "dry": "on"}"#,
            Err("the input `dry` must be `true` or `false`"),
        ),
        (
            0,
            r#"{"who": "a", "level": "2"}"#,
            Err("`2` is not an option of the input `level`"),
        ),
        (
            0,
            r#"{"who": ["a"]}"#,
            Err("the input `Who` must be a single value"),
        ),
        (0, &large, Err("the inputs are larger than 65535 bytes")),
        (1, "null", Ok(r#"{"ref": "main", "n": 0}"#)),
        (1, r#"{"ref": null, "n": 3}"#, Ok(r#"{"ref": "", "n": 3}"#)),
        (1, "[]", Err("the inputs must be an object")),
    ] {
        let resolved = workflow.triggers[trigger].resolve_inputs(&json(given), &contexts);
        assert_eq!(resolved, expected.map(json).map_err(str::to_owned));
    }
}

/// Returns a workflow with one job for each file that it calls. Each job also has these keys.
fn caller(files: impl IntoIterator<Item = usize>, keys: &str) -> String {
    let job = |(job, file)| format!("  j{job}: {{uses: ./.github/workflows/{file}.yml, {keys}}}\n");
    let jobs = String::from_iter(files.into_iter().enumerate().map(job));
    format!("on: workflow_call\njobs:\n{jobs}")
}

/// Checks files that are named by their indexes, and returns the error or nothing.
fn check(files: &[String]) -> String {
    let workflows: Vec<Workflow> = files.iter().map(|file| parse(file)).collect();
    let lookup = |_: &str, call: &Call| {
        let name = call
            .uses
            .to_string()
            .replace(|c: char| !c.is_ascii_digit(), "");
        let workflow = workflows.get(name.parse::<usize>().unwrap());
        Ok((name, workflow.ok_or("no such file")?))
    };
    let error = check_calls("0", &workflows[0], &Permissions::default(), &lookup).err();
    error.map_or_else(String::new, |(file, errors)| format!("{file}: {errors}"))
}

#[test]
fn calls_fit_the_called_workflow() {
    let called = format!(
        "on: {{workflow_call: {{inputs: {{n: {{type: number, required: true}}}}, \
         secrets: {{key: {{required: true}}}}}}}}\npermissions: {{issues: read}}\n{LEAF}"
    );
    let keys = "with: {N: '${{ 1 }}'}, secrets: {KEY: a}, permissions: {issues: write}";
    for (from, to, message) in [
        ("", "", ""),
        ("{KEY: a}", "inherit", ""),
        (
            "N:",
            "m:",
            "line 3, column 14: the called workflow requires the input `n`",
        ),
        ("N:", "m:", "the workflow has no input `m`"),
        ("${{ 1 }}", "x", "the input `n` must be a number"),
        ("KEY", "other", "requires the secret `key`"),
        ("KEY", "other", "has no secret `other`"),
        (
            "issues",
            "pages",
            "0: line 3, column 3: `1` requests `issues: read`, but this job has only `issues: none`",
        ),
    ] {
        let error = check(&[caller([1], &keys.replace(from, to)), called.clone()]);
        assert!(
            error.contains(message) && error.is_empty() == message.is_empty(),
            "{error}"
        );
    }
}

#[test]
fn calls_have_limits() {
    let leaf = format!("on: workflow_call\n{LEAF}");
    let chain = |levels, width| {
        let callers = (1..levels).map(|next| caller(vec![next; width], ""));
        Vec::from_iter(callers.chain([leaf.clone()]))
    };
    let fan = |width| [vec![caller(1..=width, "")], vec![leaf.clone(); width]].concat();
    for (files, message) in [
        (chain(10, 1), ""),
        (
            chain(11, 1),
            "9: line 3, column 14: workflows may be nested at most 10 levels deep",
        ),
        (chain(10, 9), "at most 1000 jobs"),
        (fan(50), ""),
        (fan(51), "at most 50 different workflows"),
        (
            vec![caller([1], ""), caller([0], "")],
            "1: line 3, column 14: the workflow `0` calls itself",
        ),
        (vec![caller([1], "")], "0: line 3, column 14: no such file"),
        (
            vec![caller([1], ""), format!("on: push\n{LEAF}")],
            "lacks `on: workflow_call`",
        ),
    ] {
        let error = check(&files);
        assert!(
            error.contains(message) && error.is_empty() == message.is_empty(),
            "{error}"
        );
    }
}
