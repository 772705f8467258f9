//! Reading and validating workflow files.

use ci_workflow::{
    Cron, Job, JobBody, MAX_FILE_BYTES, PermissionLevel, Permissions, Step, StepBody, Uses, Value,
    Workflow,
};
use proptest::prelude::{any, proptest};

const JOB: &str = "on: push\njobs:\n  a:\n    runs-on: x\n";

const SAMPLE: &str = "name: Café
on:
  push: {branches: [main, 'v*'], branches-ignore: v0, paths-ignore: ['docs/**']}
  pull_request: {types: opened, tags: [ignored]}
  gollum:
  schedule: [{cron: '5/20 4 * * MON'}]
permissions: read-all
jobs:
  Build:
    runs-on: [linux]# no space before this comment
    env: &env {A: 3.10, B: '${{ devflow.url }} ${{ gitea.ref }}'}
    steps:
      - {id: Server, run: serve, background: true}
      - parallel:
          - run: |
              make é
              make check
          - uses: actions/checkout@v4
      - wait: server
      - wait-all:
      - cancel: server
  test:
    needs: [build, BUILD]
    permissions: {id-token: write}
    runs-on: linux
    env: *env
";

pub(crate) fn parse(text: &str) -> Workflow {
    Workflow::parse(text.as_bytes()).unwrap()
}

fn error(text: &str) -> String {
    Workflow::parse(text.as_bytes())
        .expect_err(text)
        .to_string()
}

fn steps(job: &Job) -> &[Step] {
    match &job.body {
        JobBody::Steps(job) => &job.steps,
        JobBody::Call(_) => &[],
    }
}

/// Sends a job as JSON, as the engine does, and compares what the runner reads.
pub(crate) fn assert_reaches_runner(job: &Job) {
    let jobs = Value::object([(&job.id, job.source.to_value())]);
    let payload = Value::object([("on", "push".into()), ("env", Value::Null), ("jobs", jobs)]);
    let received = parse(&serde_json::to_string(&payload).unwrap());
    assert_eq!(received.jobs[0].source.to_value(), job.source.to_value());
}

#[test]
fn a_workflow_becomes_its_model() {
    let workflow = parse(SAMPLE);
    let push = workflow.trigger("push").unwrap();
    let accepted = ["main", "v1", "v0", "dev"].map(|b| push.branches.as_ref().unwrap().accepts(b));
    assert_eq!(accepted, [true, true, false, false]);
    assert!(!push.paths.as_ref().unwrap().accepts("docs/a.md") && push.tags.is_none());
    let pull = workflow.trigger("pull_request").unwrap();
    assert!(pull.types == ["opened"] && pull.tags.is_none());

    let [build, test] = &workflow.jobs[..] else {
        panic!()
    };
    assert_eq!(test.needs, ["Build"]);
    assert_eq!(test.source.get("env").get("A").to_value(), "3.1".into());
    let names = Vec::from_iter(steps(build).iter().map(Step::default_name));
    assert_eq!(names[0], "Run serve");
    assert_eq!(
        names[2..],
        [
            "Wait for Server",
            "Wait for all background steps",
            "Cancel Server"
        ]
    );
    assert!(steps(build)[0].is_background);
    let StepBody::Parallel(group) = &steps(build)[1].body else {
        panic!()
    };
    let names = Vec::from_iter(group.iter().map(Step::default_name));
    assert_eq!(names, ["Run make é", "Run actions/checkout@v4"]);

    let write_all = Permissions::all(PermissionLevel::Write);
    for (permissions, expected) in [
        (
            workflow.permissions.as_ref().unwrap(),
            ["read", "none", "read"],
        ),
        (
            test.permissions.as_ref().unwrap(),
            ["none", "write", "none"],
        ),
        (&write_all, ["write", "write", "read"]),
    ] {
        let levels = ["contents", "id-token", "models"].map(|s| permissions.level(s).as_str());
        assert_eq!(levels, expected);
    }
    workflow.jobs.iter().for_each(assert_reaches_runner);
}

#[test]
fn encodings_and_line_endings_do_not_matter() {
    let utf16 =
        |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect();
    let marked = format!("\u{feff}{}", SAMPLE.replace('\n', "\r\n"));
    let variants: [Vec<u8>; 8] = [
        marked.clone().into(),
        SAMPLE.replace('\n', "\r").into(),
        SAMPLE.trim_end().into(),
        format!("{SAMPLE}\n\n---\n").into(),
        SAMPLE.chars().map(|c| c as u8).collect(),
        utf16(&marked, u16::to_le_bytes),
        utf16(&marked, u16::to_be_bytes),
        utf16(SAMPLE, u16::to_le_bytes),
    ];
    let expected = format!("{:?}", parse(SAMPLE));
    for variant in variants {
        assert_eq!(
            format!("{:?}", Workflow::parse(&variant).unwrap()),
            expected
        );
    }
}

