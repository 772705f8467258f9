//! Changing the labels, assignees, milestone and due date of an issue.

use domain::AccountId;
use platform_db::{SqlBuilder, ToValue, Value, sql};
use runtime::Timestamp;

use super::edit::Editor;
use crate::accounts::select_assignable;
use crate::error::Result;
use crate::limits::{ASSIGNEES, LABELS_PER_ISSUE};
use crate::query::{concat, is_in};
use crate::{Change, Label, LabelId, MilestoneId, MilestoneRef, SetEdit, TrackerError};

impl<T: Copy + PartialEq> SetEdit<T> {
    /// Returns the additions and removals that lead from `old` to `new`.
    pub fn between(old: &[T], new: &[T]) -> Self {
        let without = |all: &[T], some: &[T]| {
            all.iter()
                .copied()
                .filter(|it| !some.contains(it))
                .collect()
        };
        Self::Update {
            add: without(new, old),
            remove: without(old, new),
        }
    }

    /// Returns the values that stay and those that are new, in their given order.
    fn split(&self, current: &[T], field: &'static str, limit: usize) -> Result<(Vec<T>, Vec<T>)> {
        let (Self::Add(named)
        | Self::Remove(named)
        | Self::Replace(named)
        | Self::Update { add: named, .. }) = self;
        let stays = |value: &T| match self {
            Self::Add(_) => true,
            Self::Update { remove, .. } => !remove.contains(value),
            Self::Remove(_) => !named.contains(value),
            Self::Replace(_) => named.contains(value),
        };
        let (kept, mut added): (Vec<T>, _) =
            (current.iter().copied().filter(stays).collect(), Vec::new());
        for value in named.iter().filter(|_| !matches!(self, Self::Remove(_))) {
            if !current.contains(value) && !added.contains(value) {
                added.push(*value);
            }
            if kept.len() + added.len() > limit {
                return Err(TrackerError::invalid(
                    field,
                    format!("an issue has at most {limit} {field}"),
                ));
            }
        }
        Ok((kept, added))
    }
}

