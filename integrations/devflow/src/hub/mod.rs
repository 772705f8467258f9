//! DevFlow Hub: workflows, tasks and knowledge.

pub(crate) mod knowledge;
mod patterns;
pub(crate) mod tasks;
mod workflows;

use platform_jobs::Registry;
use tracker_core::{Change, IssueChanged};

use crate::Platform;
use crate::error::{DONE, JobResult};

const SUBSCRIBER: &str = "devflow_hub";

pub(crate) fn register(platform: &Platform, registry: &mut Registry) {
    registry.subscribe(SUBSCRIBER, platform.clone(), on_issue);
    registry.subscribe(SUBSCRIBER, platform.clone(), workflows::on_release);
    registry.subscribe(SUBSCRIBER, platform.clone(), knowledge::on_findings);
    registry.subscribe(SUBSCRIBER, platform.clone(), knowledge::on_run);
    registry.register(platform.clone(), knowledge::send_findings);
    registry.register(platform.clone(), tasks::send_all);
}

async fn on_issue(platform: Platform, event: IssueChanged) -> JobResult {
    let Some(repository) = platform.repository(event.repository).await? else {
        return DONE;
    };
    if let Change::ReviewSubmitted { review, .. } = event.change {
        Box::pin(platform.send_review(&repository, review)).await?;
    } else if event.is_pull {
        Box::pin(platform.trigger_for_pull(&repository, &event)).await?;
        if matches!(event.change, Change::Merged { .. }) {
            Box::pin(platform.send_patterns(&repository, &event)).await?;
        }
    } else {
        Box::pin(platform.follow_issue(&repository, &event)).await?;
    }
    DONE
}
