//! Logs. Downloads redirect, because clients take the address from `Location`.

use ci_runs::LogDownloads;
use github_core::{Result, found, no_content};

use crate::request::{ReadActions, WriteActions};

pub(super) async fn of_job(ReadActions(request): ReadActions) -> Result {
    let (job, _) = request.job().await?;
    let downloads = LogDownloads::new(&request.engine, &request.logs);
    Ok(found(&downloads.job_url(request.cx.base(), &job).await?))
}

pub(super) async fn of_attempt(ReadActions(request): ReadActions) -> Result {
    let (base, attempt) = (request.cx.base(), request.attempt().await?);
    let downloads = LogDownloads::new(&request.engine, &request.logs);
    Ok(found(&downloads.archive_url(base, &attempt).await?))
}

pub(super) async fn delete(WriteActions(request): WriteActions) -> Result {
    let run = request.run().await?;
    request.control().delete_logs(&request.logs, &run).await?;
    Ok(no_content())
}
