//! Reading and editing code in a browser without scripts.

mod concurrent_edits;
mod conventions;
mod diffs;
mod editing;
mod files;
mod lfs_edits;
mod navigation;
mod refusals;
mod rest;

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;

use platform_testkit::{Browser, TestForge};

use crate::clone_and_push::create;
use crate::git::git;
use crate::site;

const PAGE: &str = "/alice/project";
const API: &str = "/api/v1/repos/alice/project";
const GIF: &[u8] = b"GIF89a\x01\0\x01\0\0\0\0;";

/// The public repository `alice/project`, its working copy and a signed-out browser.
struct Project {
    forge: TestForge,
    work: PathBuf,
    browser: Browser,
}

impl Project {
    async fn new() -> Self {
        let forge = site::start().await;
        create(&forge, &forge.user("alice").await, "project", false).await;
        let work = forge.path("work");
        std::fs::create_dir(&work).unwrap();
        git(&work, &["init", "-q", "-b", "main"]).await;
        let url = forge.url("alice", "alice/project.git");
        git(&work, &["remote", "add", "origin", &url]).await;
        let browser = Browser::new(&forge);
        Self {
            forge,
            work,
            browser,
        }
    }

    fn write(&self, path: impl AsRef<[u8]>, content: impl AsRef<[u8]>) {
        let path = self.work.join(OsStr::from_bytes(path.as_ref()));
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, content).unwrap();
    }

    fn link(&self, path: &str, target: &str) {
        std::os::unix::fs::symlink(target, self.work.join(path)).unwrap();
    }

    /// Runs git with arguments that are separated by spaces.
    async fn git(&self, arguments: &str) -> String {
        git(&self.work, &arguments.split(' ').collect::<Vec<_>>()).await
    }

    /// Commits everything, pushes the current branch and returns the commit's id.
    async fn publish(&self, message: &str) -> String {
        self.git("add -A").await;
        git(
            &self.work,
            &["commit", "-q", "--allow-empty", "-m", message],
        )
        .await;
        self.git("push -q origin HEAD").await;
        self.git("rev-parse HEAD").await
    }

    /// Asserts that a page of the repository contains each of the parts, and returns it.
    async fn shows(&self, path: &str, parts: &[&str]) -> String {
        let page = self.browser.page(&format!("{PAGE}{path}")).await;
        assert_contains(&page, parts);
        page
    }

    async fn status(&self, path: &str) -> u16 {
        self.browser.get(&format!("{PAGE}{path}")).await.status
    }
}

#[track_caller]
fn assert_contains(html: &str, parts: &[&str]) {
    for part in parts {
        assert!(html.contains(part), "no {part} in {html}");
    }
}

/// Encodes text as UTF-16 with a byte order mark.
fn utf16(text: &str) -> Vec<u8> {
    let marked = format!("\u{feff}{text}");
    marked.encode_utf16().flat_map(u16::to_le_bytes).collect()
}
