//! The extractors, forms and assets of `frontend-ui`, through a module that uses them.

use std::sync::Arc;

use axum::Router;
use axum::response::Response;
use axum::routing::{get, post};
use frontend_code::CodeModule;
use frontend_core::{AppState, Asset, Module};
use frontend_home::HomeModule;
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Field, Form, MultipartForm, check_confirmation};
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::html;
use platform_testkit::{Browser, Request, TestForge};
use serde::Deserialize;

const PAGE: &str = "/-/sample";

#[derive(Debug)]
struct Sample;

#[derive(Deserialize)]
struct Fields {
    #[serde(default)]
    confirm: String,
    #[serde(default)]
    next: String,
}

async fn show(visitor: Visitor) -> Response {
    let upload = Form::post(&visitor, "/-/upload").field(Field::text("next", "Next").value("a&b"));
    let content = html! {
        (Confirm::new(&visitor, PAGE, "Delete").type_name("sample"))
        (upload.field(Field::file("file", "File")))
    };
    let title = "Sample";
    Page { title, content }.render(&visitor)
}

async fn delete(CsrfForm(form): CsrfForm<Fields>) -> Result<Redirect, PageError> {
    check_confirmation("sample", &form.confirm)?;
    Ok(redirect(form.next).success("<Deleted>; größer"))
}

async fn upload(mut form: MultipartForm) -> Result<String, PageError> {
    let mut files = Vec::new();
    while let Some(file) = form.next_file(6 << 20).await? {
        match file.file_name.as_str() {
            "skipped" => {}
            name => files.push((name.to_owned(), file.bytes().await?.len())),
        }
    }
    Ok(format!("{} {files:?}", form.fields::<Fields>()?.next))
}

impl Module for Sample {
    fn page_routes(&self) -> Router<Arc<AppState>> {
        Router::new()
            .route(PAGE, get(show).post(delete))
            .route("/-/upload", post(upload))
            .route(
                "/-/restricted",
                get(async |AdminUser(user): AdminUser| user.name),
            )
    }

    fn assets(&self) -> Vec<Asset> {
        vec![
            Asset::style(".sample {}"),
            Asset::script("sample.js", "// sample"),
        ]
    }
}

async fn start() -> TestForge {
    TestForge::builder()
        .modules(|_| vec![Box::new(CodeModule), Box::new(HomeModule), Box::new(Sample)])
        .start()
        .await
}

#[tokio::test]
async fn forms_need_their_token_and_redirects_stay_on_the_site() {
    let forge = start().await;
    forge.user("alice").await;
    let other_token = Browser::new(&forge).token().await;
    for browser in [
        Browser::new(&forge),
        Browser::sign_in(&forge, "alice").await,
    ] {
        for token in ["", &other_token] {
            let forged = browser
                .post_without_token(PAGE, &[("token", token), ("confirm", "sample")])
                .await;
            assert_eq!(forged.status, 403);
        }
        for typed in ["other", "sample\0"] {
            assert_eq!(
                browser
                    .submit(PAGE, PAGE, &[("confirm", typed)])
                    .await
                    .status,
                422
            );
        }
        let fields = [("confirm", " Sample "), ("next", "//other.example")];
        let done = browser.submit(PAGE, PAGE, &fields).await;
        assert_eq!(done.header("location"), Some("/"));
        assert!(
            browser
                .follow(&done)
                .await
                .contains("&lt;Deleted&gt;; größer")
        );
        assert!(!browser.page("/").await.contains("Deleted"));
        let themed = browser
            .submit("/-/theme", "/-/theme", &[("theme", "dark")])
            .await;
        assert!(
            browser
                .follow(&themed)
                .await
                .contains("data-theme=\"dark\"")
        );
    }
}

#[tokio::test]
async fn uploads_are_streamed_within_their_limits() {
    let forge = start().await;
    let browser = Browser::new(&forge);
    let large = vec![b'-'; 5 << 20];
    let files: [(&str, &str, &[u8]); 4] = [
        ("file", "", b""),
        ("file", "skipped", &large),
        ("file", "a.bin", &large),
        ("file", "b", b"1"),
    ];
    let stored = browser.upload(PAGE, "/-/upload", &[], &files).await;
    assert_eq!(stored.text(), r#"a&b [("a.bin", 5242880), ("b", 1)]"#);
    let over = vec![0; (6 << 20) + 1];
    let refused = browser
        .upload(PAGE, "/-/upload", &[], &[("file", "big", &over)])
        .await;
    assert!(refused.status == 413 && refused.text().contains("over the limit of 6.0 MiB"));
    assert_eq!(
        browser
            .upload(PAGE, "/-/upload", &[("token", "x")], &[])
            .await
            .status,
        403
    );
    let broken = Request::new("POST", "/-/upload").body("multipart/form-data; boundary=b", "junk");
    assert_eq!(browser.send(broken).await.status, 400);
}

#[tokio::test]
async fn pages_know_the_visitor_and_load_cacheable_assets() {
    let forge = start().await;
    forge.user("alice").await;
    forge.account("boss", true).await;
    let signed_out = forge.get("/-/restricted?a=1").await;
    assert_eq!(
        signed_out.header("location"),
        Some("/login?redirect_to=%2F-%2Frestricted%3Fa%3D1")
    );
    assert_eq!(
        Browser::sign_in(&forge, "boss")
            .await
            .page("/-/restricted")
            .await,
        "boss"
    );
    let alice = Browser::sign_in(&forge, "alice").await;
    assert_eq!(alice.get("/-/restricted").await.status, 403);
    let unknown = alice.get("/no/such/page/here").await;
    assert!(unknown.status == 404 && unknown.text().contains("Sign out"));

    let page = forge.get("/").await;
    assert_eq!(page.header("set-cookie"), None);
    assert!(
        page.header("content-security-policy")
            .unwrap()
            .contains("script-src 'self';")
    );
    for (name, content) in [
        ("style.css", ".sample {}"),
        ("site.js", "// sample"),
        ("logo.svg", "<svg"),
    ] {
        let html = page.text();
        let asset = forge
            .get(html.split('"').find(|value| value.ends_with(name)).unwrap())
            .await;
        assert!(
            asset.text().contains(content)
                && asset.header("cache-control").unwrap().contains("immutable")
        );
    }
    let outdated = forge.get("/-/assets/0/style.css").await;
    assert_eq!(outdated.header("cache-control"), Some("no-store"));
}
