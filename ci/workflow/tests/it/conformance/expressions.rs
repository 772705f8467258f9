//! Runs the expression cases of actions/languageservices.

use std::collections::BTreeMap;
use std::path::Path;

use ci_workflow::expression::Expression;
use ci_workflow::{Contexts, Value};

/// The cases assume a limit of 1 MiB, in which a character takes two bytes.
const MAX_BYTES: usize = 512 << 10;

/// Returns the result of a case, or the stage that failed with the message.
fn run(case: &Value) -> Result<Value, (&'static str, String)> {
    let values = case.get("contexts").clone();
    let expression =
        Expression::parse(&case.get("expr").to_text()).map_err(|e| ("parsing", e.0))?;
    // Workflow validation checks the names of contexts in the same way.
    let is_known = |name: &String| {
        values
            .entries()
            .any(|(key, _)| key.eq_ignore_ascii_case(name))
    };
    if let Some(name) = expression
        .contexts()
        .into_iter()
        .find(|name| !is_known(name))
    {
        return Err(("parsing", format!("unknown context {name}")));
    }
    let contexts = Contexts {
        values,
        ..Contexts::default()
    };
    expression
        .evaluate_within(&contexts, MAX_BYTES)
        .map_err(|e| ("evaluation", e.0))
}

/// Returns how the outcome of a case differs from the expected one. Messages are not compared.
fn difference(case: &Value) -> Option<String> {
    let stage = case
        .get("err")
        .get("kind")
        .to_text()
        .replace("lexing", "parsing");
    let expected = case.get("result").get("value");
    match run(case) {
        Ok(value) if stage.is_empty() && value == *expected => None,
        Err((actual, _)) if actual == stage => None,
        actual if stage.is_empty() => Some(format!("expected {expected:?}, got {actual:?}")),
        actual => Some(format!("expected an error in {stage}, got {actual:?}")),
    }
}

#[test]
#[ignore = "needs test data: run ./dev conformance actions PATH"]
fn expressions() {
    let Some(directory) = std::env::var_os("ACTIONS_TEST_DATA") else {
        println!("SKIPPED: ACTIONS_TEST_DATA is not set");
        return;
    };
    let mut files = BTreeMap::<_, Value>::new();
    for entry in Path::new(&directory)
        .join("expressions/testdata")
        .read_dir()
        .unwrap()
    {
        let path = entry.unwrap().path();
        let text = std::fs::read_to_string(&path).unwrap();
        files.insert(path, serde_json::from_str(&text).unwrap());
    }
    let (mut total, mut errors, mut exceptions) = (0, 0, 0);
    for (path, groups) in &files {
        for case in groups.entries().flat_map(|(_, cases)| cases.items()) {
            total += 1;
            errors += usize::from(!case.get("err").is_null());
            if let Some(reason) = difference(case) {
                exceptions += 1;
                println!(
                    "{}: `{}`: {reason}",
                    path.display(),
                    case.get("expr").to_text()
                );
            }
        }
    }
    let passed = total - exceptions;
    println!(
        "expressions: {passed} of {total} cases pass ({errors} expect an error), {exceptions} exceptions"
    );
    assert!(total > 0 && exceptions == 0);
}
