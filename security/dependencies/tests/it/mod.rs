//! Tests of the advisory database, the scanner and the graph.

mod database;
mod manifests;
mod neo4j;
mod peer;
mod scans;
mod updates;

use std::collections::HashMap;
use std::io::{Cursor, Write};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use http::{HeaderMap, StatusCode, Uri, header};
use platform_outbound::{HttpClient, OutboundConfig};
use review_dependencies::Advisories;
use review_testkit::Harness;
use serde_json::{Value, json};

async fn start(config: Value) -> (Harness, Advisories) {
    let shared = Arc::new(OnceLock::new());
    let first = Arc::clone(&shared);
    let harness = Harness::start(move |findings, _| {
        let outbound = OutboundConfig {
            allow: "127.0.0.1/32".parse().unwrap(),
            timeout: Duration::from_secs(120),
            ..OutboundConfig::default()
        };
        let config = serde_json::from_value(config.clone()).unwrap();
        let advisories = Advisories::new(findings, config, HttpClient::new(&outbound).unwrap());
        first.get_or_init(|| advisories.clone());
        (vec![advisories.scanner()], vec![Box::new(advisories)])
    });
    (Box::pin(harness).await, shared.get().unwrap().clone())
}

/// Runs jobs until a condition holds.
async fn wait_until(harness: &Harness, condition: impl AsyncFn() -> bool) {
    for _ in 0..6000 {
        harness.forge.run_jobs().await;
        if condition().await {
            return;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    panic!("the condition never held");
}

/// Returns a record about the versions of a package from `introduced` to below `fixed`.
fn record(id: &str, (ecosystem, name): (&str, &str), [introduced, fixed]: [&str; 2]) -> Value {
    let range =
        json!({"type": "ECOSYSTEM", "events": [{"introduced": introduced}, {"fixed": fixed}]});
    let affected = json!([{"package": {"ecosystem": ecosystem, "name": name}, "ranges": [range]}]);
    json!({"id": id, "modified": "2025-01-01T00:00:00Z", "summary": "<b>Bad</b>", "affected": affected})
}

fn archive(records: &[Value]) -> Vec<u8> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let options =
        zip::write::SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
    for (index, record) in records.iter().enumerate() {
        zip.start_file(format!("{index}.json"), options).unwrap();
        zip.write_all(record.to_string().as_bytes()).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

/// A web server whose entity tags are the lengths of its files. An empty file fails.
#[derive(Default)]
struct Mock {
    files: HashMap<String, Vec<u8>>,
    /// The status and the path of each request.
    log: Vec<String>,
}

async fn serve() -> (String, Arc<Mutex<Mock>>) {
    let mock = Arc::<Mutex<Mock>>::default();
    let shared = Arc::clone(&mock);
    let router = axum::Router::new().fallback(async move |uri: Uri, headers: HeaderMap| {
        let mut mock = shared.lock().unwrap();
        let file = mock.files.get(uri.path()).cloned();
        let tag = format!("\"{}\"", file.as_ref().map_or(0, Vec::len));
        let status = match &file {
            None => StatusCode::NOT_FOUND,
            Some(file) if file.is_empty() => StatusCode::BAD_GATEWAY,
            _ if headers
                .get(header::IF_NONE_MATCH)
                .is_some_and(|it| it == &tag) =>
            {
                StatusCode::NOT_MODIFIED
            }
            _ => StatusCode::OK,
        };
        mock.log.push(format!("{} {}", status.as_u16(), uri.path()));
        (status, [(header::ETAG, tag)], file.unwrap_or_default())
    });
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let base = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, router).await });
    (base, mock)
}
