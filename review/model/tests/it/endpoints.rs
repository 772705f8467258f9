//! The passes of a review, and its adaptation to endpoints.

use std::sync::Arc;

use review_model::{Request, ToolCall, Tools};
use scan_core::{ChangedFile, SkipReason, TextFile};
use serde_json::{Value, json};

use crate::{OLD, Step, added, finding, nothing, request, review, said, scores};

fn text(body: &Value) -> &str {
    body["messages"][1]["content"].as_str().unwrap()
}

fn having_read(tokens: u32) -> Step {
    let (status, mut body) = nothing();
    body["usage"] = json!({ "prompt_tokens": tokens, "completion_tokens": 7 });
    (status, body)
}

/// A change with 200 functions in 14 KB.
fn large() -> Request {
    let code =
        (0..200).map(|it| format!("def step{it}(value):\n    value += {it}\n    return value\n"));
    Request {
        files: vec![added("steps.py", &String::from_iter(code))],
        ..request()
    }
}

#[tokio::test]
async fn a_deleted_file_gets_only_the_findings_that_pass_the_second_pass() {
    let files = vec![ChangedFile::compare(
        Some(TextFile::new("stats.py", OLD)),
        None,
    )];
    let findings = [2, 3, 4].map(|line| finding("stats.py", line));
    let script = vec![
        said(json!({ "findings": findings }), "stop"),
        scores(&[5, 6]),
    ];
    let (outcome, sent) = review(Request { files, ..request() }, script, |_| {}).await;

    assert!(
        text(&sent[0]).contains("(deleted)\n1-|def mean")
            && text(&sent[1]).contains("removed line 4")
    );
    let kept = Vec::from_iter(
        outcome
            .findings
            .iter()
            .map(|it| (&*it.rule, it.line, it.fix.is_some())),
    );
    assert_eq!(
        (kept, outcome.rejected),
        (vec![("model/logic/removed", 3, false)], 1)
    );
    assert!(outcome.reviewed.is_empty() && outcome.problems[0].contains("could not be verified"));
}

#[tokio::test]
async fn a_prompt_beyond_the_context_is_split_at_functions_or_not_checked() {
    let llama = json!({ "error": { "type": "exceed_context_size_error", "n_ctx": 4096 } });
    let openai =
        json!({ "error": { "message": "This model's maximum context length is 4096 tokens." } });
    for first in [
        having_read(4096),
        (400, llama),
        (400, openai),
        (
            429,
            json!("Request too large on tokens per min (TPM): Limit 4096"),
        ),
    ] {
        let part = said(json!({ "findings": [], "summary": "Adds steps." }), "stop");
        let (outcome, sent) = review(large(), [vec![first], vec![part; 9]].concat(), |_| {}).await;
        assert_eq!(
            (
                outcome.problems.len(),
                outcome.reviewed.len(),
                &*outcome.summary
            ),
            (0, 1, "Adds steps.")
        );
        let (last, parts) = sent[1..].split_last().unwrap();
        assert_eq!(last["response_format"]["json_schema"]["name"], "summary");
        assert!(parts.iter().all(|it| it["max_tokens"] == 1024
            && text(it).len() < 6500
            && text(it).contains("return value\n\nTask:")));
        assert_eq!(
            parts
                .iter()
                .flat_map(|it| text(it).matches("|def "))
                .count(),
            200
        );
    }
    for tokens in [4096, 700] {
        let (outcome, sent) = review(large(), vec![having_read(tokens); 20], |_| {}).await;
        assert_eq!(
            (outcome.reviewed.len(), outcome.skipped[0].reason),
            (0, SkipReason::Truncated)
        );
        assert_eq!(
            outcome.usage.prompt_tokens,
            u64::from(tokens) * sent.len() as u64
        );
    }
    let (outcome, sent) = review(large(), vec![having_read(5300)], |_| {}).await;
    assert_eq!(
        (
            outcome.reviewed.len(),
            sent.len(),
            outcome.usage.is_estimated
        ),
        (1, 1, false)
    );
}

#[tokio::test]
async fn imports_and_the_ends_of_long_lines_are_sent() {
    let old = format!("import os\n{}", "count = 1\n".repeat(300));
    let new = format!("{old}run({}unsafe)\n", "1, ".repeat(500));
    let [old, new] = [old, new].map(|it| Some(TextFile::new("run.py", &it)));
    let files = vec![ChangedFile::compare(old, new)];
    let (_, sent) = review(Request { files, ..request() }, vec![nothing()], |_| {}).await;
    let text = text(&sent[0]);
    assert!(
        text.contains("1|import os\n...\n296|") && text.contains("unsafe)\n"),
        "{text}"
    );
}

#[derive(Debug)]
struct Verbose;

#[async_trait::async_trait]
impl Tools for Verbose {
    async fn call(&self, call: ToolCall) -> String {
        call.argument.repeat(100_000)
    }
}

