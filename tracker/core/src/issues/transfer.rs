//! Moving an issue to another repository of its owner. It keeps its id and gets a new number.

use domain::audit::Event;
use domain::permissions::Flow;
use domain::{AccountId, Action, Repository, RepositoryKey, Viewer};
use platform_db::{Batch, Guard, Statement, ToValue, sql};

use super::edit::Editor;
use super::manage::close_gap;
use super::numbers;
use crate::error::Result;
use crate::limits::LABELS_PER_OWNER;
use crate::query::concat;
use crate::record::count_open;
use crate::{
    Change, Issue, IssueDetails, IssueId, Kind, Label, LabelId, LabelOwner, SetEdit, Tracker,
    TrackerError, authorize, authorize_participant, name_key, reindex,
};

/// The former addresses of issues.
pub(crate) const MIGRATION: &str = "
CREATE TABLE issue_redirects (
    repository_id BIGINT NOT NULL,
    number BIGINT NOT NULL,
    issue_id BIGINT NOT NULL,
    PRIMARY KEY (repository_id, number)
);
CREATE INDEX issue_redirects_issue ON issue_redirects (issue_id)
";

/// Returns the statements that move a module's rows of an issue to a repository.
pub type TransferStep = fn(IssueId, RepositoryKey) -> Vec<Statement>;

#[derive(Clone, Default)]
struct TransferSteps(Vec<TransferStep>);

/// Returns the statements that give an issue its new address, after its number was taken.
fn move_rows(issue: &Issue, target: &Repository) -> [Statement; 4] {
    let update = concat([
        sql!(
            "UPDATE issues SET repository_id = $1, version = version + 1, pin_order = 0, git_ref = '', \
             milestone_id = (SELECT n.id FROM milestones o JOIN milestones n ON n.title_key = o.title_key \
             WHERE o.id = issues.milestone_id AND n.repository_id = $1), number =",
            target.key
        ),
        numbers(target).current(),
        sql!(
            "WHERE id = $1 AND version = $2 AND EXISTS (SELECT 1 FROM repositories r WHERE r.id = $3 \
             AND r.state = 'active' AND r.owner_id = $4)",
            issue.id,
            issue.version,
            target.key,
            target.owner.id
        ),
    ]);
    [
        update.guarded(Guard::Rows(1)),
        sql!(
            "UPDATE issue_posts SET repository_id = $2 WHERE issue_id = $1",
            issue.id,
            target.key
        ),
        sql!(
            "UPDATE issue_attachments SET repository_id = $2 WHERE issue_id = $1",
            issue.id,
            target.key
        ),
        sql!(
            "INSERT INTO issue_redirects (repository_id, number, issue_id) VALUES ($1, $2, $3)",
            issue.repository_id,
            issue.number,
            issue.id
        ),
    ]
}

impl Tracker {
    /// Adds statements to every transfer. A module that stores an issue's repository calls it when it is created.
    pub fn add_transfer_step(&self, step: TransferStep) {
        let mut steps = self.extension::<TransferSteps>().unwrap_or_default();
        steps.0.push(step);
        self.add_extension(steps);
    }

