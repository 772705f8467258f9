//! Milestones.

use domain::ObjectChanged;
use domain::{Action, DbError, Page, Repository, RepositoryKey, Slice, Viewer};
use platform_db::{Batch, Guard, Statement, sql};
use runtime::Timestamp;
use serde_json::json;

use crate::access::{authorize, authorize_any};
use crate::cleanup::CleanUp;
use crate::error::Result;
use crate::limits::{MILESTONE_DESCRIPTION_CHARS, ROWS_PER_QUERY, TITLE_CHARS};
use crate::milestone_numbers::{assign_number, counter};
use crate::query::{concat, fetch_in};
use crate::{
    Kind, Milestone, MilestoneEdit, MilestoneFilter, MilestoneId, MilestoneSort, State, Tracker,
    TrackerError, input,
};

const SELECT: &str = "SELECT m.id, m.title, m.description, m.due, m.closed, m.created, m.updated, \
     coalesce(m.number, coalesce((SELECT value FROM counters WHERE scope = m.repository_id AND name = 'milestone'), 0) \
     + (SELECT count(*) FROM milestones o WHERE o.repository_id = m.repository_id AND o.number IS NULL \
     AND (o.created, o.id) <= (m.created, m.id))) AS number, \
     (SELECT count(*) FROM issues i WHERE i.milestone_id = m.id AND i.is_closed = 0) AS open_count, \
     (SELECT count(*) FROM issues i WHERE i.milestone_id = m.id AND i.is_closed = 1) AS closed_count, \
     (SELECT count(*) FROM issues i WHERE i.milestone_id = m.id AND i.is_closed = 0 AND i.is_pull = 1) AS open_pulls, \
     (SELECT count(*) FROM issues i WHERE i.milestone_id = m.id AND i.is_closed = 1 AND i.is_pull = 1) AS closed_pulls \
     FROM milestones m WHERE";

impl Milestone {
    fn empty(id: MilestoneId, number: u64, now: Timestamp) -> Self {
        Self {
            id,
            number,
            title: String::new(),
            description: String::new(),
            due: None,
            closed: None,
            open_count: 0,
            closed_count: 0,
            open_pulls: 0,
            closed_pulls: 0,
            created: now,
            updated: now,
        }
    }

    /// Returns its state.
    pub fn state(&self) -> State {
        State::of(self.closed.is_some())
    }

    /// Limits its counts to one kind.
    pub(crate) fn counting_only(mut self, kind: Kind) -> Self {
        let (open, closed) = (self.open_pulls, self.closed_pulls);
        (self.open_count, self.closed_count) = match kind {
            Kind::Pull => (open, closed),
            Kind::Issue => (self.open_count - open, self.closed_count - closed),
        };
        self
    }

    /// Limits its counts to what the viewer may read.
    #[must_use]
    pub fn seen_by(self, viewer: &Viewer, repository: &Repository) -> Self {
        match Kind::ALL.map(|kind| authorize(viewer, repository, kind, Action::Read).is_ok()) {
            [true, true] => self,
            [_, reads_pulls] => self.counting_only(Kind::of(reads_pulls)),
        }
    }
}

impl MilestoneFilter {
    fn order(&self) -> Statement {
        const CLOSED_SHARE: &str = "(SELECT count(nullif(i.is_closed, 0)) * 1000000 / nullif(count(*), 0) \
             FROM issues i WHERE i.milestone_id = milestones.id)";
        let columns: &[&str] = match self.sort {
            MilestoneSort::Due => &["coalesce(due, 9007199254740991)", "title_key"],
            MilestoneSort::Completeness => &[CLOSED_SHARE, "title_key"],
            MilestoneSort::Number => &["coalesce(number, 9007199254740991)", "created", "id"],
            MilestoneSort::Created => &["created", "number", "id"],
            MilestoneSort::Updated => &["updated", "number", "id"],
        };
        let direction = if self.is_descending { "DESC" } else { "ASC" };
        let terms = Vec::from_iter(columns.iter().map(|it| format!("{it} {direction}")));
        sql!(format!("ORDER BY {}", terms.join(", ")))
    }
}

