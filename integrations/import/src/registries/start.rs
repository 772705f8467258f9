//! Starting, finding and deleting registry imports.

use domain::audit::Event;
use domain::secrets::Secrets;
use domain::{DbError, Page, Slice};
use frontend_core::api::ApiError;
use frontend_core::error::status;
use integrations_sources::Credentials;
use integrations_sources::registries::{Item, List, Product, RegistrySource, Selection, Task};
use platform_db::{Batch, Guard, Statement, sql};
use platform_jobs::Job;
use registry_core::VisibilitySetting;
use serde::Deserialize;
use utoipa::ToSchema;

use super::items;
use super::job::RunRegistryImports;
use super::model::{Access, Plan, RegistryImport, State};
use super::schema::SECRET_KIND;
use crate::ImportModule;
use crate::import::{conflict, to_json};
use crate::limits::{ITEM_TEXT_BYTES, NAME_BYTES, REGISTRY_IMPORTS, SELECTED_NAMES};
use crate::start::{credentials, invalid, refusal, trim};

/// The registry to import.
#[derive(Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub(super) struct RegistryImportOptions {
    /// The address of the server, or of one repository, Harbor project or image namespace.
    pub(super) source: String,
    /// `nexus`, `artifactory`, `harbor`, `verdaccio` or `oci`.
    pub(super) service: String,
    pub(super) auth_username: String,
    /// A password or a token.
    pub(super) auth_token: String,
    /// The names of repositories, Harbor projects, images or npm packages; by default all.
    pub(super) only: Vec<String>,
    /// That of new packages: `private` (the default), `internal` or `public`.
    pub(super) visibility: String,
}

impl RegistryImportOptions {
    fn parse(&self) -> Result<(Plan, Credentials), ApiError> {
        let unknown = || {
            invalid(
                "service",
                "use nexus, artifactory, harbor, verdaccio or oci",
            )
        };
        let product = Product::parse(&self.service).ok_or_else(unknown)?;
        let visibility = match trim(&self.visibility) {
            "" | "private" => VisibilitySetting::Private,
            "internal" => VisibilitySetting::Internal,
            "public" => VisibilitySetting::Public,
            _ => return Err(invalid("visibility", "use private, internal or public")),
        };
        let only = Vec::from_iter(self.only.iter().map(|it| trim(it).to_owned()));
        if only.len() > SELECTED_NAMES
            || only.iter().any(|it| !(1..=NAME_BYTES).contains(&it.len()))
        {
            return Err(invalid(
                "only",
                format!("give at most {SELECTED_NAMES} names of 1 to {NAME_BYTES} bytes"),
            ));
        }
        let (address, embedded) = Credentials::split(trim(&self.source));
        if address.len() > ITEM_TEXT_BYTES {
            return Err(invalid(
                "source",
                format!("it is longer than {ITEM_TEXT_BYTES} bytes"),
            ));
        }
        let selection =
            Selection::parse(product, &address, only).map_err(|it| invalid("source", it))?;
        let given = match credentials(&self.auth_username, &self.auth_token)? {
            given if given.secret.is_empty() => credentials(&embedded.user, &embedded.secret)?,
            given => given,
        };
        Ok((
            Plan {
                selection,
                visibility,
            },
            given,
        ))
    }
}

impl ImportModule {
    pub(super) async fn registry_import(
        &self,
        access: &Access,
        id: i64,
    ) -> Result<RegistryImport, ApiError> {
        let query = RegistryImport::select(
            access.owner().id,
            sql!("m.id = $1 AND m.state <> 'deleting'", id),
        );
        self.db
            .fetch_optional(query)
            .await?
            .ok_or_else(ApiError::not_found)
    }

    pub(super) async fn registry_imports(
        &self,
        access: &Access,
        slice: Slice,
    ) -> Result<Page<RegistryImport>, DbError> {
        let all = sql!("m.state <> 'deleting' ORDER BY m.started DESC, m.id");
        self.db
            .fetch_page(RegistryImport::select(access.owner().id, all), slice)
            .await
    }