#[tokio::test]
async fn lookups_and_tokens_are_bounded() {
    let calls = [
        ("write_file", "x"),
        ("search", "é"),
        ("search", "y"),
        ("search", "z"),
    ];
    let calls = calls.map(|(action, argument)| json!({ "action": action, "argument": argument }));
    let script = vec![said(json!({ "calls": calls, "findings": [] }), "stop"); 2];
    let curious = Request {
        tools: Some(Arc::new(Verbose)),
        ..request()
    };
    let (outcome, sent) = review(curious.clone(), script, |it| it.max_tool_calls = 2).await;
    assert_eq!((outcome.usage.tool_calls, outcome.reviewed.len()), (2, 1));
    assert!(text(&sent[1]).contains("ééé") && text(&sent[1]).len() < 18_500);
    assert!(sent[0].to_string().contains("calls") && !sent[1].to_string().contains("calls"));

    let script = vec![said(r#"{"calls": [{"action": "se"#, "length"), nothing()];
    let (outcome, _) = review(curious, script, |_| {}).await;
    assert_eq!((outcome.problems.len(), outcome.reviewed.len()), (0, 1));

    let (outcome, sent) = review(large(), vec![], |it| it.token_budget = 1000).await;
    assert!(
        sent.is_empty()
            && outcome.problems[0].contains("token_budget")
            && outcome.skipped.len() == 1
    );
}

#[tokio::test]
async fn reasoning_models_a_fallback_and_a_key_header_are_supported() {
    let script = vec![(404, json!({})), said("", "length"), nothing()];
    let (outcome, sent) = review(request(), script, |it| {
        it.fallback_model = "spare".to_owned()
    })
    .await;
    assert_eq!((&*outcome.model, outcome.reviewed.len()), ("spare", 1));
    assert!(sent[1].get("reasoning_effort").is_none() && sent[2]["reasoning_effort"] == "low");
    assert_eq!(sent[2]["max_tokens"], 16_000);

    let (outcome, _) = review(request(), vec![said("", "length"); 2], |it| {
        [it.model, it.api_key_header, it.reasoning_effort] =
            ["azure", "api-key", "high"].map(str::to_owned);
    })
    .await;
    assert!(
        outcome.problems[0].contains("while it was reasoning"),
        "{outcome:?}"
    );
}

#[tokio::test]
async fn a_refused_file_costs_only_itself() {
    let files = Vec::from(["a.py", "b.py", "c.py", "d.py"].map(|it| added(it, "x = 1\n")));
    for refusal in [
        (400, json!({ "error": { "code": "content_filter" } })),
        said("", "content_filter"),
    ] {
        let script = vec![
            refusal.clone(),
            refusal.clone(),
            nothing(),
            refusal,
            nothing(),
        ];
        let (outcome, _) = review(
            Request {
                files: files.clone(),
                ..request()
            },
            script,
            |it| it.parallel_requests = 1,
        )
        .await;
        assert_eq!(outcome.reviewed, ["a.py", "c.py", "d.py"]);
        assert!(
            outcome.skipped[0].path == "b.py" && outcome.problems[0].contains("(content_filter)")
        );
    }
}

#[tokio::test]
async fn a_suggestion_is_indented_and_parsed() {
    for (text, offered) in [
        (
            "if not values:\n    return 0\nreturn 1",
            Some("    if not values:\n        return 0\n    return 1"),
        ),
        ("if not values:\n        return 0\n    return 1", None),
        ("return sum(values", None),
        ("  return 1", None),
    ] {
        let mut item = finding("stats.py", 7);
        item["replacement"] = json!(text);
        let (outcome, _) = review(
            request(),
            vec![said(json!({ "findings": [item] }), "stop"), scores(&[9])],
            |_| {},
        )
        .await;
        assert_eq!(outcome.findings[0].fix.as_deref(), offered, "{text}");
    }
}

#[derive(Debug)]
struct Caller;

#[async_trait::async_trait]
impl Tools for Caller {
    async fn call(&self, _: ToolCall) -> String {
        "\"cart.py\" 3|mean([])\n".to_owned()
    }
}

#[tokio::test]
async fn the_passes_share_their_start_and_their_evidence_within_a_small_budget() {
    let mut request = Request {
        tools: Some(Arc::new(Caller)),
        ..request()
    };
    let rule = scan_core::Finding::new(
        "python/x",
        scan_core::Category::Code,
        scan_core::Severity::High,
        "Unsafe",
    );
    request
        .rule_findings
        .push(rule.at(&TextFile::new("stats.py", OLD), 7));
    request
        .files
        .push(added("more.py", &"total = mean(values) + 1\n".repeat(9)));
    request.files.push(added(
        "coverage.out",
        &"stats.go:1.2,3.4 1 1\n".repeat(20_000),
    ));
    let script = vec![
        said(
            json!({ "calls": [{ "action": "search", "argument": "mean" }] }),
            "stop",
        ),
        said(
            json!({ "findings": [finding("cart.py", 3), finding("stats.py", 2)] }),
            "stop",
        ),
        scores(&[9, 9, 1]),
    ];
    let (outcome, sent) = review(request, script, |_| {}).await;
    assert_eq!(
        Vec::from_iter(outcome.findings.iter().map(|it| &*it.rule)),
        ["model/logic/elsewhere", "model/logic"]
    );
    assert!(outcome.advice[0].1.contains("doubts") && outcome.skipped[0].path == "coverage.out");
    for pair in sent.windows(2) {
        assert_eq!(pair[0]["messages"][0], pair[1]["messages"][0]);
        assert!(text(&pair[1]).starts_with(text(&pair[0]).split("\nTask:").next().unwrap()));
    }
    println!("{}", outcome.usage);
    assert!(outcome.usage.prompt_tokens + outcome.usage.completion_tokens < 15_000);
}
