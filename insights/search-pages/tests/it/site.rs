//! A forge in which every kind of result has the word `pelican`, once in public and once in secret.

use std::sync::{Arc, OnceLock};

use domain::{User, Viewer};
use frontend_code::CodeModule;
use frontend_home::HomeModule;
use frontend_orgs::OrgsModule;
use frontend_ui::format::encode_query;
use platform_blobs::Expected;
use platform_db::Batch;
use platform_testkit::git::git;
use platform_testkit::{Browser, TestForge, api};
use registry_core::{NewFile, NewRelease, PackageKey, Registry, RegistryModule, VisibilitySetting};
use search_code::{CodeSearch, Config};
use search_pages::SearchPagesModule;
use serde_json::{Value, json};
use tracker_api::IssueApiModule;
use tracker_core::{NewIssue, Tracker};

const SOURCE: &str = "import os\n\n\ndef feed_pelican(fish):\n    return fish < 3\n";

/// alice owns the public `acme/zoo` and the private `alice/secret`. bob has no rights.
pub(crate) struct Site {
    pub(crate) forge: TestForge,
    pub(crate) alice: Browser,
    pub(crate) bob: Browser,
    pub(crate) code: CodeSearch,
    owner: User,
    tracker: Tracker,
    registry: Arc<Registry>,
}

impl Site {
    /// Starts with empty repositories.
    pub(crate) async fn empty(has_index: bool) -> Self {
        let services = Arc::new(OnceLock::new());
        let shared = Arc::clone(&services);
        let builder = TestForge::builder().modules(move |state| {
            let config = Config {
                enabled: has_index,
                ..Config::default()
            };
            let (tracker, code) = (Tracker::new(state), CodeSearch::new(state, config));
            let registry = Registry::new(state, registry_core::Config::default());
            shared.get_or_init(|| (tracker.clone(), code.clone(), Arc::clone(&registry)));
            vec![
                Box::new(CodeModule),
                Box::new(HomeModule),
                Box::new(OrgsModule::new(state)),
                Box::new(RegistryModule::new(&registry)),
                Box::new(IssueApiModule::new(&tracker)),
                Box::new(SearchPagesModule::new(&tracker, &code)),
                Box::new(tracker),
                Box::new(code),
            ]
        });
        let forge = builder.start().await;
        let (tracker, code, registry) = services.get().unwrap().clone();
        let owner = forge.user("alice").await;
        forge.user("bob").await;
        let site = Self {
            alice: Browser::sign_in(&forge, "alice").await,
            bob: Browser::sign_in(&forge, "bob").await,
            forge,
            code,
            owner,
            tracker,
            registry,
        };
        site.send("POST /orgs", json!({"username": "acme"})).await;
        let zoo = json!({"name": "zoo", "private": false, "description": "A pelican lives here"});
        site.send("POST /orgs/acme/repos", zoo).await;
        let secret = json!({"name": "secret", "private": true, "description": "A hidden pelican"});
        site.send("POST /user/repos", secret).await;
        site.code.update().await.unwrap();
        site
    }

    /// Starts with one result of each kind in both repositories.
    pub(crate) async fn start() -> Self {
        let site = Self::empty(true).await;
        for repository in ["acme/zoo", "alice/secret"] {
            let files = [
                ("CHANGES.md", "* Call `feed_pelican` daily\n"),
                ("birds/pelican.py", SOURCE),
            ];
            site.commit(repository, &files, &["-m", "Add the pelican"])
                .await;
            site.push(repository, "main").await;
            let issue = json!({"title": "feed_pelican is slow"});
            site.send(&format!("POST /repos/{repository}/issues"), issue)
                .await;
            site.open_pull(repository, "Tame the pelican").await;
            site.publish(repository, "pelican-food").await;
        }
        site.forge.user("pelican-keeper").await;
        let hidden = json!({"username": "secret-pelicans", "visibility": "private"});
        site.send("POST /orgs", hidden).await;
        site.code.update().await.unwrap();
        site
    }

    /// Sends a REST request as alice, which must succeed.
    pub(crate) async fn send(&self, line: &str, body: Value) {
        let response = self.forge.send(api::request("alice", line).json(&body));
        let response = response.await;
        assert!(response.status < 300, "{line}: {}", response.text());
    }

