//! A client that asserts the status of each response.

use std::net::SocketAddr;

use github_core::{GRAPHQL_PATH, REST_PREFIX};
use platform_testkit::{Request, Response, TestForge};
use serde_json::{Value, json};

use crate::record::record;

const MAX_REDIRECTS: usize = 5;

/// A client of one forge. It takes a path below `/api/v3`, in which a leading `~` stands for a
/// repository, or an absolute URL from a response.
#[derive(Clone, Debug)]
pub struct Client {
    address: SocketAddr,
    credentials: Credentials,
    headers: Vec<(String, String)>,
    repository: String,
}

#[derive(Clone, Debug)]
enum Credentials {
    None,
    PasswordOf(String),
    Token(String),
}

impl Client {
    /// Creates an anonymous client, for which `~` is `/repos/alice/project`.
    pub fn new(forge: &TestForge) -> Self {
        Self {
            address: forge.address,
            credentials: Credentials::None,
            headers: Vec::new(),
            repository: "/repos/alice/project".to_owned(),
        }
    }

    /// Returns a client that signs in with a user's password. An empty name is anonymous.
    pub fn by(&self, user: &str) -> Self {
        let credentials = match user {
            "" => Credentials::None,
            user => Credentials::PasswordOf(user.to_owned()),
        };
        Self {
            credentials,
            ..self.clone()
        }
    }

    /// Returns a client that sends a token.
    pub fn token(&self, token: &str) -> Self {
        Self {
            credentials: Credentials::Token(token.to_owned()),
            ..self.clone()
        }
    }

    /// Returns a client that asks for a media type.
    pub fn accept(&self, media_type: &str) -> Self {
        self.header("Accept", media_type)
    }

    /// Returns a client that sends a header.
    pub fn header(&self, name: &str, value: &str) -> Self {
        let mut client = self.clone();
        client.headers.retain(|(other, _)| other != name);
        client.headers.push((name.to_owned(), value.to_owned()));
        client
    }

    /// Returns a client for which `~` stands for another path.
    pub fn under(&self, path: &str) -> Self {
        Self {
            repository: path.to_owned(),
            ..self.clone()
        }
    }

    /// Returns the JSON at a path, and asserts the status 200.
    #[boxed::future]
    pub async fn get(&self, path: &str) -> Value {
        self.call(&format!("GET {path}"), 200).await.json()
    }

    /// Sends a request such as `DELETE ~/labels/bug`.
    #[boxed::future]
    pub async fn call(&self, line: &str, status: u16) -> Response {
        self.exchange(line, self.request(line), status).await
    }

    /// Sends a request with a JSON body.
    #[boxed::future]
    pub async fn send(&self, line: &str, body: Value, status: u16) -> Response {
        self.exchange(line, self.request(line).json(&body), status)
            .await
    }

    /// Sends a request with any body.
    #[boxed::future]
    pub async fn upload(
        &self,
        line: &str,
        content_type: &str,
        body: &[u8],
        status: u16,
    ) -> Response {
        self.exchange(line, self.request(line).body(content_type, body), status)
            .await
    }

    /// Runs a GraphQL operation, and returns the whole body with `data` and `errors`.
    #[boxed::future]
    pub async fn graphql(&self, query: &str, variables: Value) -> Value {
        let body = json!({ "query": query, "variables": variables });
        self.send(&format!("POST {GRAPHQL_PATH}"), body, 200)
            .await
            .json()
    }

    /// Asserts that a URL leads to a page of this forge.
    #[boxed::future]
    pub async fn assert_opens(&self, url: &Value) {
        let mut target = url.as_str().unwrap().to_owned();
        for _ in 0..MAX_REDIRECTS {
            let request = Request::get(without_origin(&target));
            let response = self.with_headers(request).send(self.address).await;
            let Some(location) = response.header("location") else {
                assert_eq!(response.status, 200, "{url} leads to {target}");
                return;
            };
            assert!(!location.contains("/login"), "{url} needs a session");
            location.clone_into(&mut target);
        }
        panic!("{url} redirects too often");
    }

    /// Sends a request without checking or recording its response.
    pub(crate) async fn probe(&self, line: &str) -> Response {
        self.request(line).send(self.address).await
    }

    fn request(&self, line: &str) -> Request {
        let (method, target) = line.split_once(' ').unwrap();
        let path = match target.strip_prefix('~') {
            Some(rest) => format!("{REST_PREFIX}{}{rest}", self.repository),
            None if target.starts_with("http") || target.starts_with("/api/") => {
                without_origin(target).to_owned()
            }
            None => format!("{REST_PREFIX}{target}"),
        };
        let escapes = [(' ', "%20"), ('"', "%22"), ('<', "%3C"), ('>', "%3E")];
        let path = escapes.iter().fold(path, |path, (character, escape)| {
            path.replace(*character, escape)
        });
        self.with_headers(Request::new(method, &path))
    }

    fn with_headers(&self, request: Request) -> Request {
        let request = match &self.credentials {
            Credentials::None => request,
            Credentials::PasswordOf(user) => request.by(user),
            Credentials::Token(token) => request.token(token),
        };
        self.headers.iter().fold(request, |request, (name, value)| {
            request.header(name, value)
        })
    }

    async fn exchange(&self, line: &str, request: Request, status: u16) -> Response {
        let body = String::from_utf8_lossy(request.content()).into_owned();
        let response = request.send(self.address).await;
        assert_eq!(
            response.status,
            status,
            "{:?}: {line} {body:.500}: {:.2000}",
            self.credentials,
            response.text()
        );
        record(self, line, &response).await;
        response
    }
}

/// Returns the path and query of a URL.
fn without_origin(url: &str) -> &str {
    let url = url.split('#').next().unwrap();
    match url.match_indices('/').nth(2) {
        Some((start, _)) if !url.starts_with('/') => &url[start..],
        _ => url,
    }
}
