//! The token with which a job uses artifacts, caches, actions and ID tokens.
//!
//! It is a JSON Web Token, because the libraries of actions read its `scp` claim.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use domain::Repository;
use frontend_core::signed_token::{Purpose, SigningKey};
use http::HeaderMap;
use http::header::AUTHORIZATION;
use platform_db::DbError;
use ring::hmac;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::definition::File;
use crate::{Engine, Error, Job, JobId, Json, Result, Run, Status};

const PURPOSE: Purpose = Purpose::Module("DevFlow Code 2026-12-26 runtime tokens of CI jobs");

#[derive(Serialize, Deserialize)]
pub(crate) struct Claims {
    scp: String,
    /// The cache scopes as JSON, which BuildKit reads. The server decides by the run instead.
    ac: String,
    nbf: u64,
    exp: u64,
    job: JobId,
    runner: i64,
    id_token: bool,
    workflow_ref: String,
    workflow_sha: String,
}

impl Claims {
    pub(crate) fn new(
        run: &Run,
        job: &Job,
        runner: i64,
        expires: Timestamp,
        id_token: bool,
        file: &File,
    ) -> Self {
        Self {
            scp: format!("Actions.Results:{}:{}", run.id, job.id),
            ac: serde_json::json!([{"Scope": run.git_ref, "Permission": 3}]).to_string(),
            nbf: run.created.seconds(),
            exp: expires.seconds(),
            job: job.id,
            runner,
            id_token,
            workflow_ref: file.full_ref(),
            workflow_sha: file.sha.clone(),
        }
    }
}

/// The holder of a valid runtime token.
#[derive(Clone, Debug)]
pub struct RunningJob {
    /// The job, which is in progress.
    pub job: Job,
    /// Its run.
    pub run: Run,
    /// Its repository.
    pub repository: Repository,
    /// Whether it has `id-token: write`.
    pub has_id_token: bool,
    /// The workflow that defines the job, which may be a called one, as `OWNER/NAME/PATH@REF`.
    pub workflow_ref: String,
    /// The commit of that workflow.
    pub workflow_sha: String,
}

impl Engine {
    async fn token_key(&self) -> Result<hmac::Key, DbError> {
        let key = SigningKey::of(&self.state, PURPOSE).await?;
        Ok(hmac::Key::new(hmac::HMAC_SHA256, key.bytes()))
    }

    pub(crate) async fn sign(&self, claims: &Claims) -> Result<String, DbError> {
        let header = BASE64.encode(r#"{"alg":"HS256","typ":"JWT"}"#);
        let signed = format!("{header}.{}", BASE64.encode(Json(claims).text()));
        let signature = hmac::sign(&self.token_key().await?, signed.as_bytes());
        Ok(format!("{signed}.{}", BASE64.encode(signature)))
    }

    /// Returns the job whose runtime token a request has as its bearer token.
    #[boxed::future]
    pub async fn running_job(&self, headers: &HeaderMap) -> Result<RunningJob> {
        let key = self.token_key().await?;
        let verify = || {
            let (scheme, token) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
            let (signed, signature) = token.trim().rsplit_once('.')?;
            hmac::verify(&key, signed.as_bytes(), &BASE64.decode(signature).ok()?).ok()?;
            let claims: Claims =
                serde_json::from_slice(&BASE64.decode(signed.split_once('.')?.1).ok()?).ok()?;
            (scheme.eq_ignore_ascii_case("bearer") && self.db.now().seconds() < claims.exp)
                .then_some(claims)
        };
        let claims = verify().ok_or(Error::Unauthenticated)?;
        let is_running =
            |job: &Job| job.status == Status::InProgress && job.runner_id == Some(claims.runner);
        let job = self.find_job(claims.job).await?.filter(is_running);
        let job = job.ok_or(Error::Unauthenticated)?;
        let (run, repository) = tokio::try_join!(
            self.find_run(job.run_id),
            self.state.forge.repositories.by_key(job.repository_id)
        )?;
        let (run, repository) = run.zip(repository).ok_or(Error::Unauthenticated)?;
        Ok(RunningJob {
            job,
            run,
            repository,
            has_id_token: claims.id_token,
            workflow_ref: claims.workflow_ref,
            workflow_sha: claims.workflow_sha,
        })
    }
}
