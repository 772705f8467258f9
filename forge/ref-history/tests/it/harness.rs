use std::ops::Deref;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use frontend_code::CodeModule;
use frontend_core::{AppState, Module};
use frontend_ref_history::RefHistoryModule;
use git_store::{CheckError, IncomingPush, PushCheck, Verdict};
use platform_db::sql;
use platform_testkit::TestForge;
use platform_testkit::forge::Builder;
use platform_testkit::pulls::Project;
use serde_json::{Value, json};

/// A rule that lets only alice change the branch `guarded`.
#[derive(Debug)]
struct Guard;

impl Module for Guard {
    fn push_checks(&self) -> Vec<Arc<dyn PushCheck>> {
        vec![Arc::new(Self)]
    }
}

#[async_trait]
impl PushCheck for Guard {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        let is_alice = push.actor.user().is_some_and(|it| it.name == "alice");
        let verdicts = push.updates.iter().map(|update| {
            match update.name.as_branch() == Some("guarded") && !is_alice {
                true => Verdict::Deny("only alice may change it".to_owned()),
                false => Verdict::Allow,
            }
        });
        Ok(verdicts.collect())
    }
}

/// A [`Project`] whose history has one entry, the creation of `main`.
pub(crate) struct Harness {
    project: Project,
    pub(crate) state: Arc<AppState>,
}

impl Deref for Harness {
    type Target = Project;

    fn deref(&self) -> &Project {
        &self.project
    }
}

impl Harness {
    pub(crate) async fn start() -> Self {
        Self::start_with(TestForge::builder()).await
    }

    pub(crate) async fn start_with(builder: Builder) -> Self {
        let state = Arc::new(OnceLock::new());
        let slot = Arc::clone(&state);
        let builder = builder.modules(move |state| {
            slot.get_or_init(|| Arc::clone(state));
            let history = RefHistoryModule::new(state);
            vec![Box::new(CodeModule), Box::new(history), Box::new(Guard)]
        });
        let forge = builder.start().await;
        forge.run_jobs().await;
        let harness = Self {
            project: Project::create(forge).await,
            state: Arc::clone(state.get().unwrap()),
        };
        harness.wait_for(1).await;
        harness
    }

    /// Counts the stored entries that meet an SQL condition.
    pub(crate) async fn count(&self, condition: &str) -> u64 {
        let query = sql!(format!(
            "SELECT count(*) FROM ref_changes WHERE {condition}"
        ));
        self.forge.forge.db.fetch_one(query).await.unwrap()
    }

    /// Runs the relay and the jobs until the table has this many entries.
    pub(crate) async fn wait_for(&self, entries: u64) {
        let recorded = async {
            while self.count("1 = 1").await < entries {
                self.forge.run_jobs().await;
                tokio::task::yield_now().await;
            }
        };
        let patience = Duration::from_secs(120);
        tokio::time::timeout(patience, recorded).await.unwrap();
        assert_eq!(self.count("1 = 1").await, entries);
    }

    /// Force-pushes as a user. The arguments are options and refspecs.
    pub(crate) async fn push_as(&self, user: &str, arguments: &[&str]) {
        let url = self.forge.url(user, "alice/project.git");
        self.git(&[&["push", "-qf", &url], arguments].concat())
            .await;
    }

    /// Returns the first page of entries for a query.
    pub(crate) async fn entries(&self, query: &str) -> Vec<Value> {
        let page = self.get(&format!("/ref-history?{query}")).await;
        page["entries"].as_array().unwrap().clone()
    }

    /// Describes those entries as `REF KIND [VIA] [ACTOR]`.
    pub(crate) async fn lines(&self, query: &str) -> Vec<String> {
        let describe = |entry: &Value| {
            let fields = ["ref", "kind", "via", "actor"].map(|name| entry[name].as_str());
            let line = Vec::from_iter(fields.into_iter().flatten()).join(" ");
            line.replace("refs/heads/", "")
        };
        self.entries(query).await.iter().map(describe).collect()
    }

    /// Returns the commit of a branch.
    pub(crate) async fn branch(&self, name: &str) -> Option<String> {
        self.tip("alice", &format!("refs/heads/{name}")).await
    }

    pub(crate) async fn restore(
        &self,
        user: &str,
        entry: &Value,
        body: Value,
        status: u16,
    ) -> Value {
        let line = format!("POST /ref-history/{}/restore", entry["id"]);
        self.send(user, &line, body, status).await.json()
    }

    pub(crate) async fn undo(&self, user: &str, entry: &Value, status: u16) -> Value {
        let line = format!("POST /ref-history/pushes/{}/undo", entry["push_id"]);
        self.send(user, &line, json!({}), status).await.json()
    }

    /// Commits a file on `main` as alice, and lets bob force-push the commit away. Returns the two commits.
    pub(crate) async fn overwrite_main(&self) -> (String, String) {
        let entries = self.count("1 = 1").await;
        let lost = self.commit("main", &[("<b>work", "a day of it")]).await;
        self.git(&["reset", "-q", "--hard", "HEAD~1"]).await;
        let replacement = self.commit_here(&[("other", "text")]).await;
        self.push_as("bob", &["HEAD:refs/heads/main"]).await;
        self.wait_for(entries + 2).await;
        (lost, replacement)
    }
}
