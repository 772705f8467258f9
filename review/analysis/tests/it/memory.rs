//! The model's findings across pushes, with a model that varies, forgets and fails.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use axum::routing::post;
use axum::{Json, Router};
use review_model::Config;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::{CONFIG, Site, fields};

const BUGS: [&str; 5] = ["apple", "birch", "cedar", "daisy", "elder"];

/// The model's next output, with the bug on which it gives a verdict, and the prompts that it got.
#[derive(Default)]
struct Script {
    output: Value,
    verdict: Option<(&'static str, &'static str)>,
    prompts: String,
}

async fn start() -> (Site, Arc<Mutex<Script>>) {
    let script = Arc::new(Mutex::new(Script::default()));
    let shared = Arc::clone(&script);
    let answer = async move |Json(request): Json<Value>| {
        let (mut script, prompt) = (
            shared.lock().unwrap(),
            request["messages"][1]["content"].as_str().unwrap(),
        );
        script.prompts += prompt;
        let mut output = script.output.clone();
        if output == "refuse" {
            return Err(http::StatusCode::BAD_REQUEST);
        }
        if let Some((bug, verdict)) = script.verdict {
            let id = prompt.lines().filter(|it| it.contains(bug)).find_map(|it| {
                it.strip_prefix("* id ")?
                    .split(',')
                    .next()?
                    .parse::<u32>()
                    .ok()
            });
            output["open"] = json!([{ "id": id, "verdict": verdict }]);
        }
        Ok(Json(
            json!({ "choices": [{ "message": { "content": output.to_string() } }] }),
        ))
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(
        axum::serve(
            listener,
            Router::new().route("/chat/completions", post(answer)),
        )
        .into_future(),
    );
    (
        Site::start(Config {
            url,
            model: "small".to_owned(),
            verify: false,
            ..Config::default()
        })
        .await,
        script,
    )
}

fn finding(bug: &str, path: &str, line: usize) -> Value {
    json!({ "file": path, "line": line, "problem": bug, "type": "logic" })
}

/// Returns the id of each open finding by its title.
fn open(review: &Value) -> BTreeMap<String, Value> {
    let all = review["findings"].as_array().unwrap();
    let ids = BTreeMap::from_iter(
        all.iter()
            .map(|it| (it["message"].as_str().unwrap().to_owned(), it["id"].clone())),
    );
    assert_eq!(ids.len(), all.len(), "{review}");
    ids
}

#[tokio::test]
async fn no_finding_closes_without_a_verdict_or_the_removal_of_its_code() {
    for seed in 0..3 {
        let (site, script) = start().await;
        let (mut lines, mut path) = (
            Vec::from(BUGS.map(|it| format!("{it}({it}s)\n"))),
            "a.sh".to_owned(),
        );
        script.lock().unwrap().output = json!({ "findings": Vec::from_iter(BUGS.iter().zip(1..).map(|(bug, line)| finding(bug, &path, line))) });
        let mut expected = open(&site.open_with(&[(&path, &lines.concat())]).await);
        assert_eq!(expected.len(), BUGS.len());
        for step in 0..9 {
            let random = Sha256::digest([seed, step]);
            let [edited, named] = [0, 1].map(|it| BUGS[usize::from(random[it]) % BUGS.len()]);
            let old_path = path.clone();
            lines.insert(
                usize::from(random[2]) % lines.len(),
                format!("step{step}\n"),
            );
            match (
                random[3] % 6,
                lines.iter().position(|it| it.contains(edited)),
            ) {
                (0, Some(index)) => {
                    lines.remove(index);
                    expected.remove(edited);
                }
                (1, Some(index)) => lines[index] = format!("{edited}({edited}s, {step})\n"),
                (2, _) => lines.rotate_left(2),
                (3, _) => path = format!("{step}.sh"),
                _ => {}
            }
            let line = lines
                .iter()
                .position(|it| it.contains(named))
                .filter(|_| expected.contains_key(named));
            let (output, verdict) = match (random[4] % 8, line) {
                (0, _) => (json!("refuse"), None),
                (1, _) => (json!("Looks good."), None),
                (2 | 3, Some(index)) => (
                    json!({ "findings": [finding(named, &path, index.max(1))] }),
                    None,
                ),
                (choice @ 4..=6, _) => (
                    json!({ "findings": [] }),
                    Some((
                        named,
                        ["stands", "fixed", "withdrawn"][usize::from(choice) - 4],
                    )),
                ),
                _ => (json!({ "findings": [] }), None),
            };
            expected.retain(|bug, _| verdict.is_none_or(|it| it.0 != bug || it.1 == "stands"));

            *script.lock().unwrap() = Script {
                output,
                verdict,
                prompts: String::new(),
            };
            let found = open(
                &site
                    .update(&[(&old_path, ""), (&path, &lines.concat())])
                    .await,
            );
            assert_eq!(
                found, expected,
                "seed {seed}, step {step}: {path} {lines:?}"
            );
        }
    }
}

#[tokio::test]
async fn a_reply_reaches_the_next_review_and_can_withdraw_only_a_warning() {
    for (severity, left) in [("warning", 0), ("error", 1)] {
        let (site, script) = start().await;
        let config = format!("review:\n  rules:\n    - {{name: Logic, severity: {severity}}}");
        site.commit(
            "main",
            &[
                (CONFIG, &config),
                (".gitattributes", "made.sh linguist-generated\n"),
            ],
        )
        .await;
        script.lock().unwrap().output = json!({ "findings": [finding("apple", "a.sh", 1)], "reply": "* **No**, it is (> 1)\n* @bob" });
        site.open_with(&[("a.sh", "apple\n"), ("made.sh", "GENERATED\n")])
            .await;
        let line = format!(
            "POST /pulls/1/comments/{}/replies",
            site.get("/pulls/1/comments").await[0]["id"]
        );
        site.send("carol", &line, json!({ "body": "It is ripe." }), 201)
            .await;
        site.bot_comments().await;
        let bodies = fields(&site.get("/pulls/1/comments").await, "body");
        assert!(
            bodies.contains(r"* **No**, it is (\\> 1)") && bodies.contains("* `@bob`"),
            "{bodies}"
        );
        assert_eq!(site.run("carol", json!({})).await["total_count"], 1);
        let prompts = script.lock().unwrap().prompts.clone();
        assert!(
            prompts.contains("Reply by carol: It is ripe.") == (left == 0)
                && !prompts.contains("GENERATED")
        );
        script.lock().unwrap().output["verdict"] = json!("withdrawn");
        site.send("carol", &line, json!({ "body": "Really." }), 201)
            .await;
        site.bot_comments().await;
        assert_eq!(site.review(1).await["total_count"], left);
        assert_eq!(site.run("carol", json!({})).await["total_count"], left);
    }
}
