//! Tests of the review by a model, against a scripted endpoint and against llama.cpp.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod endpoints;

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router, routing::post};
use platform_outbound::{HttpClient, OutboundConfig, Password};
use review_model::{Comment, Config, Model, Outcome, Request, guideline_source};
use runtime::Runtime;
use scan_core::{Category, ChangedFile, Severity, TextFile};
use serde_json::{Value, json};

const OLD: &str =
    "def mean(values):\n    a = 1\n    b = 2\n    c = 3\n    d = 4\n    e = 5\n    return 0\n";

/// The status and body of one response; status 0 never responds.
type Step = (u16, Value);

fn said(content: impl ToString, finish_reason: &str) -> Step {
    let choice =
        json!({ "message": { "content": content.to_string() }, "finish_reason": finish_reason });
    (200, json!({ "choices": [choice] }))
}

fn finding(file: &str, line: u32) -> Value {
    json!({
        "file": file, "line": line, "problem": "An empty list divides by zero.", "remedy": "Check the length.",
        "replaced_lines": 1, "replacement": "return sum(values) / max(len(values), 1)", "severity": "error", "type": "logic",
    })
}

fn nothing() -> Step {
    said(json!({ "findings": [], "summary": "" }), "stop")
}

/// The response of the second pass.
fn scores(scores: &[u32]) -> Step {
    let verdicts = scores
        .iter()
        .zip(1..)
        .map(|(score, id)| json!({ "id": id, "score": score }));
    said(json!({ "verdicts": Vec::from_iter(verdicts) }), "stop")
}

fn request() -> Request {
    let new = OLD.replace("return 0", "return sum(values) / len(values)");
    let [old, new] = [OLD, &new].map(|text| Some(TextFile::new("stats.py", text)));
    Request {
        repository: "alice/project".to_owned(),
        title: "Compute the mean".to_owned(),
        files: vec![ChangedFile::compare(old, new)],
        types: vec![Category::Logic, Category::Code],
        ..Request::default()
    }
}

fn added(path: &str, text: &str) -> ChangedFile {
    ChangedFile::compare(None, Some(TextFile::new(path, text)))
}

fn model(config: &Config) -> Result<Option<Model>, String> {
    let outbound = OutboundConfig {
        allow: "127.0.0.1".parse().unwrap(),
        ..OutboundConfig::default()
    };
    Model::new(config, HttpClient::new(&outbound).unwrap(), Runtime::real())
}

/// Reviews against an endpoint that follows a script. Returns the outcome and the bodies that it received.
async fn review(
    request: Request,
    script: Vec<Step>,
    change: impl FnOnce(&mut Config),
) -> (Outcome, Vec<Value>) {
    let (script, received) = (
        Arc::new(Mutex::new(VecDeque::from(script))),
        Arc::new(Mutex::new(Vec::new())),
    );
    let log = Arc::clone(&received);
    let respond = post(
        move |headers: HeaderMap, Json(body): Json<Value>| async move {
            match body["model"] == "azure" {
                true => {
                    assert!(headers["api-key"] == "key" && !headers.contains_key("authorization"))
                }
                false => assert_eq!(headers["authorization"], "Bearer key"),
            }
            log.lock().unwrap().push(body);
            let (status, body) = script.lock().unwrap().pop_front().unwrap();
            match StatusCode::from_u16(status) {
                Ok(status) if body == "long" => (status, [("retry-after", "600")]).into_response(),
                Ok(status) => (status, [("retry-after", "0")], Json(body)).into_response(),
                Err(_) => std::future::pending::<Response>().await,
            }
        },
    );
    let routes = Router::new().route("/v1/chat/completions", respond.clone());
    let routes = routes.route("/api/v1/knowledge/search", respond);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (base, key) = (
        format!("http://{}", listener.local_addr().unwrap()),
        Some(Password("key".to_owned())),
    );
    tokio::spawn(axum::serve(listener, routes).into_future());
    let mut config = Config {
        url: format!("{base}/v1/"),
        hub_url: base,
        api_key: key.clone(),
        hub_token: key,
        model: "small".to_owned(),
        other_models: "medium, large".to_owned(),
        ..Config::default()
    };
    change(&mut config);
    let outcome = model(&config).unwrap().unwrap().review(request).await;
    (outcome, received.lock().unwrap().clone())
}

