//! The socket through which `devflow serve` takes the requests of `devflow admin` and
//! `devflow cluster`. It is in the data directory, and only that directory's owner can open it.
//!
//! One line of JSON asks; lines of JSON answer, the last with how it ended.

use std::convert::Infallible;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use anyhow::{Context, bail};
use backup::Progress;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::mpsc;

use super::request::{Request, Tier};

const NAME: &str = "admin.sock";

/// The most bytes of an order.
const MAX_ORDER_BYTES: u64 = 64 << 10;

/// Lines that wait to be sent; more are dropped.
const LINES: usize = 1024;

const CONCURRENT_REQUESTS: usize = 8;

/// One line of the answer.
#[derive(Serialize, Deserialize)]
enum Line {
    Say(String),
    Done(String),
    Failed(String),
}

impl Line {
    fn last(outcome: anyhow::Result<String>) -> Self {
        match outcome {
            Ok(text) => Self::Done(text),
            Err(error) => Self::Failed(format!("{error:#}")),
        }
    }
}

/// Makes the socket. The caller has the directory's lock, so that what is left
/// of an earlier process can go.
pub(crate) fn listen(data: &Path) -> anyhow::Result<UnixListener> {
    let path = data.join(NAME);
    if path.exists() {
        fs::remove_file(&path)?;
    }
    let listener =
        UnixListener::bind(&path).with_context(|| format!("listen on {}", path.display()))?;
    fs::set_permissions(&path, fs::Permissions::from_mode(0o600))?;
    Ok(listener)
}

/// Handles requests until the future is dropped.
pub(crate) async fn answer(listener: UnixListener, tier: Tier) -> Infallible {
    let mut running = FuturesUnordered::new();
    loop {
        tokio::select! {
            accepted = listener.accept(), if running.len() < CONCURRENT_REQUESTS => match accepted {
                Ok((stream, _)) => running.push(serve(stream, &tier)),
                Err(_) => tier.runtime.clock.sleep(std::time::Duration::from_secs(1)).await,
            },
            Some(outcome) = running.next() => if let Err(error) = outcome {
                tracing::info!(error = %error, "a request on the admin socket was not completed");
            },
        }
    }
}

async fn serve(stream: UnixStream, tier: &Tier) -> anyhow::Result<()> {
    let (read, mut write) = stream.into_split();
    let mut text = String::new();
    let mut read = BufReader::new(read.take(MAX_ORDER_BYTES));
    read.read_line(&mut text).await?;
    let request: Request = serde_json::from_str(&text)?;
    let (sender, mut lines) = mpsc::channel(LINES);
    let said = Said(sender);
    let mut work = Box::pin(request.execute(tier, &said));
    let mut rest = [0; 1];
    let outcome = loop {
        tokio::select! {
            outcome = &mut work => break outcome,
            Some(line) = lines.recv() => send(&mut write, &Line::Say(line)).await?,
            // A client that disconnects cancels its request.
            read = read.read(&mut rest) => if read? == 0 { bail!("the client disconnected") },
        }
    };
    while let Ok(line) = lines.try_recv() {
        send(&mut write, &Line::Say(line)).await?;
    }
    send(&mut write, &Line::last(outcome)).await
}

async fn send(to: &mut (impl AsyncWriteExt + Unpin), line: &Line) -> anyhow::Result<()> {
    let mut text = serde_json::to_string(line)?;
    text.push('\n');
    to.write_all(text.as_bytes()).await?;
    Ok(())
}

struct Said(mpsc::Sender<String>);

impl Progress for Said {
    fn say(&self, line: &str) {
        // Of a reader that is slow, lines are lost, not the work.
        drop(self.0.try_send(line.to_owned()));
    }
}

/// The process that serves this data directory, if there is one.
pub(crate) async fn connect(data: &Path) -> anyhow::Result<Option<UnixStream>> {
    match UnixStream::connect(data.join(NAME)).await {
        Ok(stream) => Ok(Some(stream)),
        Err(error)
            if matches!(
                error.kind(),
                std::io::ErrorKind::NotFound | std::io::ErrorKind::ConnectionRefused
            ) =>
        {
            Ok(None)
        }
        Err(error) => Err(error).context("send the request to the running server"),
    }
}

/// Sends a request to the serving process, prints its progress and returns its response.
pub(super) async fn send_request(stream: UnixStream, order: &Request) -> anyhow::Result<String> {
    let (read, mut write) = stream.into_split();
    let mut text = serde_json::to_string(order)?;
    text.push('\n');
    write.write_all(text.as_bytes()).await?;
    let mut lines = BufReader::new(read).lines();
    while let Some(line) = lines.next_line().await? {
        match serde_json::from_str(&line)? {
            Line::Say(text) => println!("{text}"),
            Line::Done(text) => return Ok(text),
            Line::Failed(text) => bail!(text),
        }
    }
    bail!("the server stopped before it finished; restart it and try again")
}
