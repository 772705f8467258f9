//! A target for webhooks on the loopback interface.

use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::extract::State;
use http::{HeaderMap, StatusCode, Uri};
use serde_json::Value;
use tokio::net::TcpListener;

/// A request that the sink received.
#[derive(Clone, Debug)]
pub(crate) struct Received {
    pub(crate) path: String,
    pub(crate) headers: HeaderMap,
    pub(crate) body: String,
}

impl Received {
    pub(crate) fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |it| it.to_str().unwrap())
    }

    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap()
    }

    /// Returns the event type, followed by the action or ref if there is one.
    pub(crate) fn summary(&self) -> String {
        let body = self.json();
        let detail = body["action"].as_str().or(body["ref"].as_str());
        let event = self.header("x-gitea-event-type");
        detail.map_or(event.to_owned(), |detail| format!("{event} {detail}"))
    }
}

/// Records requests and echoes their `Authorization` header. It never responds at `/slow`.
pub(crate) struct Sink {
    pub(crate) url: String,
    pub(crate) status: AtomicU16,
    pub(crate) received: Mutex<Vec<Received>>,
}

impl Sink {
    pub(crate) async fn start() -> Arc<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let sink = Arc::new(Self {
            url: format!("http://{}", listener.local_addr().unwrap()),
            status: AtomicU16::new(200),
            received: Mutex::default(),
        });
        let router = Router::new().fallback(receive).with_state(sink.clone());
        tokio::spawn(axum::serve(listener, router).into_future());
        sink
    }
}

async fn receive(
    State(sink): State<Arc<Sink>>,
    uri: Uri,
    headers: HeaderMap,
    body: String,
) -> (StatusCode, String) {
    let path = uri.path().to_owned();
    let request = Received {
        path,
        headers,
        body,
    };
    let echo = format!("<b>got</b> {}\0", request.header("authorization"));
    let status = StatusCode::from_u16(sink.status.load(Ordering::SeqCst)).unwrap();
    sink.received.lock().unwrap().push(request);
    if uri.path() == "/slow" {
        std::future::pending::<()>().await;
    }
    (status, echo)
}
