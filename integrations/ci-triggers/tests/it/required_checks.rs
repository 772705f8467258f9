//! Required checks whose workflows a path filter leaves out.

use ci_engine::Conclusion;
use platform_testkit::Browser;
use serde_json::{Value, json};

use crate::ci_triggers::{World, add, change, workflow};

const PASSED: &str = "All required checks have passed.";
const CODE: &str = ".github/workflows/code.yml";

async fn require(world: &World, contexts: Value, has_queue: bool) {
    let rule = json!({
        "rule_name": "main", "enable_push": true, "enable_status_check": true, "status_check_contexts": contexts,
        "status_check_job_names": true, "enable_merge_queue": has_queue,
    });
    change(world, "POST /branch_protections", rule).await;
}

fn filtered(paths: &str) -> String {
    workflow(&format!("{{pull_request: {{paths: [{paths}]}}}}"))
}

#[tokio::test]
async fn the_base_branch_decides_whether_a_check_is_skipped() {
    const MISSING: &str = "have not been reported: TEST.";
    let world = World::start().await;
    // Both have a job named `test`.
    let workflows = [
        ("code", "{pull_request: {paths: ['code/**']}}"),
        ("docs", "{pull_request: {paths: ['docs/**']}}"),
    ];
    add(&world, "main", &workflows).await;
    require(&world, json!(["TEST"]), false).await;
    world.commit("topic", &[("notes", "1")]).await;
    world.open("bob", "topic").await;
    world.settle().await;
    world.assert_requirement(1, PASSED).await;
    let page = Browser::new(&world.forge)
        .page("/alice/project/pulls/1/checks")
        .await;
    assert!(page.contains("Skipped: no changed file"), "{page}");

    // A pull request's own filter skips nothing.
    let head = world
        .commit("topic", &[("code/a", "1"), (CODE, &filtered("other"))])
        .await;
    world.wait_for_head(1, &head).await;
    world.assert_requirement(1, MISSING).await;

    // A workflow that it starts against the base's filter must pass, under any name.
    world.checkout("main").await;
    let renamed = filtered("notes").replace("test:", "other:");
    let head = world.commit_here(&[("notes", "1"), (CODE, &renamed)]).await;
    world.push("topic").await;
    world.wait_for_head(1, &head).await;
    let run = world
        .expect(&["code pull_request pull/1/merge"])
        .await
        .remove(0);
    world.assert_requirement(1, MISSING).await;
    world.finish(&run, Conclusion::Success).await;
    world.assert_requirement(1, PASSED).await;

    add(
        &world,
        "main",
        &[("docs", "{pull_request: {paths-ignore: [other]}}")],
    )
    .await;
    world.wait_for_head(1, &head).await;
    world.assert_requirement(1, MISSING).await;
    add(&world, "main", &workflows[1..]).await;
    world.wait_for_head(1, &head).await;
    world.assert_requirement(1, PASSED).await;

    let failure = json!({ "context": "test", "state": "failure" });
    change(&world, &format!("POST /statuses/{head}"), failure).await;
    world.assert_requirement(1, "checks failed: TEST.").await;
}

#[tokio::test]
async fn the_names_of_matrices_and_calls_are_skipped() {
    let world = World::start().await;
    let steps = "runs-on: any, steps: [{run: make}]";
    let (os, unknown) = ("${{ matrix.os }}", "${{ fromJSON(vars.LIST) }}");
    let code = format!(
        "name: Code\non: {{pull_request: {{paths: [code]}}}}\njobs:\n  \
         fixed: {{strategy: {{matrix: {{os: [linux, mac]}}}}, {steps}}}\n  \
         named: {{name: 'on {os}', strategy: {{matrix: {{os: [bsd]}}}}, {steps}}}\n  \
         open: {{strategy: {{matrix: {{os: '{unknown}'}}}}, {steps}}}\n  \
         any: {{name: '{os}', strategy: {{matrix: {{os: '{unknown}'}}}}, {steps}}}\n  \
         local: {{uses: ./.github/workflows/called.yml}}\n  \
         remote: {{uses: bob/shared/.github/workflows/x.yml@v1}}\n"
    );
    let called = workflow("workflow_call");
    world
        .commit(
            "main",
            &[(CODE, &code), (".github/workflows/called.yml", &called)],
        )
        .await;
    let contexts = json!([
        "fixed (mac)",
        "on bsd",
        "open (1, 2)",
        "local / test",
        "remote / lint",
        "Code / *",
        "Code (pull_request)",
        "fixed (dos)",
        "local / lint",
        "jenkins",
    ]);
    require(&world, contexts, false).await;
    world.commit("topic", &[("notes", "1")]).await;
    world.open("bob", "topic").await;
    world
        .assert_requirement(1, "not been reported: fixed (dos), local / lint, jenkins.")
        .await;
    change(
        &world,
        "PATCH /branch_protections/main",
        json!({ "status_check_contexts": [] }),
    )
    .await;
    world
        .assert_requirement(1, "not been reported: all checks.")
        .await;
}

#[tokio::test]
async fn auto_merge_and_the_queue_wait_only_for_what_runs() {
    let world = World::start().await;
    let workflows = [
        ("code", "{pull_request: {paths: [code]}}"),
        ("docs", "{pull_request: {paths: [docs]}, merge_group: {}}"),
    ];
    let base = add(&world, "main", &workflows).await;
    require(
        &world,
        json!(["*/code.yml / *", "*/docs.yml / *", "outside"]),
        true,
    )
    .await;
    let head = world.commit("topic", &[("notes", "1")]).await;
    world.open("bob", "topic").await;
    let request = json!({ "do": "merge", "merge_when_checks_succeed": true });
    change(&world, "POST /pulls/1/merge", request).await;
    world.expect(&[]).await;
    let success = json!({ "context": "outside", "state": "success" });
    change(&world, &format!("POST /statuses/{head}"), success.clone()).await;

    // `merge_group` has no path filter, so the queue waits for that run.
    let expected = format!("docs merge_group heads/gh-readonly-queue/main/pr-1-{base}");
    let run = world.expect(&[&expected]).await.remove(0);
    change(&world, &format!("POST /statuses/{}", run.sha), success).await;
    world.expect(&[]).await;
    assert_eq!(world.get("/pulls/1").await["merged"], false);
    world.finish(&run, Conclusion::Success).await;
    world.expect(&[]).await;
    assert_eq!(world.get("/pulls/1").await["merged"], true);
}
