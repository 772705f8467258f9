//! The page of an image and its forms.

use platform_testkit::{PASSWORD, Request, Response};
use serde_json::json;

use crate::registry_oci::harness::{Expect, Harness};
use crate::registry_oci::image::{Image, sha256};

const APP: &str = "alice/team/app";
const PAGE: &str = "/alice/-/packages/container/team%2Fapp";
const OWNER_PAGE: &str = "/alice/-/packages";

struct Browser<'a> {
    harness: &'a Harness,
    cookie: String,
}

impl<'a> Browser<'a> {
    async fn sign_in(harness: &'a Harness, name: &str) -> Self {
        let cookie = |response: &Response| {
            response
                .header("set-cookie")
                .unwrap()
                .split(';')
                .next()
                .unwrap()
                .to_owned()
        };
        let page = harness.anonymous.get("/login").await;
        let mut browser = Self {
            harness,
            cookie: cookie(&page),
        };
        let form = format!(
            "token={}&name={name}&password={PASSWORD}",
            field(&page.text(), "token")
        );
        browser.cookie = cookie(&browser.post("/login", &form).await.ok(303));
        browser
    }

    async fn get(&self, path: &str) -> Response {
        self.harness
            .forge
            .send(Request::get(path).header("Cookie", &self.cookie))
            .await
    }

    async fn post(&self, path: &str, form: &str) -> Response {
        let request = Request::new("POST", path).header("Cookie", &self.cookie);
        self.harness
            .forge
            .send(request.body("application/x-www-form-urlencoded", form))
            .await
    }

    /// Returns the hidden fields of the first form on a page that has the given action.
    async fn form(&self, path: &str, action: &str) -> String {
        let page = self.get(path).await.ok(200).text();
        let form = page
            .split("<form")
            .find(|form| form.contains(&format!("value=\"{action}\"")))
            .unwrap();
        ["token", "action", "type", "name", "id"]
            .map(|name| format!("{name}={}", field(form, name)))
            .join("&")
    }

    async fn submit(&self, path: &str, action: &str, fields: &str) {
        let form = self.form(path, action).await;
        self.post(OWNER_PAGE, &format!("{form}&{fields}"))
            .await
            .ok(303);
    }
}

fn field<'a>(html: &'a str, name: &str) -> &'a str {
    let (_, rest) = html
        .split_once(&format!("name=\"{name}\" value=\""))
        .unwrap();
    rest.split('"').next().unwrap()
}

#[tokio::test]
async fn the_page_shows_tags_platforms_layers_and_signatures() {
    let h = Harness::start().await;
    let single = Image::new("single");
    let index = Image::index(&[&Image::new("amd"), &Image::new("arm")])
        .with("annotations", json!({"note": "<script>"}));
    let signature = index.referrer("application/vnd.cncf.notary.signature", "jws");
    h.alice.push(APP, "latest", &index).await;
    h.alice.push(APP, "single", &single).await;
    h.alice.push(APP, &signature.digest(), &signature).await;
    h.alice
        .push(APP, &single.cosign_tag(), &Image::new("cosign"))
        .await;
    h.anonymous.get(PAGE).await.ok(404);
    h.alice.set_visibility(APP, "public").await;

    let page = h.anonymous.get(PAGE).await.ok(200).text();
    let pull = "docker pull forge.example/alice/team/app:latest";
    for text in [
        pull,
        "linux/amd64, linux/arm64",
        &sha256("arm"),
        &signature.digest(),
        "&lt;script&gt;",
    ] {
        assert!(page.contains(text), "{text}");
    }
    assert_eq!(page.matches(">signed<").count(), 2);
    assert!(
        !page.contains("<script>")
            && !page.contains("Delete")
            && !page.contains(&single.cosign_tag())
    );
    let page = h
        .anonymous
        .get(&format!("{PAGE}/single"))
        .await
        .ok(200)
        .text();
    assert!(page.contains(&sha256("single")) && page.contains("cosign tag"));
    h.anonymous.get(&format!("{PAGE}/missing")).await.ok(404);
}

#[tokio::test]
async fn the_owner_manages_an_image_with_forms() {
    let h = Harness::start().await;
    let image = Image::new("layer");
    h.alice.push(APP, "v1", &image).await;
    let alice = Browser::sign_in(&h, "alice").await;
    alice
        .submit(PAGE, "configure", "visibility=public&immutable_tags=")
        .await;
    alice.submit(PAGE, "delete-version", "version=v1").await;
    h.anonymous.manifest("GET", APP, "v1").await.ok(404);
    alice.submit(PAGE, "restore-version", "version=v1").await;
    alice.submit(PAGE, "delete-package", "").await;
    alice.get(PAGE).await.ok(404);
    alice.submit(OWNER_PAGE, "restore-package", "").await;

    let form = alice.form(PAGE, "delete-package").await;
    alice
        .post(OWNER_PAGE, &form.replace("token=", "token=x"))
        .await
        .ok(403);
    let bob = Browser::sign_in(&h, "bob").await;
    let page = bob.get(PAGE).await.ok(200).text();
    let form = form.replace(
        field(&alice.get(PAGE).await.text(), "token"),
        field(&page, "token"),
    );
    bob.post(OWNER_PAGE, &form).await.ok(403);
    h.anonymous.assert_pulls(APP, "v1", &image).await;
}

#[tokio::test]
async fn pages_move_to_a_sub_path_and_the_protocol_stays_at_the_root() {
    let h = Harness::start_at(Some("https://example.org/git")).await;
    let ping = h.anonymous.get("/v2/").await.ok(401);
    let challenge = ping.header("www-authenticate").unwrap();
    assert!(challenge.contains("realm=\"https://example.org/v2/token\""));
    assert!(h.alice.start_upload(APP).await.starts_with("/v2/"));
    h.alice.push(APP, "v1", &Image::new("one")).await.ok(201);
    let alice = Browser::sign_in(&h, "alice").await;
    for path in [OWNER_PAGE, PAGE] {
        let page = alice.get(&format!("/git{path}")).await.ok(200).text();
        assert!(page.contains(&format!("href=\"/git{PAGE}")), "{page}");
        assert_eq!(
            page.matches("=\"/").count(),
            page.matches("=\"/git/").count()
        );
        assert!(!page.contains("example.org/git/alice/team"), "{page}");
    }
}
