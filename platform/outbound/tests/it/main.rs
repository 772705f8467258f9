//! The guard's check, and the client against servers on the loopback interface.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

use std::net::IpAddr;
use std::time::Duration;

use http::Method;
use platform_outbound::{HttpClient, HttpError, HttpRequest, Networks, OutboundConfig, Proxies};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::sync::mpsc::{Receiver, Sender, channel};

const OK: &str = "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello";

fn config(allow: &str) -> OutboundConfig {
    OutboundConfig {
        allow: allow.parse().unwrap(),
        timeout: Duration::from_secs(120),
        ..OutboundConfig::default()
    }
}

fn get(url: &str) -> HttpRequest {
    HttpRequest::new(Method::GET, url.parse().unwrap())
}

async fn fetch(config: &OutboundConfig, request: HttpRequest) -> Result<Vec<u8>, HttpError> {
    HttpClient::new(config)
        .unwrap()
        .send(request)
        .await?
        .bytes()
        .await
}

/// Reports the head of one request, writes `response`, and waits for the client to leave.
async fn respond(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    response: String,
    heads: Sender<String>,
) {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(stream.read_u8().await.unwrap());
    }
    drop(heads.try_send(String::from_utf8(head).unwrap()));
    stream.write_all(response.as_bytes()).await.unwrap();
    drop(stream.read_to_end(&mut Vec::new()).await);
}

/// Starts a server with one response. Returns its URL and the heads of the requests.
async fn serve(host: &str, response: &str) -> (String, Receiver<String>) {
    let listener = TcpListener::bind((host, 0)).await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let ((sender, heads), response) = (channel(16), response.to_owned());
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(respond(stream, response.clone(), sender.clone()));
        }
    });
    (url, heads)
}

fn redirect(to: &str) -> String {
    format!(
        "HTTP/1.1 302 Found\r\nLocation: {to}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"
    )
}

#[test]
fn only_public_and_allowed_addresses_pass_the_check() {
    let refused = "0.0.0.0 10.0.0.1 100.127.255.255 127.9.9.9 169.254.1.1 172.31.255.255 192.0.0.8 \
        192.168.0.1 198.19.0.1 224.0.0.1 255.255.255.255 :: ::1 ::10.0.0.1 ::ffff:10.0.0.1 fc00::1 \
        fe80::1 ff02::1 64:ff9b::127.0.0.1 64:ff9b:1::1 2002:a00:1:: 2001::1 2001:db8::1 3fff::1";
    let passed = "1.2.3.4 100.128.0.0 172.32.0.0 223.255.255.255 ::ffff:1.2.3.4 64:ff9b::1.2.3.4 \
        2002:102:304:: 2001:200::1 2a00::1 127.0.0.1 ::ffff:127.0.0.1 10.1.2.3 fd00::1";
    let allowed: Networks = "127.0.0.1, 10.1.0.0/16 fd00::/8".parse().unwrap();
    for (addresses, expected) in [(refused, false), (passed, true)] {
        for address in addresses.split_whitespace() {
            assert_eq!(
                allowed.check(address.parse().unwrap()).is_ok(),
                expected,
                "{address}"
            );
        }
    }
}

#[test]
fn every_spelling_of_an_address_is_recognised_without_a_request() {
    let client = HttpClient::new(&config("")).unwrap();
    let hosts = "127.0.0.1. 127.1 2130706433 0x7f000001 0177.0.0.01 %31%32%37.0.0.1 １２７。0。0。1 \
        [::ffff:7f00:1] example.org@127.0.0.1";
    for host in hosts.split_whitespace() {
        let result = client.check_url(&format!("http://{host}/").parse().unwrap());
        let loopback = IpAddr::from([127, 0, 0, 1]);
        assert!(
            matches!(result, Err(HttpError::Refused(it)) if it.0 == loopback),
            "{host}"
        );
    }
    assert_eq!(
        client.check_url(&"file:///a".parse().unwrap()),
        Err(HttpError::Scheme)
    );
}

