//! Findings, review feedback and artifacts as documents in Hub's knowledge, and queries of it.

use ci_engine::{RunChanged, Status};
use domain::{DbError, Repository, RepositoryKey};
use platform_db::{Batch, sql};
use platform_jobs::{Job, Progress};
use review_findings::{FindingId, FindingsChanged, JOINED, STATE, Scope, StoredFinding};
use review_reviews::ReviewId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::client::{SendError, Service};
use crate::error::{DONE, Error, JobResult, Result};
use crate::limits::{DOCUMENT_CHARS, DOCUMENTS_PER_DELIVERY, DOCUMENTS_PER_EVENT, ITEMS_PER_RUN};
use crate::outbox::NewDelivery;
use crate::{Platform, shorten};

const PATH: &str = "knowledge/documents";

/// A piece of knowledge. It replaces an earlier one with its id.
#[derive(Serialize)]
pub(super) struct Document {
    pub(super) id: String,
    pub(super) kind: &'static str,
    pub(super) title: String,
    pub(super) content: String,
    pub(super) url: String,
    pub(super) metadata: Value,
}

fn delivery(key: String, documents: &[Document]) -> NewDelivery {
    NewDelivery::new(Service::Hub, PATH, key, json!({ "documents": documents }))
}

/// Sends the findings of a repository whose state Hub does not know.
#[derive(Serialize, Deserialize)]
pub(crate) struct SendFindings {
    pub(crate) repository: RepositoryKey,
}

impl Job for SendFindings {
    const NAME: &'static str = "devflow.send_findings";

    fn dedup_key(&self) -> Option<String> {
        Some(self.repository.to_string())
    }
}

pub(super) async fn on_findings(platform: Platform, event: FindingsChanged) -> JobResult {
    let (repository, mut batch) = (event.repository, Batch::new());
    SendFindings { repository }.enqueue(&platform.db, &mut batch)?;
    platform.db.execute(batch).await?;
    DONE
}

pub(super) async fn send_findings(platform: Platform, job: SendFindings) -> JobResult {
    let Some(repository) = platform.repository(job.repository).await? else {
        return DONE;
    };
    let changed = format!(
        "SELECT f.id FROM {JOINED} LEFT JOIN devflow_findings s ON s.id = f.id \
         WHERE f.repository_id = $1 AND coalesce(s.state, '') <> ({STATE}) LIMIT $2"
    );
    let changed = sql!(changed, repository.key, ITEMS_PER_RUN);
    let changed: Vec<FindingId> = platform.db.fetch_all(changed).await?;
    let (mut batch, mut documents) = (Batch::new(), Vec::new());
    for id in &changed {
        if let Some(finding) = platform.findings.get(repository.key, *id).await? {
            let mark = "INSERT INTO devflow_findings (id, repository_id, state) VALUES ($1, $2, $3) \
                        ON CONFLICT (id) DO UPDATE SET state = $3";
            batch.push(sql!(mark, id, repository.key, finding.state));
            documents.push(platform.describe_finding(&repository, finding));
        }
    }
    if !documents.is_empty() {
        let key = format!("findings-{}", platform.db.new_id());
        platform.enqueue(&mut batch, &repository, delivery(key, &documents))?;
        platform.db.execute(batch).await?;
    }
    Ok(Progress::more_if(changed.len() == ITEMS_PER_RUN as usize))
}

pub(super) async fn on_run(platform: Platform, event: RunChanged) -> JobResult {
    if event.status != Status::Completed {
        return DONE;
    }
    let query = "SELECT id, name, size, digest FROM ci_archives WHERE run_id = $1 AND state = 'stored' \
                 AND kind = 'artifact' AND attempt = $2 ORDER BY id LIMIT $3";
    let query = sql!(query, event.run, event.attempt, DOCUMENTS_PER_EVENT);
    let artifacts: Vec<(i64, String, u64, String)> = platform.db.fetch_all(query).await?;
    if artifacts.is_empty() {
        return DONE;
    }
    let run = platform.engine.find_run(event.run).await?;
    let repository = platform.repository(event.repository).await?;
    let Some((run, repository)) = run.filter(|run| !run.is_fork).zip(repository) else {
        return DONE;
    };
    let url = platform.url(&format!("/{}/{}", repository.full_name(), run.page_path()));
    let documents =
        Vec::from_iter(
            artifacts
                .into_iter()
                .map(|(id, name, size, digest)| Document {
                    id: format!("artifact-{id}"),
                    kind: "artifact",
                    content: format!(
                        "{name}, built by {} from {} at {}",
                        run.name, run.git_ref, run.sha
                    ),
                    title: name,
                    url: url.clone(),
                    metadata: json!({
                        "artifact_id": id,
                        "size": size,
                        "digest": digest,
                        "workflow": run.name,
                        "ref": run.git_ref,
                        "commit": run.sha,
                        "conclusion": event.conclusion,
                    }),
                }),
        );
    let key = format!("artifacts-{}-{}", event.run, event.attempt);
    platform
        .send_documents(&repository, &key, &documents)
        .await?;
    DONE
}

