//! Requests as a mock store on loopback sees them. Every endpoint, including those for tokens and
//! instance metadata, points at the mock.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use object_store::ObjectStoreExt;
use objects::{Location, ObjectError, Objects, Patience, RemoteObjects, options_from_environment};

struct Mock {
    url: String,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Mock {
    fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let requests = Arc::new(Mutex::new(Vec::new()));
        let log = Arc::clone(&requests);
        std::thread::spawn(move || {
            for stream in listener.incoming() {
                let mut stream = BufReader::new(stream.unwrap());
                let mut request = String::new();
                while stream.read_line(&mut request).unwrap() > 2 {}
                let mut headers = request.lines();
                let length = headers.find_map(|line| line.strip_prefix("content-length: "));
                let length = length.map_or(0, |length| length.parse().unwrap());
                let mut body = stream.by_ref().take(length);
                body.read_to_string(&mut request).unwrap();
                let (status, body) = respond(&request);
                let body = if request.starts_with("HEAD") {
                    ""
                } else {
                    body
                };
                let response = format!(
                    "HTTP/1.1 {status} Mock\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}",
                    body.len()
                );
                log.lock().unwrap().push(request);
                stream.get_mut().write_all(response.as_bytes()).unwrap();
            }
        });
        Self { url, requests }
    }

    fn options(&self, variables: &[(&str, &str)]) -> Vec<(String, String)> {
        let url = self.url.as_str();
        let endpoints = [
            ("AWS_ENDPOINT_URL", url),
            ("AWS_ENDPOINT_URL_STS", url),
            ("AWS_METADATA_ENDPOINT", url),
            ("AWS_ALLOW_HTTP", "true"),
            ("AZURE_STORAGE_ENDPOINT", url),
            ("AZURE_AUTHORITY_HOST", url),
            ("AZURE_MSI_ENDPOINT", url),
            ("AZURE_ALLOW_HTTP", "true"),
            ("AZURE_STORAGE_ACCOUNT_NAME", "account"),
        ];
        let all = variables.iter().chain(&endpoints);
        let options =
            options_from_environment(all.map(|&(name, value)| (name.into(), value.into())));
        // No request is sent unless every endpoint took effect.
        for (name, _) in endpoints {
            assert!(options.iter().any(|(key, _)| *key == name.to_lowercase()));
        }
        options
    }

    fn take_requests(&self) -> Vec<String> {
        std::mem::take(&mut self.requests.lock().unwrap())
    }
}

fn respond(request: &str) -> (u16, &'static str) {
    match request.split(' ').nth(1).unwrap() {
        "/credentials" => (
            200,
            r#"{"AccessKeyId":"pod-key","SecretAccessKey":"s","Token":"t","Expiration":"2999-01-01T00:00:00Z"}"#,
        ),
        "/tenant/oauth2/v2.0/token" => (200, r#"{"access_token":"pod-token","expires_in":3600}"#),
        path if path.starts_with("/no-bucket") => (404, "<Error><Code>NoSuchBucket</Code></Error>"),
        path if path.starts_with("/no-container") => {
            (404, "<Error><Code>ContainerNotFound</Code></Error>")
        }
        _ => (404, "<Error><Code>NoSuchKey</Code></Error>"),
    }
}

const KEYS: [(&str, &str); 3] = [
    ("AWS_ACCESS_KEY_ID", "key"),
    ("AWS_SECRET_ACCESS_KEY", "secret"),
    ("AZURE_STORAGE_ACCOUNT_KEY", "c2VjcmV0"),
];

fn open(location: &str, options: &[(String, String)]) -> RemoteObjects {
    RemoteObjects::open(&location.parse().unwrap(), options).unwrap()
}

#[test]
fn workload_identities_from_the_environment_sign_requests() {
    let mock = Mock::start();
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "projected-token").unwrap();
    let file = file.path().to_str().unwrap();
    let credentials = format!("{}/credentials", mock.url);
    let options = mock.options(&[
        ("AWS_CONTAINER_CREDENTIALS_FULL_URI", &credentials),
        ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", file),
        ("AZURE_CLIENT_ID", "client"),
        ("AZURE_TENANT_ID", "tenant"),
        ("AZURE_FEDERATED_TOKEN_FILE", file),
    ]);
    for (location, signature) in [
        ("s3://bucket", "Credential=pod-key/"),
        ("az://container", "Bearer pod-token"),
    ] {
        let read = open(location, &options).read("a", 0..1);
        assert!(matches!(read, Err(ObjectError::Missing { .. })), "{read:?}");
        let requests = mock.take_requests();
        assert!(requests[0].contains("projected-token"), "{requests:?}");
        assert!(requests[1].contains(signature), "{requests:?}");
    }
}

#[test]
fn the_s3_endpoint_variable_beats_the_general_one_but_not_an_option() {
    let mock = Mock::start();
    let specific = format!("{}/specific", mock.url);
    let mut options = mock.options(&[KEYS[0], KEYS[1], ("AWS_ENDPOINT_URL_S3", &specific)]);
    open("s3://bucket", &options).delete("a").unwrap();
    options.push(("endpoint".to_owned(), format!("{}/option", mock.url)));
    open("s3://bucket", &options).delete("a").unwrap();
    let requests = mock.take_requests();
    assert!(requests[0].starts_with("DELETE /specific/bucket/a "));
    assert!(requests[1].starts_with("DELETE /option/bucket/a "));
}

#[test]
fn a_missing_bucket_is_not_a_missing_object() {
    let options = Mock::start().options(&KEYS);
    for location in ["s3://no-bucket", "az://no-container"] {
        let store = open(location, &options);
        for result in [
            store.length("a").map(drop),
            store.read("a", 0..1).map(drop),
            store.put("a", Bytes::from_static(b"a")),
            store.delete("a"),
            store.list("a", &mut drop),
        ] {
            let is_reported = matches!(result, Err(ObjectError::NoBucket { .. }));
            assert!(is_reported, "{location}: {result:?}");
        }
    }
    let length = open("s3://bucket", &options).length("a");
    assert!(matches!(length, Err(ObjectError::Missing { .. })));
}

#[tokio::test]
async fn backups_do_not_need_bulk_delete() {
    let mock = Mock::start();
    let location: Location = "s3://bucket".parse().unwrap();
    let opened = location.open(&mock.options(&KEYS), false, Patience::Long);
    let store = opened.unwrap().store;
    store.delete(&"a".into()).await.unwrap_err();
    assert!(mock.take_requests()[0].starts_with("DELETE /bucket/a "));
}
