//! Tests of what REST and the pages cannot reach.

mod access;
mod concurrency;
mod cost;
mod links;
mod lists;
mod removal;

use std::convert::Infallible;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use domain::{Repository, Slice, Viewer};
use frontend_home::HomeModule;
use frontend_orgs::OrgsModule;
use platform_db::sql;
use platform_testkit::api::{request, send};
use platform_testkit::{TestForge, manual_clock};
use runtime::ManualClock;
use serde_json::{Value, json};
use tracker_core::{
    Attachment, Change, Issue, IssueEdit, IssueFilter, NewIssue, Period, Post, State, Tracker,
    TrackerError,
};

const QUOTA_BYTES: u64 = 1 << 20;
const ALL: Slice = Slice {
    limit: 100,
    offset: 0,
};

/// A forge with alice, bob and carol, and alice's repositories `public` and `private`.
struct World {
    forge: TestForge,
    clock: ManualClock,
    tracker: Tracker,
    /// The tracker of the frontend that was added last.
    newest: Arc<Mutex<Option<Tracker>>>,
}

/// One viewer in one repository.
struct Client {
    tracker: Tracker,
    viewer: Viewer,
    repository: Repository,
}

impl World {
    async fn start() -> Self {
        let (runtime, clock) = manual_clock();
        let builder = TestForge::builder().runtime(runtime);
        let newest = Arc::new(Mutex::new(None));
        let slot = Arc::clone(&newest);
        let builder = builder.modules(move |state| {
            let tracker = Tracker::new(state);
            *slot.lock().unwrap() = Some(tracker.clone());
            vec![
                Box::new(tracker),
                Box::new(HomeModule),
                Box::new(OrgsModule::new(state)),
            ]
        });
        let forge = builder
            .start_with(|config| config.quotas.packages_bytes = Some(QUOTA_BYTES))
            .await;
        for name in ["alice", "bob", "carol"] {
            forge.user(name).await;
        }
        for name in ["public", "private"] {
            let body = json!({"name": name, "private": name == "private"});
            send(&forge, "alice", "POST /user/repos", body, 201).await;
        }
        forge.run_jobs().await;
        let tracker = newest.lock().unwrap().take().unwrap();
        Self {
            forge,
            clock,
            tracker,
            newest,
        }
    }

    /// Returns a client in `owner/name`, or in one of alice's repositories. An empty user is anonymous.
    async fn client(&self, user: &str, repository: &str) -> Client {
        let forge = &self.forge.forge;
        let user = forge.accounts.by_name(user).await.unwrap();
        let viewer = user.map_or(Viewer::Anonymous, Viewer::with_password);
        let (owner, name) = repository.split_once('/').unwrap_or(("alice", repository));
        let repository = forge
            .repositories
            .find_as(&viewer, owner, name)
            .await
            .unwrap()
            .unwrap();
        Client {
            tracker: self.tracker.clone(),
            viewer,
            repository,
        }
    }

    /// Sends a REST request as alice, and returns the `id` of what it created.
    async fn rest(&self, line: &str, body: Value) -> Value {
        let response = self.forge.send(request("alice", line).json(&body)).await;
        assert!(response.status < 300, "{line}: {}", response.text());
        serde_json::from_slice::<Value>(&response.body).unwrap_or_default()["id"].clone()
    }

    async fn count(&self, rows: &str) -> u64 {
        let query = sql!(format!("SELECT count(*) FROM {rows}"));
        self.tracker.db.fetch_one(query).await.unwrap()
    }
}

fn new_issue(title: &str, body: &str) -> NewIssue {
    NewIssue {
        title: title.to_owned(),
        body: body.to_owned(),
        ..NewIssue::default()
    }
}

fn containing(text: &str) -> IssueFilter {
    IssueFilter {
        text: text.to_owned(),
        ..IssueFilter::default()
    }
}

impl Client {
    async fn create(&self, new: NewIssue) -> Issue {
        self.tracker
            .create_issue(&self.viewer, &self.repository, new)
            .await
            .unwrap()
    }

    async fn open(&self, title: &str, body: &str) -> Issue {
        self.create(new_issue(title, body)).await
    }

    async fn open_pull(&self, title: &str, body: &str) -> Issue {
        let (tracker, mut batch) = (&self.tracker, platform_db::Batch::new());
        let prepared = tracker.prepare_pull(
            &mut batch,
            &self.viewer,
            &self.repository,
            new_issue(title, body),
            false,
            0,
        );
        let issue = prepared.await.unwrap().issue;
        tracker.db.execute(batch).await.unwrap();
        issue
    }

    async fn get(&self, number: u64) -> Issue {
        self.tracker
            .issue(&self.viewer, &self.repository, number)
            .await
            .unwrap()
    }

    async fn edit(&self, issue: &Issue, edit: IssueEdit) -> Result<Issue, TrackerError> {
        self.tracker
            .edit_issue(&self.viewer, &self.repository, issue, edit)
            .await
    }

    async fn set_state(&self, issue: &Issue, state: State) -> Result<Issue, TrackerError> {
        self.edit(
            issue,
            IssueEdit {
                state: Some(state),
                ..IssueEdit::default()
            },
        )
        .await
    }

    async fn comment(&self, issue: &Issue, body: &str) -> tracker_core::Comment {
        self.tracker
            .add_comment(&self.viewer, &self.repository, issue, body, &[])
            .await
            .unwrap()
    }

    async fn upload(&self, post: Option<Post<'_>>, name: &str) -> Attachment {
        let content =
            futures_util::stream::iter([Ok::<_, Infallible>(Bytes::from(name.to_owned()))]);
        self.tracker
            .upload(&self.viewer, &self.repository, post, name, None, content)
            .await
            .unwrap()
    }

    async fn changes(&self, issue: &Issue) -> Vec<Change> {
        let timeline = self.tracker.timeline(
            &self.viewer,
            &self.repository,
            issue,
            Period::default(),
            ALL,
        );
        let page = timeline.await.unwrap();
        assert_eq!(page.total, page.items.len() as u64);
        page.items.into_iter().map(|entry| entry.change).collect()
    }

    /// Counts the matches in all repositories.
    async fn total(&self, filter: &IssueFilter) -> u64 {
        let page = self.tracker.list(&self.viewer, None, filter, ALL).await;
        page.unwrap().total
    }

    async fn numbers(&self, filter: &IssueFilter) -> Vec<u64> {
        let page = self
            .tracker
            .list(&self.viewer, Some(&self.repository), filter, ALL)
            .await
            .unwrap();
        page.items.iter().map(|it| it.issue.number).collect()
    }
}
