//! The shared test of upstreams that misbehave: a proxy with bad habits in front of another forge.

use std::collections::HashMap;
use std::io::Write;
use std::net::SocketAddr;

use flate2::Compression;
use flate2::write::GzEncoder;
use platform_testkit::{Request, Response};
use registry_upstream::{RemoteSettings, Settings};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use super::Fixture;
use super::local::{WORD, offered};
use crate::harness::{Harness, base, expect};

#[derive(Clone, Copy, Debug)]
pub(super) enum Habit {
    /// Passes responses on as they are.
    Healthy,
    /// Sends this response to every request.
    Replying(&'static str),
    /// Fails the first request for each path in one of three ways, cuts the body of the second, and
    /// says 403 for what it lacks.
    Flaky,
    /// Compresses everything, asked or not, and announces no length.
    Compressing,
    /// Puts `Content-Encoding: gzip` on bodies that it has not compressed.
    Mislabelling,
}

const HABITS: [Habit; 3] = [Habit::Flaky, Habit::Compressing, Habit::Mislabelling];

const FAILURES: [&str; 3] = [
    "HTTP/1.1 503 Busy\r\nconnection: close\r\n\r\n",
    "HTTP/1.1 429 Wait\r\nretry-after: 0\r\nconnection: close\r\n\r\n",
    "",
];

/// Returns the lines of a request's head.
#[boxed::future]
pub async fn read_head(stream: &mut TcpStream) -> Vec<String> {
    let (mut lines, mut head) = (BufReader::new(stream).lines(), Vec::new());
    while let Some(line) = lines
        .next_line()
        .await
        .ok()
        .flatten()
        .filter(|it| !it.is_empty())
    {
        head.push(line);
    }
    head
}

/// Returns the bytes with which the `count`th request for a path is answered.
fn distort(habit: Habit, count: usize, response: Response) -> Vec<u8> {
    let Response {
        mut status,
        mut headers,
        mut body,
    } = response;
    let framing = ["content-length", "transfer-encoding", "connection"];
    headers.retain(|(name, _)| !framing.contains(&name.as_str()));
    let mut head = String::from_iter(
        headers
            .iter()
            .map(|(name, value)| format!("{name}: {value}\r\n")),
    );
    let (length, gzip) = (
        format!("content-length: {}\r\n", body.len()),
        "content-encoding: gzip\r\n",
    );
    match (habit, status) {
        (Habit::Flaky, 404) => status = 403,
        (Habit::Flaky, 200) if count == 2 => {
            head += &length;
            body.truncate(body.len() / 2);
        }
        (Habit::Compressing, 200) => {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
            encoder.write_all(&body).unwrap();
            body = encoder.finish().unwrap();
            head += gzip;
        }
        (Habit::Mislabelling, 200) => head += &(length + gzip),
        _ => head += &length,
    }
    let head = format!("HTTP/1.1 {status} Status\r\n{head}connection: close\r\n\r\n");
    [head.into_bytes(), body].concat()
}

/// Relays requests. `habit` is called once for each.
pub(super) async fn relay(listener: TcpListener, upstream: SocketAddr, habit: impl Fn() -> Habit) {
    let (host, mut counts) = (listener.local_addr().unwrap().to_string(), HashMap::new());
    while let Ok((mut stream, _)) = listener.accept().await {
        let head = read_head(&mut stream).await;
        let Some(path) = head.first().and_then(|line| line.split(' ').nth(1)) else {
            continue;
        };
        let mut request = Request::get(path).host(&host);
        for (name, value) in head.iter().filter_map(|line| line.split_once(": ")) {
            if matches!(name, "accept" | "range" | "if-range") {
                request = request.header(name, value);
            }
        }
        let count = *counts
            .entry(path.to_owned())
            .and_modify(|it| *it += 1)
            .or_insert(1);
        let habit = habit();
        let bytes = match habit {
            Habit::Replying(response) => response.into(),
            Habit::Flaky if count == 1 => FAILURES[counts.len() % FAILURES.len()].into(),
            _ => distort(habit, count, request.send(upstream).await),
        };
        stream.write_all(&bytes).await.ok();
    }
}

/// Asserts that no habit shows through a remote. `upstream` has only version 1.0.0, with this `content`.
pub(super) async fn assert_habits_are_hidden<F: Fixture>(
    h: &Harness,
    upstream: &Harness,
    content: &[u8],
) {
    let base = base(F::TYPE);
    let key = match F::KEY_PATH {
        Some(path) => upstream.get(&format!("{base}{path}")).await.text(),
        None => String::new(),
    };
    for habit in HABITS {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let settings = RemoteSettings {
            url: F::upstream_url(&format!("http://{}{base}", listener.local_addr().unwrap())),
            signing_key: key.clone(),
            ..RemoteSettings::default()
        };
        let proxy = tokio::spawn(relay(listener, upstream.forge.address, move || habit));
        let name = format!("{habit:?}").to_lowercase();
        h.create_registry(&name, F::TYPE, Settings::Remote(settings))
            .await;
        let remote = format!("/api/registries/alice/{name}");
        assert_eq!(offered::<F>(h, &remote, WORD).await, ["1.0.0"], "{name}");
        let download = F::sample(&remote, WORD, "1.0.0", "upstream").download;
        assert!(
            expect(200, h.get(&download).await).body == content,
            "{name}"
        );
        if let Habit::Flaky = habit {
            assert!(offered::<F>(h, &remote, "absent").await.is_empty());
        }
        proxy.abort();
    }
}

/// The same for a type without a [`Fixture`]: `path`, in which `{remote}` stands for a remote of the
/// upstream at `url`, always has this `content`.
#[boxed::future]
pub async fn assert_file_survives_habits(
    h: &Harness,
    package_type: &str,
    url: &str,
    path: &str,
    content: &[u8],
) {
    let upstream = url.split('/').nth(2).unwrap();
    for habit in HABITS {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let settings = RemoteSettings {
            url: url.replace(upstream, &listener.local_addr().unwrap().to_string()),
            ..RemoteSettings::default()
        };
        let proxy = tokio::spawn(relay(listener, upstream.parse().unwrap(), move || habit));
        let name = format!("{habit:?}").to_lowercase();
        h.create_registry(&name, package_type, Settings::Remote(settings))
            .await;
        let response = h.get(&path.replace("{remote}", &name)).await;
        assert!(expect(200, response).body == content, "{name}");
        proxy.abort();
    }
}