#[test]
fn scalars_follow_the_core_schema() {
    let written =
        "[~, True, yes, on, 0x1F, 0o17, 0755, -.5, 1e3, 1_0, inf, 1.2.3, '1', !!str 2, 2002-12-14]";
    let meant = r#"[null, true, "yes", "on", 31, 15, 755, -0.5, 1000, "1_0", "inf", "1.2.3", "1", "2", "2002-12-14"]"#;
    let workflow = parse(&format!("{JOB}    strategy: {{matrix: {{v: {written}}}}}"));
    let values = workflow.jobs[0].strategy.get("matrix").get("v").to_value();
    assert_eq!(values, serde_json::from_str(meant).unwrap());
}

#[test]
fn any_text_reaches_the_runner() {
    let escaped = r#"é 日本 😀 \x01\e\x7f\x85\x9f\u2028\ufeff\ufffe\uffff \r\n\t\"\\ # : /"#;
    let workflow = parse(&format!(
        "{JOB}    env: {{\"ü😀\": \"{escaped}\", N: null}}"
    ));
    assert_reaches_runner(&workflow.jobs[0]);
}

/// Faulty lines of a job, each with a part of its error.
const IN_JOB: &[(&str, &str)] = &[
    (
        "step: []",
        "line 5, column 5: unknown key `step`; use `name`, ",
    ),
    (
        "RUNS-ON: y",
        "column 5: the key `RUNS-ON` is already defined",
    ),
    (
        "timeout-minutes: soon",
        "column 22: expected a number, but found the text `soon`",
    ),
    ("env: {A: [b]}", "expected text, but found a list"),
    ("env: {<<: {A: b}}", "merge keys"),
    ("env: &a {A: *a}", "inside its own anchor"),
    ("name: \"\\0\"", "NUL"),
    ("name: {{ github.ref }}", "an expression starts with `${{`"),
    (
        "if: !cancelled()",
        "put a value that starts with `!` in quotes",
    ),
    (
        "if: secrets.A",
        "the context `secrets` is not available here; use `github`, ",
    ),
    ("if: hashFiles('a')", "available only in steps"),
    ("name: ${{ always() }}", "available only in `if`"),
    ("needs: b", "column 12: there is no job `b`"),
    ("needs: a", "`needs` has a cycle"),
    (
        "permissions: {id-token: read}",
        "expected `write` or `none`",
    ),
    ("permissions: {all: read}", "unknown permission `all`"),
    ("container: {options: x}", "the key `image` is missing"),
    ("strategy: {matrix: {os: []}}", "`os` has no values"),
    ("steps: [{name: a}]", "a step needs `run` or `uses`"),
    ("steps: [{run: a, uses: b}]", "unknown key `uses`"),
    ("steps: [{run: a, if: success('b')}]", "takes no arguments"),
    (
        "steps: [{uses: '${{ env.A }}'}]",
        "an expression is not allowed here",
    ),
    ("steps: [{uses: a/b}]", "names no action"),
    ("steps: [{id: 1a, run: a}]", "must start with a letter"),
    (
        "steps: [{id: a, run: a}, {parallel: [{id: A, run: a}]}]",
        "already has the id",
    ),
    (
        "steps: [{id: a, wait: a}]",
        "no earlier step has the id `a`",
    ),
    ("steps: [{wait: []}]", "needs at least one step"),
    ("steps: [{wait-all: false}]", "must be `true` or empty"),
    (
        "steps: [{parallel: [{wait-all: }]}]",
        "a step in `parallel` needs",
    ),
    (
        "steps:\n    - run: |\n        a\n        ${{ b }}",
        "line 6, column 7: the context `b`",
    ),
];

/// Faulty values of `on`, each with a part of its error.
const IN_ON: &[(&str, &str)] = &[
    (
        "[push, pushed]",
        "line 1, column 12: unknown event `pushed`",
    ),
    ("[]", "at least one event"),
    ("{push: {branch: main}}", "unknown key `branch`"),
    ("{push: {tags: ['[']}}", "line 1, column 19: "),
    ("{schedule: [{cron: '@daily'}]}", "write five fields"),
    (
        "{schedule: [{cron: '61 * * * *'}]}",
        "invalid cron `61 * * * *`",
    ),
    (
        "{schedule: [{cron: '1 * * * *', timezone: Mars}]}",
        "time zone `Mars`",
    ),
    (
        "{workflow_call: {inputs: {a: {}}}}",
        "the key `type` is missing",
    ),
];

