//! A browser without scripts: it keeps cookies and submits the forms of pages.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Mutex;

use crate::{PASSWORD, Request, Response, TestForge};

const BOUNDARY: &str = "test-boundary-7MA4YWxkTrZu0gW";

/// A client with its own cookies. It does not follow redirects by itself.
#[derive(Debug)]
pub struct Browser {
    address: SocketAddr,
    cookies: Mutex<BTreeMap<String, String>>,
}

impl Browser {
    /// Creates a signed-out browser for the first frontend.
    pub fn new(forge: &TestForge) -> Self {
        Self::connect(forge.address)
    }

    /// Creates a signed-out browser for the server at this address.
    pub fn connect(address: SocketAddr) -> Self {
        Self {
            address,
            cookies: Mutex::default(),
        }
    }

    /// Creates a browser and signs in with [`PASSWORD`].
    #[boxed::future]
    pub async fn sign_in(forge: &TestForge, name: &str) -> Self {
        let browser = Self::new(forge);
        let fields = [("name", name), ("password", PASSWORD)];
        let response = browser.submit("/login", "/login", &fields).await;
        assert_eq!(response.status, 303, "{}", response.text());
        browser
    }

    /// Returns a browser with the same cookies for another frontend.
    #[must_use]
    pub fn at(&self, address: SocketAddr) -> Self {
        let cookies = Mutex::new(self.cookies.lock().unwrap().clone());
        Self { address, cookies }
    }

    /// Sends a request with the cookies, and stores those of the response.
    #[boxed::future]
    pub async fn send(&self, request: Request) -> Response {
        let cookies = self.cookies.lock().unwrap().clone();
        let pairs: Vec<_> = cookies.into_values().collect();
        let request = request.header("Cookie", &pairs.join("; "));
        let response = request.send(self.address).await;
        let mut cookies = self.cookies.lock().unwrap();
        for (_, line) in response
            .headers
            .iter()
            .filter(|(name, _)| name == "set-cookie")
        {
            let pair = line.split(';').next().unwrap();
            let name = pair.split('=').next().unwrap();
            match line.contains("Max-Age=0") {
                true => cookies.remove(name),
                false => cookies.insert(name.to_owned(), pair.to_owned()),
            };
        }
        response
    }

    /// Sends a GET request.
    #[boxed::future]
    pub async fn get(&self, path: &str) -> Response {
        self.send(Request::get(path)).await
    }

    /// Returns the HTML of a page that must have status 200.
    #[boxed::future]
    pub async fn page(&self, path: &str) -> String {
        let response = self.get(path).await;
        assert_eq!(response.status, 200, "{path}: {}", response.text());
        response.text()
    }

    /// Returns the HTML of the page to which a response must redirect.
    #[boxed::future]
    pub async fn follow(&self, response: &Response) -> String {
        assert_eq!(response.status, 303, "{}", response.text());
        self.page(response.header("location").unwrap()).await
    }

    /// Returns the browser's CSRF token.
    #[boxed::future]
    pub async fn token(&self) -> String {
        let page = self.page("/-/theme").await;
        form_fields(&page, "/-/theme", &[]).remove(0).1
    }

    /// Posts these fields and the CSRF token, without needing a page that has such a form.
    #[boxed::future]
    pub async fn post(&self, action: &str, fields: &[(&str, &str)]) -> Response {
        let token = self.token().await;
        let fields = [&[("token", token.as_str())], fields].concat();
        self.post_without_token(action, &fields).await
    }

    /// Posts exactly these fields, as a form of another site would.
    #[boxed::future]
    pub async fn post_without_token(&self, action: &str, fields: &[(&str, &str)]) -> Response {
        self.send(url_encoded(action, fields)).await
    }

    /// Loads `page` and submits its form for `action`, with the values that the page filled in.
    /// `fields` replace those of the same name; uncheck a checkbox with `"false"`. Among several
    /// forms for one action, hidden fields in `fields` choose.
    #[boxed::future]
    pub async fn submit(&self, page: &str, action: &str, fields: &[(&str, &str)]) -> Response {
        let fields = form_fields(&self.page(page).await, action, fields);
        let request = url_encoded(action, &fields);
        self.send(request.header("Referer", &format!("http://forge.example{page}")))
            .await
    }

