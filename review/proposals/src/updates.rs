//! Starts the version updates of `dependabot.yml`.
//!
//! A run's occurrence is its entry with the next tick of its schedule. So each entry runs once between two ticks, and
//! again when it is changed, without any stored state.

use axum::{Extension, Json};
use domain::{AccountId, Repository, RepositoryKey};
use frontend_core::Committer;
use frontend_core::api::ApiError;
use frontend_core::permission::{Repo, Write};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use git_store::View;
use platform_db::{Batch, sql};
use platform_jobs::{Job, JobError, Progress};
use review_findings::{FindingsChanged, Scope};
use review_pulls::UPDATE_BRANCH_PREFIX;
use serde::{Deserialize, Serialize};
use serde_json::json;
use sha2::{Digest, Sha256};

use crate::dependabot::{Entry, Translation, translate};
use crate::order::{Order, Start, pass_secrets, step};
use crate::{Proposals, Result, config};

const SWEPT: usize = 100;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Sweep {}

impl Job for Sweep {
    const NAME: &'static str = "proposals.sweep";
}

/// Checks the next repositories after a key.
#[derive(Serialize, Deserialize)]
pub(crate) struct SweepPage(RepositoryKey);

impl Job for SweepPage {
    const NAME: &'static str = "proposals.sweep_page";
}

#[derive(Serialize, Deserialize)]
pub(crate) struct CheckUpdates(RepositoryKey);

impl Job for CheckUpdates {
    const NAME: &'static str = "proposals.check_updates";

    fn owner(&self) -> Option<platform_db::Statement> {
        Some(self.0.owner_query())
    }

    fn dedup_key(&self) -> Option<String> {
        Some(self.0.to_string())
    }
}

/// The version updates that a request started.
#[derive(Default, Serialize, utoipa::ToSchema)]
struct VersionUpdates {
    /// The ids of their runs.
    runs: Vec<i64>,
    /// Sentences about the parts of `dependabot.yml` that are not carried out.
    warnings: Vec<String>,
}

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new().routes(routes!(run_now))
}

/// Run every entry of `dependabot.yml` now
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/version-updates", tag = "repository", operation_id = "repoRunVersionUpdates",
    responses((status = 200, description = "The runs", body = VersionUpdates)),
)]
async fn run_now(
    repo: Repo<Write>,
    caller: Committer,
    Extension(module): Extension<Proposals>,
) -> Result<Json<VersionUpdates>> {
    let actor = caller.viewer.account().ok_or_else(ApiError::not_found)?;
    if module.writer(actor, repo.key).await?.is_none() {
        return Err(ApiError::new(
            http::StatusCode::FORBIDDEN,
            "only a person who may push can start updates",
        ));
    }
    Ok(Json(
        Box::pin(module.start_updates(&repo, Some(actor))).await?,
    ))
}

fn short_hash(text: &str) -> String {
    hex::encode(&Sha256::digest(text)[..4])
}

impl Proposals {
    /// Returns sentences about the faults of a repository's `dependabot.yml` and `agent.yml`.
    #[boxed::future]
    pub async fn warnings(&self, repository: &Repository) -> Vec<String> {
        let Ok(view) = View::open(&self.engine.state.git, repository).await else {
            return Vec::new();
        };
        let mut warnings = Vec::from_iter(
            config::read::<crate::agent::Agent>(&view, config::AGENT)
                .await
                .err()
                .map(|it| it.message().to_owned()),
        );
        if self
            .findings
            .policy(repository)
            .await
            .is_ok_and(|it| it.version_updates)
        {
            match read(&view).await {
                Ok(file) => warnings.extend(file.warnings),
                Err(error) => warnings.push(error.message().to_owned()),
            }
        }
        warnings
    }

    pub(crate) async fn sweep(self, _: Sweep) -> Result<Progress, JobError> {
        self.sweep_page(SweepPage(RepositoryKey(0))).await
    }

    pub(crate) async fn sweep_page(
        self,
        SweepPage(after): SweepPage,
    ) -> Result<Progress, JobError> {
        let select = "SELECT r.id FROM repositories r WHERE r.id > $1 AND EXISTS (SELECT 1 FROM security_settings s \
            WHERE s.repository_id IN (0, r.id) AND s.owner_id IN (0, r.owner_id) AND s.settings LIKE '%\"version_updates\":true%') \
            ORDER BY r.id LIMIT $2";
        let (db, mut batch) = (&self.engine.db, Batch::new());
        let keys: Vec<RepositoryKey> = db.fetch_all(sql!(select, after, SWEPT)).await?;
        for key in &keys {
            CheckUpdates(*key).enqueue(db, &mut batch)?;
        }
        if let Some(last) = keys.last() {
            SweepPage(*last).enqueue(db, &mut batch)?;
            db.execute(batch).await?;
        }
        Ok(Progress::Done)
    }

