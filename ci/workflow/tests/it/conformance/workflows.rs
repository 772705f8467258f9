//! Runs the workflow cases of actions/languageservices.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use ci_workflow::{Call, Errors, PermissionLevel, Permissions, Workflow, check_calls};

const LOWER_LIMIT: &str = "it lowers a limit that is fixed here";

/// The cases with another result, and why.
const EXCEPTIONS: [(&str, &str); 8] = [
    (
        "errors-anchor-tag.yml",
        "it predates GitHub's support for anchors",
    ),
    ("errors-max-depth.yml", LOWER_LIMIT),
    ("errors-max-file-size.yml", LOWER_LIMIT),
    (
        "errors-max-job-limit-with-reusable-workflow.yml",
        LOWER_LIMIT,
    ),
    ("errors-max-result-size.yml", LOWER_LIMIT),
    (
        "errors-reusable-workflow-job-nested-depth-exceeded.yml",
        LOWER_LIMIT,
    ),
    ("errors-reusable-workflow-max-result-size.yml", LOWER_LIMIT),
    (
        "events-single-invalid.yml",
        "it is rejected for its second error only; the first, an unknown key in `workflow_dispatch`, \
         must be accepted according to on-workflow_dispatch-unknown-keys-ignored.yml",
    ),
];

/// Checks a workflow with those that it calls, which follow it as pairs of a name and a text.
fn check(options: &str, root: &str, others: &[&str]) -> Result<(), Errors> {
    let root = Workflow::parse(root.as_bytes())?;
    let mut called = BTreeMap::new();
    for pair in others.chunks(2) {
        called.insert(pair[0].trim(), Workflow::parse(pair[1].as_bytes())?);
    }
    let default = if options.contains("permissions-policy: LimitedRead") {
        let read = ["contents", "packages"].map(|scope| (scope.to_owned(), PermissionLevel::Read));
        Permissions(read.into())
    } else {
        Permissions::all(PermissionLevel::Write)
    };
    let lookup = |_: &str, call: &Call| {
        let name = call.uses.to_string();
        Ok((name.clone(), &called[name.as_str()]))
    };
    check_calls("", &root, &default, &lookup).map_err(|(_, errors)| errors)
}

/// Returns the line that one of GitHub's messages names.
fn line(message: &str) -> Option<u32> {
    let (_, rest) = message
        .split_once("(Line: ")
        .or(message.split_once(" on line "))?;
    rest.split([',', ' ']).next()?.parse().ok()
}

/// Returns how the outcome of a case differs from the expected one. A rejection must start at the
/// same line as GitHub's and name all of its lines.
fn difference(case: &str) -> Option<String> {
    let parts = Vec::from_iter(case.split("\n---\n"));
    let [options, root, others @ .., expected] = &parts[..] else {
        panic!("a case has at least three parts");
    };
    let messages = expected
        .lines()
        .filter(|line| line.contains("\"Message\":"));
    let messages = Vec::from_iter(messages);
    let lines = BTreeSet::from_iter(messages.iter().filter_map(|message| line(message)));
    match check(options, root, others) {
        Ok(()) if messages.is_empty() => None,
        Ok(()) => Some("accepted".to_owned()),
        Err(errors) => {
            let actual = BTreeSet::from_iter(errors.0.iter().map(|error| error.position.line));
            let is_right =
                lines.is_empty() || lines.first() == actual.first() && lines.is_subset(&actual);
            (messages.is_empty() || !is_right)
                .then(|| format!("expected lines {lines:?}, got {errors}"))
        }
    }
}

#[test]
#[ignore = "needs test data: run ./dev conformance actions PATH"]
fn workflows() {
    let Some(directory) = std::env::var_os("ACTIONS_TEST_DATA") else {
        println!("SKIPPED: ACTIONS_TEST_DATA is not set");
        return;
    };
    let files = super::files(&Path::new(&directory).join("workflow-parser/testdata/reader"));
    let (mut passed, mut failures) = (0, Vec::new());
    for path in &files {
        let name = path.file_name().unwrap().to_str().unwrap();
        let case = std::fs::read_to_string(path).unwrap().replace("\r\n", "\n");
        let exception = EXCEPTIONS.iter().find(|(file, _)| *file == name);
        match (difference(&case), exception) {
            (None, None) => passed += 1,
            (Some(_), Some((_, reason))) => println!("exception: {name}: {reason}"),
            (Some(difference), None) => failures.push(format!("{name}: {difference}")),
            (None, Some(_)) => failures.push(format!("{name}: no longer an exception")),
        }
    }
    println!("workflows: {passed} of {} as expected", files.len());
    assert!(passed > 0 && failures.is_empty(), "{}", failures.join("\n"));
}
