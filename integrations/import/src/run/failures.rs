//! Deciding whether to go on without something that the source will not serve.
//!
//! A temporary error first ends the run, which is tried again a few times. Nothing is left out unless the
//! source still serves the repository itself, so an outage or a revoked token stops the import instead.

use git_client::ClientError;
use integrations_sources::Source;

use super::{Result, Run, Stop};
use crate::limits::ITEM_ATTEMPTS;

impl Run<'_> {
    /// Returns the cause of an error that has lasted for some attempts, or that will not end.
    fn lasting(&self, stop: Stop, attempts: u32) -> Result<String> {
        match stop {
            Stop::Temporary(cause) if self.import.failures + 1 >= attempts => Ok(cause),
            Stop::Permanent(cause) => Ok(cause),
            stop => Err(stop),
        }
    }

    /// Returns the cause of an error about one item if that is to be left out, and else fails.
    pub(super) async fn tolerate(&self, source: &Source, error: impl Into<Stop>) -> Result<String> {
        self.tolerate_after(ITEM_ATTEMPTS, source, error.into())
            .await
    }

    pub(super) async fn tolerate_after(
        &self,
        attempts: u32,
        source: &Source,
        stop: Stop,
    ) -> Result<String> {
        let cause = self.lasting(stop, attempts)?;
        self.check_access(source).await?;
        Ok(cause)
    }

    /// The same for a git or LFS transfer.
    pub(super) async fn tolerate_transfer(
        &self,
        attempts: u32,
        error: ClientError,
    ) -> Result<String> {
        if matches!(error, ClientError::Local { .. }) {
            return Err(error.into());
        }
        self.tolerate_git(attempts, error.into()).await
    }

    pub(super) async fn tolerate_git(&self, attempts: u32, stop: Stop) -> Result<String> {
        let cause = self.lasting(stop, attempts)?;
        self.module.git.list_refs(&self.remote()?).await?;
        Ok(cause)
    }

    /// Fails if the token itself no longer works, so that this is not taken for one refused item.
    pub(super) async fn check_access(&self, source: &Source) -> Result {
        Box::pin(source.project()).await?;
        Ok(())
    }

    /// Notes that something of an issue was left out or changed.
    pub(super) fn omit_in(&mut self, number: u64, reason: &str, count: u64) {
        self.incomplete.extend((count > 0).then_some(number));
        self.progress
            .omit_many(reason, count, format_args!("#{number}"));
    }

    /// Notes that an item which the report counts was left out.
    pub(super) fn omit_counted(&mut self, number: u64, reason: &str) {
        self.omit_in(number, reason, 1);
        self.note_lost_item(number);
    }

    /// A run that reads only changes has no totals that would show a lost item, so it reports a gap.
    pub(super) fn note_lost_item(&mut self, number: u64) {
        if self.progress.changed_since.is_some() {
            let reason =
                "Parts of these were left out. Another update reads and counts everything.";
            self.progress.omit_gap(reason, format_args!("#{number}"));
        }
    }

    /// Notes that the source did not serve something of an issue.
    pub(super) fn omit_gap_in(&mut self, number: u64, reason: &str, cause: &str) {
        self.incomplete.insert(number);
        self.progress
            .omit_gap(reason, format_args!("#{number} ({cause})"));
    }
}
