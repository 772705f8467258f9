//! An import as the REST API and the pages show it.

use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use integrations_sources::Service;
use runtime::Timestamp;
use serde::Serialize;
use utoipa::ToSchema;

use crate::checkpoint::{Kind, Tally};
use crate::import::{Import, State};

/// The data that is never imported.
const NEVER_IMPORTED: &str = "Not imported: discussions, comments on commits, snippets, reactions to inline \
    comments and releases, timeline events other than closing and merging, review requests, links between \
    issues, tracked time, projects, members, protection rules, webhooks, secrets and CI runs.";

/// The same for the imports of earlier releases.
const NOT_IMPORTED_EARLIER: &str = "Not imported: reactions, files attached on GitHub or Bitbucket, timeline events \
    other than closing and merging, review requests, projects, members, protection rules, webhooks, secrets \
    and CI runs.";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = ImportState)]
pub(crate) enum Status {
    /// It has not stored anything yet.
    Queued,
    Running,
    /// It continues at `resume_at`, for the reason in `message`.
    Waiting,
    /// It needs a retry, for the reason in `message`.
    Failed,
    Finished,
}

/// The numbers of one kind of thing.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = ImportCount)]
pub(crate) struct Count {
    /// Such as `branches`, `issues` or `review_comments`.
    pub(crate) kind: &'static str,
    /// The total that the source states, or else the number that it listed.
    pub(crate) source: u64,
    /// The number in the repository. Before the import has finished, it may be the number read so far.
    pub(crate) imported: u64,
}

/// Things that were left out or changed.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = ImportOmission)]
pub(crate) struct LeftOut {
    pub(crate) reason: String,
    pub(crate) count: u64,
    /// The first of them.
    pub(crate) examples: Vec<String>,
    /// Whether the import is incomplete without them. An update tries them again.
    pub(crate) incomplete: bool,
}

/// An update's writes of one kind of item.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = ImportChange)]
pub(crate) struct Change {
    pub(crate) kind: &'static str,
    pub(crate) added: u64,
    pub(crate) changed: u64,
}

/// An import with its progress, which becomes its report.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = Import)]
pub(crate) struct Report {
    id: i64,
    /// The owner and the name of the repository.
    full_name: String,
    /// The address of the progress page.
    html_url: String,
    /// The address of the source.
    source: String,
    /// `git`, `gitea`, `github`, `gitlab` or `bitbucket`.
    service: String,
    pub(crate) state: Status,
    /// The current stage, such as `code` or `issues`.
    pub(crate) stage: &'static str,
    /// An estimate that gives each stage the same weight.
    pub(crate) percent: u64,
    /// Why it waits or failed.
    pub(crate) message: String,
    resume_at: Option<String>,
    created_at: String,
    finished_at: Option<String>,
    pub(crate) counts: Vec<Count>,
    /// Whether it has finished with every count equal to the source's, and with nothing `incomplete`.
    pub(crate) counts_match: bool,
    pub(crate) left_out: Vec<LeftOut>,
    /// Sentences about the import as a whole.
    pub(crate) notes: Vec<String>,
    /// The number of updates. If it is not 0, all else describes the latest one.
    pub(crate) updates: u64,
    /// That update's additions and changes.
    pub(crate) changes: Vec<Change>,
}

impl Import {
    pub(crate) fn status(&self, now: Timestamp) -> Status {
        match self.state {
            State::Finished => Status::Finished,
            State::Failed => Status::Failed,
            State::Running if !self.message.is_empty() && self.due > Some(now) => Status::Waiting,
            State::Running if self.revision == 0 => Status::Queued,
            State::Running => Status::Running,
        }
    }

    fn percent(&self) -> u64 {
        let (checkpoint, stages) = (&self.checkpoint, || self.plan.options.stages());
        let done = stages().filter(|stage| *stage < checkpoint.stage).count() as u64;
        let tally = Kind::listed_in(checkpoint.stage).and_then(|it| checkpoint.tallies.get(&it));
        let part = tally.and_then(|it| (it.listed * 100).checked_div(it.total?));
        match self.state {
            State::Finished => 100,
            _ => (done * 100 + part.unwrap_or(0).min(100)) / stages().count() as u64,
        }
    }

