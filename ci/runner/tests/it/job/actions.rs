//! Composite, JavaScript, container and built-in actions, and their downloads.

use ci_protocol::runner::TaskResult::{Cancelled, Failure, Success};

use super::support::{Job, gzip, has_program};

const GREET: &str = r#"
name: Greet
inputs:
  Who: {default: '${{ github.repository }}'}
  old: {deprecationMessage: use who}
outputs:
  text: {value: '${{ steps.say.outputs.text }}'}
runs:
  using: composite
  steps:
  - id: say
    shell: bash
    run: |
      test -x $GITHUB_ACTION_PATH/link
      echo "text=$(sh ${{ github.action_path }}/link) ${{ inputs.who }}" >> $GITHUB_OUTPUT
      echo SEEN=1 >> $GITHUB_ENV
  - shell: bash
    run: echo "inner $SEEN $OUTER ${INPUT_WHO-unset} ${{ steps.first.outcome }} $GITHUB_ACTION $GITHUB_ACTION_REF"
"#;

fn composite(steps: &str) -> String {
    format!(
        "name: Test\nruns:\n  using: composite\n  steps:\n  {}",
        steps.replace('\n', "\n  ")
    )
}

/// Serves `files` with the action `alice/local/copy@v1`, which copies them to `./local`.
fn with_local(job: Job, files: &[(&str, &str)]) -> Job {
    let copy = composite("- {run: 'cp -a $GITHUB_ACTION_PATH/.. local', shell: sh}");
    job.action(
        "alice/local@v1",
        &[files, &[("copy/action.yml", &copy)]].concat(),
    )
}

#[tokio::test]
async fn composite_actions_have_their_own_inputs_and_steps() {
    let job = "defaults: {run: {working-directory: absent}}
steps:
- {id: first, uses: alice/greet@release/v1, env: {OUTER: outer}}
- {id: second, uses: alice/greet@release/v1, with: {WHO: bob, old: 1, typo: 2}}
- uses: https://forge.example/alice/tools/nested@v2
- working-directory: .
  run: echo ${{ steps.first.outputs.text }}, ${{ steps.second.outputs.text }} $SEEN ${{ steps.say.outcome }}$OUTER";
    let nested = composite("- uses: alice/greet@release/v1");
    let files = [
        ("action.yml", GREET),
        ("bin/hello", "#!/bin/sh\necho Hello"),
        ("link", "-> bin/hello"),
    ];
    let run = Job::new("", job)
        .action("alice/greet@release/v1", &files)
        .action(
            "https://forge.example/alice/tools@v2",
            &[("nested/action.yaml", &nested)],
        )
        .run()
        .await;
    #[rustfmt::skip]
    run.expect(Success, &[
        "Downloaded the action alice/greet@release/v1 (commit c0ffee)",
        "inner 1 outer unset  first release/v1",
        "##[warning]The input 'old' is deprecated: use who",
        "##[warning]alice/greet@release/v1 does not declare the input 'typo'.",
        "inner 1  unset  __alice_tools release/v1",
        "Hello alice/app, Hello bob 1",
    ]);
    assert_eq!(run.downloads.len(), 2);
}