#[tokio::test]
async fn the_model_gets_the_function_and_relevant_context_but_no_secret() {
    let (mut request, token) = (
        request(),
        ["ghp", "_", "Zq8rT2vLx0Bn5KdW7yHc3FgJ9sAe1UoP6iMt"].concat(),
    );
    request
        .files
        .push(added("ci.py", &format!("token = '{token}'\n")));
    request.files.push(added("Cargo.lock", "checksum = 1\n"));
    let (rule, other) = (
        "# Errors\n\nNever divide by len without a check.",
        "# Install\n\nUse pip.",
    );
    request.guidelines = vec![
        TextFile::new("CONTRIBUTING.md", rule),
        TextFile::new("README.md", other),
    ];
    let comment = |path: &str, body: &str| Comment {
        path: path.to_owned(),
        body: body.to_owned(),
    };
    request.comments = vec![
        comment("stats.py", &format!("Prefer fsum.\nFile {token}")),
        comment("x.py", "Unrelated"),
    ];
    request.knowledge_sources = vec!["framework_docs".to_owned()];
    (request.repository_id, request.is_private) = (7, true);
    (request.options.model, request.options.max_tokens) = (Some("large".to_owned()), Some(2000));
    let hub = (
        200,
        json!({ "results": [{ "content": "Means are floats." }] }),
    );
    let (outcome, sent) = review(request, vec![hub, nothing()], |_| {}).await;

    assert_eq!(
        (outcome.problems, outcome.reviewed),
        (vec![], vec!["stats.py".to_owned(), "ci.py".to_owned()])
    );
    assert_eq!(outcome.skipped[0].to_string(), "Cargo.lock: generated");
    assert_eq!(sent[0]["sources"], json!(["framework_docs"]));
    assert!(sent[0]["repository_id"] == 7 && sent[0]["private"] == true);
    let (chat, text) = (
        &sent[1],
        sent[1]["messages"][1]["content"].as_str().unwrap(),
    );
    assert_eq!(
        (&chat["model"], &chat["max_tokens"], chat.get("tools")),
        (&json!("large"), &json!(2000), None)
    );
    assert_eq!(chat["response_format"]["json_schema"]["strict"], true);
    for wanted in [
        "1|def mean",
        "-|    return 0\n7+|    return sum",
        "Never divide",
        "Prefer fsum. File",
        "Means are floats",
    ] {
        assert!(text.contains(wanted), "{wanted} in {text}");
    }
    for unwanted in [token.as_str(), "Use pip", "Unrelated", "checksum"] {
        assert!(!text.contains(unwanted), "{unwanted} in {text}");
    }
    assert_eq!(
        ["docs/adr/0001-use-sql.md", "src/style.rs"].map(guideline_source),
        [Some("team_standards"), None]
    );
}

#[tokio::test]
async fn findings_are_ranked_by_impact_and_the_others_are_counted() {
    let mut request = request();
    request.files.push(added("more.py", &"x = 1\n".repeat(9)));
    let mut unwanted = finding("more.py", 9);
    unwanted["type"] = json!("style");
    let mut findings = vec![
        finding("stats.py", 99),
        finding("absent.py", 7),
        unwanted,
        finding("stats.py", 7),
        finding("stats.py", 7),
    ];
    findings.extend((1..=5).map(|line| finding("more.py", line)));
    findings[9]["impact"] = json!("high");
    let object = json!({ "findings": findings, "summary": "Adds a mean.", "approve": "</think>" });
    let output = said(
        format!("<think>{{hm}}</think>Sure:\n```json\n{object}\n```"),
        "stop",
    );
    let (outcome, _) = review(
        request,
        vec![output, scores(&[6, 9, 7, 8, 7, 7])],
        |config| config.max_findings = 3,
    )
    .await;

    let places = Vec::from_iter(
        outcome
            .findings
            .iter()
            .map(|it| (it.path.as_str(), it.line)),
    );
    assert_eq!(places, [("more.py", 5), ("stats.py", 7), ("more.py", 2)]);
    assert_eq!((outcome.left_out.len(), outcome.unplaced), (3, 3));
    assert_eq!(outcome.findings[0].severity, Severity::Medium);
    assert_eq!(
        outcome.findings[1].fix.as_deref(),
        Some("    return sum(values) / max(len(values), 1)")
    );
    assert_eq!(
        (outcome.summary.as_str(), outcome.problems.len()),
        ("Adds a mean.", 0)
    );
}

