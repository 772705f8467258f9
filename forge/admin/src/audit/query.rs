//! The parameters of a search, shared by REST and pages.

use domain::audit::{ActorFilter, Cursor, Filter};
use domain::{AccountId, RepositoryKey, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::time::parse_period;
use runtime::Timestamp;
use serde::Deserialize;
use utoipa::IntoParams;

/// The conditions of a search, as the client wrote them.
#[derive(Clone, Debug, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct AuditQuery {
    /// Text in the action, actor, target, details or address.
    q: Option<String>,
    /// An action or its beginning, such as `token.create` or `repository`. `-git` leaves out those actions.
    action: Option<String>,
    /// The name of the user who acted.
    actor: Option<String>,
    /// The name or id of the user or organisation in whose log the event appears.
    owner: Option<String>,
    /// A repository as `owner/name`, or its id.
    repository: Option<String>,
    /// The earliest time: RFC 3339, or a date in UTC.
    since: Option<String>,
    /// The latest time: RFC 3339, or a date in UTC, which includes that day.
    until: Option<String>,
}

/// An invalid parameter, or a failure to resolve one.
#[derive(Debug)]
pub(super) enum QueryError {
    Invalid(&'static str, &'static str),
    Db(domain::DbError),
}

impl From<QueryError> for ApiError {
    fn from(error: QueryError) -> Self {
        match error {
            QueryError::Invalid(name, rule) => {
                Self::invalid(format!("invalid query parameter `{name}`: {rule}"))
            }
            QueryError::Db(error) => error.into(),
        }
    }
}

impl AuditQuery {
    /// Returns each parameter's name and trimmed value, if it has one.
    pub(super) fn pairs(&self) -> [(&'static str, Option<&str>); 7] {
        [
            ("q", &self.q),
            ("action", &self.action),
            ("actor", &self.actor),
            ("owner", &self.owner),
            ("repository", &self.repository),
            ("since", &self.since),
            ("until", &self.until),
        ]
        .map(|(name, value)| {
            (
                name,
                value
                    .as_deref()
                    .map(str::trim)
                    .filter(|text| !text.is_empty()),
            )
        })
    }

    /// Returns the conditions as a query string, which may be empty.
    pub(super) fn encode(&self) -> String {
        let given = self
            .pairs()
            .into_iter()
            .filter_map(|(name, value)| Some((name, value?)));
        form_urlencoded::Serializer::new(String::new())
            .extend_pairs(given)
            .finish()
    }

    /// Resolves names. An actor or a repository that is gone or hidden is matched by its recorded name.
    pub(super) async fn resolve(
        &self,
        state: &AppState,
        viewer: &Viewer,
    ) -> Result<Filter, QueryError> {
        let [text, action, actor, owner, repository, since, until] =
            self.pairs().map(|pair| pair.1);
        let forge = &state.forge;
        let mut filter = Filter {
            text: text.map(str::to_owned),
            action: action.map(|action| action.trim_end_matches('*').to_lowercase()),
            since: since
                .map(|text| parse_time("since", text, false))
                .transpose()?,
            before: until
                .map(|text| parse_time("until", text, true))
                .transpose()?,
            ..Filter::default()
        };
        if let Some(name) = actor {
            let found = forge.accounts.find_visible(viewer, name).await;
            filter.actor = Some(match found.map_err(QueryError::Db)? {
                Some(user) => ActorFilter::Account(user.id),
                None => ActorFilter::Name(name.to_owned()),
            });
        }
        if let Some(name) = owner {
            let found = forge.organizations.namespace(viewer, name).await;
            let found = found.map_err(QueryError::Db)?.map(|found| found.owner.id);
            let unknown =
                QueryError::Invalid("owner", "there is no user or organisation with this name");
            filter.owner = Some(found.or(name.parse().ok().map(AccountId)).ok_or(unknown)?);
        }
        if let Some(text) = repository {
            if let Some((owner, name)) = text.split_once('/') {
                let found = forge.repositories.find_as(viewer, owner, name).await;
                let found = found.map_err(QueryError::Db)?;
                filter.repository = found
                    .filter(|found| found.is_visible_to(viewer))
                    .map(|found| found.key);
                filter.target = filter.repository.is_none().then(|| text.to_owned());
            } else {
                let invalid = |_| QueryError::Invalid("repository", "write it as owner/name");
                filter.repository = Some(RepositoryKey(text.parse().map_err(invalid)?));
            }
        }
        Ok(filter)
    }
}

/// Parses a time or a date. With `is_end`, returns the first instant after that second or day.
fn parse_time(name: &'static str, text: &str, is_end: bool) -> Result<Timestamp, QueryError> {
    let rule = "expected a date such as 2025-01-31 or a time such as 2025-01-31T08:00:00Z";
    let period = parse_period(text).ok_or(QueryError::Invalid(name, rule))?;
    Ok(if is_end { period.end } else { period.start })
}

pub(super) fn parse_cursor(text: Option<&str>) -> Result<Option<Cursor>, QueryError> {
    let rule = "use the cursor from the link to the next page";
    let cursor = text
        .filter(|text| !text.is_empty())
        .map(str::parse)
        .transpose();
    cursor.map_err(|_| QueryError::Invalid("cursor", rule))
}
