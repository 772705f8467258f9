//! The labels of repositories and organisations.

use std::collections::HashMap;

use async_trait::async_trait;
use domain::ObjectChanged;
use domain::permissions::{Audience, authorize_organization};
use domain::tokens::Level;
use domain::{Action, DbError, Page, Repository, Slice, Viewer};
use frontend_core::api::ApiError;
use frontend_core::setup::{RepositorySetup, SettingsKind};
use platform_db::{Batch, Guard, SqlBuilder, Statement, ToValue, sql};
use serde_json::json;

use crate::access::{authorize_any, require};
use crate::cleanup::CleanUp;
use crate::error::Result;
use crate::limits::{
    IDS_PER_QUERY, LABEL_DESCRIPTION_CHARS, LABELS_PER_OWNER, NAME_CHARS, ROWS_PER_QUERY,
};
use crate::query::{concat, distinct, fetch_in, has_room, is_in};
use crate::{IssueId, Label, LabelEdit, LabelId, LabelOwner, Tracker, TrackerError, input};

pub(crate) const SELECT: &str = "SELECT id, is_organization, name, color, description, is_exclusive, is_archived FROM labels WHERE";

/// A built-in set of labels.
#[derive(Clone, Copy, Debug)]
pub struct LabelSet {
    /// Its name.
    pub name: &'static str,
    /// The name, colour and description of each label.
    pub labels: &'static [(&'static str, &'static str, &'static str)],
}

/// The built-in sets of labels.
pub const LABEL_SETS: &[LabelSet] = &[LabelSet {
    name: "Default",
    labels: &[
        ("bug", "d73a4a", "Behaves differently than it should"),
        ("documentation", "0075ca", "Concerns the manual or comments"),
        ("duplicate", "cfd3d7", "Reported before"),
        ("enhancement", "a2eeef", "Adds or improves a feature"),
        ("good first issue", "7057ff", "Suits a first contribution"),
        ("help wanted", "008672", "Open for anyone to take"),
        ("invalid", "e4e669", "Not a problem of this project"),
        ("question", "d876e3", "Asks for an explanation"),
        ("wontfix", "ffffff", "Stays as it is"),
    ],
}];

/// Finds a built-in set by its name, in any case.
pub fn label_set(name: &str) -> Option<&'static LabelSet> {
    LABEL_SETS
        .iter()
        .find(|set| set.name.eq_ignore_ascii_case(name.trim()))
}

impl LabelOwner<'_> {
    /// Checks that the viewer may read its labels, or with another action change them.
    pub fn authorize(self, viewer: &Viewer, action: Action) -> Result<()> {
        match (self, action) {
            (Self::Repository(repository), _) => authorize_any(viewer, repository, action),
            (Self::Organization(it), Action::Read) => require(authorize_organization(
                viewer,
                Audience::Anyone,
                Level::Read,
                it,
            )),
            (Self::Organization(it), _) => require(authorize_organization(
                viewer,
                Audience::Owners,
                Level::Write,
                it,
            )),
        }
    }

    /// Returns the columns `owner_id` and `is_organization`.
    fn columns(self) -> (i64, bool) {
        match self {
            Self::Repository(repository) => (repository.key.0, false),
            Self::Organization(organization) => (organization.owner.id.0, true),
        }
    }

    fn condition(self) -> Statement {
        let (id, is_organization) = self.columns();
        sql!(
            "owner_id = $1 AND is_organization = $2",
            id,
            is_organization
        )
    }

    /// Returns a statement that inserts those of some labels whose names are free.
    pub(crate) fn insert(self, labels: &[Label]) -> Statement {
        let (owner, is_organization) = self.columns();
        let rows = labels.iter().map(|it| {
            let key = input::name_key(&it.name);
            let values: [&dyn ToValue; 9] = [
                &it.id,
                &owner,
                &is_organization,
                &it.name,
                &key,
                &it.color,
                &it.description,
                &it.is_exclusive,
                &it.is_archived,
            ];
            values.map(ToValue::to_value)
        });
        let insert = "INSERT INTO labels (id, owner_id, is_organization, name, name_key, color, description, \
             is_exclusive, is_archived)";
        SqlBuilder::new(sql!(insert))
            .push_values(rows)
            .push(sql!("ON CONFLICT DO NOTHING"))
            .build()
    }
}

