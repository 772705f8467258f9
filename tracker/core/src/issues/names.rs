//! Resolving the names of labels and assignees within the batch that uses them.

use std::collections::HashSet;

use domain::{AccountId, Viewer};
use platform_db::{Guard, Statement, sql};

use super::edit::Editor;
use crate::error::Result;
use crate::limits::{ASSIGNEES, LABELS_PER_ISSUE, LABELS_PER_OWNER};
use crate::query::{exists, has_room};
use crate::{Label, LabelEdit, LabelId, LabelOwner, NewIssue, SetEdit, TrackerError, name_key};

/// The most labels that a request may name, including repetitions.
const NAMED_LABELS: usize = 2 * LABELS_PER_ISSUE;

/// A label as a client names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LabelKey {
    /// Its id.
    Id(LabelId),
    /// Its name, in any letter case.
    Name(String),
}

/// The policy for a name that no label has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MissingLabels {
    /// The request is refused.
    #[default]
    Refuse,
    /// The label is created together with the change, as in GitHub's API.
    Create,
}

/// The policy for the labels, assignees, milestone and due date of an author who may not set them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ForbiddenTriage {
    /// The request is refused.
    #[default]
    Refuse,
    /// They are left out, as in Gitea's API.
    Ignore,
}

impl NewIssue {
    /// Applies [`Self::forbidden_triage`].
    pub(super) fn for_author(mut self, may_triage: bool) -> Self {
        if !may_triage && self.forbidden_triage == ForbiddenTriage::Ignore {
            self.labels.clear();
            self.label_keys.clear();
            self.assignees.clear();
            self.assignee_names.clear();
            (self.milestone, self.due) = (None, None);
        }
        self
    }
}

impl Editor<'_> {
    /// Like [`Self::labels`], for labels as a client named them.
    pub(super) async fn labels_by_key(
        &mut self,
        edit: &SetEdit<LabelKey>,
        missing: MissingLabels,
        optional: &[LabelId],
    ) -> Result<()> {
        let (mut created, refuse) = (Vec::new(), MissingLabels::Refuse);
        let edit = match edit {
            SetEdit::Add(keys) => SetEdit::Add(self.label_ids(keys, missing, &mut created).await?),
            SetEdit::Replace(keys) => {
                SetEdit::Replace(self.label_ids(keys, missing, &mut created).await?)
            }
            SetEdit::Remove(keys) => {
                SetEdit::Remove(self.label_ids(keys, refuse, &mut created).await?)
            }
            SetEdit::Update { add, remove } => SetEdit::Update {
                add: self.label_ids(add, missing, &mut created).await?,
                remove: self.label_ids(remove, refuse, &mut created).await?,
            },
        };
        if !created.is_empty() {
            self.create_labels(&created).await?;
        }
        self.labels(&edit, optional, created).await
    }

    /// Resolves labels in order, and adds those that must be created to `created`.
    async fn label_ids(
        &self,
        keys: &[LabelKey],
        missing: MissingLabels,
        created: &mut Vec<Label>,
    ) -> Result<Vec<LabelId>> {
        if keys.len() > NAMED_LABELS {
            let message = format!("an issue has at most {LABELS_PER_ISSUE} labels");
            return Err(TrackerError::invalid("labels", message));
        }
        let names = Vec::from_iter(keys.iter().filter_map(|key| match key {
            LabelKey::Name(name) => Some(name.clone()),
            LabelKey::Id(_) => None,
        }));
        let found = match names.is_empty() {
            true => Vec::new(),
            false => self.tracker.labels_named(self.repository, &names).await?,
        };
        let resolve = |key: &LabelKey| {
            let (name, wanted) = match key {
                LabelKey::Id(id) => return Ok(*id),
                LabelKey::Name(name) => (name, name_key(name)),
            };
            let mut known = found.iter().chain(created.iter());
            if let Some(label) = known.find(|it| name_key(&it.name) == wanted) {
                return Ok(label.id);
            }
            if missing == MissingLabels::Refuse {
                let message = format!("the label {name:?} does not exist");
                return Err(TrackerError::invalid("labels", message));
            }
            let owner = LabelOwner::Repository(self.repository);
            let label = self
                .tracker
                .new_label(owner, (name, Label::DEFAULT_COLOR, ""));
            let id = label.id;
            created.push(label.apply(LabelEdit::default())?);
            Ok(id)
        };
        keys.iter().map(resolve).collect()
    }

    /// Adds new labels to the batch. A guard fails if another request takes a name or the room first.
    async fn create_labels(&mut self, labels: &[Label]) -> Result<()> {
        self.require_writer()?;
        let rows = sql!(
            "labels WHERE owner_id = $1 AND is_organization = 0",
            self.repository.key
        );
        let room = has_room(rows, (LABELS_PER_OWNER + 1).saturating_sub(labels.len()));
        let query = Statement::new(room.sql.clone(), room.params.clone());
        if !exists(&self.tracker.db, query).await? {
            let message = format!("there can be at most {LABELS_PER_OWNER} labels");
            return Err(TrackerError::invalid("name", message));
        }
        let insert = LabelOwner::Repository(self.repository).insert(labels);
        self.batch
            .extend([room, insert.guarded(Guard::Rows(labels.len() as u64))]);
        Ok(())
    }

    /// Returns the assignees that a new issue names by id or by name.
    pub(super) async fn assignee_ids(
        &self,
        viewer: &Viewer,
        new: &NewIssue,
    ) -> Result<Vec<AccountId>> {
        let invalid = |message: String| TrackerError::invalid("assignees", message);
        let mut names = new.assignee_names.clone();
        let mut seen = HashSet::new();
        names.retain(|name| !name.is_empty() && seen.insert(name.to_lowercase()));
        if names.len() > ASSIGNEES {
            return Err(invalid(format!(
                "an issue has at most {ASSIGNEES} assignees"
            )));
        }
        let mut ids = new.assignees.clone();
        for name in names {
            let found = self
                .tracker
                .find_user(viewer, Some(self.repository), &name)
                .await?;
            ids.push(found.ok_or_else(|| {
                invalid(format!(
                    "invalid `assignees`: the user {name:?} does not exist"
                ))
            })?);
        }
        Ok(ids)
    }
}