    /// Moves an issue. The viewer must be able to write the issues of both repositories. Labels and the
    /// milestone are matched by name; missing labels are dropped unless `creates_labels` is set.
    #[boxed::future]
    pub async fn transfer_issue(
        &self,
        viewer: &Viewer,
        source: &Repository,
        issue: &Issue,
        target: &Repository,
        creates_labels: bool,
    ) -> Result<Issue> {
        let actor = self
            .authorize_transfer(viewer, source, issue, target)
            .await?;
        let moved = Issue {
            repository_id: target.key,
            ..issue.clone()
        };
        let floor = self.highest_mirrored_number(target).await?;
        let mut batch = Batch::from(numbers(target).increment_above(floor));
        batch.push(close_gap(source, issue));
        batch.extend(move_rows(issue, target));
        batch.extend(count_open(issue, -1, false));
        batch.extend(count_open(&moved, 1, false));
        reindex(&self.db, &mut batch, issue.id);
        for step in self.extension::<TransferSteps>().unwrap_or_default().0 {
            batch.extend(step(issue.id, target.key));
        }
        let mut editor = Editor {
            tracker: self,
            repository: target,
            issue: &moved,
            actor,
            is_writer: true,
            may_triage: true,
            batch: &mut batch,
        };
        editor.record(Change::Transferred {
            repository: source.key,
            number: issue.number,
        })?;
        editor.match_labels(creates_labels).await?;
        editor.unassign_outsiders().await?;
        let audit = Event::for_repository("issue.transfer", source).detail("number", issue.number);
        batch.push(audit.detail("to", target.full_name()).statement(&self.db));
        self.qualify_references(&mut batch, source, target, issue)
            .await?;
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard().is_some() => return Err(TrackerError::Changed),
            result => result?,
        };
        self.reload(issue.id).await
    }

    async fn authorize_transfer(
        &self,
        viewer: &Viewer,
        source: &Repository,
        issue: &Issue,
        target: &Repository,
    ) -> Result<AccountId> {
        issue.authorize(viewer, source, Action::Write)?;
        authorize(viewer, target, Kind::Issue, Action::Write)?;
        let actor = authorize_participant(viewer, source, issue.kind())?;
        let repositories = &self.state.forge.repositories;
        let obstacle = if issue.is_pull {
            "it is a pull request".to_owned()
        } else if source.key == target.key {
            "it is already in that repository".to_owned()
        } else if source.owner.id != target.owner.id {
            "that repository has another owner".to_owned()
        } else if let Some(widening) = repositories
            .check_flow(source, target, Flow::Requested)
            .await?
        {
            widening.describe(&source.full_name(), &target.full_name())
        } else {
            return Ok(actor);
        };
        Err(TrackerError::invalid(
            "repository",
            format!("this cannot be transferred, because {obstacle}"),
        ))
    }

    /// Finds the issue that had a number in a repository, if the viewer may read it where it is now.
    #[boxed::future]
    pub async fn transferred_issue(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        number: u64,
    ) -> Result<IssueDetails> {
        let select =
            "SELECT issue_id FROM issue_redirects WHERE repository_id = $1 AND number = $2";
        let ids: Vec<IssueId> = self
            .db
            .fetch_all(sql!(select, repository.key, number))
            .await?;
        self.readable_issues(viewer, &ids)
            .await?
            .pop()
            .ok_or(TrackerError::NotFound)
    }
}

impl Editor<'_> {
    async fn match_labels(&mut self, creates_missing: bool) -> Result<()> {
        let (tracker, id) = (self.tracker, self.issue.id);
        let usable = tracker.usable_labels(self.repository).await?;
        let (mut labels, mut created) = (Vec::<Label>::new(), Vec::new());
        for old in tracker
            .labels_of(&[id])
            .await?
            .remove(&id)
            .unwrap_or_default()
        {
            let key = name_key(&old.name);
            let namesakes = usable
                .iter()
                .chain(&created)
                .filter(|it| name_key(&it.name) == key);
            let label = match namesakes.min_by_key(|it| it.id != old.id).cloned() {
                Some(label) => label,
                None if creates_missing => {
                    let copy = Label {
                        id: LabelId(tracker.db.new_id()),
                        ..old
                    };
                    created.push(copy.clone());
                    copy
                }
                None => continue,
            };
            labels.retain(|it| {
                it.id != label.id && (it.scope().is_none() || it.scope() != label.scope())
            });
            labels.push(label);
        }
        if !created.is_empty() {
            if usable.iter().filter(|it| !it.is_organization).count() + created.len()
                > LABELS_PER_OWNER
            {
                return Err(TrackerError::invalid(
                    "repository",
                    format!("a repository has at most {LABELS_PER_OWNER} labels"),
                ));
            }
            let insert = LabelOwner::Repository(self.repository).insert(&created);
            self.batch
                .push(insert.guarded(Guard::Rows(created.len() as u64)));
        }
        let values = labels.iter().map(|label| label.id.to_value()).collect();
        self.replace_rows("issue_labels", "label_id", "label_count", values);
        Ok(())
    }

    async fn unassign_outsiders(&mut self) -> Result<()> {
        let assignees = self.tracker.assignees_of(&[self.issue.id]).await?;
        let assignees = Vec::from_iter(assignees.into_iter().map(|(_, account)| account));
        let readers = self
            .tracker
            .readers_among(self.repository, Kind::Issue, &assignees)
            .await?;
        self.assignees(&SetEdit::Replace(readers), &[]).await
    }
}
