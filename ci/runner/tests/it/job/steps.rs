//! Contexts, shells, conditions, cancellation and background steps.

use ci_protocol::runner::TaskResult::{Cancelled, Failure, Success};
use sha2::{Digest, Sha256};

use super::support::{Case, Job, RUNTIME_TOKEN, check, has_program};

#[tokio::test]
async fn contexts_and_default_variables() {
    let steps = r#"
- run: |
    echo "${{ matrix.version }} ${{ strategy.job-index }} ${{ needs.lint.outputs.tag }} ${{ inputs.dry }}"
    echo "${{ vars.color }} ${{ devflow.version }} ${{ github.event.commits[0].message }} ${{ job.status }}"
    echo "hidden: ${{ github.gitea_runtime_token }}${{ github.devflow_task }}${{ github.gitea_default_actions_url }}"
    echo "$CI $GITHUB_ACTIONS $GITHUB_JOB $GITHUB_SHA $GITHUB_REF_PROTECTED $GITHUB_ACTION $RUNNER_NAME $RUNNER_OS"
    echo "$GITHUB_API_URL $ACTIONS_RESULTS_URL $ACTIONS_CACHE_URL $ACTIONS_RUNTIME_TOKEN"
    echo "id: $ACTIONS_ID_TOKEN_REQUEST_URL $ACTIONS_ID_TOKEN_REQUEST_TOKEN"
    cat "$GITHUB_EVENT_PATH"; echo
    [ "$PWD $GITHUB_OUTPUT" = "${{ github.workspace }} ${{ github.output }}" ]
    [ ! -e "$RUNNER_TEMP/leftover" -a -d "$RUNNER_TOOL_CACHE" -a "$HOME" -ef "$RUNNER_TEMP/../.." ]
    stat -c %a "$RUNNER_TEMP/.."
  env: {GITHUB_SHA: ignored}
- run: echo $GITHUB_ACTION $CI
  env: {CI: 'no'}"#;
    for has_id_token in [false, true] {
        let run = Job {
            has_id_token,
            ..Job::steps(steps)
        }
        .run()
        .await;
        let url = &run.server_url;
        let id = format!("id: {url}/api/actions/oidc/token?api-version=1 ***");
        let lines = [
            "3 1 v1 true",
            "green 1 Add a test success",
            "hidden: ",
            "true true build abc123 false __run runner-1 Linux",
            &format!("{url}/api/v1 {url}/ {url}/api/actions_pipeline/ ***"),
            if has_id_token { &id } else { "id:  " },
            r#"{"commits":[{"message":"Add a test"}],"size":1}"#,
            "700",
            "__run_2 no",
        ];
        run.expect(Success, &lines);
        assert!(!format!("{:?}", run.events).contains(RUNTIME_TOKEN));
    }
}

