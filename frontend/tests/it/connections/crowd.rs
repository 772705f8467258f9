//! Clients with very many connections.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::timeout;

use crate::clone_and_push::create;
use crate::forge::{PASSWORD, TestForge};
use crate::git::{commit, git};
use crate::http::{Request, Response};
use crate::lfs::bytes;
use crate::site;

/// A connection from another address of this machine.
async fn from(address: Ipv4Addr, to: SocketAddr) -> TcpStream {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(SocketAddr::from((address, 0))).unwrap();
    socket.connect(to).await.unwrap()
}

async fn answer(mut stream: TcpStream) -> Response {
    let request = format!("{}\r\n", Request::get("/healthz").head());
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes).await.unwrap();
    Response::parse(&bytes)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_thousand_connections_of_one_client_keep_no_one_else_out() {
    const GREEDY: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);
    let forge = site::start_with(|config| {
        config.max_connections = 200;
        config.max_connections_of_address = 100;
    })
    .await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", false).await;
    let mut held = Vec::new();
    for number in 0..1000 {
        if number == 100 {
            let refused = answer(from(GREEDY, forge.address).await).await;
            assert_eq!(refused.status, 429, "{}", refused.text());
            assert_eq!(refused.header("retry-after"), Some("5"));
        }
        let mut stream = from(GREEDY, forge.address).await;
        // A request that never ends; those over the limit may be cut already.
        let _cut = stream.write_all(b"GET /healthz HTTP/1.1\r\nX-Wait: ").await;
        held.push(stream);
    }
    let neighbour = from(Ipv4Addr::new(127, 0, 0, 3), forge.address).await;
    let served = timeout(Duration::from_secs(10), answer(neighbour)).await;
    assert_eq!(served.expect("there is room for others").status, 200);
    let (anywhere, url) = (forge.path(""), forge.url("alice", "alice/project"));
    let asked = ["ls-remote", &url];
    let refs = git(&anywhere, &asked);
    timeout(Duration::from_secs(10), refs)
        .await
        .expect("git gets in");
    let metrics = forge.metrics().await;
    let refused = "connections_cut_total{reason=\"connections_of_address\"} 901";
    assert!(metrics.contains(refused), "{metrics}");
}

/// Pushes more than anybody takes who does not read; gives the tip.
async fn push_noise(forge: &TestForge, repository: &str, seed: u8) -> String {
    let work = forge.path(repository);
    std::fs::create_dir_all(&work).unwrap();
    git(&work, &["init", "-q"]).await;
    std::fs::write(work.join("noise"), bytes(seed, 20 << 20)).unwrap();
    commit(&work, "a.txt", "a").await;
    let url = forge.url("alice", &format!("alice/{repository}.git"));
    git(&work, &["push", "-q", &url, "HEAD:refs/heads/main"]).await;
    git(&work, &["rev-parse", "HEAD"]).await
}

/// Begins to clone with an access token, and reads nothing.
async fn build(forge: &TestForge, token: &str, repository: &str, tip: &str) -> TcpStream {
    let body = format!("0011command=fetch00010032want {tip}\n0009done\n0000");
    let path = format!("/alice/{repository}.git/git-upload-pack");
    let request = Request::new("POST", &path).token(token);
    let request = request.header("Git-Protocol", "version=2");
    let request = request.body("application/x-git-upload-pack-request", body.clone());
    let mut stream = TcpStream::connect(forge.address).await.unwrap();
    let text = format!("{}\r\n{body}", request.head());
    stream.write_all(text.as_bytes()).await.unwrap();
    stream
}

#[tokio::test(flavor = "multi_thread")]
async fn builds_leave_room_for_people() {
    let (forge, _clock) = site::start_with_manual_clock().await;
    let alice = forge.user("alice").await;
    let mut tips = Vec::new();
    for (repository, seed) in [("one", 1), ("two", 2)] {
        create(&forge, &alice, repository, false).await;
        tips.push(push_noise(&forge, repository, seed).await);
    }
    // Of eight units programs have six, each of them four, and a clone takes two.
    let mut tokens = Vec::new();
    for name in ["bob", "carol"] {
        let user = forge.user(name).await;
        tokens.push(forge.token(&user, &["read:repository"]).await);
    }
    let mut builds = Vec::new();
    for (token, place) in [(0, 0), (0, 0), (1, 1)] {
        let repository = ["one", "two"][place];
        let mut stream = build(&forge, &tokens[token], repository, &tips[place]).await;
        stream.read_exact(&mut [0; 1]).await.unwrap();
        builds.push(stream);
    }
    let mut fourth = build(&forge, &tokens[1], "two", &tips[1]).await;
    let served = timeout(Duration::from_secs(1), fourth.read_exact(&mut [0; 1])).await;
    assert!(served.is_err(), "programs have all that they may");
    // Of a public repository git says who asks only if it is told to.
    let login = STANDARD.encode(format!("alice:{PASSWORD}"));
    let login = format!("http.extraHeader=Authorization: Basic {login}");
    let (anywhere, url) = (forge.path(""), forge.anonymous_url("alice/two.git"));
    let clone = ["-c", &login, "clone", "-q", &url, "clone"];
    let person = git(&anywhere, &clone);
    timeout(Duration::from_secs(60), person)
        .await
        .expect("there is room for a person");
    drop(builds);
    fourth.read_exact(&mut [0; 1]).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn who_does_nothing_makes_room() {
    let forge = site::start_with(|config| config.max_connections = 20).await;
    let mut idle = Vec::new();
    for _ in 0..20 {
        let mut stream = TcpStream::connect(forge.address).await.unwrap();
        let request = b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n";
        stream.write_all(request).await.unwrap();
        let mut word = [0; 12];
        stream.read_exact(&mut word).await.unwrap();
        assert_eq!(&word, b"HTTP/1.1 200");
        idle.push(stream);
    }
    let served = timeout(Duration::from_secs(10), forge.get("/healthz")).await;
    assert_eq!(served.expect("the idle ones left").status, 200);
}