impl Tracker {
    /// Lists a repository's milestones.
    #[boxed::future]
    pub async fn milestones(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        filter: &MilestoneFilter,
        slice: Slice,
    ) -> Result<Page<Milestone>> {
        authorize_any(viewer, repository, Action::Read)?;
        let state = match filter.state {
            Some(State::Open) => "AND closed IS NULL",
            Some(State::Closed) => "AND closed IS NOT NULL",
            None => "",
        };
        let part = input::name_key(&filter.title);
        let contains =
            (!part.is_empty()).then(|| sql!("AND replace(title_key, $1, '') <> title_key", part));
        let query = concat([
            sql!(
                format!("SELECT id FROM milestones WHERE repository_id = $1 {state}"),
                repository.key
            ),
            concat(contains),
            filter.order(),
        ]);
        let Page { items: ids, total } = self.db.fetch_page::<MilestoneId>(query, slice).await?;
        let mut items = self.milestones_by_ids(&ids).await?;
        items.sort_by_key(|milestone| ids.iter().position(|id| *id == milestone.id));
        let items = items
            .into_iter()
            .map(|it| it.seen_by(viewer, repository))
            .collect();
        Ok(Page { items, total })
    }

    /// Finds a milestone by its id, or else by its title in any case.
    #[boxed::future]
    pub async fn milestone(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        id_or_title: &str,
    ) -> Result<Milestone> {
        authorize_any(viewer, repository, Action::Read)?;
        let (id, key) = (
            id_or_title.parse::<i64>().unwrap_or(0),
            input::name_key(id_or_title),
        );
        let select = format!("{SELECT} m.repository_id = $1 AND (m.id = $2 OR m.title_key = $3)");
        let found: Vec<Milestone> = self
            .db
            .fetch_all(sql!(select, repository.key, id, key))
            .await?;
        found
            .into_iter()
            .max_by_key(|it| it.id.0 == id)
            .map(|it| it.seen_by(viewer, repository))
            .ok_or(TrackerError::NotFound)
    }

    /// Loads those of some milestones that exist.
    #[boxed::future]
    pub async fn milestones_by_ids(&self, ids: &[MilestoneId]) -> Result<Vec<Milestone>, DbError> {
        fetch_in(
            &self.db,
            [&format!("{SELECT} m.id"), ""],
            ids,
            ROWS_PER_QUERY,
        )
        .await
    }

    /// Returns those of some repositories in which somebody may read only issues or only pull requests.
    /// There, the milestone of an issue counts only its own kind, because any reader may be shown it.
    pub(crate) async fn with_partial_readers(
        &self,
        repositories: &[RepositoryKey],
    ) -> Result<Vec<RepositoryKey>, DbError> {
        let [issues, pulls] = Kind::ALL.map(|kind| kind.unit().bit());
        let both = issues | pulls;
        let select = format!(
            "SELECT r.id FROM repositories r WHERE ((r.disabled_units & {both}) <> 0 OR EXISTS (\
             SELECT 1 FROM access a WHERE a.owner_id = r.owner_id AND a.repository_id IN (0, r.id) \
             AND (a.rights & {both}) IN ({issues}, {pulls}))) AND r.id"
        );
        fetch_in(&self.db, [&select, ""], repositories, ROWS_PER_QUERY).await
    }

    /// Creates a milestone.
    #[boxed::future]
    pub async fn create_milestone(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        mut edit: MilestoneEdit,
    ) -> Result<Milestone> {
        authorize_any(viewer, repository, Action::Write)?;
        edit.title.get_or_insert_default();
        let (id, now) = (MilestoneId(self.db.new_id()), self.db.now());
        let insert = "INSERT INTO milestones (id, repository_id, title, title_key, description, created, updated) \
             VALUES ($1, $2, '', '', '', $3, $3)";
        self.store_milestone_numbers(repository).await?;
        // The event has the number, so that is chosen first and guarded.
        let mut number = self.next_milestone_number(repository).await?;
        loop {
            let mut batch = Batch::from(sql!(insert, id, repository.key, now));
            batch.extend(assign_number(repository, id));
            let chosen = sql!(
                "SELECT id FROM milestones WHERE id = $1 AND number = $2",
                id,
                number
            );
            batch.push(chosen.guarded(Guard::Rows(1)));
            let new = Milestone::empty(id, number, now);
            let saved = self
                .save_milestone(batch, viewer, repository, (new, true), &edit)
                .await;
            if matches!(saved, Err(TrackerError::NotFound)) {
                let next = self.next_milestone_number(repository).await?;
                if std::mem::replace(&mut number, next) != next {
                    continue;
                }
            }
            return saved;
        }
    }