#[tokio::test]
async fn composite_actions_have_their_own_status() {
    let forever = "while :; do sleep 0.05; done";
    #[rustfmt::skip]
    let cases: [(&str, &str, _, &[&str]); 6] = [
        ("- uses: ./local", "- {run: exit 1, shell: sh}\n- {run: echo unreachable, shell: sh}
- {run: 'echo ${{ job.status }}', shell: sh, if: failure()}", Failure, &["success"]),
        ("- uses: ./local", "- {run: exit 1, shell: sh, continue-on-error: true}\n- {run: echo on, shell: sh}", Success, &["on"]),
        ("- run: exit 1\n- {uses: ./local, if: always()}", "- {run: 'echo ${{ job.status }}', shell: sh}", Failure, &["failure"]),
        ("- {uses: ./local, timeout-minutes: 0.001}",
            &format!("- {{run: '{forever}', shell: sh}}\n- {{run: echo unreachable, shell: sh, if: always()}}"),
            Failure, &["##[error]…timed out…"]),
        ("- uses: ./local", &format!("- {{run: 'echo cancel now; {forever}', shell: sh}}
- {{run: echo unreachable, shell: sh}}\n- {{run: echo cleanup, shell: sh, if: always()}}"), Cancelled, &["cleanup"]),
        ("- uses: ./local", "- uses: ./local", Failure, &["##[error]composite actions are nested more than 10 deep"]),
    ];
    for (steps, inner, result, lines) in cases {
        let job = Job::steps(&format!("- uses: alice/local/copy@v1\n{steps}"));
        with_local(job, &[("action.yml", &composite(inner))])
            .run()
            .await
            .expect(result, lines);
    }
}

const NODE_ACTION: [(&str, &str); 4] = [
    (
        "action.yml",
        "name: Node\ninputs: {the-name: {required: true}, status: {default: '${{ job.status }}'}}
runs: {using: node20, pre: pre.js, main: main.js, post: post.js, post-if: \"env.KEEP != 'yes'  && always()\"}",
    ),
    ("pre.js", "console.log('pre', process.env['INPUT_THE-NAME']); console.log('::save-state name=pre::p')"),
    (
        "main.js",
        "const {env} = process, fs = require('fs'), name = env['INPUT_THE-NAME'];
console.log('main', name, env.STATE_pre, env.GITHUB_ACTION_REPOSITORY);
fs.appendFileSync(env.GITHUB_STATE, `main=${name}\n`);
fs.appendFileSync(env.GITHUB_OUTPUT, `out=${name}!\n`);",
    ),
    ("post.js", "const {env} = process; console.log('post', env['INPUT_THE-NAME'], env.STATE_main, env.INPUT_STATUS)"),
];

#[tokio::test]
async fn javascript_actions_run_pre_and_post_steps_with_state() {
    if !has_program("node") {
        return;
    }
    let steps = "
- run: mkdir bin; ln -s /bin/false bin/node; echo $PWD/bin >> $GITHUB_PATH
- {id: a, uses: alice/node@v1, with: {the-name: a}}
- {uses: alice/outer@v1, with: {name: b}}
- {uses: alice/node@v1, with: {the-name: c}, if: 'false'}
- {uses: alice/node@v1, with: {the-name: d}, env: {KEEP: 'yes'}}
- uses: alice/local/copy@v1
- {uses: ./local, with: {the-name: e}}
- run: echo ${{ steps.a.outputs.out }}; exit 1";
    let outer = composite("- {uses: alice/node@v1, with: {the-name: '${{ inputs.name }}'}}")
        + "\ninputs: {name: {}}";
    let job = Job::steps(steps)
        .action("alice/node@v1", &NODE_ACTION)
        .action("alice/outer@v1", &[("action.yml", &outer)]);
    let run = with_local(job, &NODE_ACTION).run().await;
    run.expect(
        Failure,
        &["##[warning]The pre step of ./local cannot run…", "a!"],
    );
    let mut lines = run.lines();
    lines.retain(|line| {
        ["pre ", "main ", "post "]
            .iter()
            .any(|stage| line.starts_with(stage))
    });
    #[rustfmt::skip]
    assert_eq!(lines, [
        "pre a", "pre b", "pre c", "pre d",
        "main a p alice/node", "main b p alice/node", "main d p alice/node", "main e undefined ",
        "post e e failure", "post c undefined failure", "post b b failure", "post a a failure",
    ]);
}

#[tokio::test]
async fn faulty_actions_fail_with_their_cause() {
    let recursive = composite("- uses: alice/a@v1");
    let wide = (0..4).map(|level| {
        let steps = format!("- uses: alice/a/{}@v1\n", level + 1).repeat(11);
        (format!("{level}/action.yml"), composite(&steps))
    });
    let wide: Vec<_> = wide
        .chain([("4/action.yml".into(), composite("- {run: x, shell: sh}"))])
        .collect();
    let wide: Vec<_> = wide
        .iter()
        .map(|(path, text)| (path.as_str(), text.as_str()))
        .collect();
    #[rustfmt::skip]
    let cases: [(_, &[(&str, &str)], _); 9] = [
        ("alice/b@v1", &[], "Cannot set up the job: cannot use the action alice/b@v1: no such action: alice/b@v1 (404 Not Found)"),
        ("alice/a@v1", &[("README", "")], "Cannot set up the job: …it has no action.yml…"),
        ("alice/a@v1", &[("action.yml", "name: a\nruns: 1")], "Cannot set up the job: …action.yml: line 2…"),
        ("alice/a@v1", &[("../../x", "")], "Cannot set up the job: …unsafe path top/../../x"),
        ("alice/a@v1", &[("action.yml", &recursive)], "Cannot set up the job: …nested more than 10 deep"),
        ("alice/a/0@v1", &wide, "Cannot set up the job: …limit of 10000 steps"),
        ("./absent", &[], "…./absent…check out the repository first?"),
        ("alice/a@v1", &[("Dockerfile", "FROM scratch")], "…Docker…"),
        ("'docker://alpine:3'", &[], "…Docker…"),
    ];
    for (uses, files, cause) in cases {
        let run = Job::steps(&format!("- {{uses: {uses}}}"))
            .action("alice/a@v1", files)
            .run()
            .await;
        run.expect(Failure, &[&format!("##[error]{cause}")]);
    }

    let job = Job::steps("- uses: alice/a@busy").action("alice/a@busy", &NODE_ACTION);
    let run = Job {
        path: "/absent".into(),
        ..job
    }
    .run()
    .await;
    run.expect(
        Failure,
        &["##[error]This action needs Node.js, but there is no `node`…"],
    );
    assert_eq!(run.downloads.len(), 2);
}

#[tokio::test]
async fn faulty_archives_are_refused() {
    let header = |kind, size| {
        let mut header = tar::Header::new_gnu();
        header.set_path("top/a").unwrap();
        header.set_entry_type(kind);
        header.set_size(size);
        header.set_cksum();
        gzip(&[header.as_bytes(), &[b'a'; 1 << 17][..]].concat())
    };
    let archives = [
        (
            b"<html>This is a web page.</html>".to_vec(),
            "…its archive is not valid…",
        ),
        (
            header(tar::EntryType::Regular, 2 << 30),
            "…its archive has more than…",
        ),
        (
            header(tar::EntryType::GNULongName, 1 << 29),
            "…a header is too long",
        ),
    ];
    for (archive, cause) in archives {
        let archives = [("alice/a@v1".into(), archive)].into();
        Job {
            archives,
            ..Job::steps("- uses: alice/a@v1")
        }
        .run()
        .await
        .expect(Failure, &[cause]);
    }
}

#[tokio::test]
async fn built_in_actions_need_no_download_unless_they_lack_an_input() {
    let steps = "
- {id: restore, uses: Actions/Cache/restore@v99, with: {Key: 'k-${{ matrix.os }}', path: x}}
- {uses: actions/cache@v1, with: {key: k, path: x}}
- {uses: actions/cache@v2, with: {key: k, path: x, novel: 1}}
- run: echo ${{ steps.restore.outputs.cache-primary-key }}; exit 1";
    let real = composite("- {run: echo real, shell: sh}");
    let run = Job::steps(steps)
        .action("actions/cache@v2", &[("action.yml", &real)])
        .run()
        .await;
    let fallback =
        "The built-in action lacks the input 'novel', so the real actions/cache@v2 runs.";
    run.expect(
        Failure,
        &[
            fallback,
            "real",
            "k-linux",
            "##[group]Post Run actions/cache@v1",
            "…not saved…",
        ],
    );
    assert_eq!(run.downloads, ["actions/cache@v2"]);
}

#[tokio::test]
async fn the_servers_warning_about_an_action_is_logged() {
    let action = composite("- {run: 'true', shell: sh}");
    let job = Job::new("", "steps:\n- uses: alice/tool@moved");
    let run = job
        .action("alice/tool@moved", &[("action.yml", &action)])
        .run()
        .await;
    run.expect(Success, &["##[warning]it has moved"]);
}
