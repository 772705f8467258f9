//! The jobs that download advisories and rescan after a change.

use std::time::Duration;

use domain::{DbError, RepositoryKey};
use http::{Method, StatusCode, header};
use platform_db::{Batch, Statement, sql};
use platform_jobs::{Job, JobError, Lane, Progress};
use platform_outbound::{HttpError, HttpRequest, HttpResponse, RetryPolicy, Transient, Url};
use review_findings::Scope;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::changes::Mark;
use crate::import::{FILE_BYTES, Outcome};
use crate::{Address, Advisories, AdvisoriesChanged};

/// The time for one download.
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(20 * 60);
/// The number of pull requests that one run requests scans for.
const PULLS_PER_RUN: u32 = 20;

/// Imports the files of OSV and of `advisories.urls` that have changed.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Sync {}

impl Job for Sync {
    const NAME: &'static str = "advisories.sync";
    const IS_SCAN: bool = true;
    const TIMEOUT: Duration = Duration::from_secs(2 * 3600);
    const LANE: Lane = Lane::Own(1);
}

/// Requests scans of the open pull requests whose ids follow `after`.
#[derive(Serialize, Deserialize)]
pub(crate) struct RescanPulls {
    after: i64,
}

impl Job for RescanPulls {
    const NAME: &'static str = "advisories.rescan_pulls";

    fn dedup_key(&self) -> Option<String> {
        Some(self.after.to_string())
    }
}

/// The last import from a URL, or the last upload.
#[derive(Default)]
pub(crate) struct Source {
    /// The `ETag` and `Last-Modified` of the last file that was read to its end.
    validators: [String; 2],
    pub(crate) checked: Option<Timestamp>,
    pub(crate) outcome: Outcome,
    pub(crate) mark: Mark,
}

impl Source {
    pub(crate) fn save(&self, name: &str, now: Timestamp) -> Result<Statement, DbError> {
        let mut outcome =
            serde_json::to_value(&self.outcome).map_err(|it| DbError::Encode(it.to_string()))?;
        outcome["mark"] = serde_json::json!(self.mark);
        let upsert = "INSERT INTO advisory_sources (source, etag, last_modified, checked, outcome) \
            VALUES ($1, $2, $3, $4, $5) ON CONFLICT (source) DO UPDATE SET etag = excluded.etag, \
            last_modified = excluded.last_modified, checked = excluded.checked, outcome = excluded.outcome";
        Ok(sql!(
            upsert,
            name,
            self.validators[0],
            self.validators[1],
            now,
            outcome.to_string()
        ))
    }
}

impl Address {
    /// Returns the name of its [`Source`], which does not reveal a token in the query.
    pub(crate) fn source(&self) -> String {
        hex::encode(&<sha2::Sha256 as sha2::Digest>::digest(self.0.as_str())[..16])
    }
}

/// Starts a GET request that names this product.
pub(crate) fn get(url: Url) -> HttpRequest {
    let mut request = HttpRequest::new(Method::GET, url);
    let agent = concat!("DevFlow-Code/", env!("CARGO_PKG_VERSION"));
    request
        .headers
        .insert(header::USER_AGENT, header::HeaderValue::from_static(agent));
    request
}

impl Advisories {
    pub(crate) async fn load_source(&self, name: &str) -> Result<Source, DbError> {
        let query =
            "SELECT etag, last_modified, checked, outcome FROM advisory_sources WHERE source = $1";
        let row: Option<(String, String, Timestamp, String)> =
            self.db.fetch_optional(sql!(query, name)).await?;
        Ok(row.map_or_else(
            Source::default,
            |(etag, last_modified, checked, outcome)| Source {
                validators: [etag, last_modified],
                checked: Some(checked),
                mark: serde_json::from_str::<serde_json::Value>(&outcome)
                    .and_then(|it| Mark::deserialize(&it["mark"]))
                    .unwrap_or_default(),
                outcome: serde_json::from_str(&outcome).unwrap_or_default(),
            },
        ))
    }

    /// Runs one round. The next one, on any frontend, downloads an unfinished file again and skips the
    /// records that are stored.
    pub(crate) async fn sync(self, _: Sync) -> Result<Progress, JobError> {
        let mut transient = None;
        for address in &self.addresses().await? {
            let mut source = self.load_source(&address.source()).await?;
            let result = Box::pin(self.download(address, &mut source)).await;
            source.outcome.error = result.as_ref().err().map(ToString::to_string);
            self.db
                .execute(source.save(&address.source(), self.db.now())?)
                .await?;
            match result {
                Ok(Progress::More) => return Ok(Progress::More),
                Err(error)
                    if matches!(
                        error.downcast_ref(),
                        Some(HttpError::Transport(_) | HttpError::Timeout(_))
                    ) =>
                {
                    transient = Some(error)
                }
                _ => {}
            }
        }
        // This also completes an upload that was interrupted.
        self.announce().await?;
        self.expire_lookups().await?;
        // The queue repeats a failed job long before its next scheduled time.
        transient.map_or(Ok(Progress::Done), Err)
    }

