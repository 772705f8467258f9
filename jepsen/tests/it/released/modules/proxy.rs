//! The HTTP proxy for all of the forge's outbound requests, so that stored URLs work without fixed ports.
//!
//! Mirrors, remotes and replication point at the forge's original address, and are forwarded to it. The proxy answers
//! all other requests itself, as `generator/services.js` did.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;

use serde_json::{Value, json};

use super::forge::ORIGIN;

pub(super) struct Proxy {
    pub(super) address: String,
    state: Arc<State>,
}

#[derive(Default)]
struct State {
    responses: Value,
    forge: OnceLock<String>,
    requests: Mutex<Vec<Request>>,
}

#[derive(Clone, Default)]
pub(super) struct Request {
    head: String,
    pub(super) body: String,
}

impl Request {
    pub(super) fn header(&self, name: &str) -> Option<&str> {
        let mut headers = self.head.lines().filter_map(|line| line.split_once(": "));
        headers.find_map(|(key, value)| key.eq_ignore_ascii_case(name).then_some(value))
    }

    fn origin_and_path(&self) -> (&str, &str) {
        let url = self.head.split([' ', '?']).nth(1).unwrap();
        url.split_at(url.match_indices('/').nth(2).unwrap().0)
    }
}

impl Proxy {
    /// Starts a proxy with JSON responses by path.
    pub(super) fn start(responses: Value) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let state = Arc::new(State {
            responses,
            ..State::default()
        });
        let shared = Arc::clone(&state);
        thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                let state = Arc::clone(&shared);
                thread::spawn(move || state.serve(stream));
            }
        });
        Self { address, state }
    }

    pub(super) fn forward_to(&self, forge: &str) {
        self.state.forge.set(forge.to_owned()).unwrap();
    }

    /// Returns the first request for a path whose body contains a text.
    pub(super) fn received(&self, path: &str, text: &str) -> Option<Request> {
        let requests = self.state.requests.lock().unwrap();
        let matches = |it: &&Request| it.origin_and_path().1 == path && it.body.contains(text);
        requests.iter().find(matches).cloned()
    }
}

impl State {
    fn serve(&self, mut client: TcpStream) -> io::Result<()> {
        let mut reader = BufReader::new(client.try_clone()?);
        let mut request = Request::default();
        while !request.head.ends_with("\r\n\r\n") {
            if reader.read_line(&mut request.head)? == 0 {
                return Ok(());
            }
        }
        let (origin, path) = request.origin_and_path();
        if origin == ORIGIN {
            let mut forge = TcpStream::connect(self.forge.wait())?;
            let head = request.head.replacen(ORIGIN, "", 1);
            write!(forge, "{}\r\nconnection: close\r\n\r\n", head.trim_end())?;
            let mut upload = forge.try_clone()?;
            thread::spawn(move || io::copy(&mut reader, &mut upload));
            io::copy(&mut forge, &mut client)?;
            return client.shutdown(Shutdown::Write);
        }
        let body = self.responses.get(path).unwrap_or(&json!({})).to_string();
        let length = request
            .header("content-length")
            .map_or(0, |it| it.parse().unwrap());
        reader.take(length).read_to_string(&mut request.body)?;
        self.requests.lock().unwrap().push(request);
        let head = "HTTP/1.1 200 OK\r\ncontent-type: application/json\r\nconnection: close";
        write!(client, "{head}\r\n\r\n{body}")
    }
}