impl Label {
    pub(crate) fn apply(mut self, edit: LabelEdit) -> Result<Self> {
        self.name =
            input::required("name", &edit.name.unwrap_or(self.name), NAME_CHARS)?.to_owned();
        let description = edit.description.unwrap_or(self.description);
        self.description =
            input::line("description", &description, LABEL_DESCRIPTION_CHARS)?.to_owned();
        let color = edit.color.unwrap_or(self.color).trim().to_ascii_lowercase();
        let digits = color.strip_prefix('#').unwrap_or(&color);
        self.color = match (
            digits.len(),
            digits.bytes().all(|it| it.is_ascii_hexdigit()),
        ) {
            (3, true) => digits.chars().flat_map(|digit| [digit; 2]).collect(),
            (6, true) => digits.to_owned(),
            _ => {
                let message = "the color must be three or six hexadecimal digits, such as #00aabb";
                return Err(TrackerError::invalid("color", message));
            }
        };
        self.is_exclusive = edit.is_exclusive.unwrap_or(self.is_exclusive);
        self.is_archived = edit.is_archived.unwrap_or(self.is_archived);
        Ok(self)
    }

    fn name_is_taken(&self) -> TrackerError {
        TrackerError::invalid(
            "name",
            format!("a label with the name {:?} already exists", self.name),
        )
    }
}

impl Tracker {
    /// Loads those of some labels that exist.
    #[boxed::future]
    pub async fn labels_by_ids(&self, ids: &[LabelId]) -> Result<Vec<Label>, DbError> {
        fetch_in(&self.db, [&format!("{SELECT} id"), ""], ids, IDS_PER_QUERY).await
    }

    /// Lists an owner's own labels by name.
    #[boxed::future]
    pub async fn labels(
        &self,
        viewer: &Viewer,
        owner: LabelOwner<'_>,
        slice: Slice,
    ) -> Result<Page<Label>> {
        owner.authorize(viewer, Action::Read)?;
        let query = concat([sql!(SELECT), owner.condition(), sql!("ORDER BY name_key")]);
        Ok(self.db.fetch_page(query, slice).await?)
    }

    /// Finds one of an owner's own labels.
    #[boxed::future]
    pub async fn label(
        &self,
        viewer: &Viewer,
        owner: LabelOwner<'_>,
        id: LabelId,
    ) -> Result<Label> {
        owner.authorize(viewer, Action::Read)?;
        let query = concat([sql!(SELECT), owner.condition(), sql!("AND id = $1", id)]);
        self.db
            .fetch_optional(query)
            .await?
            .ok_or(TrackerError::NotFound)
    }

    /// Lists by name the labels of a repository and of its organisation, archived ones too.
    #[boxed::future]
    pub async fn usable_labels(&self, repository: &Repository) -> Result<Vec<Label>, DbError> {
        self.usable_labels_among(repository, None).await
    }

    pub(crate) async fn usable_labels_among(
        &self,
        repository: &Repository,
        ids: Option<&[LabelId]>,
    ) -> Result<Vec<Label>, DbError> {
        let owners =
            "((owner_id = $1 AND is_organization = 0) OR (owner_id = $2 AND is_organization = 1))";
        let owners = sql!(owners, repository.key, repository.owner.id);
        let among = ids.map_or(sql!(""), |ids| is_in(sql!("AND id"), ids));
        self.db
            .fetch_all(concat([
                sql!(SELECT),
                owners,
                among,
                sql!("ORDER BY name_key || '', is_organization"),
            ]))
            .await
    }

