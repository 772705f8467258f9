//! Tests of documents on pages with the real libraries, and of the child process with stand-ins.

mod asciidoc;
mod child;
mod diagrams;
mod files;
mod pdf;

use async_trait::async_trait;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use frontend_code::CodeModule;
use frontend_documents::{Documents, Failure, Renderer, Task};
use frontend_ui::CrossLinks;
use platform_testkit::{Browser, Request, TestForge};
use serde_json::json;

const FILES: &str = "/alice/project/src/branch/main";

/// Calls the libraries without a child process.
#[derive(Debug)]
struct InProcess;

#[async_trait]
impl Renderer for InProcess {
    async fn render(&self, task: Task, input: Vec<u8>) -> Result<String, Failure> {
        frontend_renderers::render(task, input).map_err(Failure::Refused)
    }
}

/// The private repository `alice/project`, and its owner's browser.
struct Project {
    forge: TestForge,
    browser: Browser,
}

impl Project {
    async fn new(files: &[(&str, &[u8])]) -> Self {
        let builder = TestForge::builder().modules(|state| {
            let documents = Documents::new(state, InProcess);
            vec![Box::new(
                CodeModule.with_services(&CrossLinks::default(), documents),
            )]
        });
        let forge = builder.start().await;
        forge.user("alice").await;
        let browser = Browser::sign_in(&forge, "alice").await;
        let project = Self { forge, browser };
        let repository = json!({"name": "project", "private": true, "default_branch": "main"});
        project.create("/api/v1/user/repos", &repository).await;
        project.add(files).await;
        project
    }

    async fn create(&self, path: &str, body: &serde_json::Value) {
        let request = Request::new("POST", path).by("alice").json(body);
        let response = self.forge.send(request).await;
        assert_eq!(response.status, 201, "{}", response.text());
    }

    async fn add(&self, files: &[(&str, &[u8])]) {
        let create = |(path, content): &(&str, &[u8])| json!({"operation": "create", "path": path, "content": STANDARD.encode(content)});
        let files = json!({"files": files.iter().map(create).collect::<Vec<_>>()});
        self.create("/api/v1/repos/alice/project/contents", &files)
            .await;
    }

    /// Asserts that the page of a file or directory contains each of the parts, and returns it.
    async fn shows(&self, path: &str, parts: &[&str]) -> String {
        let page = self.browser.page(&format!("{FILES}{path}")).await;
        assert_contains(&page, parts);
        page
    }
}

#[track_caller]
fn assert_contains(html: &str, parts: &[&str]) {
    for part in parts {
        assert!(html.contains(part), "no {part} in {html}");
    }
}
