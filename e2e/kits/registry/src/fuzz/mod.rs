//! Shared tests that send a package type mutated uploads and upstream documents.
//!
//! Any refusal is right, and so is acceptance if the package can be read afterwards. A status of 500, a panic or a hang
//! is a failure. By default there are few mutations, from a fixed seed; `./dev fuzz packages` sets `FUZZ_SECONDS`.

#![expect(
    clippy::disallowed_methods,
    reason = "a campaign lasts for a real time"
)]

mod containers;
mod corpus;
mod mutate;

use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use axum::extract::State;
use futures_util::FutureExt;
use platform_testkit::Request;
use registry_protocol::encode_segment;
use registry_upstream::VirtualSettings;
use runtime::{Random, Runtime, SeededRandom};

use self::containers::mutate;
use self::corpus::OWNER;
pub(crate) use self::corpus::Seed;
use self::mutate::below;
use crate::harness::{Formats, Harness, base};
use crate::suite::Fixture;

const WORD: &str = "demo-lib";
/// The mutations of a default run.
const ROUNDS: u32 = 20;
/// The reads after an accepted mutation, apart from the pages.
const READS: usize = 3;
/// The time after which a request counts as hanging.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The inputs and the progress of one test.
struct Campaign {
    random: SeededRandom,
    deadline: Option<Instant>,
    rounds: u32,
    publishes: Vec<Seed>,
    reads: Vec<Seed>,
    failures: Vec<String>,
}

impl Campaign {
    fn new<F: Fixture>() -> Self {
        let seconds = std::env::var("FUZZ_SECONDS").ok();
        let length = seconds.map(|it| Duration::from_secs_f64(it.parse().unwrap()));
        let recorded = length.map(|_| Seed::recorded(F::TYPE)).unwrap_or_default();
        let (mut reads, mut publishes): (Vec<_>, Vec<_>) =
            recorded.into_iter().partition(|it| it.method() == "GET");
        publishes.retain(|it| !it.body.is_empty());
        let sample = F::sample(&base(F::TYPE), WORD, "1.0.0", "payload");
        publishes.push(Seed::of(&sample.request));
        let paths = [F::index(&base(F::TYPE), WORD), sample.download];
        reads.extend(paths.map(|path| Seed::of(&Request::get(&path))));
        Self {
            random: SeededRandom::new(length.map_or(1, |_| Runtime::real().random.u64())),
            deadline: length.map(|length| Instant::now() + length),
            rounds: 0,
            publishes,
            reads,
            failures: Vec::new(),
        }
    }

    fn next_round(&mut self) -> bool {
        let is_due = (self.deadline).map_or(self.rounds < ROUNDS, |end| Instant::now() < end);
        self.rounds += u32::from(is_due);
        is_due && self.failures.len() < 3
    }

    fn choose(&self, seeds: &[Seed]) -> Seed {
        seeds[below(&self.random, seeds.len())].clone()
    }

    /// Sends a request and returns its response if that is a success. On a failure it saves `input`.
    async fn send(
        &mut self,
        h: &Harness,
        request: Request,
        input: impl Fn() -> Vec<u8>,
    ) -> Option<Vec<u8>> {
        let line = request.head().lines().next().unwrap().to_owned();
        let response = AssertUnwindSafe(h.forge.send(request)).catch_unwind();
        let failure = match tokio::time::timeout(TIMEOUT, response).await {
            Ok(Ok(response)) if response.status != 500 => {
                return (response.status < 300).then_some(response.body);
            }
            Ok(Ok(response)) => format!("500 {:.200}", response.text()),
            Ok(Err(_)) => "the connection was closed".to_owned(),
            Err(_) => "no response".to_owned(),
        };
        let (_, path) = tempfile::NamedTempFile::with_prefix("fuzz-")
            .unwrap()
            .keep()
            .unwrap();
        std::fs::write(&path, input()).unwrap();
        self.failures.push(format!(
            "{line}: {failure}; the input is in {}",
            path.display()
        ));
        None
    }

    fn finish(self, subject: &str, accepted: u32) {
        println!(
            "FUZZED: {subject}: {} mutations, {accepted} accepted",
            self.rounds
        );
        assert!(self.failures.is_empty(), "{}", self.failures.join("\n"));
    }
}