#[tokio::test]
async fn names_and_redirects_are_checked_before_connecting() {
    let (inner, mut heads) = serve("127.0.0.2", OK).await;
    let (outer, mut outer_heads) = serve("127.0.0.1", &redirect(&inner)).await;
    let named = outer.replace("127.0.0.1", "localhost");
    for (allow, url, is_reached) in [
        ("", &outer, false),
        ("", &named, false),
        ("127.0.0.1", &named, true),
    ] {
        let error = fetch(&config(allow), get(url)).await.unwrap_err();
        assert!(error.to_string().contains("outbound.allow"), "{error}");
        assert_eq!(outer_heads.try_recv().is_ok(), is_reached);
        assert!(heads.try_recv().is_err());
    }
    let mut request = get(&outer);
    request
        .headers
        .insert("authorization", "t0ken".parse().unwrap());
    assert_eq!(
        fetch(&config("127.0.0.0/30"), request).await.unwrap(),
        b"hello"
    );
    assert!(outer_heads.try_recv().unwrap().contains("t0ken"));
    assert!(!heads.try_recv().unwrap().contains("t0ken"));
}

#[tokio::test]
async fn time_size_and_redirects_are_limited() {
    let (config, short) = (config("127.0.0.1"), Duration::from_millis(50));
    for (response, timeout, expected) in [
        (OK, None, HttpError::TooLarge(4)),
        (&redirect("/again"), None, HttpError::Redirects(5)),
        ("", Some(short), HttpError::Timeout(short)),
        (
            OK.trim_end_matches("llo"),
            Some(short),
            HttpError::Timeout(short),
        ),
    ] {
        let mut request = get(&serve("127.0.0.1", response).await.0);
        (request.timeout, request.max_response_bytes) = (timeout, 4);
        assert_eq!(fetch(&config, request).await, Err(expected));
    }
}

#[tokio::test]
async fn a_proxy_needs_no_permission_but_its_targets_do() {
    let (proxy, mut proxied) = serve("127.0.0.1", OK).await;
    let (target, mut direct) = serve("127.0.0.2", OK).await;
    let with = |allow, exceptions: &str| {
        let variables = [
            ("HTTP_PROXY", proxy.replace("127.0.0.1", "localhost")),
            ("no_proxy", exceptions.into()),
        ];
        let proxies = Proxies::from_variables(variables.map(|(name, value)| (name.into(), value)));
        OutboundConfig {
            proxies,
            ..config(allow)
        }
    };
    for url in [&target, &proxy.replace("127.0.0.1", "localhost")] {
        assert!(matches!(
            fetch(&with("", ""), get(url)).await,
            Err(HttpError::Refused(_))
        ));
    }
    fetch(&with("127.0.0.2", ""), get(&target)).await.unwrap();
    assert!(
        proxied
            .try_recv()
            .unwrap()
            .starts_with(&format!("GET {target}/ "))
    );
    fetch(&with("127.0.0.2", "127.0.0.0/8"), get(&target))
        .await
        .unwrap();
    assert!(direct.try_recv().is_ok() && proxied.try_recv().is_err());
}

#[tokio::test]
async fn a_private_authority_is_trusted_only_with_its_file() {
    let issued = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let key = issued.signing_key.serialize_der().try_into().unwrap();
    let tls = rustls::ServerConfig::builder_with_provider(tls_provider::get())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth();
    let tls = tls
        .with_single_cert(vec![issued.cert.der().clone()], key)
        .unwrap();
    let acceptor = tokio_rustls::TlsAcceptor::from(std::sync::Arc::new(tls));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("https://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            if let Ok(stream) = acceptor.accept(stream).await {
                tokio::spawn(respond(stream, OK.to_owned(), channel(1).0));
            }
        }
    });
    let mut config = config("127.0.0.1");
    let error = fetch(&config, get(&url)).await.unwrap_err();
    assert!(error.to_string().contains("certificate"), "{error}");
    let file = tempfile::NamedTempFile::new().unwrap();
    config.ca_file = Some(file.path().to_owned());
    assert!(
        HttpClient::new(&config)
            .unwrap_err()
            .to_string()
            .contains("outbound.ca_file")
    );
    std::fs::write(
        &file,
        format!("\u{feff}{}", issued.cert.pem().replace('\n', "\r\n")),
    )
    .unwrap();
    assert_eq!(fetch(&config, get(&url)).await.unwrap(), b"hello");
}
