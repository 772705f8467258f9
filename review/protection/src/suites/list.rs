//! Reading the rule suites of a repository, an organisation or the site.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::permissions::readable_repositories;
use domain::tokens::{Level, TokenPermission};
use domain::{Action, DbError, Slice, Unit, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use http::request::Parts;
use platform_db::{SqlBuilder, Statement, sql};
use serde::Deserialize;

use super::RuleSuite;
use super::limits::RETENTION;
use super::store::ago;
use crate::edit::Editor;
use crate::scope::Scope;
use crate::{ProtectionError, RuleId, RuleResult};

const SELECT: &str = "SELECT s.id, s.repository_id, u.name AS owner_name, r.name AS repository_name, s.actor_id, \
     a.name AS actor_name, s.ref_name, s.before_sha, s.after_sha, s.pull_number, s.created, s.result, \
     s.evaluation_result, s.omitted_count, s.outcomes FROM rule_suites s \
     JOIN repositories r ON r.id = s.repository_id JOIN users u ON u.id = r.owner_id \
     LEFT JOIN users a ON a.id = s.actor_id AND a.is_deleted = 0 WHERE r.state = 'active' AND s.created >= $1";

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Period {
    Hour,
    Day,
    Week,
    Month,
}

impl Period {
    fn seconds(self) -> u64 {
        match self {
            Self::Hour => 3600,
            Self::Day => 24 * 3600,
            Self::Week => 7 * 24 * 3600,
            Self::Month => RETENTION.as_secs(),
        }
    }
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
enum ResultChoice {
    Pass,
    Fail,
    Bypass,
    All,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Mode {
    Active,
    Evaluate,
    All,
}

/// The conditions that suites must all meet, as query parameters. All but `ruleset` are GitHub's.
#[derive(Clone, Debug, Deserialize)]
pub struct SuiteFilter {
    /// The name of an account.
    pub actor_name: Option<String>,
    /// The name of a branch or tag, or the full name of a ref.
    #[serde(rename = "ref")]
    ref_name: Option<String>,
    /// A name, or `owner/name`.
    repository_name: Option<String>,
    /// By default a day.
    pub(super) time_period: Option<Period>,
    /// The result of `ruleset`, or else `evaluation_result` in the mode `evaluate`, or else `result`.
    rule_suite_result: Option<ResultChoice>,
    evaluate_status: Option<Mode>,
    ruleset: Option<RuleId>,
}

/// Returns the trimmed text of a parameter, unless it is blank.
fn text<'a>(
    name: &'static str,
    value: Option<&'a str>,
) -> Result<Option<&'a str>, ProtectionError> {
    match value.map(str::trim) {
        Some(text) if text.contains('\0') => {
            Err(ProtectionError::invalid(name, "must not contain NUL"))
        }
        text => Ok(text.filter(|it| !it.is_empty())),
    }
}

/// Returns the conditions that a ruleset was evaluated, and has a result if one is given.
fn of_ruleset(id: RuleId, wanted: Option<RuleResult>) -> Vec<Statement> {
    let start = format!("%{{\"ruleset_id\":{id},");
    let with = |result: RuleResult| format!("{start}\"result\":\"{}\"%", result.as_str());
    let Some(wanted) = wanted else {
        return vec![sql!("AND s.outcomes LIKE $1", format!("{start}%"))];
    };
    let mut all = vec![sql!("AND s.outcomes LIKE $1", with(wanted))];
    for worse in [RuleResult::Bypass, RuleResult::Fail] {
        if worse.severity() > wanted.severity() {
            all.push(sql!("AND NOT (s.outcomes LIKE $1)", with(worse)));
        }
    }
    all
}

impl SuiteFilter {
    fn conditions(&self) -> Result<Vec<Statement>, ProtectionError> {
        let mut all = self.result_conditions();
        if let Some(name) = text("actor_name", self.actor_name.as_deref())? {
            all.push(sql!("AND a.name_key = $1", name.to_ascii_lowercase()));
        }
        match text("ref", self.ref_name.as_deref())? {
            Some(full) if full.starts_with("refs/") => all.push(sql!("AND s.ref_name = $1", full)),
            Some(short) => {
                let (branch, tag) = (format!("refs/heads/{short}"), format!("refs/tags/{short}"));
                all.push(sql!("AND s.ref_name IN ($1, $2)", branch, tag));
            }
            None => {}
        }
        if let Some(name) = text("repository_name", self.repository_name.as_deref())? {
            let name = name.to_ascii_lowercase();
            all.push(match name.split_once('/') {
                Some((owner, name)) => sql!("AND u.name_key = $1 AND r.name_key = $2", owner, name),
                None => sql!("AND r.name_key = $1", name),
            });
        }
        Ok(all)
    }

    fn result_conditions(&self) -> Vec<Statement> {
        let wanted = match self.rule_suite_result {
            Some(ResultChoice::Pass) => Some(RuleResult::Pass),
            Some(ResultChoice::Fail) => Some(RuleResult::Fail),
            Some(ResultChoice::Bypass) => Some(RuleResult::Bypass),
            Some(ResultChoice::All) | None => None,
        };
        let mut all = match (self.ruleset, wanted) {
            (Some(id), _) => of_ruleset(id, wanted),
            (None, Some(result)) if self.evaluate_status == Some(Mode::Evaluate) => {
                vec![sql!("AND s.evaluation_result = $1", result)]
            }
            (None, Some(result)) => vec![sql!("AND s.result = $1", result)],
            (None, None) => Vec::new(),
        };
        match self.evaluate_status {
            Some(Mode::Active) => all.push(sql!("AND s.has_active = 1")),
            Some(Mode::Evaluate) => all.push(sql!("AND s.evaluation_result IS NOT NULL")),
            Some(Mode::All) | None => {}
        }
        all
    }
}

/// The rule suites of the repository or organisation in a request's path, or else of the site. The viewer must administer it.
///
/// Details quote commits, so they need the right to read the code. Without it, a repository's own list has none, and the
/// other lists leave the repository out.
pub struct RuleSuites(pub(super) Editor);

impl FromRequestParts<Arc<AppState>> for RuleSuites {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        Editor::from_request_parts(parts, state).await.map(Self)
    }
}

