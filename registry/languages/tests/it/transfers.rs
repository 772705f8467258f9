//! Streaming, resuming, pauses and denials, with each test playing the upstream's side of the connection.

use std::time::Duration;

use domain::Viewer;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::Response;
use registry_core::Visibility;
use registry_protocol::Upload;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::misbehaving::{assert_file_survives_habits, read_head};
use registry_upstream::{Definition, Fetch, Remote, RemoteSettings, Settings, Upstreams};
use runtime::ManualClock;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

const JAR: &str = "/api/registries/alice/remote/io/io/1/io-1.jar";
const SIZE: usize = 1_100_000;
const START: usize = 20_000;

struct Scene {
    h: Harness,
    clock: ManualClock,
    listener: TcpListener,
    remote: Remote,
}

impl Scene {
    async fn start(mut settings: RemoteSettings, password: Option<&str>) -> Self {
        let (h, clock) = Harness::start_with_manual_clock(crate::registry_languages::ALL).await;
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        settings.url = format!("http://{}", listener.local_addr().unwrap());
        let (upstreams, viewer) = (&h.server.upstreams, Viewer::with_password(h.alice.clone()));
        let access = h
            .server
            .registry
            .open_owner(&viewer, "alice")
            .await
            .unwrap();
        let definition = Definition {
            name: "remote".to_owned(),
            package_type: "maven".to_owned(),
            visibility: Visibility::Public,
            settings: Settings::Remote(settings),
            password: password.map(str::to_owned),
        };
        let named = upstreams.save(&access, None, definition).await.unwrap();
        let remote = upstreams.remotes(&named).await.unwrap().remove(0);
        Self {
            h,
            clock,
            listener,
            remote,
        }
    }

    /// Answers the next request, which must contain `expected`. `head` is a status, and may go on with headers.
    async fn answer(&self, expected: &str, head: &str, body: &[u8]) -> TcpStream {
        let accepted = tokio::time::timeout(Duration::from_secs(60), self.listener.accept());
        let (mut stream, _) = accepted.await.unwrap().unwrap();
        let request = read_head(&mut stream).await.join("\n");
        assert!(request.contains(expected), "{request}");
        let head = format!("HTTP/1.1 {head}\nconnection: close\n\n").replace('\n', "\r\n");
        stream
            .write_all(&[head.as_bytes(), body].concat())
            .await
            .unwrap();
        stream
    }

    /// Reads an index while the upstream gives these answers. Returns the content, `missing`, or the error.
    async fn read(&self, path: &str, answers: &[(&str, &str, &str)]) -> String {
        let (server, fetch) = (&self.h.server, Fetch::index(path));
        let upstream = async {
            for (expected, head, body) in answers {
                self.answer(expected, head, body.as_bytes()).await;
            }
        };
        match tokio::join!(server.upstreams.fetch(&self.remote, &fetch), upstream).0 {
            Ok(Some(entry)) => {
                let blobs = &server.registry.state.forge.blobs;
                String::from_utf8_lossy(&blobs.read_to_bytes(&entry.blob, 100).await.unwrap())
                    .into_owned()
            }
            Ok(None) => "missing".to_owned(),
            Err(error) => error.to_string(),
        }
    }

    /// Asks for the jar, and returns once the response's head has arrived.
    async fn client(&self, method: &str, headers: &str) -> (Response, TcpStream) {
        let mut stream = TcpStream::connect(self.h.forge.address).await.unwrap();
        let request =
            format!("{method} {JAR} HTTP/1.1\r\nHost: forge\r\nConnection: close\r\n{headers}\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            head.push(stream.read_u8().await.unwrap());
        }
        (Response::parse(&head), stream)
    }

    /// Starts a download whose client leaves after the first byte. Returns the jar and the upstream's end.
    async fn begin_download(&self) -> (Vec<u8>, TcpStream) {
        let jar = Vec::from_iter(0..250_u8).repeat(SIZE / 250);
        let sha1 = Upload::from_bytes(jar.clone()).checksums().sha1;
        let upstream = async {
            self.answer(".jar.sha1", "200 OK", sha1.as_bytes()).await;
            let head = format!("200 OK\ncontent-length: {SIZE}");
            self.answer("accept-encoding: identity", &head, &jar[..START])
                .await
        };
        let ((head, mut client), upstream) = tokio::join!(self.client("GET", ""), upstream);
        assert_eq!(head.header("x-checksum-sha1"), Some(sha1.as_str()));
        assert_eq!(client.read_u8().await.unwrap(), jar[0]);
        (jar, upstream)
    }
}

async fn rest(mut stream: TcpStream) -> Vec<u8> {
    let mut body = Vec::new();
    // A response that fails midway may end with a reset.
    stream.read_to_end(&mut body).await.ok();
    body
}