    /// Like [`submit`](Self::submit), with files given as field, file name and content.
    #[boxed::future]
    pub async fn upload(
        &self,
        page: &str,
        action: &str,
        fields: &[(&str, &str)],
        files: &[(&str, &str, &[u8])],
    ) -> Response {
        let mut body = Vec::new();
        let start = format!("--{BOUNDARY}\r\nContent-Disposition: form-data; name=");
        for (name, value) in form_fields(&self.page(page).await, action, fields) {
            body.extend(format!("{start}\"{name}\"\r\n\r\n{value}\r\n").bytes());
        }
        for (name, file_name, content) in files {
            body.extend(format!("{start}\"{name}\"; filename=\"{file_name}\"\r\n\r\n").bytes());
            body.extend([*content, b"\r\n"].concat());
        }
        body.extend(format!("--{BOUNDARY}--\r\n").bytes());
        let content_type = format!("multipart/form-data; boundary={BOUNDARY}");
        self.send(Request::new("POST", action).body(&content_type, body))
            .await
    }
}

fn url_encoded(action: &str, fields: &[(impl AsRef<str>, impl AsRef<str>)]) -> Request {
    let body = form_urlencoded::Serializer::new(String::new())
        .extend_pairs(fields)
        .finish();
    Request::new("POST", action).body("application/x-www-form-urlencoded", body)
}

/// Returns the fields that a page's form sends, after `changes`.
fn form_fields(page: &str, action: &str, changes: &[(&str, &str)]) -> Vec<(String, String)> {
    let contradicts = |tag: &str| {
        let changed = changes
            .iter()
            .find(|(name, _)| attribute(tag, "name").as_deref() == Some(*name));
        attribute(tag, "type").as_deref() == Some("hidden")
            && changed.is_some_and(|(_, value)| attribute(tag, "value").as_deref() != Some(*value))
    };
    let forms = page
        .split("<form")
        .skip(1)
        .filter_map(|rest| rest.split("</form>").next());
    let forms: Vec<&str> = forms
        .filter(|form| attribute(form, "action").as_deref() == Some(action))
        .filter(|form| attribute(form, "method").as_deref() == Some("post"))
        .collect();
    let form = forms
        .iter()
        .find(|form| !form.split('<').any(contradicts))
        .or(forms.first());
    let mut fields =
        default_values(form.unwrap_or_else(|| panic!("no form for {action} in {page}")));
    fields.retain(|(name, _)| !changes.iter().any(|(changed, _)| changed == name));
    fields.extend(
        changes
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned())),
    );
    fields
}

fn default_values(form: &str) -> Vec<(String, String)> {
    let mut fields: Vec<(String, String)> = Vec::new();
    let (mut select, mut has_option) = (None, false);
    for tag in form.split('<') {
        let (head, text) = tag.split_once('>').unwrap_or((tag, ""));
        let has = |flag: &str| {
            head.split('"')
                .step_by(2)
                .flat_map(str::split_whitespace)
                .any(|word| word == flag)
        };
        let name = attribute(tag, "name").filter(|_| !has("disabled"));
        let value = attribute(tag, "value").unwrap_or_default();
        match (
            head.split(' ').next().unwrap(),
            attribute(tag, "type").as_deref(),
        ) {
            ("input", Some("file")) => {}
            ("input", Some("checkbox" | "radio")) if !has("checked") => {}
            ("input", _) => fields.extend(name.zip(Some(value))),
            ("textarea", _) => {
                fields.extend(name.zip(Some(unescape(text.strip_prefix('\n').unwrap_or(text)))))
            }
            ("select" | "/select", _) => (select, has_option) = (name, false),
            ("option", _) if select.is_some() && (!has_option || has("selected")) => {
                fields.truncate(fields.len() - usize::from(has_option));
                fields.extend(select.clone().zip(Some(value)));
                has_option = true;
            }
            _ => {}
        }
    }
    fields
}

/// Returns an attribute of the tag with which `html` begins.
fn attribute(html: &str, name: &str) -> Option<String> {
    let (_, rest) = html.split('>').next()?.split_once(&format!(" {name}=\""))?;
    rest.split('"').next().map(unescape)
}

fn unescape(text: &str) -> String {
    let text = text.replace("&lt;", "<").replace("&gt;", ">");
    text.replace("&quot;", "\"").replace("&amp;", "&")
}
