use axum::routing::post;
use axum::{Json, Router};
use http::{HeaderMap, StatusCode};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot};

use crate::ci_logs::{rows, running, start};

#[tokio::test]
async fn loki_gets_each_row_once_and_delays_nothing() {
    let (sender, mut requests) = mpsc::channel(8);
    let push = move |headers: HeaderMap, Json(body): Json<Value>| async move {
        assert_eq!(headers["authorization"], "Basic YWxpY2U6c2VjcmV0");
        assert_eq!(headers["x-scope-orgid"], "team-a");
        let (respond, status) = oneshot::channel::<StatusCode>();
        sender.send((body, respond)).await.unwrap();
        status.await.unwrap_or_default()
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://alice:secret@{}/", listener.local_addr().unwrap());
    tokio::spawn(
        axum::serve(
            listener,
            Router::new().route("/loki/api/v1/push", post(push)),
        )
        .into_future(),
    );
    let (h, logs) = start(|config| {
        (config.loki_url, config.loki_tenant) = (url, "team-a".to_owned());
    })
    .await;
    let (run, _, job) = running(&h).await;

    logs.append(&job, 0, &rows(0..1, 1), false).await.unwrap();
    let (first, respond) = requests.recv().await.unwrap();
    let metadata =
        json!({"run_id": run.id.to_string(), "job_id": job.id.to_string(), "job_name": "test"});
    let labels = json!({"service_name": "devflow-ci", "repository": "alice/app"});
    assert_eq!(
        first,
        json!({"streams": [{"stream": labels, "values": [["1000000000", "0", metadata]]}]})
    );

    // Loki has not responded yet.
    logs.append(&job, 0, &rows(0..2, 1), false).await.unwrap();
    logs.append(&job, 2, &rows(2..3, 1), true).await.unwrap();
    respond.send(StatusCode::BAD_REQUEST).unwrap();
    let (second, respond) = requests.recv().await.unwrap();
    assert_eq!(
        second["streams"][0]["values"],
        json!([["1001000001", "1", metadata], ["1002000002", "2", metadata]])
    );

    respond.send(StatusCode::SERVICE_UNAVAILABLE).unwrap();
    let retry = loop {
        h.clock.advance(std::time::Duration::from_millis(100));
        if let Ok(request) =
            tokio::time::timeout(std::time::Duration::from_millis(10), requests.recv()).await
        {
            break request.unwrap().0;
        }
    };
    assert_eq!(retry, second);
}

#[test]
fn a_tenant_that_loki_would_refuse_is_refused_in_the_settings() {
    let read = |tenant| serde_json::from_value::<ci_engine::Config>(json!({"loki_tenant": tenant}));
    assert_eq!(read(" team-a\r\n").unwrap().loki_tenant, "team-a");
    for tenant in ["a|b", "team a", ".."] {
        let error = read(tenant).unwrap_err().to_string();
        assert!(error.contains("one tenant id"), "{error}");
    }
}
