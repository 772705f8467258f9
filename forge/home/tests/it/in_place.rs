//! Repeated submissions, fragments and compression, through a module that counts its effects.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Router};
use frontend_core::{AppState, Module};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Form, MultipartForm};
use frontend_ui::fragment;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::Visitor;
use maud::html;
use platform_testkit::{Browser, Request, TestForge};
use tokio::sync::{Mutex, Notify};

const PAGE: &str = "/-/count";
const UPLOAD: &str = "/-/upload";
const SAME: &[(&str, &str)] = &[("_submission", "1")];

#[derive(Clone, Debug, Default)]
struct Counter {
    count: Arc<AtomicU32>,
    fails_once: Arc<AtomicBool>,
    counted: Arc<Notify>,
    /// The handler waits for it between its effect and its response.
    gate: Arc<Mutex<()>>,
}

impl Counter {
    fn add(&self) -> Redirect {
        let count = self.count.fetch_add(1, Ordering::SeqCst) + 1;
        self.counted.notify_one();
        redirect(format!("{PAGE}#{count}")).success("Counted.")
    }
}

async fn show(visitor: Visitor) -> Response {
    let content = html! { (Form::post(&visitor, PAGE)) (Form::post(&visitor, UPLOAD)) };
    let title = "Count";
    match visitor.wants_fragment() {
        true => fragment(&visitor, content),
        false => Page { title, content }.render(&visitor),
    }
}

async fn add(Extension(counter): Extension<Counter>, _: CsrfForm) -> Response {
    if counter.fails_once.swap(false, Ordering::SeqCst) {
        return PageError::not_found().into_response();
    }
    let next = counter.add();
    drop(counter.gate.lock().await);
    next.into_response()
}

async fn upload(
    Extension(counter): Extension<Counter>,
    mut form: MultipartForm,
) -> Result<Redirect, PageError> {
    while form.next_file(100).await?.is_some() {}
    Ok(counter.add())
}

impl Module for Counter {
    fn page_routes(&self) -> Router<Arc<AppState>> {
        Router::new()
            .route(PAGE, get(show).post(add))
            .route(UPLOAD, post(upload))
            .layer(Extension(self.clone()))
    }
}

async fn start() -> (TestForge, Browser, Counter) {
    let counter = Counter::default();
    let module = counter.clone();
    let builder = TestForge::builder().modules(move |_| vec![Box::new(module.clone())]);
    let forge = builder.start().await;
    forge.user("alice").await;
    let alice = Browser::sign_in(&forge, "alice").await;
    (forge, alice, counter)
}

/// Returns the count that a response reports.
fn count(response: &platform_testkit::Response) -> u32 {
    let location = response.header("location").unwrap();
    location.split_once('#').unwrap().1.parse().unwrap()
}

#[tokio::test]
async fn a_form_takes_effect_once_unless_it_failed_changed_or_was_loaded_again() {
    let (forge, alice, counter) = start().await;
    assert!(alice.page(PAGE).await.contains("name=\"_submission\""));
    counter.fails_once.store(true, Ordering::SeqCst);
    assert_eq!(alice.post(PAGE, SAME).await.status, 404);
    assert_eq!(count(&alice.post(PAGE, SAME).await), 1);
    assert_eq!(count(&alice.post(PAGE, SAME).await), 1);
    assert_eq!(count(&alice.post(PAGE, &[SAME[0], ("a", "b")]).await), 2);
    for expected in [3, 5] {
        assert_eq!(count(&alice.submit(PAGE, PAGE, &[]).await), expected);
        assert_eq!(count(&alice.post(PAGE, &[]).await), expected + 1);
    }
    for (text, expected) in [("draft", 7), ("draft", 7), ("corrected", 8)] {
        let files = [("file", "a", text.as_bytes())];
        assert_eq!(
            count(&alice.upload(PAGE, UPLOAD, SAME, &files).await),
            expected
        );
    }
    let other_session = Browser::sign_in(&forge, "alice").await;
    assert_eq!(count(&other_session.post(PAGE, SAME).await), 9);
}

#[tokio::test]
async fn a_second_click_gets_the_result_of_the_aborted_first_from_another_frontend() {
    let (forge, alice, counter) = start().await;
    let gate = counter.gate.lock().await;
    tokio::select! {
        _ = alice.post(PAGE, SAME) => panic!("the handler did not wait"),
        () = counter.counted.notified() => {}
    }
    let second = forge.add_frontend("second").await;
    let elsewhere = alice.at(second.http);
    let release = async {
        elsewhere.page(PAGE).await;
        elsewhere.page(PAGE).await;
        drop(gate);
    };
    let (response, ()) = tokio::join!(elsewhere.post(PAGE, SAME), release);
    assert_eq!(count(&response), 1);
}

#[tokio::test]
async fn scripts_get_redirects_and_fragments_and_a_refresh_leaves_the_flash() {
    let (_forge, alice, _) = start().await;
    let by_script = |method, mode| Request::new(method, PAGE).header("x-devflow-in-place", mode);
    let fields = format!("token={}", alice.token().await);
    let form = by_script("POST", "1").body("application/x-www-form-urlencoded", fields);
    let posted = alice.send(form).await;
    assert_eq!((posted.status, count(&posted)), (200, 1));
    for (request, kind, has_flash) in [
        (by_script("GET", "background"), "page", false),
        (
            by_script("GET", "1").header("x-devflow-fragment", "1"),
            "fragment",
            false,
        ),
        (by_script("GET", "1"), "page", true),
    ] {
        let response = alice.send(request).await;
        assert_eq!(response.header("x-devflow-content"), Some(kind));
        assert_eq!(response.text().contains("Counted."), has_flash);
    }
}

#[tokio::test]
async fn pages_and_assets_are_compressed_unless_that_could_reveal_a_secret() {
    let (_forge, alice, _) = start().await;
    let accepting = |path| Request::get(path).header("Accept-Encoding", "br, gzip");
    for (request, expected) in [
        (accepting(PAGE), Some("gzip")),
        (accepting("/-/assets/0/style.css"), Some("gzip")),
        (accepting("/user/settings/account"), None),
        (accepting(PAGE).header("Sec-Fetch-Site", "cross-site"), None),
        (accepting(PAGE).header("Sec-Fetch-Dest", "image"), None),
        (
            Request::get(PAGE).header("Accept-Encoding", "gzip;q=0"),
            None,
        ),
    ] {
        let response = alice.send(request).await;
        assert_eq!(
            (response.status, response.header("content-encoding")),
            (200, expected)
        );
    }
    let (token, plain) = (alice.token().await, alice.page(PAGE).await);
    let compressed = alice.send(accepting(PAGE)).await.body;
    let stored = String::from_utf8_lossy(&compressed).matches(&token).count();
    assert_eq!(stored, plain.matches(&token).count());
    assert!(compressed.len() < plain.len() / 2);
}
