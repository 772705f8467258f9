//! The review by a model, with a fake endpoint.

use std::sync::{Arc, Mutex};

use axum::{Json, Router, routing::post};
use serde_json::{Value, json};

use crate::review_analysis::{CONFIG, Config, Site, fields};

/// Serves an endpoint that objects to the first nine lines of `many.py` and the first of other files, and
/// fails to answer about `broken`. Returns its address and the requests.
async fn endpoint() -> (String, Arc<Mutex<Vec<String>>>) {
    let requests = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&requests);
    let answer = async move |Json(request): Json<Value>| {
        let places = [("one.py", 1), ("two.py", 1)].into_iter();
        let places = places.chain((1..=9).flat_map(|it| [("many.py", it), ("more.py", it)]));
        let findings = places.map(|(file, line)| json!({ "file": file, "line": line, "problem": "Wrong", "type": "logic" }));
        let verdicts = Vec::from_iter((1..=10).map(|id| json!({ "id": id, "score": 9 })));
        let mut content =
            json!({ "findings": Vec::from_iter(findings), "summary": "Adds files.", "verdicts": verdicts }).to_string();
        if request.to_string().contains("broken") {
            content.clear();
        }
        let mut seen = seen.lock().unwrap();
        seen.push(request.to_string());
        match seen.len() == 1 && seen[0].contains("overloaded") {
            true => Err((
                http::StatusCode::TOO_MANY_REQUESTS,
                [("retry-after", "600")],
            )),
            false => Ok(Json(
                json!({ "choices": [{ "message": { "content": content } }] }),
            )),
        }
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/v1", listener.local_addr().unwrap());
    let router = Router::new().route("/v1/chat/completions", post(answer));
    tokio::spawn(axum::serve(listener, router).into_future());
    (url, requests)
}

#[tokio::test]
async fn the_model_sees_each_change_once_and_within_limits() {
    let (url, requests) = endpoint().await;
    let sent = || std::mem::take(&mut *requests.lock().unwrap()).concat();
    let mut model = Config::default();
    (model.url, model.model) = (url, "small".to_owned());
    let site = Site::start(model).await;
    let config = "review:\n  knowledge_sources: [team_standards]\n  llm_config: {max_tokens: 1234}";
    let guide = |name| format!("{name}: never give apples or pears a negative number.\n");
    let base = [
        (CONFIG, config),
        ("CONTRIBUTING.md", &guide("Standard")),
        ("README.md", &guide("Readme")),
    ];
    site.commit("main", &base).await;
    site.commit(
        "topic",
        &[("one.py", "apples = -1\n"), ("two.py", "pears = -2\n")],
    )
    .await;
    let draft = json!({ "title": "Fruit", "head": "topic", "base": "main", "draft": true });
    site.send("carol", "POST /pulls", draft, 201).await;
    assert_eq!(site.review(1).await["parts"][1]["status"], "disabled");
    assert_eq!(sent(), "");

    for (user, event, body) in [
        ("bob", "COMMENT", "Count apples"),
        ("alice", "PENDING", "Hide apples"),
    ] {
        let comments = json!([{ "path": "one.py", "new_position": 1, "body": body }]);
        let review = json!({ "event": event, "comments": comments });
        site.send(user, "POST /pulls/1/reviews", review, 200).await;
    }
    let (review, request) = (site.run("carol", json!({})).await, sent());
    assert_eq!(review["ai_summary"], "Adds files.");
    let has = |part| request.contains(part);
    assert!(has("Standard:") && has("Count apples"), "{request}");
    assert!(has("1234") && !has("Readme:") && !has("Hide"), "{request}");

    site.send("carol", "PATCH /pulls/1", json!({ "draft": false }), 201)
        .await;
    let (review, request) = (site.update(&[("two.py", "plums = 3\n")]).await, sent());
    assert!(
        request.contains("plums") && !request.contains("apples = -1"),
        "{request}"
    );
    assert_eq!(fields(&review["findings"], "file"), "one.py two.py");
    let comments = site.call("bob", "GET /pulls/1/comments", 200).await.json();
    assert_eq!(fields(&comments, "path"), "one.py one.py two.py two.py");

    Box::pin(exceed_limits(&site, sent)).await;
}

async fn exceed_limits(site: &Site, sent: impl Fn() -> String) {
    let review = site.update(&[("two.py", "broken = 4\n")]).await;
    assert_eq!(review["status"], "partial");
    assert_eq!(
        review["parts"][1]["messages"],
        json!(["The model's output was malformed."])
    );
    let lines = "value = 1\n".repeat(9);
    let review = site.update(&[("two.py", ""), ("many.py", &lines)]).await;
    assert_eq!(
        json!([review["status"], review["total_count"]]),
        json!(["completed", 10])
    );
    assert_eq!(site.update(&[("more.py", &lines)]).await["total_count"], 15);

    let (day, _) = (site.findings.db.now().seconds() / 86_400, sent());
    site.sql(&format!(
        r#"UPDATE devflow_pr_analysis SET model_state = '{{"day":{day},"runs":10}}'"#
    ))
    .await;
    let messages = fields(&site.run("carol", json!({})).await["parts"], "messages");
    let is_refused = messages.contains("10 times a day") && sent().is_empty();
    assert!(
        is_refused || site.findings.db.now().seconds() / 86_400 > day,
        "{messages}"
    );
}

#[tokio::test]
async fn an_interrupted_review_continues_by_itself() {
    let site = Site::start(Config {
        url: endpoint().await.0,
        model: "small".to_owned(),
        ..Config::default()
    })
    .await;
    site.commit("main", &[("two.py", "a = 1\n")]).await;
    site.commit("topic", &[("one.py", "overloaded = 1\n")])
        .await;
    site.send(
        "alice",
        "POST /pulls",
        json!({ "title": "Load", "head": "topic", "base": "main" }),
        201,
    )
    .await;
    let completed = async {
        while site.review(1).await["parts"][1]["status"] != "completed" {
            tokio::time::sleep(std::time::Duration::from_millis(250)).await;
        }
    };
    assert!(
        tokio::time::timeout(std::time::Duration::from_secs(120), completed)
            .await
            .is_ok()
    );
}