impl Platform {
    pub(super) async fn send_documents(
        &self,
        repository: &Repository,
        key: &str,
        documents: &[Document],
    ) -> Result<(), DbError> {
        for (index, part) in documents.chunks(DOCUMENTS_PER_DELIVERY).enumerate() {
            self.send(repository, delivery(format!("{key}-{index}"), part))
                .await?;
        }
        Ok(())
    }

    fn describe_finding(&self, repository: &Repository, finding: StoredFinding) -> Document {
        let (pull, page) = match finding.scope {
            Scope::DefaultBranch => (None, "security".to_owned()),
            Scope::Pull(number) => (Some(number), format!("pulls/{number}")),
        };
        let content = format!("{}\n\n{}", finding.description, finding.remediation);
        Document {
            id: format!("finding-{}", finding.id),
            kind: "finding",
            content: shorten(content.trim(), DOCUMENT_CHARS),
            url: self.url(&format!("/{}/{page}", repository.full_name())),
            metadata: json!({
                "state": finding.state,
                "rule": finding.rule,
                "category": finding.category,
                "severity": finding.severity,
                "path": finding.path,
                "line": finding.line,
                "commit": finding.commit_sha,
                "advisory": finding.advisory,
                "dismissed_reason": finding.dismissed_reason,
                "pull_request": pull,
            }),
            title: finding.title,
        }
    }

    /// Sends a submitted review's text and each of its comments.
    pub(super) async fn send_review(
        &self,
        repository: &Repository,
        id: i64,
    ) -> Result<(), DbError> {
        let Some(review) = self.reviews.by_id(ReviewId(id)).await? else {
            return Ok(());
        };
        let Some(pull) = self.reviews.pulls.by_id(review.issue_id).await? else {
            return Ok(());
        };
        let comments = format!(
            "SELECT c.id, substr(c.body, 1, {DOCUMENT_CHARS}) AS body, t.path, t.end_line \
             FROM review_comments c JOIN review_threads t ON t.id = c.thread_id \
             WHERE c.review_id = $1 ORDER BY c.ordinal LIMIT $2"
        );
        let comments = sql!(comments, id, DOCUMENTS_PER_EVENT);
        let comments: Vec<(i64, String, String, u32)> = self.db.fetch_all(comments).await?;
        let document = |id: String, content: String, place: Option<(String, u32)>| {
            let (path, line) = place.unzip();
            Document {
                id,
                kind: "review",
                title: pull.issue.title.clone(),
                content,
                url: self.url(&review.path(repository, &pull)),
                metadata: json!({
                    "pull_request": pull.issue.number,
                    "verdict": review.verdict,
                    "commit": review.commit.to_string(),
                    "path": path,
                    "line": line,
                }),
            }
        };
        let key = format!("review-{id}");
        let mut documents = vec![document(
            key.clone(),
            shorten(&review.body, DOCUMENT_CHARS),
            None,
        )];
        documents.extend(comments.into_iter().map(|(id, body, path, line)| {
            document(format!("review-comment-{id}"), body, Some((path, line)))
        }));
        documents.retain(|document| !document.content.trim().is_empty());
        self.send_documents(repository, &key, &documents).await
    }

    /// Searches Hub's knowledge, and returns the results as Hub wrote them.
    pub(crate) async fn query_hub(
        &self,
        repository: &Repository,
        query: &str,
        sources: &[String],
        limit: u32,
    ) -> Result<Vec<Value>> {
        self.services.require(Service::Hub)?;
        let body = json!({
            "repository": repository.full_name(),
            "repository_id": repository.key,
            "private": !repository.is_public(),
            "sources": sources,
            "query": query,
            "paths": [],
            "limit": limit,
        });
        let request = self
            .services
            .post(Service::Hub, "knowledge/search", None, body.to_string());
        let response = request.await.map_err(|error| match error {
            SendError::Rejected(message) => Error::Invalid(message),
            error => Error::Unavailable(error.to_string()),
        })?;
        let response: Value = serde_json::from_slice(&response).unwrap_or_default();
        let is_result = |result: &Value| result["content"].is_string();
        match response["results"].as_array() {
            Some(results) if results.iter().all(is_result) => {
                Ok(results.iter().take(limit as usize).cloned().collect())
            }
            _ => Err(Error::Unavailable(
                "DevFlow Hub's response is not a list of `results` with a `content` each"
                    .to_owned(),
            )),
        }
    }
}
