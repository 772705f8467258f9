use ci_engine::Conclusion::{Failure, Success};
use ci_engine::{NewRun, Policy, Rerun, Scope, VariableKind};
use ci_testkit::create_repository;

use crate::ci_engine::gates::set;
use crate::ci_engine::{start, states, succeed_with, workflow};

const BUILD: &str = "
on:
  workflow_call:
    inputs: {target: {type: string, required: true}}
    secrets: {key: {required: true}}
    outputs: {file: {value: '${{ jobs.pack.outputs.file }}'}}
jobs:
  make: {name: 'make ${{ inputs.target }}', runs-on: linux, steps: [{run: make}]}
  pack: {needs: make, runs-on: linux, steps: [{run: make}]}
";

#[tokio::test]
async fn a_called_workflow_gets_inputs_and_listed_secrets_and_returns_outputs() {
    let h = start().await;
    let sha = h
        .push(
            "alice/app",
            "main",
            &[(".github/workflows/build.yml", BUILD)],
        )
        .await;
    for name in ["A", "B"] {
        set(
            &h,
            Scope::Repository(h.repository.key),
            VariableKind::Secret,
            name,
            &name.repeat(2),
        )
        .await;
    }
    let jobs = [
        "build: {uses: ./.github/workflows/build.yml, with: {target: arm}, secrets: {key: '${{ secrets.A }}'}}",
        "ship: {needs: build, name: 'ship ${{ needs.build.outputs.file }}', RUNS}",
    ];
    let run = h
        .start_run(NewRun {
            sha,
            ..h.new_run(&workflow("", &jobs))
        })
        .await;
    let task = h.take(&run, "build / make arm").await;
    assert_eq!((&*task.secrets["KEY"], task.secrets.len()), ("AA", 3));
    h.finish(&task, Success).await;
    h.complete(&run, "build / pack", Failure).await;
    assert_eq!(
        states(&h, &run).await,
        "build=failure ship=skipped build / make arm=success build / pack=failure run=failure"
    );

    h.engine
        .rerun(&h.reload(&run).await, Rerun::Failed, None)
        .await
        .unwrap();
    succeed_with(&h, &h.take(&run, "build / pack").await, "file", "app.tar").await;
    assert!(
        states(&h, &run)
            .await
            .starts_with("build=success ship app.tar=queued build / make arm=success")
    );
}

#[tokio::test]
async fn recursive_missing_and_unshared_calls_fail_the_run() {
    let h = start().await;
    let tools = create_repository(&h.forge, &h.alice, "tools", true).await;
    let endless = "on: workflow_call\njobs: {again: {uses: ./.github/workflows/loop.yml}}";
    let files = [
        (".github/workflows/build.yml", BUILD),
        (".github/workflows/loop.yml", endless),
    ];
    h.push("alice/tools", "main", &files).await;
    let call = async |target: &str| {
        let job = format!("a: {{uses: 'alice/tools/.github/workflows/{target}}}");
        h.run(&workflow("", &[&job])).await
    };
    let good = "build.yml@main', with: {target: arm}, secrets: inherit";
    assert!(call(good).await.message.contains("not shared"));
    let shared = Policy {
        is_shared: Some(true),
        ..Policy::default()
    };
    h.engine
        .db
        .execute(shared.save(Scope::Repository(tools.key)))
        .await
        .unwrap();
    assert_eq!(call(good).await.conclusion, None);
    for (target, cause) in [
        ("loop.yml@main'", "itself"),
        ("build.yml@main', secrets: inherit", "target"),
        ("none.yml@main'", "the file does not exist"),
        ("build.yml@v9'", "no such tag"),
    ] {
        let run = call(target).await;
        assert!(
            run.conclusion == Some(Failure) && run.message.contains(cause),
            "{target}: {run:?}"
        );
    }
}

#[tokio::test]
async fn a_run_that_could_not_call_a_workflow_starts_again_and_still_needs_its_approval() {
    let h = start().await;
    let text =
        "name: CI\non: push\njobs: {build: {uses: alice/app/.github/workflows/late.yml@later}}";
    let mut runs = Vec::new();
    for needs_approval in [false, true] {
        let run = h
            .start_run(NewRun {
                needs_approval,
                ..h.new_run(text)
            })
            .await;
        let run = h.reload(&run).await;
        assert_eq!((run.conclusion, &*run.name), (Some(Failure), "CI"));
        let error = h.engine.rerun(&run, Rerun::All, None).await.unwrap_err();
        assert!(error.to_string().contains("cannot call"), "{error}");
        runs.push(run);
    }
    let called = "on: workflow_call\njobs: {test: {runs-on: linux, steps: [run: x]}}";
    h.push(
        "alice/app",
        "later",
        &[(".github/workflows/late.yml", called)],
    )
    .await;
    for run in &runs {
        h.engine.rerun(run, Rerun::All, None).await.unwrap();
    }
    let run = h.reload(&runs[0]).await;
    h.complete(&run, "build / test", Success).await;
    assert_eq!(h.reload(&run).await.conclusion, Some(Success));
    assert!(h.reload(&runs[1]).await.needs_approval);
}
