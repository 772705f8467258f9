//! Lets the built-in scans stand in for the steps of CodeQL and of dependency review.

use std::sync::Arc;

use async_trait::async_trait;
use axum::Extension;
use axum::extract::Query;
use ci_engine::{Engine, RETRY_SCRIPT, Run, StandIns};
use ci_workflow::Value;
use domain::{DbError, Repository, Slice};
use frontend_core::api::ApiError;
use git_services::Services;
use http::StatusCode;
use http::request::Parts;
use review_findings::{Filter, Findings, Policy, Scan, ScanStatus, Scope, State, Target};
use review_pulls::By;
use scan_core::{Category, Severity};
use serde::Deserialize;
use serde_json::json;

use crate::SarifModule;

/// Prints the server's report, which has annotations, and fails if one is an error. An empty report means "not yet".
const SCRIPT: &str = r#"for _ in $(seq 600); do
  retry request "$RUNNER_TEMP/scan-$$" -G --data-urlencode "source=$SOURCE" \
    --data-urlencode "severity=$SEVERITY" --data-urlencode "warn_only=$WARN_ONLY" "$GITHUB_SERVER_URL/api/actions/devflow/scan"
  report=$(cat "$RUNNER_TEMP/scan-$$")
  if [ -n "$report" ]; then break; fi
  sleep 3
done
printf '%s\n' "${report:=::error::Not checked: the built-in scan did not end within 30 minutes.}"
case "$report" in *::error::*) exit 1 ;; esac
"#;
const FAILED: &str = "::error::Not checked: the built-in scan failed.";
/// The most warnings in a log.
const LISTED: usize = 100;
/// The inputs of dependency review that forbid something, so that ignoring them would weaken the check.
const RESTRICTIONS: [&str; 5] = [
    "allow-licenses",
    "config-file",
    "deny-groups",
    "deny-licenses",
    "deny-packages",
];

#[derive(Debug)]
pub(crate) struct Scanners(pub(crate) Findings);

