//! A page's forms as a browser without scripts reads and submits them.

use platform_testkit::{Browser, Request, Response};
use url::form_urlencoded::Serializer;

pub(super) type Fields = Vec<(String, String)>;

#[derive(Clone, Default)]
pub(super) struct Form {
    pub(super) action: String,
    pub(super) fields: Fields,
    pub(super) controls: Vec<Control>,
    pub(super) is_multipart: bool,
}

/// A visible control that can show a stored value.
#[derive(Clone)]
pub(super) struct Control {
    pub(super) name: String,
    pub(super) is_checkbox: bool,
    /// Values that a user could choose instead, or the value of a checkbox.
    pub(super) others: Vec<String>,
}

pub(super) fn attribute(tag: &str, name: &str) -> Option<String> {
    let (_, rest) = tag.split('>').next()?.split_once(&format!(" {name}=\""))?;
    rest.split('"').next().map(unescape)
}

fn has(tag: &str, flag: &str) -> bool {
    let outside = tag.split('>').next().unwrap().split('"').step_by(2);
    outside
        .flat_map(str::split_whitespace)
        .any(|word| word == flag)
}

fn unescape(text: &str) -> String {
    let text = text.replace("&lt;", "<").replace("&gt;", ">");
    text.replace("&quot;", "\"").replace("&amp;", "&")
}

/// Sends a request, and again to the new address of something that was renamed.
pub(super) async fn send(
    browser: &Browser,
    address: &str,
    request: impl Fn(&str) -> Request,
) -> Response {
    let response = browser.send(request(address)).await;
    let target = response
        .header("location")
        .and_then(|it| url::Url::parse(it).ok());
    match (response.status, target) {
        (301 | 307, Some(target)) => browser.send(request(target.path())).await,
        _ => response,
    }
}

impl Form {
    pub(super) fn all(html: &str) -> Vec<Self> {
        let forms = html
            .split("<form")
            .skip(1)
            .filter_map(|it| it.split("</form>").next());
        forms
            .filter(|it| attribute(it, "method").as_deref() == Some("post"))
            .map(Self::parse)
            .collect()
    }

    /// Returns the edit forms of a page.
    pub(super) fn editing(html: &str) -> Vec<Self> {
        Self::all(html)
            .into_iter()
            .filter(Self::is_protected)
            .collect()
    }

    fn parse(html: &str) -> Self {
        let mut form = Self {
            action: attribute(html, "action").unwrap(),
            is_multipart: attribute(html, "enctype").is_some(),
            ..Self::default()
        };
        let tags = Vec::from_iter(html.split('<'));
        for (at, tag) in tags.iter().enumerate() {
            if let Some(name) = attribute(tag, "name").filter(|_| !has(tag, "disabled")) {
                form.add(name, tag, &tags[at + 1..]);
            }
        }
        form
    }

    fn add(&mut self, name: String, tag: &str, following: &[&str]) {
        let value = |tag: &str| attribute(tag, "value").unwrap_or_default();
        let typed = |text: String| {
            (
                Some(text.clone()),
                vec![format!("{text}1"), format!("{text}2")],
            )
        };
        let kind = attribute(tag, "type").unwrap_or_default();
        let (sent, others) = match (tag.split(' ').next().unwrap(), kind.as_str()) {
            _ if has(tag, "data-secret") => return self.fields.push((name, "secret".to_owned())),
            ("input", "hidden" | "password") => return self.fields.push((name, value(tag))),
            ("input", "checkbox") => (has(tag, "checked").then(|| value(tag)), vec![value(tag)]),
            ("input", "radio") if has(tag, "checked") => (Some(value(tag)), Vec::new()),
            ("input", "radio") => (None, vec![value(tag)]),
            ("input", "date") => (
                Some(value(tag)),
                vec!["2040-01-01".to_owned(), "2040-01-02".to_owned()],
            ),
            ("input", kind) if kind != "file" => typed(value(tag)),
            ("textarea", _) => {
                let (_, text) = tag.split_once('>').unwrap();
                let text = unescape(text.strip_prefix('\n').unwrap_or(text));
                typed(text.replace("\r\n", "\n").replace('\n', "\r\n"))
            }
            ("select", _) => {
                let inside = following
                    .iter()
                    .copied()
                    .take_while(|it| !it.starts_with("/select"));
                let mut options = Vec::from_iter(inside.filter(|it| it.starts_with("option")));
                options.sort_by_key(|it| !has(it, "selected"));
                let mut values = options.into_iter().map(value);
                (values.next(), values.collect())
            }
            _ => return,
        };
        self.fields.extend(sent.map(|value| (name.clone(), value)));
        match self.controls.iter_mut().find(|it| it.name == name) {
            Some(control) if kind == "radio" => control.others.extend(others),
            Some(_) => {}
            None => self.controls.push(Control {
                name,
                is_checkbox: kind == "checkbox",
                others,
            }),
        }
    }

    pub(super) fn is_protected(&self) -> bool {
        self.get("_rendered").is_some()
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.fields
            .iter()
            .find(|it| it.0 == name)
            .map(|it| it.1.as_str())
    }

    /// Returns the values that the user sees.
    pub(super) fn shown(&self) -> Fields {
        let is_shown = |name: &str| self.controls.iter().any(|it| it.name == name);
        self.fields
            .iter()
            .filter(|it| is_shown(&it.0))
            .cloned()
            .collect()
    }

    /// Returns the form with a value entered, or with the checkbox of that value toggled.
    pub(super) fn with(&self, name: &str, value: &str) -> Self {
        let is_checkbox = self
            .controls
            .iter()
            .any(|it| it.name == name && it.is_checkbox);
        let mut form = self.clone();
        match self
            .fields
            .iter()
            .position(|it| it.0 == name && (!is_checkbox || it.1 == value))
        {
            Some(at) if is_checkbox => drop(form.fields.remove(at)),
            Some(at) => value.clone_into(&mut form.fields[at].1),
            None => form.fields.push((name.to_owned(), value.to_owned())),
        }
        form
    }

    pub(super) fn without(&self, name: &str) -> Self {
        let mut form = self.clone();
        form.fields.retain(|it| it.0 != name);
        form
    }

    pub(super) async fn submit(&self, browser: &Browser) -> Response {
        let (content_type, body) = if self.is_multipart {
            let parts = self.fields.iter().flat_map(|(name, value)| {
                [
                    "--part\r\nContent-Disposition: form-data; name=\"",
                    name.as_str(),
                    "\"\r\n\r\n",
                    value.as_str(),
                    "\r\n",
                ]
            });
            (
                "multipart/form-data; boundary=part",
                String::from_iter(parts) + "--part--\r\n",
            )
        } else {
            (
                "application/x-www-form-urlencoded",
                Serializer::new(String::new())
                    .extend_pairs(&self.fields)
                    .finish(),
            )
        };
        send(browser, &self.action, |action| {
            Request::new("POST", action).body(content_type, body.clone())
        })
        .await
    }
}