impl Editor<'_> {
    /// Changes the labels. Those of `optional` that are usable are added first, for any actor.
    /// `created` are the labels that this batch creates.
    pub(super) async fn labels(
        &mut self,
        edit: &SetEdit<LabelId>,
        optional: &[LabelId],
        created: Vec<Label>,
    ) -> Result<()> {
        let id = self.issue.id;
        let current = self
            .tracker
            .labels_of(&[id])
            .await?
            .remove(&id)
            .unwrap_or_default();
        let ids: Vec<LabelId> = current.iter().map(|label| label.id).collect();
        let (kept, named) = edit.split(&ids, "labels", LABELS_PER_ISSUE)?;
        if kept.len() != ids.len() || !named.is_empty() {
            self.require_triage()?;
        }
        let room = LABELS_PER_ISSUE.saturating_sub(kept.len() + named.len());
        let wanted: Vec<LabelId> = optional.iter().take(room).chain(&named).copied().collect();
        let mut usable = self
            .tracker
            .usable_labels_among(self.repository, Some(&wanted))
            .await?;
        usable.extend(created);
        let mut labels: Vec<&Label> = current.iter().filter(|it| kept.contains(&it.id)).collect();
        for id in &wanted {
            let message = match usable.iter().find(|label| label.id == *id) {
                Some(label) if !label.is_archived => {
                    let scope = label.scope();
                    labels.retain(|it| it.id != *id && (scope.is_none() || it.scope() != scope));
                    labels.push(label);
                    continue;
                }
                _ if !named.contains(id) => continue,
                Some(label) => format!("the label {:?} is archived", label.name),
                None => format!("the label {id} does not exist in this repository"),
            };
            return Err(TrackerError::invalid("labels", message));
        }
        let added: Vec<Label> = labels
            .iter()
            .filter(|it| !ids.contains(&it.id))
            .map(|it| (*it).clone())
            .collect();
        let removed: Vec<Label> = current
            .iter()
            .filter(|it| !labels.contains(it))
            .cloned()
            .collect();
        if added.is_empty() && removed.is_empty() {
            return Ok(());
        }
        let values = labels.iter().map(|label| label.id.to_value()).collect();
        self.replace_rows("issue_labels", "label_id", "label_count", values);
        self.record(Change::LabelsChanged { added, removed })
    }

    /// Changes the assignees. Those of `optional` that can be assigned are added too, for any actor.
    pub(super) async fn assignees(
        &mut self,
        edit: &SetEdit<AccountId>,
        optional: &[AccountId],
    ) -> Result<()> {
        let current = self.tracker.assignees_of(&[self.issue.id]).await?;
        let current: Vec<AccountId> = current.into_iter().map(|(_, account)| account).collect();
        let (kept, mut added) = edit.split(&current, "assignees", ASSIGNEES)?;
        if kept.len() != current.len() || !added.is_empty() {
            self.require_triage()?;
        }
        let optional = &optional[..optional.len().min(ASSIGNEES)];
        let select = concat([
            select_assignable(self.repository, self.issue.kind()),
            sql!("AND u.id"),
        ]);
        let query = is_in(select, added.iter().chain(optional));
        let mut assignable: Vec<AccountId> = self.tracker.db.fetch_all(query).await?;
        // A site administrator has access without a grant.
        assignable.extend(self.is_writer.then_some(self.actor));
        if let Some(account) = added.iter().copied().find(|it| !assignable.contains(it)) {
            let name = self.tracker.accounts([account]).await?.get(account).name;
            let message =
                format!("{name} cannot be assigned: an assignee needs access to this repository");
            return Err(TrackerError::invalid("assignees", message));
        }
        for account in optional.iter().filter(|it| assignable.contains(it)) {
            if !added.contains(account) && kept.len() + added.len() < ASSIGNEES {
                added.push(*account);
            }
        }
        if kept.len() != current.len() || !added.is_empty() {
            let values = kept.iter().chain(&added).map(ToValue::to_value).collect();
            self.replace_rows("issue_assignees", "account_id", "assignee_count", values);
        }
        for account in current.into_iter().filter(|it| !kept.contains(it)) {
            self.record(Change::Unassigned { account })?;
        }
        added
            .into_iter()
            .try_for_each(|account| self.record(Change::Assigned { account }))
    }

    pub(super) fn replace_rows(
        &mut self,
        table: &str,
        column: &str,
        count_column: &str,
        values: Vec<Value>,
    ) {
        let id = self.issue.id;
        self.set(count_column, values.len());
        self.batch
            .push(sql!(format!("DELETE FROM {table} WHERE issue_id = $1"), id));
        if !values.is_empty() {
            let mut insert =
                SqlBuilder::new(sql!(format!("INSERT INTO {table} (issue_id, {column})")));
            insert.push_values(values.into_iter().map(|value| [id.to_value(), value]));
            self.batch.push(insert.build());
        }
    }

    pub(super) async fn milestone(&mut self, id: Option<MilestoneId>) -> Result<()> {
        let old = self.issue.milestone_id;
        if id == old {
            return Ok(());
        }
        self.require_triage()?;
        let select = "SELECT id, title FROM milestones WHERE repository_id = $1 AND id";
        let query = is_in(sql!(select, self.repository.key), old.into_iter().chain(id));
        let found: Vec<MilestoneRef> = self.tracker.db.fetch_all(query).await?;
        let [old, new] = [old, id].map(|id| found.iter().find(|it| Some(it.id) == id).cloned());
        if let (Some(id), None) = (id, &new) {
            let message = format!("the milestone {id} does not exist in this repository");
            return Err(TrackerError::invalid("milestone", message));
        }
        self.set("milestone_id", id);
        match old == new {
            true => Ok(()),
            false => self.record(Change::MilestoneChanged { old, new }),
        }
    }

    pub(super) fn due(&mut self, new: Option<Timestamp>) -> Result<()> {
        let old = self.issue.due;
        if new == old {
            return Ok(());
        }
        self.require_triage()?;
        self.set("due", new);
        self.record(Change::DueChanged { old, new })
    }
}