    fn notes(&self) -> Vec<String> {
        let (checkpoint, mut notes) = (&self.checkpoint, Vec::new());
        let has_pulls = checkpoint
            .tallies
            .get(&Kind::Pulls)
            .is_some_and(|it| it.listed > 0);
        if has_pulls && checkpoint.pull_offset > 0 {
            notes.push(format!(
                "The source numbers issues and pull requests separately, so {} was added to the number of \
                 each pull request. References in texts were not changed.",
                checkpoint.pull_offset
            ));
        }
        let has_drafts = matches!(self.plan.service, Some(Service::GitHub | Service::Gitea));
        if self.plan.options.releases && has_drafts {
            notes
                .push("The source shows draft releases only to a token that may write.".to_owned());
        }
        let conversions = checkpoint.conversions.iter();
        notes.extend(
            conversions.map(|it| format!("Pull request #{it} converts the CI configuration.")),
        );
        notes.extend(checkpoint.changed_since.map(|_| {
            "This update read only the issues, pull requests and comments that had changed. \
             Its reactions and omissions cover only those."
                .to_owned()
        }));
        notes.extend(checkpoint.lacks_records.then(|| {
            "The first run kept no records, so what was deleted here since then was imported again."
                .to_owned()
        }));
        let (plan, is_current) = (&self.plan, checkpoint.run_id.is_some());
        if checkpoint.updates > 0 && plan.options.api_option().is_some() {
            notes.push(
                "Issues, comments and releases that were deleted at the source stay here."
                    .to_owned(),
            );
        } else if checkpoint.updates == 0 && plan.is_archived() {
            notes.push(
                "The source is archived, and so is this copy. Its settings can undo that."
                    .to_owned(),
            );
        }
        let wants_tracker = plan.options.issues || plan.options.wiki;
        if is_current && wants_tracker && plan.service == Some(Service::Bitbucket) {
            notes.push("Bitbucket no longer has issues or wikis.".to_owned());
        }
        let never = if is_current {
            NEVER_IMPORTED
        } else {
            NOT_IMPORTED_EARLIER
        };
        notes.extend(plan.options.api_option().map(|_| never.to_owned()));
        notes
    }

    fn counts(&self) -> Vec<Count> {
        let count = |kind, tally: &Tally, is_exact: bool| Count {
            kind,
            source: tally.source(),
            imported: match self.state != State::Finished && tally.imported == 0 && !is_exact {
                true => tally.listed.saturating_sub(tally.unselected),
                false => tally.imported,
            },
        };
        let tallies = self.checkpoint.tallies.iter();
        let tallies = tallies.map(|(kind, it)| count(kind.as_str(), it, *kind == Kind::Packages));
        let reactions = Some(&self.checkpoint.reactions).filter(|it| it.listed > 0);
        tallies
            .chain(reactions.map(|it| count("reactions", it, true)))
            .collect()
    }

    pub(crate) fn report(&self, base: &BaseUrl, now: Timestamp) -> Report {
        let (checkpoint, state, counts) = (&self.checkpoint, self.status(now), self.counts());
        let changes = checkpoint.changes.iter().map(|(kind, it)| Change {
            kind: kind.as_str(),
            added: it.added,
            changed: it.changed,
        });
        let left_out = checkpoint.omissions.iter().map(|(reason, it)| LeftOut {
            reason: reason.clone(),
            count: it.count,
            examples: it.examples.clone(),
            incomplete: it.is_gap,
        });
        let has_message = matches!(state, Status::Waiting | Status::Failed);
        Report {
            id: self.id.0,
            full_name: self.full_name(),
            html_url: format!("{}{}", base.as_str(), self.path()),
            source: self.plan.project.address.clone(),
            service: self
                .plan
                .service
                .map_or("git", |it| it.name())
                .to_lowercase(),
            state,
            stage: checkpoint.stage.as_str(),
            percent: self.percent(),
            message: if has_message {
                self.message.clone()
            } else {
                String::new()
            },
            resume_at: self.due.filter(|_| state == Status::Waiting).map(rfc3339),
            created_at: rfc3339(self.created),
            finished_at: self
                .finished
                .filter(|_| state == Status::Finished)
                .map(rfc3339),
            counts_match: state == Status::Finished
                && !checkpoint.has_gaps()
                && counts.iter().all(|it| it.source == it.imported),
            counts,
            left_out: left_out.collect(),
            notes: self.notes(),
            updates: checkpoint.updates,
            changes: changes.collect(),
        }
    }
}