#[tokio::test(flavor = "multi_thread")]
async fn all_clients_follow_one_download_that_outlives_its_first_client_and_a_cut() {
    let scene = Scene::start(RemoteSettings::default(), None).await;
    let (jar, upstream) = scene.begin_download().await;
    let (head, _) = scene.client("HEAD", "").await;
    assert_eq!(head.header("content-length").unwrap(), SIZE.to_string());
    assert_eq!(head.header("accept-ranges"), None);
    let (_, late) = scene.client("GET", "").await;
    let (_, slow) = scene.client("GET", "").await;
    let (head, tail) = scene.client("GET", "Range: bytes=-7\r\n").await;
    assert_eq!(head.status, 206);

    drop(upstream);
    let head = format!("206 Part\ncontent-range: bytes {START}-{}/{SIZE}", SIZE - 1);
    scene
        .answer(&format!("range: bytes={START}-"), &head, &jar[START..])
        .await;
    assert!(rest(late).await == jar);
    assert_eq!(rest(tail).await, jar[SIZE - 7..]);
    assert!(expect(200, scene.h.get(JAR).await).body == jar);
    assert!(rest(slow).await == jar);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_response_completes_if_the_hash_is_wrong() {
    let scene = Scene::start(RemoteSettings::default(), None).await;
    let (mut jar, mut upstream) = scene.begin_download().await;
    let (_, whole) = scene.client("GET", "").await;
    let (_, part) = scene.client("GET", "Range: bytes=0-9\r\n").await;
    jar[START] ^= 1;
    upstream.write_all(&jar[START..]).await.unwrap();
    assert!(rest(whole).await.len() < SIZE);
    assert!(rest(part).await.len() < 10);
    assert_eq!(scene.h.count("registry_cache WHERE size > 40").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn two_versions_of_a_document_are_never_joined() {
    let scene = Scene::start(RemoteSettings::default(), None).await;
    let plain = "200 OK\ncontent-length: 6";
    let (cut, new) = (
        ("accept-encoding: gzip", plain, "old"),
        ("", plain, "newNEW"),
    );
    assert_eq!(
        scene.read("same", &[cut, ("", plain, "oldOLD")]).await,
        "oldOLD"
    );
    assert_eq!(scene.read("changed", &[cut, new, new]).await, "newNEW");
    let tagged = ("", "200 OK\ncontent-length: 6\netag: \"1\"", "old");
    let other = (
        "if-range: \"1\"",
        "206 Part\ncontent-range: bytes 3-5/6\netag: \"2\"",
        "NEW",
    );
    assert_eq!(
        scene.read("tagged", &[tagged, other, new, new]).await,
        "newNEW"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_retry_after_pauses_the_remote() {
    let scene = Scene::start(RemoteSettings::default(), None).await;
    let first = scene
        .read("a", &[("/a", "429 Wait\nretry-after: 60", "")])
        .await;
    assert!(first.contains("try again in 60 seconds"), "{first}");
    assert_eq!(scene.read("b", &[]).await, first);
    scene.clock.advance(Duration::from_secs(60));
    assert_eq!(scene.read("c", &[("/c", "200 OK", "c")]).await, "c");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_remote_has_its_own_time_limit() {
    let settings = RemoteSettings {
        response_timeout_seconds: 1,
        ..RemoteSettings::default()
    };
    let error = Scene::start(settings, None).await.read("a", &[]).await;
    assert!(error.contains("no response within 1s"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_cached_copy_is_served_while_the_upstream_hangs() {
    let settings = RemoteSettings {
        response_timeout_seconds: 120,
        ..RemoteSettings::default()
    };
    let scene = Scene::start(settings, None).await;
    assert_eq!(scene.read("a", &[("/a", "200 OK", "old")]).await, "old");
    scene.clock.advance(Duration::from_secs(600));
    let outbound = OutboundConfig {
        allow: "127.0.0.1/32".parse().unwrap(),
        timeout: Duration::from_millis(200),
        ..OutboundConfig::default()
    };
    let upstreams = Upstreams::new(
        &scene.h.server.registry,
        HttpClient::new(&outbound).unwrap(),
    );
    let fetch = Fetch::index("a");
    let read = tokio::time::timeout(
        Duration::from_secs(20),
        upstreams.fetch(&scene.remote, &fetch),
    );
    let entry = read.await.unwrap().unwrap().unwrap();
    assert_eq!(
        entry.checksums.sha256,
        Upload::from_bytes(b"old".to_vec()).checksums().sha256
    );
    // The upstream was asked, and has not answered until now.
    scene.answer("/a", "200 OK", b"new").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_denial_means_missing_only_while_the_remote_has_access() {
    let [ok, challenge, denied, absent] =
        ["200 OK", "401 No", "403 No", "404 No"].map(|head| ("", head, "x"));
    let anonymous = Scene::start(RemoteSettings::default(), None).await;
    let signed_in = Scene::start(RemoteSettings::default(), Some("token")).await;
    let settings = RemoteSettings {
        access_check_path: "private".to_owned(),
        ..RemoteSettings::default()
    };
    let checked = Scene::start(settings, Some("token")).await;
    let settings = RemoteSettings {
        denied_means_missing: false,
        ..RemoteSettings::default()
    };
    let strict = Scene::start(settings, None).await;
    let cases = [
        (&anonymous, vec![denied], "missing"),
        (&anonymous, vec![challenge, ok], "missing"),
        (
            &anonymous,
            vec![challenge, challenge],
            "give the remote credentials",
        ),
        (
            &anonymous,
            vec![("", "403 No\nx-ratelimit-remaining: 0", "")],
            "403",
        ),
        (&strict, vec![denied], "403"),
        (&signed_in, vec![denied], "renew"),
        (
            &checked,
            vec![denied, ("/private", "200 OK", ""), challenge],
            "missing",
        ),
        (&checked, vec![denied, denied], "does not serve"),
        (&checked, vec![absent, absent], "does not serve"),
        (&checked, vec![denied, ok, ok], "without credentials"),
    ];
    for (number, (scene, answers, expected)) in cases.into_iter().enumerate() {
        let found = scene.read(&number.to_string(), &answers).await;
        assert!(found.contains(expected), "{number}: {found}");
        assert_eq!(found == "missing", expected == "missing", "{found}");
    }
    anonymous.read("cached", &[ok]).await;
    anonymous.clock.advance(Duration::from_secs(600));
    assert_eq!(anonymous.read("cached", &[denied]).await, "x");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_denial_of_known_content_too_is_a_failure_on_every_frontend() {
    let mut scene = Scene::start(RemoteSettings::default(), None).await;
    let known = ("/known", "200 OK", "x");
    scene.read("known", &[known]).await;
    assert_eq!(
        scene
            .read("absent", &[("/absent", "403 No", ""), known])
            .await,
        "missing"
    );
    while scene.h.server.upstreams.is_recording() {
        tokio::task::yield_now().await;
    }
    // A frontend's memory of a remote is keyed by this time, so only the database knows the file.
    scene.remote.updated.0 += 1;
    for kind in [
        "application/xml",
        "application/json",
        "text/plain",
        "text/html",
    ] {
        let head = format!("403 No\ncontent-type: {kind}");
        let found = scene
            .read(kind, &[(kind, &head, ""), ("/known", &head, "")])
            .await;
        assert!(
            found.contains("403") || found.contains("denies access"),
            "{kind}: {found}"
        );
    }
    let as_released = platform_db::sql!("UPDATE registry_cache SET source_url = NULL");
    scene
        .h
        .server
        .registry
        .db
        .execute(as_released)
        .await
        .unwrap();
    assert!(
        scene
            .read("other", &[("", "403 No", "")])
            .await
            .contains("denies access")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_private_address_must_have_served_something_before_a_denial_means_missing() {
    let mut scene = Scene::start(RemoteSettings::default(), None).await;
    scene.remote.settings.url = scene.remote.settings.url.replace("127.0.0.1", "localhost");
    let found = scene.read("absent", &[("", "403 No", "")]).await;
    assert!(found.contains("serves no known content"), "{found}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_maintenance_page_is_not_cached_as_a_file_or_over_an_index() {
    let scene = Scene::start(RemoteSettings::default(), None).await;
    let page = (
        "",
        "200 OK\ncontent-type: text/html",
        "<!DOCTYPE html>Later",
    );
    assert!(scene.read("a.jar", &[page]).await.contains("web page"));
    assert_eq!(scene.read("a.html", &[page]).await, page.2);
    let index = ("", "200 OK\ncontent-type: application/json", "{}");
    scene.read("index", &[index]).await;
    scene.clock.advance(Duration::from_secs(600));
    assert_eq!(scene.read("index", &[page]).await, "{}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_layer_survives_a_misbehaving_upstream() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    // An empty gzip file: only its digest shows that it must not be decoded.
    let layer = [&[0x1f_u8, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3, 3][..], &[0; 9][..]].concat();
    let blob = format!(
        "app/blobs/sha256:{}",
        Upload::from_bytes(layer.clone()).checksums().sha256
    );
    upstream.put(&format!("/v2/{blob}"), layer.clone());
    let path = format!("/v2/alice/{{remote}}/{blob}");
    assert_file_survives_habits(&h, "container", &upstream.url, &path, &layer).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_page_is_waited_out_and_never_taken_for_a_missing_file() {
    let scene = Scene::start(RemoteSettings::default(), None).await;
    let [ok, page, of_cdn] = [
        "200 OK",
        "403 No\ncontent-type: text/html",
        "403 No\ncontent-type: text/html\ncf-ray: 1",
    ]
    .map(|head| ("", head, "x"));
    assert_eq!(scene.read("a", &[of_cdn, ok]).await, "x");
    assert!(scene.read("b", &[page, page]).await.contains("403"));
    assert!(scene.read("b", &[page, ok, ok]).await.contains("403"));
    assert_eq!(scene.read("b", &[page, ok, page]).await, "missing");
}
