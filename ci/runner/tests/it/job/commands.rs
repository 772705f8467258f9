//! Workflow commands, environment files, problem matchers and masks.

use ci_protocol::extension::{Annotation, Severity};
use ci_protocol::runner::TaskResult::{Failure, Success};
use ci_runner::job::Event;

use super::support::{Case, Job, check};

#[rustfmt::skip]
const COMMANDS: &[Case] = &[
    ("- run: echo ::group::A; echo '  ::WARNING::b%0Ac%250A'; echo ::endgroup::; echo ::other::d; echo '[command]e'",
        Success, &["##[group]A", "##[warning]b", "##[warning]c%0A", "##[endgroup]", "::other::d", "##[command]e"]),
    ("- {id: a, run: 'echo ::set-output name=x::1::2; echo \"##[set-output name=y;]3%5D\"'}
- run: echo ${{ steps.a.outputs.x }} ${{ steps.a.outputs.y }}", Success, &["1::2 3]"]),
    ("- run: echo ::stop-commands::Pause; echo ::error::a; echo ::pause::; echo ::notice::b",
        Success, &["::error::a", "##[notice]b"]),
    ("- run: echo ::stop-commands::error", Failure, &["##[error]The command stop-commands failed…"]),
    ("- run: echo ::echo::on; echo ::group::a", Success, &["::group::a", "##[group]a"]),
    ("- run: echo ::set-output::a", Failure, &["##[error]The command set-output failed: a name is missing"]),
    ("- run: echo ::set-env name=A::1", Failure, &["##[error]The command set-env failed: it is disabled…"]),
    ("- {run: 'echo ::set-env name=A::1; echo ::add-path::/b', env: {ACTIONS_ALLOW_UNSECURE_COMMANDS: true}}
- run: echo $A $PATH", Success, &["1 /b:/…"]),
    ("- run: printf '/a\\n/b\\n' >> $GITHUB_PATH\n- run: echo /a >> $GITHUB_PATH\n- run: echo $PATH", Success, &["/a:/b:/…"]),
    (r#"- run: printf 'A<<E=F\n1\n\nB=2\nE=F\n\nC=x<<y=z\nD<<E\nE\nD2=' >> $GITHUB_ENV
- run: echo "$A|$B|$C|${D-unset}|${D2-unset}""#, Success, &["1", "", "B=2||x<<y=z||"]),
    (r#"- run: printf '\357\273\277A=1\r\nB<<E\r\n2\r\nE\r\n' > $GITHUB_ENV
- run: echo "$A$B.""#, Success, &["12."]),
    ("- run: echo A=1 >> $GITHUB_ENV; exit 1\n- {run: echo $A, if: always()}", Failure, &["1"]),
    ("- run: echo NODE_OPTIONS=x >> $GITHUB_ENV\n- run: echo ${NODE_OPTIONS-unset}", Success, &["##[error]…NODE_OPTIONS…", "unset"]),
    ("- run: printf 'a=1\\nb' >> $GITHUB_OUTPUT", Failure, &["##[error]Cannot use $GITHUB_OUTPUT: line 2 is neither…"]),
    ("- run: echo 'a<<E' >> $GITHUB_OUTPUT", Failure, &["##[error]…delimiter of line 1…"]),
];

#[tokio::test]
async fn commands_and_environment_files() {
    check(COMMANDS).await;
}

#[tokio::test]
async fn debug_lines_need_the_secret_or_the_variable() {
    let job = || Job::steps("- run: echo ::debug::true; echo ${RUNNER_DEBUG-unset}");
    let run = job().run().await;
    assert!(
        !run.expect(Success, &["unset"])
            .lines()
            .iter()
            .any(|line| line.starts_with("##[debug]"))
    );
    let (mut by_secret, mut by_variable) = (job(), job());
    by_secret
        .task
        .secrets
        .insert("ACTIONS_STEP_DEBUG".into(), "true".into());
    by_variable
        .task
        .vars
        .insert("ACTIONS_STEP_DEBUG".into(), "True".into());
    for job in [by_secret, by_variable] {
        job.run().await.expect(Success, &["##[debug]true", "1"]);
    }
}

#[tokio::test]
async fn commands_and_matchers_make_annotations() {
    let steps = r#"
- run: |
    mkdir src; touch src/a.c
    echo "::warning file=$PWD/src/b.c,line=1,endLine=2,col=3,title=A%2C b::text"
    cat > m.json <<'E'
    {"problemMatcher": [
      {"owner": "one", "fromPath": "src/Makefile", "pattern": [
        {"regexp": "^([\\w-.]+):(\\d+): (\\w+): (.*)$", "file": 1, "line": 2, "severity": 3, "message": 4}]},
      {"owner": "many", "severity": "warning", "pattern": [
        {"regexp": "^In (.*)$", "file": 1},
        {"regexp": "^  (\\d+) (\\w+) (.*)$", "line": 1, "code": 2, "message": 3, "loop": true}]},
      {"owner": "ahead", "pattern": [{"regexp": "(?=a)", "message": 0}]}]}
    E
    echo ::add-matcher::m.json
- run: |
    printf '\033[31ma.c:4: error: bad\033[0m\n'
    printf '%s\n' 'a.c:5: info: no' 'absent.c:6: notice: gone' 'In src/a.c' '  7 W1 first' '  8 W2 second' '' '  9 W3 no'
    echo ::remove-matcher owner=one::
    echo 'a.c:10: error: no'"#;
    let run = Job::steps(steps).run().await;
    run.expect(
        Success,
        &[
            "##[warning]Skipping the matcher 'ahead'…",
            "##[error]a.c:4: error: bad",
            "a.c:10: error: no",
        ],
    );
    let annotation = |level, title: &str, path: &str, line, message: &str| Annotation {
        level,
        title: title.into(),
        message: message.into(),
        path: path.into(),
        line: Some(line),
        ..Annotation::default()
    };
    let first = annotation(Severity::Warning, "A, b", "src/b.c", 1, "text");
    let expected = [
        &Annotation {
            end_line: Some(2),
            column: Some(3),
            ..first
        },
        &annotation(Severity::Error, "", "src/a.c", 4, "bad"),
        &annotation(Severity::Notice, "", "", 6, "gone"),
        &annotation(Severity::Warning, "W1", "src/a.c", 7, "first"),
        &annotation(Severity::Warning, "W2", "src/a.c", 8, "second"),
    ];
    let mut annotations = run.annotations();
    annotations.remove(1);
    assert_eq!(annotations, expected);
    #[rustfmt::skip]
    check(&[
        ("- run: echo ::add-matcher::absent.json", Failure, &["##[error]The command add-matcher failed: …absent.json…"]),
        (r#"- run: echo '{"problemMatcher":[{"owner":"a","pattern":[{"regexp":"a","message":0,"loop":true}]}]}' > m; echo ::add-matcher::m"#,
            Failure, &["##[error]…can loop only in the last…"]),
    ]).await;
}

#[tokio::test]
async fn secrets_are_masked_in_every_form_and_place() {
    let steps = r#"
- name: Name ${{ secrets.PASSWORD }}
  env: {ODD: '${{ secrets.ODD }}', KEY: '${{ secrets.KEY }}', LONG: '${{ secrets.LONG }}', JSON: '${{ toJSON(secrets.ODD) }}'}
  run: |
    echo "plain $ODD ${{ github.token }}"
    echo "$KEY" | sed 's/^/line /'
    for prefix in '' u us; do printf "$prefix%s tail" "$ODD" | base64; done
    printf %s "$LONG" | base64 | sed 's/^/wrapped /'
    echo "json $JSON"
    printf 'quoted %q %s\n' "$ODD" "${ODD@Q}"
    echo url p%40ss%20%22w%2Frd%27%24%5C%26 p%40ss+%22w%2Frd%27%24%5C%26
    echo overlap hunter2-password-suffix
    echo "::error title=$ODD,file=$ODD::$ODD"
    echo "Summary $ODD" >> $GITHUB_STEP_SUMMARY
    echo "::add-mask::$(echo detaerc | rev)"
- run: echo later $(echo detaerc | rev)"#;
    let mut job = Job::steps(steps);
    let long = "0123456789abcdef".repeat(6);
    let secrets = [
        ("ODD", r#"p@ss "w/rd'$\&"#),
        ("KEY", "{\n  first-line\r\n  second-line\n}"),
        ("LONG", &long),
        ("OTHER", "password-suffix"),
    ];
    job.task
        .secrets
        .extend(secrets.map(|(name, value)| (name.into(), value.into())));
    let run = job.run().await;
    #[rustfmt::skip]
    run.expect(Success, &[
        "plain *** ***", "line {", "line   ***", "line   ***", "line }",
        "***YgdGFpbA==", "dX***IHRhaWw=", "dXN***iB0YWls", "wrapped ***", "wrapped ***",
        r#"json "***""#, "quoted *** '***'", "url *** ***", "overlap ***", "##[error]***", "later ***",
    ]);
    assert_eq!(run.steps()[0], "Name ***: Success");
    assert!(run.events.contains(&Event::Summary("Summary ***\n".into())));
    let events = format!("{:?}", run.events);
    for part in ["p@ss", "hunter2", "first-line", "0123456789", "created"] {
        assert!(!events.contains(part), "{part} in {events}");
    }
}
