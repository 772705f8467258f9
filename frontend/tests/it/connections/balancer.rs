//! TCP load balancers that speak the PROXY protocol.

use std::net::SocketAddr;
use std::time::Duration;

use frontend_core::limits::FAILED_SIGN_INS;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use crate::http::Request;
use crate::site;
use crate::ssh::client::{KeyFile, stderr};

const PATIENCE: Duration = Duration::from_secs(30);
const FIRST: &str = "PROXY TCP4 192.0.2.7 192.0.2.1 40000 22\r\n";
const SECOND: &str = "PROXY TCP6 2001:db8::7 2001:db8::1 40000 22\r\n";

/// Starts a balancer that begins each connection to a server with a header.
pub(super) async fn balancer(server: SocketAddr, header: &'static str) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            tokio::spawn(async move {
                let mut server = TcpStream::connect(server).await.unwrap();
                server.write_all(header.as_bytes()).await.unwrap();
                let _ended = copy_bidirectional(&mut client, &mut server).await;
            });
        }
    });
    address
}

#[tokio::test(flavor = "multi_thread")]
async fn http_throttles_the_named_client_and_ignores_its_forwarding_headers() {
    let forge = site::start_with(|config| config.trusted_proxies = "127.0.0.1".into()).await;
    forge.user("alice").await;
    let status = async |header: &'static str, request: Request, forwarded: &str| {
        let request = request.header("X-Forwarded-For", forwarded);
        let sending = request.send(balancer(forge.address, header).await);
        timeout(PATIENCE, sending).await.unwrap().status
    };
    let user = || Request::get("/api/v1/user");
    for number in 0..FAILED_SIGN_INS {
        let forged = format!("198.51.100.{number}");
        assert_eq!(
            status(FIRST, user().basic("alice", "wrong"), &forged).await,
            401
        );
    }
    for (header, forwarded, expected) in [
        (FIRST, "198.51.100.200", 429),
        (SECOND, "192.0.2.7", 200),
        ("PROXY UNKNOWN\r\n", "192.0.2.7", 200),
        // An HTTP proxy, alone and before a balancer.
        ("", "192.0.2.7", 429),
        (
            "PROXY TCP4 127.0.0.1 192.0.2.1 40000 80\r\n",
            "192.0.2.7",
            429,
        ),
    ] {
        assert_eq!(
            status(header, user().by("alice"), forwarded).await,
            expected,
            "{header}"
        );
    }
}

#[tokio::test]
async fn the_header_of_an_untrusted_peer_is_a_bad_request() {
    let forge = site::start().await;
    let mut stream = BufReader::new(TcpStream::connect(forge.address).await.unwrap());
    let request = format!("{FIRST}{}\r\n", Request::get("/healthz").head());
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut line = String::new();
    timeout(PATIENCE, stream.read_line(&mut line))
        .await
        .unwrap()
        .unwrap();
    assert!(line.starts_with("HTTP/1.1 400"), "{line}");
}

/// Connects like a client that waits for the server's identification, and returns the connection
/// if the server goes on to the key exchange.
async fn begin_ssh(server: SocketAddr, header: &str) -> Option<BufReader<TcpStream>> {
    let mut stream = BufReader::new(TcpStream::connect(server).await.unwrap());
    let mut line = String::new();
    timeout(PATIENCE, stream.read_line(&mut line))
        .await
        .unwrap()
        .unwrap();
    assert_eq!(line, "SSH-2.0-DevFlow\r\n");
    let sent = format!("{header}SSH-2.0-test\r\n");
    stream.write_all(sent.as_bytes()).await.unwrap();
    // A packet begins with its length.
    let first = timeout(PATIENCE, stream.read_u8()).await.unwrap().ok()?;
    assert_eq!(first, 0);
    Some(stream)
}

#[tokio::test(flavor = "multi_thread")]
async fn ssh_limits_the_named_client_and_not_the_balancer() {
    let forge = site::start_with(|config| {
        config.trusted_proxies = "127.0.0.1".into();
        config.ssh.proxy_protocol = true;
        config.ssh.max_connections_of_address = 1;
    })
    .await;
    let mut held = Vec::new();
    for header in [FIRST, "", "", "PROXY UNKNOWN\r\n"] {
        held.push(begin_ssh(forge.ssh, header).await.expect(header));
    }
    assert_eq!(held.len(), 4);
    assert!(begin_ssh(forge.ssh, FIRST).await.is_none());
    assert!(
        begin_ssh(forge.ssh, "PROXY TCP4 nonsense\r\n")
            .await
            .is_none()
    );
    let (_, key) = KeyFile::of_alice(&forge).await;
    let port = balancer(forge.ssh, SECOND).await.port().to_string();
    let output = timeout(PATIENCE, key.ssh(&forge, &["-p", &port], &[]))
        .await
        .unwrap();
    assert!(stderr(&output).contains("Hi alice"), "{}", stderr(&output));
}