    /// Sends a request. A response that stays transient is an error, like a broken connection.
    pub(crate) async fn send(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let response = self
            .http
            .send_with_retries(request, RetryPolicy::INTERACTIVE, self.db.runtime())
            .await?;
        match Transient::of_response(response.status(), response.headers(), self.db.now()) {
            Some(_) => Err(HttpError::Transport(format!(
                "the server responded with {}",
                response.status()
            ))),
            None => Ok(response),
        }
    }

    async fn download(&self, address: &Address, source: &mut Source) -> Result<Progress, JobError> {
        // After any failure the archive is read, which reports a lasting one.
        if Box::pin(self.apply_changes(&address.0, source))
            .await
            .unwrap_or(false)
        {
            return Ok(Progress::Done);
        }
        let mut request = get(address.0.clone());
        (request.timeout, request.max_response_bytes) = (Some(DOWNLOAD_TIMEOUT), FILE_BYTES);
        // Earlier releases did not record the ecosystems of a file, so it is read once more.
        let is_known = !source.outcome.ecosystems.is_empty();
        let conditions = [header::IF_NONE_MATCH, header::IF_MODIFIED_SINCE].into_iter();
        for (name, value) in conditions
            .zip(&source.validators)
            .filter(|it| is_known && !it.1.is_empty())
        {
            request.headers.insert(name, value.parse()?);
        }
        let mut response = self.send(request).await?;
        match response.status() {
            StatusCode::OK => {}
            StatusCode::NOT_MODIFIED => {
                source.mark.archive_read = self.db.now();
                self.mark_refreshed(&source.outcome.ecosystems, self.db.now())
                    .await?;
                return Ok(Progress::Done);
            }
            status => return Err(format!("the server responded with {status}").into()),
        }
        let mut file = self.temporary_file()?;
        while let Some(chunk) = response.chunk().await? {
            self.append(&mut file, &chunk).await?;
        }
        let limit = self.config.records_per_round.get();
        source.outcome = self.import_file(file, limit).await?;
        let is_done = source.outcome.changed < limit;
        if is_done {
            self.mark_refreshed(&source.outcome.ecosystems, self.db.now())
                .await?;
        }
        source.mark = match is_done {
            true => Mark {
                modified: source.outcome.modified.clone(),
                archive_read: self.db.now(),
            },
            false => Mark::default(),
        };
        source.validators = [header::ETAG, header::LAST_MODIFIED].map(|name| {
            let value = response.headers().get(name).filter(|_| is_done);
            value
                .and_then(|it| it.to_str().ok())
                .unwrap_or_default()
                .to_owned()
        });
        Ok(Progress::more_if(!is_done))
    }

    pub(crate) async fn rescan(self, _: AdvisoriesChanged) -> Result<Progress, JobError> {
        let mut batch = Batch::new();
        self.findings.request_sweep(&mut batch, None)?;
        RescanPulls { after: 0 }.enqueue(&self.db, &mut batch)?;
        self.db.execute(batch).await?;
        Ok(Progress::Done)
    }

    pub(crate) async fn rescan_pulls(self, job: RescanPulls) -> Result<Progress, JobError> {
        let query = "SELECT id, repository_id, number FROM issues WHERE id > $1 AND is_pull = 1 \
                     AND is_closed = 0 ORDER BY id LIMIT $2";
        let pulls: Vec<(i64, RepositoryKey, u64)> = self
            .db
            .fetch_all(sql!(query, job.after, PULLS_PER_RUN))
            .await?;
        let mut batch = Batch::new();
        for (_, repository, number) in &pulls {
            self.findings
                .request_scan(&mut batch, *repository, Scope::Pull(*number))?;
        }
        if let Some(&(after, ..)) = pulls.get(PULLS_PER_RUN as usize - 1) {
            RescanPulls { after }.enqueue_after(
                &self.db,
                &mut batch,
                self.findings.config.scan_delay,
            )?;
        }
        if !batch.is_empty() {
            self.db.execute(batch).await?;
        }
        Ok(Progress::Done)
    }
}