#[async_trait]
impl StandIns for Scanners {
    async fn replace(
        &self,
        repository: &Repository,
        action: &str,
        inputs: &Value,
    ) -> Result<Option<Value>, DbError> {
        let restriction = RESTRICTIONS.iter().find(|it| !inputs.get(it).is_null());
        let (source, script) = match (action, restriction) {
            ("github/codeql-action/init" | "github/codeql-action/autobuild", _) => (
                "",
                "echo 'CodeQL does not run. The built-in scanner needs no set-up and no build.'"
                    .to_owned(),
            ),
            ("github/codeql-action/analyze", _) => ("sast", [RETRY_SCRIPT, SCRIPT].concat()),
            ("actions/dependency-review-action", None) => {
                ("dependencies", [RETRY_SCRIPT, SCRIPT].concat())
            }
            ("actions/dependency-review-action", Some(name)) => (
                "",
                format!(
                    "echo '::error::The built-in scanner does not read {name}. Remove it, and set licences under Settings > Code security.'; exit 1"
                ),
            ),
            _ => return Ok(None),
        };
        let [severity, warn_only] =
            ["fail-on-severity", "warn-only"].map(|it| inputs.get(it).to_text());
        let env = json!({ "TOKEN": "${{ github.token }}", "SOURCE": source, "SEVERITY": severity, "WARN_ONLY": warn_only });
        let step = json!({ "run": script, "shell": "sh", "working-directory": ".", "env": env });
        Ok(self
            .0
            .policy(repository)
            .await?
            .stand_in_scanners
            .then(|| step.into()))
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Options {
    source: String,
    severity: String,
    warn_only: String,
}

/// `GET /api/actions/devflow/scan`: the lines for the log of the calling job.
pub(crate) async fn report(
    Extension((module, engine)): Extension<(SarifModule, Engine)>,
    Query(options): Query<Options>,
    request: Parts,
) -> Result<String, ApiError> {
    let (repository, run) = engine.run_of_token(&request).await?;
    let policy = module.findings.policy(&repository).await?;
    if !policy.stand_in_scanners {
        return Err(ApiError::new(
            StatusCode::FORBIDDEN,
            "the setting stand_in_scanners is off",
        ));
    }
    let Some((scope, commit)) = module
        .scope_of(&repository, &run)
        .await?
        .filter(|_| policy.scanning)
    else {
        if policy.scanning && options.source == "sast" {
            return Box::pin(module.scan_branch(repository, &run, &policy)).await;
        }
        return Ok("::error::Not checked: scans must be on, and cover only the default branch and the heads of open pull requests.".to_owned());
    };
    let scans = module.findings.scans(repository.key, scope).await?;
    Ok(
        match scans
            .iter()
            .find(|it| it.source == options.source && it.commit_sha == commit)
        {
            Some(scan) if scan.status == ScanStatus::Completed => {
                module.describe(&repository, scope, scan, &options).await?
            }
            Some(scan) if scan.status == ScanStatus::Failed => FAILED.to_owned(),
            _ => String::new(),
        },
    )
}

impl SarifModule {
    /// Scans what a commit without stored findings adds to the default branch, and lists the results.
    async fn scan_branch(
        &self,
        repository: Repository,
        run: &Run,
        policy: &Policy,
    ) -> Result<String, ApiError> {
        let _permit = self.parsers.enter_step().await?;
        let (scanner, commit) = self
            .code_scanner
            .as_ref()
            .zip(run.head_sha.parse().ok())
            .ok_or_else(ApiError::not_found)?;
        let view = Arc::new(git_store::View::open(&self.findings.state.git, &repository).await?);
        let head = view.refs().head_id().ok_or_else(ApiError::not_found)?;
        let base = view
            .run(move |services| services.merge_bases(&head, &commit))
            .await?
            .first()
            .copied();
        let target = Target {
            repository,
            view,
            scope: Scope::Pull(0),
            commit,
            base,
        };
        let Ok(report) = scanner.scan(&target, policy).await else {
            return Ok(FAILED.to_owned());
        };
        let found = report
            .findings
            .iter()
            .map(|it| format!("{}:{}: {}", it.path, it.line, it.title));
        let lines = Vec::from_iter(
            found
                .chain(report.skipped.iter().map(|it| format!("Not checked: {it}")))
                .chain(report.warnings.iter().cloned()),
        );
        let text = format!(
            "::notice::The built-in scanner stood in for CodeQL, on the changes since the default branch. Warnings: {}.",
            lines.len()
        );
        let warnings = lines.iter().take(LISTED).map(|it| {
            format!(
                "\n::warning::{}",
                it.replace(['\r', '\n', '%'], " ").replace("::", ": ")
            )
        });
        Ok(text + &String::from_iter(warnings))
    }

    /// Returns the scope that covers a run, and the commit that its scan must have reached.
    async fn scope_of(
        &self,
        repository: &Repository,
        run: &Run,
    ) -> Result<Option<(Scope, String)>, ApiError> {
        let view = git_store::View::open(&self.findings.state.git, repository).await?;
        // A queue's branch ends with `pr-NUMBER-COMMIT`.
        let queued = run
            .git_ref
            .rsplit('-')
            .nth(1)
            .and_then(|it| it.parse().ok())
            .filter(|_| run.event == "merge_group");
        let pull = match (run.pull_number.or(queued), run.head_sha.parse()) {
            (Some(number), _) => self.pulls.find(repository, number).await?,
            _ if view
                .refs()
                .head_target()
                .is_some_and(|it| it.as_str() == run.git_ref) =>
            {
                return Ok(view
                    .refs()
                    .head_id()
                    .map(|it| (Scope::DefaultBranch, it.to_string())));
            }
            (None, Ok(head)) => self
                .pulls
                .open_pulls(repository.key, By::Commit(head), 0, 1)
                .await?
                .pop(),
            (None, Err(_)) => None,
        };
        let found = pull
            .filter(|it| it.is_open())
            .map(|it| (Scope::Pull(it.number()), it.head().to_string()));
        Ok(found.filter(|it| queued.is_some() || it.1 == run.head_sha))
    }

    async fn describe(
        &self,
        repository: &Repository,
        scope: Scope,
        scan: &Scan,
        options: &Options,
    ) -> Result<String, DbError> {
        let is_review = scan.source == "dependencies";
        let action = if is_review {
            "dependency review"
        } else {
            "CodeQL"
        };
        let mut text =
            format!("::notice::The built-in scanner stood in for {action}, with its own rules.\n");
        // More people read a log than the findings of the default branch.
        if scope == Scope::DefaultBranch {
            return Ok(text + "The findings and any unchecked files are on the Security tab.");
        }
        let level = if is_review && !options.warn_only.eq_ignore_ascii_case("true") {
            "error"
        } else {
            "warning"
        };
        let least = match options.severity.to_lowercase().as_str() {
            "critical" => Severity::Critical,
            "high" => Severity::High,
            "moderate" => Severity::Medium,
            _ => Severity::Low,
        };
        let filter = Filter {
            source: Some(scan.source.clone()),
            state: Some(State::Open),
            ..Filter::default()
        };
        let open = self
            .findings
            .list(
                repository.key,
                scope,
                &filter,
                Slice {
                    limit: 1000,
                    offset: 0,
                },
            )
            .await?
            .items;
        text += &match open
            .iter()
            .filter(|it| it.severity >= least || it.category == Category::License)
            .count()
        {
            0 => "Open findings: 0.\n".to_owned(),
            count => format!(
                "::{level}::Open findings: {count}. The pull request's automated review lists them.\n"
            ),
        };
        if scan.is_partial || scan.unchecked_count > 0 {
            let is_new =
                scan.is_partial || scan.unchecked().any(|it| !scan.old_gaps.contains(&it.path));
            let level = if is_new && !scan.is_accepted() {
                level
            } else {
                "warning"
            };
            text += &format!(
                "::{level}::Not checked: some of the changed files. The automated review says which, and why."
            );
        }
        Ok(text)
    }
}