#[tokio::test]
async fn env_and_defaults_are_layered_and_outputs_are_evaluated() {
    let workflow = "env: {A: workflow, B: workflow, C: workflow}
defaults: {run: {shell: 'sh -eu {0}', working-directory: /}}";
    let job = r#"env: {a: lower, B: job, C: '${{ matrix.os }}'}
defaults: {run: {working-directory: sub}}
environment: {name: staging, url: 'https://example.org/${{ steps.one.outputs.page }}'}
outputs: {page: '${{ steps.one.outputs.page }}', leak: 'x${{ secrets.PASSWORD }}', empty: ''}
steps:
- run: mkdir sub; echo A=file >> $GITHUB_ENV; echo B=file >> $GITHUB_ENV; echo page=p1 >> $GITHUB_OUTPUT
  id: one
  working-directory: .
- run: echo $A $B $C $a ${{ env.B }} ${PWD##*/} $-
  env: {B: 'step after ${{ env.B }}'}"#;
    let run = Job::new(workflow, job).run().await;
    let skipped = "##[warning]Skipping the output 'leak', because it contains a secret.";
    run.expect(
        Success,
        &[
            "shell: sh -eu {0}",
            "file step after file linux lower step after file sub …u…",
            skipped,
        ],
    );
    assert_eq!(run.outcome.outputs, [("page".into(), "p1".into())].into());
    assert_eq!(
        run.outcome.environment_url.unwrap(),
        "https://example.org/p1"
    );
}

#[rustfmt::skip]
const SCRIPTS: &[Case] = &[
    ("- run: false | true; echo $BASH; exit 3", Failure, &["/…bash", "##[error]Process completed with exit code 3."]),
    ("- {run: 'false | true; echo unreachable', shell: bash}", Failure, &[]),
    ("- {run: 'false; echo unreachable', shell: sh}", Failure, &[]),
    ("- {run: 'false; echo on', shell: 'bash {0}'}", Success, &["on"]),
    (r#"- {run: text, shell: 'sh -c "cat \"$0\"; echo \" $1\"" {0} ''a b'''}"#, Success, &["text a b"]),
    ("- {run: x, shell: fish}", Failure, &["##[error]The shell 'fish' is not known.…"]),
    ("- {run: x, shell: 'absent-shell {0}'}", Failure, &["##[error]…absent-shell…"]),
    ("- {run: x, working-directory: absent}", Failure, &["##[error]…/absent…"]),
    ("- run: echo ${{ fromJSON(vars.COLOR) }}", Failure, &["##[error]line 8,…"]),
    ("- {run: echo unreachable, if: fromJSON(vars.COLOR)}", Failure, &["##[error]line 8,…"]),
    ("- {run: echo unreachable, env: {A: '${{ fromJSON(vars.COLOR) }}'}}", Failure, &["##[error]line 8,…"]),
    ("- {run: echo yes, if: env.A == 1, env: {A: 1}}", Success, &["yes"]),
    ("- run: printf 'a\\0b\\377' >&2", Success, &["a\u{fffd}b\u{fffd}"]),
    ("- run: rm -rf $RUNNER_TEMP $GITHUB_ENV\n- run: echo fine", Success, &["fine"]),
    ("- {run: exec sleep 1000, timeout-minutes: 0.001}\n- {run: echo next, if: failure()}", Failure,
        &["##[error]…timed out after 0.001 minutes.", "next"]),
    ("- {run: echo unreachable, timeout-minutes: '${{ fromJSON(''-1'') }}'}", Failure, &["##[error]timeout-minutes…"]),
];

#[tokio::test]
async fn shells_and_faulty_steps() {
    check(SCRIPTS).await;
    if has_program("python") {
        check(&[(
            "- {run: 'print(__file__[-3:])', shell: python}",
            Success,
            &[".py"],
        )])
        .await;
    }
}

#[tokio::test]
async fn conditions_follow_the_status() {
    let steps = "
- {name: 'On ${{ matrix.os }}', id: soft, run: exit 1, continue-on-error: '${{ inputs.dry }}'}
- {name: Skipped, id: never, run: echo unreachable, if: failure()}
- run: echo ${{ steps.soft.outcome }} ${{ steps.soft.conclusion }} ${{ steps.never.outcome }}; exit 1
  name: Hard
- run: echo unreachable
- {name: Failed, run: 'echo ${{ job.status }}', if: failure() && !cancelled()}";
    let run = Job::steps(steps).run().await;
    run.expect(Failure, &["failure success skipped", "failure"]);
    let results = [
        "On linux: Success",
        "Skipped: Skipped",
        "Hard: Failure",
        "Run echo unreachable: Skipped",
        "Failed: Success",
    ];
    assert_eq!(run.steps(), results);
}

#[tokio::test]
async fn cancellation_stops_steps_unless_their_conditions_hold() {
    let steps = "
- {name: Server, run: touch up; exec sleep 1000, background: true}
- {name: Main, run: 'until [ -e up ]; do sleep 0.01; done; echo cancel now; while :; do sleep 0.05; done'}
- {name: Next, run: echo unreachable}
- {name: Failed, run: echo unreachable, if: failure()}
- {name: Cleanup, run: 'echo ${{ job.status }}', if: cancelled()}";
    let run = Job::steps(steps).run().await;
    run.expect(Cancelled, &["cancelled", "The job was cancelled."]);
    let mut steps = run.steps();
    steps.sort();
    assert_eq!(
        steps,
        [
            "Cleanup: Success",
            "Failed: Skipped",
            "Main: Cancelled",
            "Next: Skipped",
            "Server: Cancelled"
        ]
    );

    // The last step ends only after the background step has been stopped.
    let steps = "
- run: mkfifo pipe
- {run: exec sleep 1000 > pipe, background: true}
- {if: always(), run: 'exec < pipe; echo cancel now; cat; echo survived'}";
    Job::steps(steps)
        .run()
        .await
        .expect(Cancelled, &["survived"]);
}

#[tokio::test]
async fn background_steps_show_their_results_after_a_wait() {
    let steps = r#"
- id: slow
  name: Slow
  background: true
  run: until [ -e go ]; do sleep 0.01; done; echo a=1 >> $GITHUB_OUTPUT; echo B=2 >> $GITHUB_ENV; echo ready
- {id: server, name: Server, background: true, run: 'touch up; exec sleep 1000'}
- {name: Go, run: 'until [ -e up ]; do sleep 0.01; done; touch go'}
- {name: Before, run: 'echo "before ${{ steps.slow.outputs.a }}$B"'}
- wait: slow
- cancel: server
- {name: After, run: 'echo "after ${{ steps.slow.outputs.a }}$B ${{ steps.server.outcome }}"'}
- parallel:
  - {id: left, run: 'touch left; until [ -e right ]; do sleep 0.01; done; echo x=l >> $GITHUB_OUTPUT'}
  - {id: right, run: 'touch right; until [ -e left ]; do sleep 0.01; done'}
  - {if: 'false', run: exit 1}
- {name: Last, run: 'echo ${{ steps.left.outputs.x }} ${{ steps.right.outcome }}'}"#;
    let run = Job::steps(steps).run().await;
    run.expect(Success, &["before ", "after 12 cancelled", "l success"])
        .expect(Success, &["[slow] ready"]);
    let steps = run.steps();
    assert_eq!(steps.len(), 9);
    for step in [
        "Slow: Success",
        "Server: Cancelled",
        "Cancel server: Success",
    ] {
        assert!(steps.contains(&step.to_owned()), "{steps:?}");
    }
    #[rustfmt::skip]
    check(&[
        ("- {run: exit 1, background: true}\n- run: echo next", Failure, &["next", "Run exit 1: failure"]),
        ("- {run: exit 1, background: true}\n- wait-all:\n- run: echo unreachable", Failure, &[]),
        ("- {run: exit 1, background: true, continue-on-error: true}\n- wait-all:", Success, &[]),
        ("- parallel: [{run: exit 1}, {id: b, run: echo b}]\n- run: echo unreachable", Failure, &["[b] b"]),
    ]).await;
}

#[tokio::test]
async fn hash_files_hashes_the_hashes_of_matching_files() {
    let hash = |contents: &[&str]| {
        let hashes: Vec<u8> = contents.iter().flat_map(Sha256::digest).collect();
        hex::encode(Sha256::digest(hashes))
    };
    let cases = [
        ("'**/*.lock'", hash(&["a", "c", "d", "b"])),
        ("'*.lock'", hash(&["a", "b"])),
        ("'z.lock', './a.lock'", hash(&["b", "a"])),
        ("'**/*.lock', '!sub/.deep'", hash(&["a", "d", "b"])),
        ("'sub', 'sub/*'", hash(&["c", "d"])),
        ("format('{0}/a.l?ck', github.workspace)", hash(&["a"])),
        (
            "'absent', '/etc/*', '../*.lock', '{a,z}.lock'",
            String::new(),
        ),
    ];
    let mut steps = "- run: mkdir -p sub/.deep; printf a > a.lock; printf b > z.lock; \
        printf c > sub/.deep/c.lock; printf d > sub/d.lock; printf e > ../e.lock; mkfifo pipe.lock\n- run: |"
        .to_owned();
    steps.extend(
        cases
            .iter()
            .map(|(arguments, _)| format!("\n    echo =${{{{ hashFiles({arguments}) }}}}")),
    );
    let lines = cases.map(|(_, hash)| format!("={hash}"));
    Job::steps(&steps)
        .run()
        .await
        .expect(Success, &lines.each_ref().map(String::as_str));
}

#[tokio::test]
async fn a_failed_set_up_names_its_cause_and_runs_no_step() {
    let cases = [
        ("env: {A: '${{ fromJSON(vars.COLOR) }}'}", "line 7,…"),
        ("container: 'node:${{ matrix.version }}'", "…Docker…"),
        ("services: {db: {image: postgres}}", "…Docker…"),
        ("unknown-key: 1", "line 7,…"),
    ];
    for (key, cause) in cases {
        let run = Job::new("", &format!("{key}\nsteps: [{{run: echo unreachable}}]"))
            .run()
            .await;
        run.expect(
            Failure,
            &[&format!("##[error]Cannot set up the job: {cause}")],
        );
        assert!(run.steps().is_empty());
    }
    let empty = "container: ${{ matrix.image }}\nservices: {db: {image: '${{ matrix.db }}'}}\nsteps: [{run: echo ran}]";
    Job::new("", empty).run().await.expect(Success, &["ran"]);
}