    /// Commits files in a repository's working copy, and returns the commit's id.
    pub(crate) async fn commit(
        &self,
        repository: &str,
        files: &[(&str, &str)],
        options: &[&str],
    ) -> String {
        let work = self.forge.path(repository);
        std::fs::create_dir_all(&work).unwrap();
        for (path, content) in files {
            let path = work.join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, content).unwrap();
        }
        git(&work, &["init", "-q"]).await;
        git(&work, &["add", "-A"]).await;
        git(
            &work,
            &[&["commit", "-q", "--allow-empty"], options].concat(),
        )
        .await;
        git(&work, &["rev-parse", "HEAD"]).await
    }

    pub(crate) async fn push(&self, repository: &str, branch: &str) {
        let url = self.forge.url("alice", &format!("{repository}.git"));
        let target = format!("HEAD:refs/heads/{branch}");
        git(&self.forge.path(repository), &["push", "-q", &url, &target]).await;
    }

    async fn open_pull(&self, repository: &str, title: &str) {
        let viewer = Viewer::with_password(self.owner.clone());
        let (owner, name) = repository.split_once('/').unwrap();
        let found = self.forge.forge.repositories.find_as(&viewer, owner, name);
        let repository = found.await.unwrap().unwrap();
        let new = NewIssue {
            title: title.to_owned(),
            ..NewIssue::default()
        };
        let mut batch = Batch::new();
        let pull = self
            .tracker
            .prepare_pull(&mut batch, &viewer, &repository, new, false, 0);
        pull.await.unwrap();
        self.tracker.db.execute(batch).await.unwrap();
    }

    /// Publishes a package that has the visibility of its repository.
    async fn publish(&self, repository: &str, name: &str) {
        let (owner, repository) = repository.split_once('/').unwrap();
        let key = PackageKey {
            owner: owner.to_owned(),
            package_type: "generic".to_owned(),
            name: name.to_owned(),
        };
        let (registry, viewer) = (&self.registry, Viewer::with_password(self.owner.clone()));
        let target = registry.open(&viewer, key.clone()).await.unwrap();
        let (options, expected) = (registry.write_options(&target), Expected::default());
        let staged = self
            .forge
            .forge
            .blobs
            .put_bytes(&options, &expected, "fish".into());
        let file = NewFile {
            name: "food.txt".to_owned(),
            content: Box::pin(staged).await.unwrap(),
            metadata: String::new(),
            replaces: false,
        };
        let source = self
            .forge
            .forge
            .repositories
            .find_as(&viewer, owner, repository);
        let release = NewRelease {
            version: "1".to_owned(),
            files: vec![file],
            source: source.await.unwrap(),
            ..NewRelease::default()
        };
        registry.publish_release(target, &release).await.unwrap();
        let package = registry.open(&viewer, key).await.unwrap();
        let inherit = registry.configure(&package, Some(VisibilitySetting::Inherit), None);
        inherit.await.unwrap();
    }
}

/// Returns the address of a search. `rest` has further parameters, such as `&type=code`.
pub(crate) fn address(query: &str, rest: &str) -> String {
    format!("/search?q={}{rest}", encode_query(query))
}

pub(crate) async fn search(browser: &Browser, query: &str, rest: &str) -> String {
    browser.page(&address(query, rest)).await
}

pub(crate) async fn suggest(browser: &Browser, query: &str, rest: &str) -> String {
    let path = format!("/-/search-suggestions?q={}{rest}", encode_query(query));
    browser.page(&path).await
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    let (_, rest) = text.split_once(start).unwrap();
    rest.split_once(end).unwrap().0
}

/// Returns HTML without its tags.
pub(crate) fn text(html: &str) -> String {
    let outside = |part| str::split_once(part, '>').map_or(part, |it| it.1);
    html.split('<').map(outside).collect()
}

/// Returns the kinds in the side bar that have results or have failed, such as `Code 2, Issues 1`.
pub(crate) fn counts(page: &str) -> String {
    let links = between(page, "aria-label=\"Kinds of results\">", "</nav>").split("</a>");
    let counted = links.filter(|link| link.contains("counter")).map(text);
    let counted = counted.map(|link| link.trim().to_owned());
    Vec::from_iter(counted.filter(|link| !link.ends_with(" 0"))).join(", ")
}

/// Returns the names of the results in lists.
pub(crate) fn names(page: &str) -> Vec<String> {
    let links = page.split("<a class=\"name").skip(1);
    links.map(|link| text(between(link, ">", "</a>"))).collect()
}

/// Returns the labels of suggestions.
pub(crate) fn labels(html: &str) -> Vec<&str> {
    let labels = html.split("class=\"search-label\"").skip(1);
    labels.map(|label| between(label, ">", "<")).collect()
}

#[track_caller]
pub(crate) fn assert_has(page: &str, parts: &[&str]) {
    for part in parts {
        assert!(
            page.contains(part),
            "{part} is missing from:\n{}",
            text(page)
        );
    }
}