/// Returns the paths of the page and of the REST resources of each of an owner's versions.
fn management_paths(owner: &str, versions: &[u8]) -> Vec<String> {
    let versions: Vec<serde_json::Value> = serde_json::from_slice(versions).unwrap();
    let paths = versions.iter().flat_map(|version| {
        let parts =
            ["type", "name", "version"].map(|key| encode_segment(version[key].as_str().unwrap()));
        let path = parts.join("/");
        [
            format!("/{owner}/-/packages/{path}"),
            format!("/api/v1/packages/{owner}/{path}/files"),
        ]
    });
    paths.collect()
}

pub async fn mutated_uploads_are_refused_or_served<F: Fixture>(formats: Formats) {
    let h = Harness::start(formats).await;
    let (mut campaign, mut accepted) = (Campaign::new::<F>(), 0);
    let mut account = None;
    while campaign.next_round() {
        // A version is published once, so each accepted upload is followed by a new owner.
        let (owner, token) = match account.take() {
            Some(account) => account,
            None => {
                let owner = format!("owner{accepted}");
                let token = h.add_public_owner(&owner).await;
                (owner, token)
            }
        };
        let prefix = format!("/api/packages/{owner}/");
        let sign = |request: Request| request.basic(&owner, &token);
        let mut seed = campaign.choose(&campaign.publishes);
        seed.body = mutate(&seed.body, &campaign.random);
        let (request, input) = (sign(seed.request(OWNER, &prefix)), || seed.to_bytes());
        if campaign.send(&h, request, input).await.is_none() {
            account = Some((owner, token));
            continue;
        }
        accepted += 1;
        let list = sign(Request::get(&format!("/api/v1/packages/{owner}")));
        let versions = campaign.send(&h, list, input).await;
        let paths = versions
            .map(|it| management_paths(&owner, &it))
            .unwrap_or_default();
        let reads = [(); READS].map(|()| campaign.choose(&campaign.reads).request(OWNER, &prefix));
        for request in paths.iter().map(|it| Request::get(it)).chain(reads) {
            campaign.send(&h, sign(request), input).await;
        }
    }
    campaign.finish(&format!("{} uploads", F::TYPE), accepted);
}

/// Forwards requests to an upstream, and mutates some of the responses.
struct Proxy {
    upstream: SocketAddr,
    address: SocketAddr,
    random: SeededRandom,
    last_mutation: Mutex<Vec<u8>>,
}

async fn forward(
    State(proxy): State<Arc<Proxy>>,
    request: axum::extract::Request,
) -> axum::response::Response {
    let mut forwarded = Request::get(&request.uri().to_string()).host(&proxy.address.to_string());
    if let Some(accept) = request.headers().get("accept") {
        forwarded = forwarded.header("Accept", accept.to_str().unwrap());
    }
    let mut received = forwarded.send(proxy.upstream).await;
    if received.status == 200 && below(&proxy.random, 3) > 0 {
        received.body = mutate(&received.body, &proxy.random);
        proxy
            .last_mutation
            .lock()
            .unwrap()
            .clone_from(&received.body);
    }
    let mut response = http::Response::builder().status(received.status);
    for name in ["content-type", "location", "x-terraform-get"] {
        if let Some(value) = received.header(name) {
            response = response.header(name, value);
        }
    }
    response.body(received.body.into()).unwrap()
}

pub async fn mutated_upstream_documents_are_refused_or_served<F: Fixture>(formats: Formats) {
    let (h, upstream) = (Harness::start(formats).await, Harness::start(formats).await);
    upstream.publish_publicly().await;
    let (mut campaign, base, mut accepted) = (Campaign::new::<F>(), base(F::TYPE), 0);
    for seed in &campaign.publishes {
        upstream.send(seed.request("", "")).await;
    }
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let proxy = Arc::new(Proxy {
        upstream: upstream.forge.address,
        address: listener.local_addr().unwrap(),
        random: SeededRandom::new(campaign.random.u64()),
        last_mutation: Mutex::default(),
    });
    let router = axum::Router::new()
        .fallback(forward)
        .with_state(Arc::clone(&proxy));
    let server = tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
    let key = match F::KEY_PATH {
        Some(path) => upstream.get(&format!("{base}{path}")).await.text(),
        None => String::new(),
    };
    let url = F::upstream_url(&format!("http://{}{base}", proxy.address));
    let rules = VirtualSettings::default();
    let all = h
        .virtual_registry_with_key(F::TYPE, &url, &key, rules)
        .await;
    while campaign.next_round() {
        let request = campaign.choose(&campaign.reads).request(&base, &all);
        let input = || proxy.last_mutation.lock().unwrap().clone();
        accepted += u32::from(campaign.send(&h, request, input).await.is_some());
    }
    server.abort();
    campaign.finish(&format!("{} upstreams", F::TYPE), accepted);
}