    async fn next_milestone_number(&self, repository: &Repository) -> Result<u64, DbError> {
        let query = concat([
            sql!("SELECT 1 + coalesce("),
            counter(repository).current(),
            sql!(", 0)"),
        ]);
        self.db.fetch_one(query).await
    }

    /// Edits a milestone.
    #[boxed::future]
    pub async fn edit_milestone(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        id: MilestoneId,
        edit: MilestoneEdit,
    ) -> Result<Milestone> {
        authorize_any(viewer, repository, Action::Write)?;
        let old = self.milestones_by_ids(&[id]).await?.pop();
        let old = old.ok_or(TrackerError::NotFound)?;
        self.save_milestone(Batch::new(), viewer, repository, (old, false), &edit)
            .await
    }

    /// Commits an edit of `old` together with its event.
    async fn save_milestone(
        &self,
        mut batch: Batch,
        viewer: &Viewer,
        repository: &Repository,
        (old, is_new): (Milestone, bool),
        edit: &MilestoneEdit,
    ) -> Result<Milestone> {
        let (now, mut saved) = (self.db.now(), old.clone());
        let mut parts: Vec<Statement> = vec![sql!("UPDATE milestones SET updated = $1", now)];
        saved.updated = now;
        if let Some(title) = &edit.title {
            let title = input::required("title", title, TITLE_CHARS)?;
            title.clone_into(&mut saved.title);
            parts.push(sql!(
                ", title = $1, title_key = $2",
                title,
                input::name_key(title)
            ));
        }
        if let Some(description) = &edit.description {
            input::text("description", description, MILESTONE_DESCRIPTION_CHARS)?;
            saved.description.clone_from(description);
            parts.push(sql!(", description = $1", description));
            let text = frontend_core::SavedText {
                author: viewer.account(),
                repository: repository.key,
                unit: domain::Unit::Issues,
                is_draft: false,
                source: description,
            };
            batch.extend(self.keep_uploads(text).await?);
        }
        parts.extend(edit.due.map(|due| sql!(", due = $1", due)));
        parts.extend(edit.state.map(|state| match state {
            State::Open => sql!(", closed = NULL"),
            State::Closed => sql!(", closed = coalesce(closed, $1)", now),
        }));
        parts.push(sql!(
            "WHERE id = $1 AND repository_id = $2",
            old.id,
            repository.key
        ));
        batch.push(concat(parts).guarded(Guard::Rows(1)));
        saved.due = edit.due.unwrap_or(old.due);
        saved.closed = match edit.state.unwrap_or(old.state()) {
            State::Open => None,
            State::Closed => old.closed.or(Some(now)),
        };
        let event = |action| {
            ObjectChanged::new("milestone", action, json!({ "milestone": saved })).of(repository)
        };
        let event = match old {
            _ if is_new => event("created"),
            old if old.state() != saved.state() => {
                event(saved.closed.map_or("opened", |_| "closed"))
            }
            old => event("edited")
                .changed("title", &old.title, &saved.title)
                .changed("description", &old.description, &saved.description),
        };
        event.add_to(&self.db, &mut batch)?;
        match self.commit(batch).await {
            Err(TrackerError::Db(error)) if error.failed_constraint().is_some() => Err(
                TrackerError::invalid("title", "a milestone with this title already exists"),
            ),
            result => result.map(|()| saved.seen_by(viewer, repository)),
        }
    }

    /// Deletes a milestone. Its issues stay.
    #[boxed::future]
    pub async fn delete_milestone(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        id: MilestoneId,
    ) -> Result<()> {
        authorize_any(viewer, repository, Action::Write)?;
        self.store_milestone_numbers(repository).await?;
        let delete = sql!(
            "DELETE FROM milestones WHERE id = $1 AND repository_id = $2",
            id,
            repository.key
        );
        let mut batch = Batch::from(delete.guarded(Guard::Rows(1)));
        let old = self.milestones_by_ids(&[id]).await?.pop();
        ObjectChanged::new("milestone", "deleted", json!({ "milestone": old }))
            .of(repository)
            .add_to(&self.db, &mut batch)?;
        self.start_clean_up(&mut batch, CleanUp::Milestone(id))?;
        self.commit(batch).await
    }
}
