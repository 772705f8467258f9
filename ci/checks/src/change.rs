//! Creating and updating check runs, together with the statuses that mirror them.

use domain::ObjectChanged;
use domain::statuses::{NewStatus, SetStatusError, StatusSource, Statuses};
use domain::{Repository, Viewer};
use git_id::ObjectId;
use platform_db::{Batch, Guard, Statement, sql};
use serde_json::json;

use crate::edit::cut;
use crate::limits::{ANNOTATIONS_PER_RUN, ATTEMPTS, LINE_BYTES, OUTPUT_BYTES};
use crate::run::{of_commit, select_reported};
use crate::{CheckEdit, CheckError, CheckRun, CheckStatus, Checks, Scope};

/// The batch of one change.
struct Change<'a> {
    checks: &'a Checks,
    repository: &'a Repository,
    scope: Scope,
    batch: Batch,
    /// The errors for guards that enforce limits. Any other guard detects a concurrent change.
    limits: Vec<(usize, CheckError)>,
}

impl Checks {
    /// Creates a check run on a commit. It replaces an earlier one of the same name, in any letter case.
    #[boxed::future]
    pub async fn create(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        commit: &ObjectId,
        edit: &CheckEdit,
    ) -> Result<CheckRun, CheckError> {
        let scope = Scope::for_writing(viewer, repository)?;
        if edit.name.is_none() {
            return Err(CheckError::invalid("name", "is required"));
        }
        let blank = CheckRun {
            id: self.db.new_id(),
            suite_id: self.db.new_id(),
            head_sha: commit.to_string(),
            name: String::new(),
            title: String::new(),
            external_id: String::new(),
            details_url: String::new(),
            status: CheckStatus::Queued,
            conclusion: None,
            started: Some(self.db.now()),
            completed: None,
            created: self.db.now(),
            annotation_count: 0,
            has_report: false,
            creator_id: viewer.account(),
            workflow_id: None,
            workflow_name: None,
            event: None,
            run_number: None,
            is_latest: false,
            version: 0,
        };
        self.save(viewer, repository, scope, &blank, edit).await
    }

    /// Changes a check run. Of a CI job, only the output can be changed.
    #[boxed::future]
    pub async fn update(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        id: i64,
        edit: &CheckEdit,
    ) -> Result<CheckRun, CheckError> {
        let scope = Scope::for_writing(viewer, repository)?;
        for _ in 0..ATTEMPTS {
            let old = self.run(scope, id).await?.ok_or(CheckError::NotFound)?;
            match self.save(viewer, repository, scope, &old, edit).await {
                Err(CheckError::Changed) => {}
                result => return result,
            }
        }
        Err(CheckError::Changed)
    }

    async fn save(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        scope: Scope,
        old: &CheckRun,
        edit: &CheckEdit,
    ) -> Result<CheckRun, CheckError> {
        edit.validate()?;
        let mut run = edit.apply(old, self.db.now())?;
        let mut change = Change {
            checks: self,
            repository,
            scope,
            batch: Batch::new(),
            limits: Vec::new(),
        };
        if !old.has_report {
            change.batch.push(insert(scope, &run));
        }
        let is_completed = run.status == CheckStatus::Completed && old.status != run.status;
        for (action, has_happened) in [("created", !old.has_report), ("completed", is_completed)] {
            if has_happened && !run.is_job() {
                let details =
                    json!({ "id": run.id, "status": run.status, "conclusion": run.conclusion });
                ObjectChanged::new("check_run", action, details)
                    .of(repository)
                    .add_to(&self.db, &mut change.batch)?;
            }
        }
        // Changes of the output alone are not guarded, so annotations can be added concurrently.
        if !run.is_job() && run != *old {
            // The status names the account that made this change.
            run.creator_id = viewer.account();
            change.set_state(old, run).await?;
        }
        change.set_output(old.id, edit);
        change.commit().await?;
        self.run(scope, old.id).await?.ok_or(CheckError::NotFound)
    }
}

