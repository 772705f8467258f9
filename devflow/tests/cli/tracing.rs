//! Traces from a request to a storage node, as a collector receives them.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use axum::routing::post;
use bytes::Bytes;
use jepsen::harness::{ADMINISTRATOR, PASSWORD, free_address};
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::trace::v1::Span;
use platform_testkit::Request;
use platform_testkit::git::{git, sample};
use prost::Message;

use crate::support::{Sandbox, http_address};

const TRACE_ID: [u8; 16] = [0x11; 16];
const CLIENT_SPAN_ID: [u8; 8] = [0x22; 8];

/// The spans that were received, each with the name of its service.
type Spans = Arc<Mutex<Vec<(String, Span)>>>;

/// Starts a collector and returns its URL.
async fn start_collector(spans: Spans) -> String {
    let receive = async move |body: Bytes| {
        for batch in ExportTraceServiceRequest::decode(body)
            .unwrap()
            .resource_spans
        {
            let mut attributes = batch.resource.unwrap().attributes.into_iter();
            let name = attributes.find(|it| it.key == "service.name").unwrap();
            let Some(Value::StringValue(service)) = name.value.unwrap().value else {
                panic!("the service's name is not text");
            };
            let received = batch.scope_spans.into_iter().flat_map(|scope| scope.spans);
            let mut spans = spans.lock().unwrap();
            spans.extend(received.map(|span| (service.clone(), span)));
        }
    };
    let router = axum::Router::new().route("/v1/traces", post(receive));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, router).await });
    url
}

/// Returns the names from the client's span down to this one.
fn ancestry(spans: &[(String, Span)], span: &Span) -> String {
    if span.parent_span_id == CLIENT_SPAN_ID {
        return span.name.clone();
    }
    let parent = spans
        .iter()
        .find(|(_, it)| it.span_id == span.parent_span_id);
    let (_, parent) = parent.unwrap_or_else(|| panic!("{} has no parent", span.name));
    format!("{} > {}", ancestry(spans, parent), span.name)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_is_traced_from_the_request_to_the_storage_node() {
    let (sandbox, spans) = (Sandbox::new(), Spans::default());
    let collector = start_collector(spans.clone()).await;
    let settings = [
        ("DEVFLOW_TRACING__ENDPOINT", collector.as_str()),
        ("DEVFLOW_TRACING__SAMPLE_RATIO", "0"),
    ];
    let (control, bulk) = (free_address().unwrap(), free_address().unwrap());
    sandbox.run(&format!(
        "cluster init --data @/n1 --listen {control} --bulk {bulk}"
    ));
    let mut node = sandbox.start("storage-node --data @/n1", &settings, 2);
    sandbox.run("cluster invite frontend --data @/n1 --out @/invitation");
    sandbox.run("cluster join --data @/f1 --invitation @/invitation");
    let line = "frontend --data @/f1 --http 127.0.0.1:0 --ssh 127.0.0.1:0";
    let mut frontend = sandbox.start(line, &settings, 2);
    let address = http_address(&frontend);

    let work = sandbox.root().join("work");
    sample(&work).await;
    let header = format!(
        "http.extraHeader=traceparent: 00-{}-{}-01",
        "11".repeat(16),
        "22".repeat(8)
    );
    let password = PASSWORD.replace(' ', "%20");
    let remote = format!("http://{ADMINISTRATOR}:{password}@{address}/{ADMINISTRATOR}/app.git");
    git(&work, &["-c", &header, "push", "-q", "--mirror", &remote]).await;
    let unsampled = Request::get("/api/v1/repos/search").send(address).await;
    assert_eq!(unsampled.status, 200);
    // A process sends its last spans when it stops.
    frontend.stop().unwrap();
    node.stop().unwrap();

    let spans = spans.lock().unwrap();
    assert!(spans.iter().all(|(_, span)| span.trace_id == TRACE_ID));
    assert!(!format!("{spans:?}").contains(PASSWORD));
    let on_node = spans.iter().filter(|(it, _)| it == "devflow-storage-node");
    let paths: BTreeSet<_> = on_node.map(|(_, span)| ancestry(&spans, span)).collect();
    for end in [
        "db query > call query > node query",
        "storage put > call store chunks > node store chunks",
        "storage write > call propose > node propose",
    ] {
        let expected = format!("POST /{{owner}}/{{name}}/git-receive-pack > {end}");
        assert!(paths.contains(&expected), "{expected} is not in {paths:#?}");
    }
}

#[tokio::test]
async fn a_server_works_and_warns_while_its_collector_is_down() {
    let sandbox = Sandbox::new();
    let collector = format!("http://{}", free_address().unwrap());
    let settings = [
        ("DEVFLOW_TRACING__ENDPOINT", collector.as_str()),
        ("DEVFLOW_TRACING__SAMPLE_RATIO", "1"),
    ];
    let line = "serve --data @/data --http 127.0.0.1:0 --ssh 127.0.0.1:0";
    let mut server = sandbox.start(line, &settings, 2);
    let request = Request::get("/api/v1/repos/search");
    assert_eq!(request.send(http_address(&server)).await.status, 200);
    server.stop().unwrap();
    let log = std::fs::read_to_string(server.log()).unwrap();
    assert!(log.contains("cannot reach the trace collector"), "{log}");
}
