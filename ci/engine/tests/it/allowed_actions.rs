//! The rules on which actions jobs may use.

use ci_engine::Rerun;
use ci_engine::rules::{ActionRules, RuleChange, SITE, validate_pattern};
use ci_protocol::action_policy::ActionPolicy;
use ci_protocol::extension::DETAILS_KEY;
use ci_testkit::{SHA, context, create_repository};
use ci_workflow::Uses;

use crate::ci_engine::{start, states, workflow};

fn allow(patterns: &str) -> ActionRules {
    ActionRules {
        allowed: Some(patterns.split(' ').map(str::to_owned).collect()),
        ..ActionRules::default()
    }
}

fn block(pattern: &str) -> ActionRules {
    ActionRules {
        blocked: vec![pattern.to_owned()],
        ..ActionRules::default()
    }
}

#[test]
fn patterns_match_every_spelling_of_a_name_and_nothing_else() {
    let pinned = ActionRules {
        require_pinning: true,
        ..ActionRules::default()
    };
    #[rustfmt::skip]
    let cases = [
        (allow("a/*"), "a/b@1 A/B/c@x/y ./x", "ab/c@1 x/a/b@1 https://h/a/b@1 docker://a/b"),
        (allow("a/b@v1.* a/c/d"), "a/b@v1.2 a/c/d/e@1", "a/b@v10 a/b@V1.2 a/bc@v1.2 a/c@1"),
        (allow("https://h/a/*"), "https://H/a/b@1", "a/b@1 https://h.example/a/b@1"),
        (allow("docker://alpine:3*"), "docker://docker.io/library/alpine:3.2", "docker://alpine docker://alpine/x:3 docker://alpine:3@sha256:HASH"),
        (allow("docker://h:5000/a/*"), "docker://h:5000/a/b:1", "docker://h:5000/b docker://a/b"),
        (allow("docker://*"), "docker://a docker://h.example/a/b", "a/b@1"),
        (block("a/b"), "a/bc@1 docker://a/b", "A/b.git@1 a//b/c@1 https://h/a/b@1"),
        (block("a/b@v1"), "a/b@v2", "a/b@v1 a/b@refs/tags/v1"),
        (block("docker://a"), "docker://b", "docker://index.docker.io/a:1 docker://library/a"),
        (pinned, "a/b@SHA a/b@HASH docker://a:1@sha256:HASH ./a devflow/hub-query@v1", "a/b@v1 a/b@1111111 docker://a:HASH devflow/x@v1"),
    ];
    for (rules, passing, refused) in cases {
        for pattern in rules.allowed.iter().flatten().chain(&rules.blocked) {
            assert_eq!(validate_pattern(pattern), Ok(()), "{pattern}");
        }
        let policy = ActionPolicy(vec![("site".to_owned(), rules)]);
        for (list, passes) in [(passing, true), (refused, false)] {
            let list = list.replace("HASH", &"a".repeat(64)).replace("SHA", SHA);
            for uses in list.split(' ') {
                let result = policy.check(&Uses::parse(uses).unwrap());
                assert_eq!(result.is_ok(), passes, "{uses} with {policy:?}");
            }
        }
    }
    for pattern in "|a|a/|a/b@|a/b, c/d|!a/b|./a|docker://|://|ftp://h/a/b|a/?".split('|') {
        assert!(validate_pattern(pattern).is_err(), "{pattern}");
    }
}

#[tokio::test]
async fn all_levels_apply_to_steps_and_called_workflows() {
    let h = start().await;
    let set = async |holder: i64, rules: ActionRules| {
        let save = RuleChange::Actions(rules).save(holder);
        h.engine.db.execute(save).await.unwrap();
    };
    create_repository(&h.forge, &h.bob, "lib", false).await;
    let called = "on: workflow_call\njobs: {in: {runs-on: x, steps: [uses: 'docker://a']}}";
    let files = [(".github/workflows/w.yml", called)];
    let sha = h.push("bob/lib", "main", &files).await;
    set(SITE, allow("a/* bob/*")).await;
    set(h.alice.id.0, block("a/bad")).await;
    set(h.repository.key.0, allow("* docker://*")).await;
    let jobs = [
        "good: {runs-on: x, steps: [uses: a/good@v1]}",
        "bad: {runs-on: x, steps: [parallel: [uses: a/bad@v1]]}",
        "call: {uses: bob/lib/.github/workflows/w.yml@main}",
    ];
    let run = h.run(&workflow("", &jobs)).await;
    let expected = "good=queued bad=failure call=failure call / in=failure run=queued";
    assert_eq!(states(&h, &run).await, expected);
    let message = h.job(&run, "bad").await.message;
    assert!(
        message.ends_with("a/bad@v1 is blocked by the owner's rules"),
        "{message}"
    );
    let task = h.take(&run, "good").await;
    assert!(context(&task, DETAILS_KEY).contains("a/bad"));
    h.finish(&task, ci_engine::Conclusion::Success).await;

    set(SITE, ActionRules::default()).await;
    set(h.alice.id.0, block(&format!("bob/lib@{sha}"))).await;
    let run = h.reload(&run).await;
    h.engine.rerun(&run, Rerun::Failed, None).await.unwrap();
    let expected = "good=success bad=queued call=failure call / in=failure run=queued";
    assert_eq!(states(&h, &run).await, expected);
    assert!(h.job(&run, "call / in").await.message.contains(&sha));
}