impl Change<'_> {
    async fn set_state(&mut self, old: &CheckRun, mut run: CheckRun) -> Result<(), CheckError> {
        let has_new_name = run.name != old.name;
        if has_new_name {
            let replace = "UPDATE check_runs SET is_latest = 0, version = version + 1 \
                WHERE repository_id = $1 AND head_sha = $2 AND is_latest = 1 AND lower(name) = lower($3) \
                AND id <> $4";
            self.batch.push(sql!(
                replace,
                self.repository.key,
                run.head_sha,
                run.name,
                run.id
            ));
            run.is_latest = true;
        }
        self.batch.push(update_state(&run));
        self.batch.push(
            self.checks
                .upsert_suite(self.scope, &run.head_sha, run.suite_id),
        );
        if old.is_latest && !run.name.eq_ignore_ascii_case(&old.name) {
            self.restore_previous(old).await?;
        }
        if has_new_name
            || (run.is_latest && (run.outcome(), &run.title) != (old.outcome(), &old.title))
        {
            self.mirror(&run)?;
        }
        Ok(())
    }

    /// Gives the former name of a renamed check run back to the one that it had replaced.
    async fn restore_previous(&mut self, old: &CheckRun) -> Result<(), CheckError> {
        self.batch.push(Statuses::retire_check_run(
            self.repository.key,
            &old.head_sha,
            old.id,
        ));
        let rest = "AND c.is_latest = 0 AND lower(c.name) = lower($1) ORDER BY c.created DESC, c.id LIMIT 1";
        let query = select_reported(self.scope)
            .push(of_commit(self.scope, "c", &old.head_sha))
            .push(sql!(rest, old.name))
            .build();
        if let Some(mut previous) = self.checks.db.fetch_optional::<CheckRun>(query).await? {
            previous.is_latest = true;
            self.batch.push(update_state(&previous));
            self.mirror(&previous)?;
        }
        Ok(())
    }

    fn mirror(&mut self, run: &CheckRun) -> Result<(), CheckError> {
        let (app, (state, label)) = (&self.checks.engine.state, run.outcome());
        let status = NewStatus {
            context: &run.name,
            state,
            description: if run.title.is_empty() {
                label
            } else {
                &run.title
            },
            target_url: &format!(
                "{}/{}/{}",
                app.base_url().as_str(),
                self.repository.full_name(),
                run.page_path()
            ),
            creator: run.creator_id,
        };
        let source = StatusSource::CheckRun(run.id);
        let guard = app.forge.statuses.add_to_batch(
            &mut self.batch,
            self.repository.key,
            &run.head_sha,
            status,
            source,
        )?;
        self.limits.push((guard, SetStatusError::TooMany.into()));
        Ok(())
    }

    fn set_output(&mut self, id: i64, edit: &CheckEdit) {
        let text = |text: &Option<String>, bytes| text.as_deref().map(|text| cut(text, bytes));
        let update = sql!(
            "UPDATE check_runs SET title = coalesce($2, title), summary = coalesce($3, summary), \
             body = coalesce($4, body), images = coalesce($5, images) WHERE id = $1",
            id,
            text(&edit.title, LINE_BYTES),
            text(&edit.summary, OUTPUT_BYTES),
            text(&edit.text, OUTPUT_BYTES),
            edit.images_markdown()
        );
        self.batch.push(update.guarded(Guard::Rows(1)));
        if edit.annotations.is_empty() {
            return;
        }
        for (index, annotation) in edit.annotations.iter().enumerate() {
            self.batch.push(annotation.insert(id, index));
        }
        let count = "UPDATE check_runs SET annotation_count = annotation_count + $2 \
                     WHERE id = $1 AND annotation_count + $2 <= $3";
        let count = sql!(count, id, edit.annotations.len(), ANNOTATIONS_PER_RUN);
        let guard = self.batch.push(count.guarded(Guard::Rows(1)));
        let problem = format!("are limited to {ANNOTATIONS_PER_RUN} per check run");
        self.limits
            .push((guard, CheckError::invalid("annotations", problem)));
    }

    async fn commit(self) -> Result<(), CheckError> {
        let Err(error) = self.checks.db.execute(self.batch).await else {
            return Ok(());
        };
        let guard = error.failed_guard().ok_or(error)?;
        let limit = self.limits.into_iter().find(|(index, _)| *index == guard);
        Err(limit.map_or(CheckError::Changed, |(_, error)| error))
    }
}

fn insert(scope: Scope, run: &CheckRun) -> Statement {
    sql!(
        "INSERT INTO check_runs (id, repository_id, head_sha, run_id, creator_id, created) \
         VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING",
        run.id,
        scope.repository,
        run.head_sha,
        run.is_job().then_some(run.suite_id),
        run.creator_id,
        run.created
    )
}

fn update_state(run: &CheckRun) -> Statement {
    let update = sql!(
        "UPDATE check_runs SET version = version + 1, is_latest = $3, name = $4, status = $5, \
         conclusion = $6, external_id = $7, details_url = $8, started = $9, completed = $10 \
         WHERE id = $1 AND version = $2",
        run.id,
        run.version,
        run.is_latest,
        run.name,
        run.status,
        run.conclusion,
        run.external_id,
        run.details_url,
        run.started,
        run.completed
    );
    update.guarded(Guard::Rows(1))
}
