//! A small web server in front of `git http-backend`, which can misbehave.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, Mutex};

use git_client::Remote;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;
use tokio::task::JoinSet;

/// A change to the responses.
#[derive(Clone, Debug, Default)]
pub(crate) enum Fault {
    #[default]
    None,
    /// The response to a POST loses its second half.
    Cut,
    /// A byte in the middle of the response to a POST is changed.
    Damage,
    /// Every request gets this status line and these headers, and this body.
    Respond(String, &'static str),
}

#[derive(Default)]
struct Shared {
    root: PathBuf,
    fault: Mutex<Fault>,
    /// The head of each request in lower case, and the size of its body.
    requests: Mutex<Vec<(String, usize)>>,
}

pub(crate) struct Backend {
    pub(crate) address: SocketAddr,
    shared: Arc<Shared>,
    _task: JoinSet<()>,
}

impl Backend {
    /// Serves the repositories below a directory, to everyone.
    pub(crate) async fn start(root: &Path) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let shared = Arc::new(Shared {
            root: root.to_owned(),
            ..Shared::default()
        });
        let (mut task, state) = (JoinSet::new(), Arc::clone(&shared));
        task.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                drop(serve(&state, BufReader::new(stream)).await);
            }
        });
        Self {
            address,
            shared,
            _task: task,
        }
    }

    pub(crate) fn remote(&self, path: &str) -> Remote {
        Remote::parse(&format!("http://{}/{path}", self.address)).unwrap()
    }

    pub(crate) fn set(&self, fault: Fault) {
        *self.shared.fault.lock().unwrap() = fault;
    }

    /// Returns the requests since the last call.
    pub(crate) fn requests(&self) -> Vec<(String, usize)> {
        std::mem::take(&mut self.shared.requests.lock().unwrap())
    }
}

async fn serve(shared: &Shared, mut stream: BufReader<TcpStream>) -> std::io::Result<()> {
    let mut head = String::new();
    while stream.read_line(&mut head).await? > 2 {}
    let body = read_body(&mut stream, &head).await?;
    let request = (head.to_lowercase(), body.len());
    shared.requests.lock().unwrap().push(request);
    let fault = shared.fault.lock().unwrap().clone();
    let (start, mut body) = match &fault {
        Fault::Respond(start, body) => (start.clone(), body.as_bytes().to_vec()),
        _ => run_git(&shared.root, &head, &body).await?,
    };
    let middle = body.len() / 2;
    match fault {
        Fault::Cut if head.starts_with("POST") => body.truncate(middle),
        Fault::Damage if head.starts_with("POST") => body[middle] ^= 0xff,
        _ => {}
    }
    let start = format!("HTTP/1.1 {start}\r\nConnection: close\r\n\r\n");
    stream.write_all(&[start.as_bytes(), &body].concat()).await
}

fn header<'a>(head: &'a str, name: &str) -> Option<&'a str> {
    let mut pairs = head.lines().filter_map(|line| line.split_once(": "));
    pairs
        .find(|pair| pair.0.eq_ignore_ascii_case(name))
        .map(|pair| pair.1)
}

async fn read_body(stream: &mut BufReader<TcpStream>, head: &str) -> std::io::Result<Vec<u8>> {
    let length = header(head, "content-length").map_or(0, |text| text.parse().unwrap());
    let mut body = vec![0; length];
    stream.read_exact(&mut body).await?;
    while header(head, "transfer-encoding").is_some() {
        let mut line = String::new();
        stream.read_line(&mut line).await?;
        let length = usize::from_str_radix(line.trim(), 16).map_err(std::io::Error::other)?;
        let mut chunk = vec![0; length + 2];
        stream.read_exact(&mut chunk).await?;
        body.extend(&chunk[..length]);
        if length == 0 {
            break;
        }
    }
    Ok(body)
}

/// Returns the status line with the headers, and the body.
async fn run_git(root: &Path, head: &str, body: &[u8]) -> std::io::Result<(String, Vec<u8>)> {
    let words = Vec::from_iter(head.split(' ').take(2));
    let (path, query) = words[1].split_once('?').unwrap_or((words[1], ""));
    let mut git = Command::new("git");
    git.arg("http-backend").env("GIT_PROJECT_ROOT", root).envs([
        ("GIT_CONFIG_GLOBAL", "/dev/null"),
        ("GIT_CONFIG_NOSYSTEM", "1"),
        ("GIT_HTTP_EXPORT_ALL", "1"),
        ("REMOTE_USER", "anyone"),
        ("REQUEST_METHOD", words[0]),
        ("PATH_INFO", path),
        ("QUERY_STRING", query),
        ("CONTENT_TYPE", header(head, "content-type").unwrap_or("")),
    ]);
    git.stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = git.stderr(Stdio::null()).spawn()?;
    let mut input = child.stdin.take().unwrap();
    let writing = async move { input.write_all(body).await };
    let (_, output) = tokio::join!(writing, child.wait_with_output());
    let output = output?.stdout;
    let end = output.windows(4).position(|it| it == b"\r\n\r\n").unwrap();
    let headers = String::from_utf8_lossy(&output[..end]);
    let status = header(&headers, "status").unwrap_or("200 OK");
    Ok((format!("{status}\r\n{headers}"), output[end + 4..].to_vec()))
}