#[test]
fn errors_name_the_place_and_the_cause() {
    let in_job = IN_JOB
        .iter()
        .map(|&(line, message)| (format!("{JOB}    {line}"), message));
    let in_on = IN_ON
        .iter()
        .map(|&(on, message)| (JOB.replace("push", on), message));
    let others = [
        ("# nothing".to_owned(), "the file is empty"),
        (
            format!("{JOB}\tname: a"),
            "line 5, column 1: invalid YAML: indent with spaces",
        ),
        (format!("{JOB}---\n{JOB}"), "only one YAML document"),
        (
            JOB.replace("runs-on: x", "uses: ./ci.yml"),
            "names no workflow",
        ),
    ];
    for (text, message) in in_job.chain(in_on).chain(others) {
        let error = error(&text);
        assert!(error.contains(message), "{text}\n{error}");
    }
}

#[test]
fn every_size_has_a_limit() {
    let repeat = |count, line: fn(usize) -> String| String::from_iter((1..=count).map(line));
    let bomb = repeat(9, |n| {
        format!("a{n}: &a{n} [{}]\n", format!("*a{},", n - 1).repeat(9))
    });
    let tower = repeat(60, |n| format!("a{n}: &a{n} [*a{}]\n", n - 1));
    let jobs = repeat(1000, |n| format!("  j{n}: {{runs-on: x}}\n"));
    let inputs = repeat(26, |n| format!("i{n}: {{}},"));
    for (text, message) in [
        (format!("a0: &a0 x\n{bomb}"), "more than 100000 values"),
        (
            format!("a0: &a0 {}\n{bomb}", "x".repeat(9000)),
            "more than 4 MiB",
        ),
        (format!("a0: &a0 x\n{tower}"), "more than 50 levels"),
        ("- ".repeat(100) + "x", "more than 50 levels"),
        ("#".repeat(MAX_FILE_BYTES + 1), "larger than 500 KiB"),
        (format!("{JOB}{jobs}"), "at most 1000 jobs"),
        (
            JOB.replace(
                "push",
                &format!("{{workflow_dispatch: {{inputs: {{{inputs}}}}}}}"),
            ),
            "at most 25",
        ),
    ] {
        let error = error(&text);
        assert!(error.contains(message), "{error}");
    }
    assert_eq!(
        error(&repeat(99, |n| format!("k{n}: 1\n"))).lines().count(),
        20
    );
}

#[test]
fn uses_has_four_forms_and_stays_inside_its_repository() {
    for text in [
        "./",
        "./a/b",
        "docker://a@sha256:1",
        "a/b/c/d@v1/x",
        "https://example.org:1/a/b@v1",
    ] {
        assert_eq!(Uses::parse(text).unwrap().to_string(), text);
    }
    for text in [
        "./../a",
        ".\\..\\a",
        "a/b/../c@v1",
        "../b@v1",
        "a@v1",
        "a/b@",
        "docker://",
        "ssh://h/a/b@v1",
    ] {
        assert_eq!(Uses::parse(text), None, "{text}");
    }
}

#[test]
fn a_schedule_knows_its_next_time() {
    for (expression, zone, expected) in [
        ("* * * * *", None, Some("2026-03-07T12:01:00Z")),
        ("5/20 4 * * MON", None, Some("2026-03-09T04:05:00Z")),
        ("0 0 20 * 0", Some("UTC"), Some("2026-03-08T00:00:00Z")),
        ("0 0 29 feb *", None, Some("2028-02-29T00:00:00Z")),
        ("0 0 30 2 *", None, None),
        // Daylight saving time begins in the night before.
        (
            "0 6 * * *",
            Some("America/New_York"),
            Some("2026-03-08T10:00:00Z"),
        ),
    ] {
        let database = std::path::Path::new("/usr/share/zoneinfo");
        if zone.is_some_and(|zone| zone != "UTC" && !database.join(zone).exists()) {
            println!("SKIPPED: there is no time zone database");
            continue;
        }
        let cron = Cron {
            expression: expression.to_owned(),
            timezone: zone.map(str::to_owned),
        };
        let next = cron.next_after("2026-03-07T12:00:00.5Z".parse().unwrap());
        assert_eq!(
            next.map(|time| time.to_string()).as_deref(),
            expected,
            "{expression}"
        );
    }
}

proptest! {
    #[test]
    fn a_damaged_file_causes_no_panic(at in 0..SAMPLE.len() - 9, cut in 0..9usize, byte in any::<u8>()) {
        let mut content = SAMPLE.as_bytes().to_vec();
        content.splice(at..at + cut, [byte]);
        if let Err(errors) = Workflow::parse(&content) {
            assert!(!errors.0.is_empty());
        }
    }
}