#[tokio::test]
async fn failures_give_a_partial_result() {
    let (busy, cut) = (
        (429, json!({})),
        format!(
            "{{\"findings\": [{}, {{\"file\": \"st",
            finding("stats.py", 7)
        ),
    );
    for (script, problem, count) in [
        (vec![(429, json!("long"))], "responded with 429", 0),
        (
            vec![(401, json!({ "error": "bad key" }))],
            "responded with 401 Unauthorized.",
            0,
        ),
        (vec![(200, json!("text"))], "malformed response", 0),
        (
            vec![said("Looks good to me!", "stop")],
            "output was malformed",
            0,
        ),
        (
            vec![
                busy,
                (529, json!({})),
                (500, json!({})),
                said(&cut, "length"),
                said(&cut, "length"),
                scores(&[9]),
            ],
            "cut off at max_tokens",
            1,
        ),
    ] {
        let (outcome, _) = review(request(), script, |_| {}).await;
        assert!(outcome.problems.concat().contains(problem), "{outcome:?}");
        assert_eq!(outcome.is_interrupted, problem.contains("429"));
        assert_eq!(
            (outcome.findings.len(), outcome.reviewed.len()),
            (count, 0),
            "{problem}"
        );
    }
    let (outcome, _) = review(request(), vec![(0, Value::Null)], |it| {
        it.timeout = Duration::from_secs(1)
    })
    .await;
    assert_eq!(
        outcome.problems,
        ["The model's endpoint did not respond in time."]
    );
}

#[tokio::test]
async fn an_oversized_change_is_reviewed_in_part_with_what_the_endpoint_supports() {
    let mut request = request();
    request
        .files
        .push(added("big.py", &"value = compute()\n".repeat(500)));
    request.options.model = Some("huge".to_owned());
    let refuse = |text: &str| (400, json!({ "error": { "message": text } }));
    let script = vec![
        refuse("Use 'max_completion_tokens'"),
        refuse("'json_schema' is not supported"),
        nothing(),
        nothing(),
    ];
    let (outcome, sent) = review(request, script, |it| {
        (it.request_bytes, it.max_requests) = (1000, 2)
    })
    .await;

    assert_eq!(
        (outcome.reviewed, outcome.skipped[0].path.as_str()),
        (vec!["stats.py".to_owned()], "big.py")
    );
    assert!(outcome.problems[0].contains("does not offer the model huge, so it used small"));
    assert!(outcome.problems[1].contains("too large"));
    assert_eq!(
        (
            &sent[3]["max_completion_tokens"],
            &sent[3]["response_format"]["type"]
        ),
        (&json!(4000), &json!("json_object"))
    );
}

#[test]
fn the_model_is_off_by_default_and_bad_settings_are_named() {
    assert!(model(&Config::default()).unwrap().is_none());
    for (url, name, error) in [
        ("http://127.0.0.1/v1", "", "review.model"),
        ("localhost/v1", "small", "review.url"),
    ] {
        let config = Config {
            url: url.to_owned(),
            model: name.to_owned(),
            ..Config::default()
        };
        assert!(model(&config).unwrap_err().contains(error));
    }
}

#[tokio::test]
#[ignore = "long: needs a llama.cpp server, which `./dev clients model` starts"]
async fn llama_cpp_accepts_the_request_and_follows_the_schema() {
    let Some(url) = std::env::var_os("LLAMA_URL") else {
        return println!("SKIPPED: LLAMA_URL is not set");
    };
    let (url, timeout) = (url.into_string().unwrap(), Duration::from_secs(450));
    let config = Config {
        url,
        model: "small".to_owned(),
        timeout,
        max_tokens: 600,
        // A model this small cannot score findings.
        verify: false,
        ..Config::default()
    };
    let mut request = request();
    request.options.temperature = Some(0.0);
    let outcome = model(&config).unwrap().unwrap().review(request).await;
    println!("{outcome:#?}");
    // A model this small may repeat itself until it is cut off.
    let is_cut = outcome.problems == ["The model's output was cut off at max_tokens."];
    assert!(is_cut || outcome.problems.is_empty() && outcome.reviewed == ["stats.py"]);
    assert!(outcome.findings.iter().all(|finding| finding.line <= 7));
}