    /// Starts a run. If the same one is unfinished, continues that with the new credentials.
    pub(super) async fn start_registry_import(
        &self,
        access: &Access,
        options: &RegistryImportOptions,
    ) -> Result<RegistryImport, ApiError> {
        let ((plan, credentials), owner) = (options.parse()?, access.owner().id);
        let source = RegistrySource::new(self.outbound(), plan.selection.clone(), &credentials)
            .map_err(refusal)?;
        source.check().await.map_err(refusal)?;
        if source.list(&List::Root).await.map_err(refusal)?.is_empty() {
            return Err(ApiError::invalid(
                "the source has nothing that these credentials may read",
            ));
        }
        let (id, mut batch) = self.prepare_run(access, &plan).await?;
        let resume = "UPDATE registry_imports SET state = 'running', creator_id = $2, due = $3, failures = 0, \
            revision = revision + 1, message = '', finished = NULL WHERE id = $1";
        batch.push(sql!(resume, id, access.viewer().account(), self.db.now()));
        let stored = self
            .state
            .forge
            .secrets
            .store(SECRET_KIND, id, &to_json(&credentials)?)
            .await;
        batch.push(stored.map_err(|it| ApiError::new(status(it.failure()), it.to_string()))?);
        batch.push(self.audit("import.start_registry", access, &plan));
        RunRegistryImports { owner }.enqueue(&self.db, &mut batch)?;
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard().is_some() => Err(conflict(
                "another request has changed this import; try again",
            )),
            Err(error) => Err(error.into()),
            Ok(_) => self.registry_import(access, id).await,
        }
    }

    /// Returns the id of the source's import, and the statements that create it or its next run.
    async fn prepare_run(&self, access: &Access, plan: &Plan) -> Result<(i64, Batch), ApiError> {
        let (owner, address, now) = (access.owner().id, plan.selection.address(), self.db.now());
        let existing = RegistryImport::select(owner, sql!("m.source = $1", address));
        let (id, run, statement) = match self.db.fetch_optional::<RegistryImport>(existing).await? {
            Some(old) if old.state != State::Finished && old.plan == *plan => {
                let same = "SELECT id FROM registry_imports WHERE id = $1 AND run_id = $2 AND state <> 'deleting'";
                return Ok((
                    old.id,
                    sql!(same, old.id, old.run_id)
                        .guarded(Guard::Rows(1))
                        .into(),
                ));
            }
            Some(old) if old.state == State::Running => {
                return Err(conflict(
                    "this source is being imported with other options; wait for that import, or delete it",
                ));
            }
            Some(old) => {
                let next = "UPDATE registry_imports SET run_id = run_id + 1, plan = $3, checkpoint = '{}', \
                    started = $4 WHERE id = $1 AND revision = $2";
                (
                    old.id,
                    old.run_id + 1,
                    sql!(next, old.id, old.revision, to_json(plan)?, now),
                )
            }
            None => {
                let count = sql!(
                    "SELECT count(*) FROM registry_imports WHERE owner_id = $1",
                    owner
                );
                if self.db.fetch_one::<u64>(count).await? >= REGISTRY_IMPORTS {
                    return Err(conflict(format!(
                        "an owner has at most {REGISTRY_IMPORTS} registry imports; delete one"
                    )));
                }
                let insert = "INSERT INTO registry_imports (id, owner_id, creator_id, source, state, run_id, \
                    revision, failures, started, message, plan, checkpoint) \
                    VALUES ($1, $2, $3, $4, 'running', 1, 0, 0, $5, '', $6, '{}') ON CONFLICT DO NOTHING";
                let (id, creator) = (self.db.new_id(), access.viewer().account());
                (
                    id,
                    1,
                    sql!(insert, id, owner, creator, address, now, to_json(plan)?),
                )
            }
        };
        let mut batch = Batch::from(statement.guarded(Guard::Rows(1)));
        // An abandoned run may have compared an index without applying its tags and states.
        let forget = "UPDATE registry_import_items SET fingerprint = '' WHERE import_id = $1 AND run_id = $2 \
                      AND outcome = 'listed' AND priority = $3 AND EXISTS \
                      (SELECT 1 FROM registry_import_items WHERE import_id = $1 AND run_id = $2 AND outcome = 'pending')";
        batch.push(sql!(forget, id, run - 1, items::INDEX_PRIORITY));
        batch.extend(items::enqueue(
            id,
            run,
            &[Item::new("repository", address, Task::List(List::Root))],
        )?);
        Ok((id, batch))
    }

    /// Stops an import and deletes its report. The packages stay.
    pub(super) async fn delete_registry_import(
        &self,
        access: &Access,
        id: i64,
    ) -> Result<(), ApiError> {
        let (import, owner) = (self.registry_import(access, id).await?, access.owner().id);
        let update = "UPDATE registry_imports SET state = 'deleting', source = NULL, due = $2, \
            revision = revision + 1 WHERE id = $1";
        let mut batch = Batch::from(vec![
            sql!(update, id, self.db.now()),
            Secrets::delete(SECRET_KIND, id),
            self.audit("import.delete_registry", access, &import.plan),
        ]);
        RunRegistryImports { owner }.enqueue(&self.db, &mut batch)?;
        self.db.execute(batch).await?;
        Ok(())
    }

    fn audit(&self, action: &'static str, access: &Access, plan: &Plan) -> Statement {
        Event::new(action, &access.owner().name)
            .owner(access.owner().id)
            .detail("source", plan.selection.address())
            .detail("visibility", plan.visibility.as_str())
            .statement(&self.db)
    }
}