impl RuleSuites {
    /// Returns a page of the suites that meet a filter, newest first, and whether more follow.
    #[boxed::future]
    pub async fn list(
        &self,
        filter: &SuiteFilter,
        slice: Slice,
    ) -> Result<(Vec<RuleSuite>, bool), ProtectionError> {
        let mut query = self.select(filter.time_period.unwrap_or(Period::Day));
        for condition in filter.conditions()? {
            query.push(condition);
        }
        let order = "ORDER BY s.created DESC, s.id DESC LIMIT $1 OFFSET $2";
        query.push(sql!(order, slice.limit + 1, slice.offset));
        let mut suites = self.fetch(query.build()).await?;
        let has_more = suites.len() > slice.limit as usize;
        suites.truncate(slice.limit as usize);
        Ok((suites, has_more))
    }

    /// Returns a suite unless it has expired.
    #[boxed::future]
    pub async fn find(&self, id: i64) -> Result<Option<RuleSuite>, DbError> {
        let query = self
            .select(Period::Month)
            .push(sql!("AND s.id = $1", id))
            .build();
        Ok(self.fetch(query).await?.pop())
    }

    fn select(&self, period: Period) -> SqlBuilder {
        let (editor, viewer) = (&self.0, &self.0.viewer);
        let mut query = SqlBuilder::new(sql!(SELECT, ago(&editor.store.db, period.seconds())));
        match &editor.scope {
            Scope::Repository(repository) => {
                query.push(sql!("AND s.repository_id = $1", repository.key));
                return query;
            }
            Scope::Organization(it) => {
                query.push(sql!("AND r.owner_id = $1", it.owner.id));
            }
            Scope::Site => {}
        }
        // The scope of an organisation or of the administration does not open code.
        let reads_code = viewer
            .signed_in()
            .is_some_and(|it| it.scopes.has(Level::Read, TokenPermission::Contents));
        let readable = match reads_code {
            true => readable_repositories(viewer, Unit::Code),
            false => readable_repositories(&Viewer::Anonymous, Unit::Code),
        };
        query.push(sql!("AND (")).push(readable).push(sql!(")"));
        query
    }

    async fn fetch(&self, query: Statement) -> Result<Vec<RuleSuite>, DbError> {
        let mut suites: Vec<RuleSuite> = self.0.store.db.fetch_all(query).await?;
        let repository = self.0.scope.repository();
        if repository.is_some_and(|it| !it.allows(&self.0.viewer, Action::Read, Unit::Code)) {
            for outcome in suites.iter_mut().flat_map(|it| &mut it.outcomes) {
                outcome.details.clear();
            }
        }
        Ok(suites)
    }
}