    /// Loads the labels of issues. Those of an organisation that a repository has left are omitted.
    #[boxed::future]
    pub async fn labels_of(
        &self,
        issues: &[IssueId],
    ) -> Result<HashMap<IssueId, Vec<Label>>, DbError> {
        let select = "SELECT x.issue_id, x.label_id FROM issue_labels x JOIN labels l ON l.id = x.label_id \
             WHERE (l.is_organization = 0 OR l.owner_id + 0 = (SELECT r.owner_id FROM issues i \
             JOIN repositories r ON r.id = i.repository_id WHERE i.id = x.issue_id)) AND x.issue_id";
        let query = [select, "ORDER BY l.name_key || '', l.id"];
        let links: Vec<(IssueId, LabelId)> =
            fetch_in(&self.db, query, issues, ROWS_PER_QUERY).await?;
        let ids = distinct(links.iter().map(|link| link.1));
        let labels = self.labels_by_ids(&ids).await?;
        let mut by_issue: HashMap<_, Vec<Label>> = HashMap::new();
        for (issue, id) in links {
            by_issue
                .entry(issue)
                .or_default()
                .extend(labels.iter().find(|it| it.id == id).cloned());
        }
        Ok(by_issue)
    }

    /// Counts the open issues and pull requests of a repository that have each label.
    #[boxed::future]
    pub async fn label_usage(
        &self,
        repository: &Repository,
    ) -> Result<HashMap<LabelId, u64>, DbError> {
        let select = "SELECT label_id, count(*) AS total FROM issue_labels WHERE issue_id IN (SELECT id FROM issues \
             WHERE repository_id = $1 AND is_pull IN (0, 1) AND is_closed = 0 AND label_count > 0) GROUP BY label_id";
        let rows: Vec<(LabelId, u64)> = self.db.fetch_all(sql!(select, repository.key)).await?;
        Ok(rows.into_iter().collect())
    }

    pub(crate) fn new_label(
        &self,
        owner: LabelOwner<'_>,
        (name, color, description): (&str, &str, &str),
    ) -> Label {
        Label {
            id: LabelId(self.db.new_id()),
            is_organization: owner.columns().1,
            name: name.to_owned(),
            color: color.to_owned(),
            description: description.to_owned(),
            is_exclusive: false,
            is_archived: false,
        }
    }

