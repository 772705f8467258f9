//! A feature module that uses routes, navigation, metrics, tables and the permission extractor.

use std::sync::Arc;

use axum::extract::State;
use axum::{Json, Router};
use frontend_code::CodeModule;
use frontend_core::api::ApiError;
use frontend_core::permission::{Administer, Read, Repo};
use frontend_core::routes;
use frontend_core::routing::{ApiRouter, get};
use frontend_core::{AppState, Module, NavigationArea, NavigationEntry};
use frontend_home::HomeModule;
use platform_db::{Schema, sql};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::registry::Registry;
use serde_json::json;

use crate::forge::{Builder, TestForge};
use crate::http::Request;

#[derive(Debug)]
struct Notes;

/// Counts the notes.
#[utoipa::path(get, path = "/repos/{owner}/{repo}/notes/{*path}", responses((status = 200)))]
async fn count_notes(
    State(state): State<Arc<AppState>>,
    _: Repo<Administer>,
) -> Result<Json<i64>, ApiError> {
    let count = state.forge.db.fetch_one(sql!("SELECT COUNT(*) FROM notes"));
    Ok(Json(count.await?))
}

impl Module for Notes {
    fn schema(&self) -> Option<Schema> {
        Some(Schema {
            module: "notes",
            migrations: &[(
                "notes",
                "CREATE TABLE notes (id BIGINT NOT NULL PRIMARY KEY)",
            )],
        })
    }

    fn api_routes(&self) -> ApiRouter {
        ApiRouter::new().routes(routes!(count_notes))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        let page = async |repo: Repo<Read>| repo.full_name();
        Router::new().route("/{owner}/{repo}/notes", get(page))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        vec![NavigationEntry::new(
            NavigationArea::Owner,
            "Notes",
            "/-/notes",
        )]
    }

    fn register_metrics(&self, registry: &mut Registry) {
        registry.register("notes", "Notes written", Counter::<u64>::default());
    }
}

/// Starts a forge in which alice has the repositories `open` and `closed`.
async fn start(builder: Builder) -> TestForge {
    let forge = builder
        .modules(|_| vec![Box::new(CodeModule), Box::new(HomeModule), Box::new(Notes)])
        .start()
        .await;
    forge.user("alice").await;
    forge.user("bob").await;
    for (name, private) in [("open", false), ("closed", true)] {
        let request = Request::new("POST", "/api/v1/user/repos").by("alice");
        let request = request.json(&json!({ "name": name, "private": private }));
        assert_eq!(forge.send(request).await.status, 201);
    }
    forge
}

fn notes(repository: &str) -> Request {
    Request::get(&format!("/api/v1/repos/alice/{repository}/notes/a/b"))
}

#[tokio::test]
async fn the_extractor_enforces_the_permission_that_it_names() {
    let forge = start(TestForge::builder()).await;
    assert_eq!(forge.send(notes("closed").by("alice")).await.text(), "0");
    assert_eq!(forge.send(notes("open")).await.status, 401);
    assert_eq!(forge.send(notes("open").by("bob")).await.status, 403);
    let hidden = forge.send(notes("closed").by("bob")).await;
    let missing = forge.send(notes("missing").by("bob")).await;
    assert_eq!((hidden.status, hidden.body), (404, missing.body));

    assert_eq!(forge.get("/alice/open/notes").await.text(), "alice/open");
    let hidden = forge.get("/alice/closed/notes").await;
    assert_eq!(hidden.status, 404);
    assert!(hidden.text().contains("<h1>Not found</h1>"));
}

#[tokio::test]
async fn a_module_appears_in_navigation_metrics_and_the_api_description() {
    let forge = start(TestForge::builder()).await;
    let page = forge.get("/alice").await.text();
    assert!(
        page.contains(r#"<a href="/alice/-/notes">Notes</a>"#),
        "{page}"
    );
    assert!(forge.metrics().await.contains("notes_total 0"));
    let description = forge.get("/api/openapi.json").await.json();
    let operation = &description["paths"]["/repos/{owner}/{repo}/notes/{path}"]["get"];
    assert_eq!(operation["summary"], "Counts the notes.");
}