    /// The default branch is scanned after a push and after a change of the settings, which both can make an update due.
    pub(crate) async fn findings_changed(
        self,
        event: FindingsChanged,
    ) -> Result<Progress, JobError> {
        match event.scope {
            Scope::DefaultBranch => self.check_updates(CheckUpdates(event.repository)).await,
            Scope::Pull(_) => Ok(Progress::Done),
        }
    }

    pub(crate) async fn check_updates(
        self,
        CheckUpdates(key): CheckUpdates,
    ) -> Result<Progress, JobError> {
        if let Some(repository) = self
            .engine
            .state
            .forge
            .repositories
            .by_key(key)
            .await?
            .filter(|it| it.fork_of.is_none())
        {
            // The Actions tab shows a refusal.
            _ = config::refusal(Box::pin(self.start_updates(&repository, None)).await)
                .map_err(|error| error.message().to_owned())?;
        }
        Ok(Progress::Done)
    }

    /// Starts the scheduled entries, or all entries on a manual request.
    async fn start_updates(
        &self,
        repository: &Repository,
        actor: Option<AccountId>,
    ) -> Result<VersionUpdates> {
        if !self.is_active(repository) || !self.findings.policy(repository).await?.version_updates {
            return Err(ApiError::invalid(
                "version updates need the setting version_updates, Actions and pull requests",
            ));
        }
        let view = View::open(&self.engine.state.git, repository).await?;
        let (Translation { entries, warnings }, mut runs) = (read(&view).await?, Vec::new());
        for entry in &entries {
            runs.push(
                self.start(repository, &view, self.describe(entry, &warnings, actor)?)
                    .await?
                    .id
                    .0,
            );
        }
        Ok(VersionUpdates { runs, warnings })
    }

    fn describe<'a>(
        &self,
        entry: &'a Entry,
        warnings: &[String],
        actor: Option<AccountId>,
    ) -> Result<Start<'a>> {
        let db = &self.engine.db;
        let now =
            jiff::Timestamp::from_second(db.now().seconds().cast_signed()).unwrap_or_default();
        let period = actor.map_or_else(
            || {
                entry
                    .schedule
                    .next_after(now)
                    .unwrap_or_default()
                    .as_second()
            },
            |_| db.new_id(),
        );
        let script = concat!(
            "cat >\"$RUNNER_TEMP/update.mjs\" <<'END'\n",
            include_str!("../scripts/renovate.js"),
            "END\nnode \"$RUNNER_TEMP/update.mjs\""
        );
        let mut update = step("Update with Renovate", script);
        update["env"]["DEPENDABOT_TOOLS"] = json!("${{ vars.DEPENDABOT_TOOLS }}");
        let names = Vec::from_iter(entry.secrets.iter().map(|it| format!("DEPENDABOT_{it}")));
        let secrets = pass_secrets(&mut update, "", &names)?;
        let branch = format!(
            "{UPDATE_BRANCH_PREFIX}{}-{}/",
            entry.ecosystem,
            short_hash(&format!("{} {:?}", entry.title, entry.base))
        );
        Ok(Start {
            name: "Version updates",
            title: entry.title.clone(),
            occurrence: format!(
                "{branch} {period} {}",
                short_hash(&entry.config.to_string())
            ),
            actor,
            base: entry.base.as_deref(),
            job: json!({ "runs-on": "${{ vars.DEPENDABOT_RUNS_ON || 'ubuntu-latest' }}", "timeout-minutes": 60, "steps": [update] }),
            secrets,
            order: Order {
                branch,
                limit: entry.limit,
                labels: entry.labels.clone(),
                reference: String::new(),
                input: json!({ "config": entry.config, "warnings": warnings }),
            },
        })
    }
}

async fn read(view: &View) -> Result<Translation> {
    let mut file = config::read(view, config::DEPENDABOT)
        .await?
        .map(translate)
        .unwrap_or_default();
    let is_missing = |name: &String| {
        git_id::RefName::branch(name).map_or(true, |it| view.refs().get(&it).is_none())
    };
    let skipped = file
        .entries
        .extract_if(.., |it| it.base.as_ref().is_some_and(is_missing));
    file.warnings.extend(skipped.map(|it| {
        format!(
            "dependabot.yml: the target branch of {} does not exist.",
            it.title
        )
    }));
    Ok(file)
}