    /// Inserts the labels whose names are free, with the statements in `rest`, and returns their number.
    pub(crate) async fn insert_labels(
        &self,
        owner: LabelOwner<'_>,
        labels: &[Label],
        rest: Batch,
    ) -> Result<u64> {
        let room = has_room(
            concat([sql!("labels WHERE"), owner.condition()]),
            LABELS_PER_OWNER + 1,
        );
        let mut batch = Batch::from(vec![owner.insert(labels), room]);
        batch.append(rest);
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard().is_some() => Err(TrackerError::invalid(
                "name",
                format!("there can be at most {LABELS_PER_OWNER} labels"),
            )),
            result => Ok(result?.changed(0)),
        }
    }

    /// Creates a label.
    #[boxed::future]
    pub async fn create_label(
        &self,
        viewer: &Viewer,
        owner: LabelOwner<'_>,
        edit: LabelEdit,
    ) -> Result<Label> {
        owner.authorize(viewer, Action::Write)?;
        let label = self.new_label(owner, ("", "", "")).apply(edit)?;
        let mut batch = Batch::new();
        if let Some(event) = event("created", owner, &label) {
            let inserted = sql!("SELECT 1 FROM labels WHERE id = $1", label.id);
            event
                .if_exists(true, inserted)
                .add_to(&self.db, &mut batch)?;
        }
        match self
            .insert_labels(owner, std::slice::from_ref(&label), batch)
            .await?
        {
            0 => Err(label.name_is_taken()),
            _ => Ok(label),
        }
    }

    /// Adds the labels of a built-in set, except those whose names are taken.
    #[boxed::future]
    pub async fn apply_label_set(
        &self,
        viewer: &Viewer,
        owner: LabelOwner<'_>,
        name: &str,
    ) -> Result<()> {
        owner.authorize(viewer, Action::Write)?;
        self.add_label_set(owner, name).await
    }

    async fn add_label_set(&self, owner: LabelOwner<'_>, name: &str) -> Result<()> {
        let unknown = || {
            TrackerError::invalid(
                "issue_labels",
                format!("there is no label set {name:?}; use \"Default\""),
            )
        };
        let set = label_set(name).ok_or_else(unknown)?;
        let labels: Vec<Label> = set
            .labels
            .iter()
            .map(|it| self.new_label(owner, *it))
            .collect();
        self.insert_labels(owner, &labels, Batch::new())
            .await
            .map(drop)
    }

    /// Copies a template repository's own labels to a new repository.
    #[boxed::future]
    pub async fn copy_from_template(
        &self,
        template: &Repository,
        repository: &Repository,
    ) -> Result<(), DbError> {
        let query = concat([sql!(SELECT), LabelOwner::Repository(template).condition()]);
        let mut labels: Vec<Label> = self.db.fetch_all(query).await?;
        for labels in labels.chunks_mut(ROWS_PER_QUERY) {
            for label in labels.iter_mut() {
                label.id = LabelId(self.db.new_id());
            }
            self.db
                .execute(LabelOwner::Repository(repository).insert(labels))
                .await?;
        }
        Ok(())
    }

    /// Edits a label.
    #[boxed::future]
    pub async fn edit_label(
        &self,
        viewer: &Viewer,
        owner: LabelOwner<'_>,
        id: LabelId,
        edit: LabelEdit,
    ) -> Result<Label> {
        owner.authorize(viewer, Action::Write)?;
        let old = self.label(viewer, owner, id).await?;
        let label = old.clone().apply(edit)?;
        let update = sql!(
            "UPDATE labels SET name = $2, name_key = $3, color = $4, description = $5, is_exclusive = $6, \
             is_archived = $7 WHERE id = $1",
            id,
            label.name,
            input::name_key(&label.name),
            label.color,
            label.description,
            label.is_exclusive,
            label.is_archived,
        );
        let mut batch = Batch::from(update.guarded(Guard::Rows(1)));
        if let Some(event) = event("edited", owner, &label) {
            event
                .changed("name", &old.name, &label.name)
                .changed("color", &old.color, &label.color)
                .changed("description", &old.description, &label.description)
                .add_to(&self.db, &mut batch)?;
        }
        match self.commit(batch).await {
            Err(TrackerError::Db(error)) if error.failed_constraint().is_some() => {
                Err(label.name_is_taken())
            }
            result => result.map(|()| label),
        }
    }

    /// Deletes a label, and removes it from all issues.
    #[boxed::future]
    pub async fn delete_label(
        &self,
        viewer: &Viewer,
        owner: LabelOwner<'_>,
        id: LabelId,
    ) -> Result<()> {
        owner.authorize(viewer, Action::Write)?;
        let delete = concat([
            sql!("DELETE FROM labels WHERE id = $1 AND", id),
            owner.condition(),
        ]);
        let mut batch = Batch::from(delete.guarded(Guard::Rows(1)));
        if let Some(event) = event("deleted", owner, &self.label(viewer, owner, id).await?) {
            event.add_to(&self.db, &mut batch)?;
        }
        self.start_clean_up(&mut batch, CleanUp::Label(id))?;
        self.commit(batch).await
    }
}

#[async_trait]
impl RepositorySetup for Tracker {
    fn kind(&self) -> SettingsKind {
        SettingsKind::Labels
    }

    async fn copy(&self, template: &Repository, repository: &Repository) -> Result<(), DbError> {
        self.copy_from_template(template, repository).await
    }

    fn presets(&self) -> Vec<&'static str> {
        LABEL_SETS.iter().map(|set| set.name).collect()
    }

    async fn add_preset(&self, name: &str, repository: &Repository) -> Result<(), ApiError> {
        Ok(self
            .add_label_set(LabelOwner::Repository(repository), name)
            .await?)
    }
}

/// Returns the event of a repository's label. An organisation's labels have none.
fn event(action: &str, owner: LabelOwner<'_>, label: &Label) -> Option<ObjectChanged> {
    let LabelOwner::Repository(repository) = owner else {
        return None;
    };
    Some(ObjectChanged::new("label", action, json!({ "label": label })).of(repository))
}
