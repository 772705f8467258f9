use ci_engine::Conclusion::{Failure, Success};
use ci_engine::{Assignee, Error, NewRun, Rerun};
use ci_testkit::{Harness, RUNNER, SHA, context};
use ci_workflow::{Contexts, Workflow, matrix};
use platform_db::{Batch, sql};

use crate::ci_engine::{start, states, succeed_with, workflow};

async fn statuses(h: &Harness) -> String {
    h.forge.run_jobs().await;
    let query = "SELECT context, state FROM commit_statuses WHERE commit_id = $1 AND is_latest = 1";
    let mut rows: Vec<(String, String)> = h.engine.db.fetch_all(sql!(query, SHA)).await.unwrap();
    rows.sort();
    Vec::from_iter(
        rows.iter()
            .map(|(context, state)| format!("{context}={state}")),
    )
    .join(", ")
}

#[tokio::test]
async fn outputs_feed_a_matrix_and_each_job_has_a_status() {
    let h = start().await;
    let jobs = [
        "plan: {RUNS}",
        "test: {needs: plan, strategy: {matrix: {v: '${{ fromJSON(needs.plan.outputs.list) }}'}}, RUNS}",
    ];
    let new = h.new_run(&workflow(
        "run-name: Run ${{ github.run_number }} by ${{ github.actor }}",
        &jobs,
    ));
    let run = h.start_run(new.clone()).await;
    assert_eq!(
        h.start_run(new).await.id,
        run.id,
        "a second delivery starts nothing"
    );
    assert_eq!(run.title, "Run 1 by alice");
    assert_eq!(
        states(&h, &run).await,
        "plan=queued test=blocked run=queued"
    );
    assert_eq!(
        statuses(&h).await,
        "CI (push)=pending, CI / plan (push)=pending"
    );

    let queued = h.job(&run, "plan").await;
    assert_eq!(*queued.labels, ["linux"]);
    let task = h.take(&run, "plan").await;
    let other = Assignee {
        id: 8,
        name: "other",
        server_url: "http://localhost",
    };
    assert_eq!(
        h.engine.assign(&queued, other, Batch::new()).await.unwrap(),
        None
    );
    assert_eq!(
        (context(&task, "repository"), context(&task, "ref_name")),
        ("alice/app", "main")
    );
    succeed_with(&h, &task, "list", r#"["a", "${{ secrets.X }}"]"#).await;

    h.complete(&run, "test (a)", Success).await;
    let task = h.take(&run, "test (${{ secrets.X }})").await;
    assert_eq!(task.needs["plan"].outputs.len(), 1);
    let payload = Workflow::parse(&task.workflow_payload).unwrap();
    let strategy =
        matrix::Strategy::evaluate(&payload.jobs[0].strategy, &Contexts::default()).unwrap();
    assert_eq!(
        strategy.combinations[0].get("v").to_text(),
        "${{ secrets.X }}",
        "values stay text"
    );
    h.finish(&task, Failure).await;
    assert_eq!(h.reload(&run).await.conclusion, Some(Failure));
    assert_eq!(
        statuses(&h).await,
        "CI (push)=failure, CI / plan (push)=success, CI / test (${{ secrets.X }}) (push)=failure, CI / test (a) (push)=success"
    );
}

#[tokio::test]
async fn statuses_hide_no_failure_and_keep_no_outdated_one() {
    let h = start().await;
    let strategy = "strategy: {fail-fast: false, matrix: {os: [linux], v: [1, 2, 3]}}";
    let same_names = format!("t: {{name: '${{{{ matrix.os }}}}', {strategy}, RUNS}}");
    let file = workflow(
        "",
        &[
            &same_names,
            "later: {needs: t, strategy: {matrix: {n: [1]}}, RUNS}",
        ],
    );
    let run = h
        .start_run(NewRun {
            needs_approval: true,
            ..h.new_run(&file)
        })
        .await;
    assert_eq!(statuses(&h).await, "CI (push)=pending");
    h.engine.cancel_run(&run, "No.", false).await.unwrap();
    assert_eq!(statuses(&h).await, "CI (push)=error");

    let (older, run) = (h.new_run(&file), h.run(&file).await);
    for (index, result, state) in [
        (0, Success, "pending"),
        (1, Failure, "failure"),
        (2, Success, "failure"),
    ] {
        let runner = Assignee {
            id: RUNNER,
            name: "pretended",
            server_url: "http://localhost",
        };
        let task = h
            .engine
            .assign(&h.jobs(&run).await[index], runner, Batch::new())
            .await;
        h.finish(&task.unwrap().unwrap(), result).await;
        assert!(
            statuses(&h)
                .await
                .contains(&format!("CI / linux (push)={state}")),
            "{index}"
        );
    }
    h.start_run(older).await;
    assert_eq!(
        statuses(&h).await,
        "CI (push)=failure, CI / later (push)=skipped, CI / linux (push)=failure"
    );
}

#[tokio::test]
async fn conditions_see_all_ancestors_and_failed_jobs_run_again() {
    let h = start().await;
    let jobs = [
        "ok: {RUNS}",
        "lax: {continue-on-error: true, RUNS}",
        "a: {needs: [ok, lax], RUNS}",
        "b: {needs: a, RUNS}",
        "alarm: {needs: b, if: failure(), RUNS}",
    ];
    let run = h.run(&workflow("", &jobs)).await;
    assert!(matches!(
        h.engine.rerun(&run, Rerun::All, None).await,
        Err(Error::Conflict(_))
    ));
    for (name, result) in [
        ("ok", Success),
        ("lax", Failure),
        ("a", Failure),
        ("alarm", Success),
    ] {
        h.complete(&run, name, result).await;
    }
    assert_eq!(
        states(&h, &run).await,
        "ok=success lax=failure a=failure b=skipped alarm=success run=failure"
    );

    h.engine
        .rerun(&h.reload(&run).await, Rerun::Failed, Some(h.bob.id))
        .await
        .unwrap();
    assert_eq!(
        states(&h, &run).await,
        "ok=success lax=queued a=blocked b=blocked alarm=blocked run=queued"
    );
    let task = h.take(&run, "lax").await;
    assert_eq!(
        (
            context(&task, "run_attempt"),
            context(&task, "triggering_actor")
        ),
        ("2", "bob")
    );
    h.finish(&task, Success).await;
    h.complete(&run, "a", Success).await;
    h.complete(&run, "b", Success).await;
    assert_eq!(
        states(&h, &run).await,
        "ok=success lax=success a=success b=success alarm=skipped run=success"
    );
    assert_eq!(
        h.engine.jobs(run.id, 1).await.unwrap()[2].conclusion,
        Some(Failure)
    );

    h.engine
        .rerun(&h.reload(&run).await, Rerun::All, None)
        .await
        .unwrap();
    assert_eq!(
        states(&h, &run).await,
        "ok=queued lax=queued a=blocked b=blocked alarm=blocked run=queued"
    );
}

#[tokio::test]
async fn a_matrix_obeys_max_parallel_and_fail_fast() {
    let h = start().await;
    let run = h
        .run(&workflow(
            "",
            &["t: {strategy: {max-parallel: 2, matrix: {n: [1, 2, 3, 4]}}, RUNS}"],
        ))
        .await;
    assert_eq!(
        states(&h, &run).await,
        "t (1)=queued t (2)=queued t (3)=pending t (4)=pending run=queued"
    );
    h.complete(&run, "t (1)", Success).await;
    let running = h.take(&run, "t (3)").await;
    h.complete(&run, "t (2)", Failure).await;
    assert_eq!(
        states(&h, &run).await,
        "t (1)=success t (2)=failure t (3)=in_progress! t (4)=cancelled run=in_progress"
    );
    h.finish(&running, Failure).await;
    assert_eq!(
        states(&h, &run).await,
        "t (1)=success t (2)=failure t (3)=cancelled t (4)=cancelled run=failure"
    );

    let one = Rerun::Job(h.job(&run, "t (4)").await.id);
    h.engine
        .rerun(&h.reload(&run).await, one, None)
        .await
        .unwrap();
    assert_eq!(
        states(&h, &run).await,
        "t (1)=success t (2)=failure t (3)=cancelled t (4)=queued run=queued"
    );
}

#[tokio::test]
async fn the_largest_matrix_is_queued_and_cancelled_and_a_larger_one_fails() {
    let h = start().await;
    let axis = format!("{:?}", Vec::from_iter(0..16));
    let matrix = |more: &str| {
        workflow(
            "",
            &[&format!(
                "t: {{strategy: {{matrix: {{a: {axis}, b: {axis}{more}}}}}, RUNS}}"
            )],
        )
    };
    let run = h
        .start_run(NewRun {
            event: "schedule".to_owned(),
            ..h.new_run(&matrix(""))
        })
        .await;
    assert_eq!(states(&h, &run).await.matches("=queued").count(), 257);
    h.engine.cancel_run(&run, "Enough.", false).await.unwrap();
    assert_eq!(states(&h, &run).await.matches("=cancelled").count(), 257);

    let run = h.run(&matrix(", c: [1, 2]")).await;
    let message = h.job(&run, "t").await.message;
    assert!(
        message.contains("line 5") && message.contains("256"),
        "{message}"
    );
    assert_eq!(run.conclusion, Some(Failure));
}

#[tokio::test]
async fn a_faulty_workflow_is_a_failed_run_that_names_the_line() {
    let h = start().await;
    let run = h
        .run(&workflow("", &["a: {RUNS}", "b: {neds: a, RUNS}"]))
        .await;
    assert_eq!((run.conclusion, run.error_line), (Some(Failure), Some(6)));
    assert!(
        run.message.starts_with(".github/workflows/ci.yml: line 6"),
        "{}",
        run.message
    );
    assert_eq!(
        statuses(&h).await,
        ".github/workflows/ci.yml (push)=failure"
    );
    assert!(matches!(
        h.engine.rerun(&run, Rerun::All, None).await,
        Err(Error::Conflict(_))
    ));

    // A disabled workflow starts nothing.
    h.engine
        .db
        .execute(sql!("UPDATE ci_workflows SET is_disabled = 1"))
        .await
        .unwrap();
    assert_eq!(
        h.engine
            .start_run(&h.repository, h.new_run(""))
            .await
            .unwrap(),
        None
    );
}

#[tokio::test]
async fn cancelling_spares_always_jobs_unless_it_is_forced() {
    let h = start().await;
    let jobs = [
        "a: {RUNS}",
        "b: {needs: a, RUNS}",
        "tidy: {needs: b, if: always(), RUNS}",
    ];
    let run = h.run(&workflow("", &jobs)).await;
    let task = h.take(&run, "a").await;
    assert!(h.engine.delete_run(&run, None).await.is_err());
    h.engine.cancel_run(&run, "Enough.", false).await.unwrap();
    assert_eq!(
        states(&h, &run).await,
        "a=in_progress! b=blocked tidy=blocked run=in_progress"
    );
    h.finish(&task, Success).await;
    h.take(&run, "tidy").await;
    assert_eq!(
        states(&h, &run).await,
        "a=cancelled b=cancelled tidy=in_progress run=in_progress"
    );
    h.engine.cancel_run(&run, "Really.", true).await.unwrap();
    assert_eq!(
        states(&h, &run).await,
        "a=cancelled b=cancelled tidy=cancelled run=cancelled"
    );
    h.engine.delete_run(&run, None).await.unwrap();
    assert!(h.engine.jobs(run.id, 1).await.unwrap().is_empty());
}
