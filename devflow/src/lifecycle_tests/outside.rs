//! The world outside the forge: an HTTP server and a mail server on the loopback interface.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::{StatusCode, Uri};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

/// The refs of a git server whose repositories have one branch.
const ADVERTISEMENT: &str = "001e# service=git-upload-pack\n0000\
    00551111111111111111111111111111111111111111 refs/heads/main\0side-band-64k ofs-delta\n0000";

pub(super) struct Outside {
    pub(super) url: String,
    pub(super) mail_port: u16,
    /// The requests by their path, and the mails by their recipient.
    received: Mutex<BTreeMap<String, String>>,
}

impl Outside {
    pub(super) async fn start() -> Arc<Self> {
        let http = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mail = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let outside = Arc::new(Self {
            url: format!("http://{}", http.local_addr().unwrap()),
            mail_port: mail.local_addr().unwrap().port(),
            received: Mutex::default(),
        });
        let router = Router::new()
            .fallback(receive_request)
            .with_state(Arc::clone(&outside));
        tokio::spawn(axum::serve(http, router).into_future());
        let mailbox = Arc::clone(&outside);
        tokio::spawn(async move {
            while let Ok((stream, _)) = mail.accept().await {
                tokio::spawn(receive_mail(Arc::clone(&mailbox), stream));
            }
        });
        outside
    }

    fn record(&self, address: &str, text: &str) {
        let mut received = self.received.lock().unwrap();
        received
            .entry(address.to_owned())
            .or_default()
            .push_str(text);
    }

    /// Returns what a path or a mail address has received since the last call.
    pub(super) fn take(&self, address: &str) -> Option<String> {
        self.received.lock().unwrap().remove(address)
    }
}

/// Accepts every request. As a git server it lists refs and then fails, which keeps an import waiting.
/// As a container registry it fails to list tags.
async fn receive_request(State(outside): State<Arc<Outside>>, uri: Uri, body: Bytes) -> Response {
    outside.record(uri.path(), &String::from_utf8_lossy(&body));
    match uri.path().rsplit('/').next() {
        Some("refs") => {
            let headers = [(
                "content-type",
                "application/x-git-upload-pack-advertisement",
            )];
            (headers, ADVERTISEMENT).into_response()
        }
        Some("git-upload-pack" | "list") => StatusCode::SERVICE_UNAVAILABLE.into_response(),
        _ => StatusCode::OK.into_response(),
    }
}

async fn receive_mail(outside: Arc<Outside>, stream: TcpStream) -> std::io::Result<()> {
    let (reader, mut writer) = stream.into_split();
    let (mut lines, mut recipient) = (BufReader::new(reader).lines(), String::new());
    writer.write_all(b"220 ready\r\n").await?;
    while let Some(line) = lines.next_line().await? {
        if let Some(address) = line.strip_prefix("RCPT TO:<") {
            recipient = address.trim_end_matches('>').to_owned();
        } else if line == "DATA" {
            writer.write_all(b"354 go ahead\r\n").await?;
            while let Some(text) = lines.next_line().await?.filter(|it| it != ".") {
                // This undoes as much of quoted-printable as links need.
                let text = format!("{text}\n").replace("=\n", "").replace("=3D", "=");
                outside.record(&recipient, &text);
            }
        }
        writer.write_all(b"250 OK\r\n").await?;
    }
    Ok(())
}
