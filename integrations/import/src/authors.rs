//! The authors of imported texts, and their mapping to accounts.
//!
//! Each account of a source gets a placeholder per owner. Mapping it moves its texts in that owner's
//! imported repositories to an account, and later imports use the account at once.

use std::collections::{BTreeMap, HashMap};

use domain::accounts::{AccountMapping, Accounts};
use domain::audit::Event;
use domain::permissions::{Audience, Reason};
use domain::{AccountId, DbError, Namespace, Page, RepositoryKey, Slice, User, Viewer};
use frontend_core::api::{ApiError, lookup};
use http::StatusCode;
use integrations_sources::model::Person;
use platform_db::{Batch, Db, Guard, SqlBuilder, ToValue, sql};
use platform_jobs::{Job, JobError, Progress};
use platform_outbound::Url;
use serde::{Deserialize, Serialize};
use tracker_core::IssueId;
use utoipa::ToSchema;

use crate::ImportModule;
use crate::import::{ImportId, conflict};
use crate::limits::{REASSIGNED_ISSUES, ROWS_PER_STATEMENT};
use crate::run::text::line;
use crate::start::invalid;

/// The account that readers show as "Ghost".
const DELETED: AccountId = AccountId(-1);

const SELECT: &str = "SELECT a.id, a.name, a.origin AS source, u.name AS username \
    FROM import_authors a LEFT JOIN users u ON u.id = a.account_id WHERE a.owner_id = $1";

/// An account of a source that imported texts name.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = ImportedAuthor)]
pub(crate) struct Author {
    pub(crate) id: i64,
    /// The name of its placeholder, `login@host`.
    pub(crate) name: String,
    /// The address of its server.
    source: String,
    /// The account that it is mapped to.
    pub(crate) username: Option<String>,
}

/// The accounts that one run has looked up.
#[derive(Debug)]
pub(crate) struct Authors {
    owner: AccountId,
    origin: String,
    host: String,
    known: HashMap<String, AccountId>,
}

impl Authors {
    pub(crate) fn new(owner: AccountId, address: &str) -> Self {
        let url = Url::parse(address).ok();
        let part = |read: fn(&Url) -> String| url.as_ref().map(read).unwrap_or_default();
        Self {
            owner,
            origin: part(|url| url.origin().ascii_serialization()),
            host: part(|url| url.host_str().unwrap_or_default().to_owned()),
            known: HashMap::new(),
        }
    }

    /// Returns the account of a person that [`Self::load`] has seen.
    pub(crate) fn get(&self, person: Option<&Person>) -> AccountId {
        let known = person.and_then(|person| self.known.get(&line(&person.id, 200)));
        known.copied().unwrap_or(DELETED)
    }

    /// Returns a person that stands for an account of this forge.
    pub(crate) fn local(&mut self, account: AccountId) -> Person {
        let (id, login) = (format!("local {account}"), String::new());
        self.known.insert(id.clone(), account);
        Person { id, login }
    }

    /// Finds the accounts of some people, and creates the placeholders that are missing.
    pub(crate) async fn load(&mut self, db: &Db, people: Vec<&Person>) -> Result<(), DbError> {
        let people = people.into_iter().map(|it| (line(&it.id, 200), &it.login));
        let new: BTreeMap<_, _> = people
            .filter(|it| !self.known.contains_key(&it.0))
            .collect();
        for people in Vec::from_iter(new).chunks(ROWS_PER_STATEMENT) {
            let ids = db
                .new_short_ids(platform_db::ShortId::Placeholder, "users", people.len())
                .await?;
            let rows = people.iter().zip(&ids).map(|((external_id, login), id)| {
                let name = format!("{}@{}", line(login, 100), self.host);
                let row: [&dyn ToValue; 5] = [id, &self.owner, &self.origin, external_id, &name];
                row.map(ToValue::to_value)
            });
            let insert = "INSERT INTO import_authors (id, owner_id, origin, external_id, name)";
            let mut insert = SqlBuilder::new(sql!(insert));
            insert
                .push_values(rows)
                .push(sql!("ON CONFLICT DO NOTHING"));
            let mut inserted = SqlBuilder::new(sql!("SELECT id, name FROM import_authors"));
            inserted.push_in("WHERE id", &ids);
            let placeholders = Accounts::create_placeholders(inserted.build(), db.now());
            let mut select = SqlBuilder::new(sql!(
                "SELECT external_id, coalesce(account_id, id) AS account FROM import_authors \
                 WHERE owner_id = $1 AND origin = $2",
                self.owner,
                self.origin
            ));
            select.push_in("AND external_id", people.iter().map(|it| &it.0));
            let batch = vec![insert.build(), placeholders, select.build()];
            let found = db.execute(batch).await?.all::<(String, AccountId)>(2)?;
            self.known.extend(found);
        }
        Ok(())
    }
}

impl ImportModule {
    /// Finds a user or an organisation whose authors the viewer may see.
    pub(crate) async fn owned(&self, viewer: &Viewer, name: &str) -> Result<Namespace, ApiError> {
        let namespace = lookup::namespace(&self.state, viewer, name).await?;
        match namespace.includes(viewer, Audience::Owners) {
            true => Ok(namespace),
            false => Err(ApiError::forbidden(Reason::NotPermitted)),
        }
    }

    pub(crate) async fn authors(
        &self,
        owner: &Namespace,
        slice: Slice,
    ) -> Result<Page<Author>, DbError> {
        let query = sql!(format!("{SELECT} ORDER BY a.name, a.id"), owner.owner.id);
        self.db.fetch_page(query, slice).await
    }

    /// Maps an author to an account, for good. That puts words into the account's mouth, so only a site
    /// administrator may name another one than their own.
    pub(crate) async fn map_author(
        &self,
        (viewer, user): (&Viewer, &User),
        namespace: &Namespace,
        id: i64,
        username: &str,
    ) -> Result<Author, ApiError> {
        let (db, owner, username) = (&self.db, namespace.owner.id, username.trim());
        let select = sql!(format!("{SELECT} AND a.id = $2"), owner, id);
        let author: Option<Author> = db.fetch_optional(select.clone()).await?;
        let author = author.ok_or_else(ApiError::not_found)?;
        if !user.is_admin && !user.name.eq_ignore_ascii_case(username) {
            let message = "only a site administrator may map an author to someone else's account";
            return Err(ApiError::new(StatusCode::FORBIDDEN, message));
        }
        let account = self
            .state
            .forge
            .accounts
            .find_visible(viewer, username)
            .await?;
        let account = account.ok_or_else(|| invalid("username", "there is no such user"))?;
        let update = "UPDATE import_authors SET account_id = $2 \
                      WHERE id = $1 AND (account_id IS NULL OR account_id = $2)";
        let mut batch = Batch::from(sql!(update, id, account.id).guarded(Guard::Rows(1)));
        batch.push(sql!(
            "UPDATE imports SET reassigned_to = 0 WHERE owner_id = $1",
            owner
        ));
        let event = Event::new("import.map_author", &author.name).owner(owner);
        batch.push(event.detail("account", &account.name).statement(db));
        Reassign { owner }.enqueue(db, &mut batch)?;
        match db.execute(batch).await {
            Err(error) if error.failed_guard().is_some() => {
                Err(conflict("this author is already mapped to another account"))
            }
            Err(error) => Err(error.into()),
            Ok(_) => Ok(db.fetch_one(select).await?),
        }
    }
}

/// Replaces mapped placeholders in an owner's finished imports, some issues per run.
#[derive(Serialize, Deserialize)]
pub(crate) struct Reassign {
    pub(crate) owner: AccountId,
}

impl Job for Reassign {
    const NAME: &'static str = "import.reassign";

    fn dedup_key(&self) -> Option<String> {
        Some(self.owner.to_string())
    }
}

pub(crate) async fn reassign(db: Db, job: Reassign) -> Result<Progress, JobError> {
    let next = "SELECT m.id, m.repository_id, m.reassigned_to FROM imports m \
         JOIN repositories r ON r.id = m.repository_id AND r.owner_id = m.owner_id \
         WHERE m.owner_id = $1 AND m.state = 'finished' AND m.reassigned_to IS NOT NULL LIMIT 1";
    let next = db.fetch_optional::<(ImportId, RepositoryKey, u64)>(sql!(next, job.owner));
    let Some((import, repository, after)) = next.await? else {
        return Ok(Progress::Done);
    };
    let issues = "SELECT id, number FROM issues WHERE repository_id = $1 AND number > $2 \
                  ORDER BY number LIMIT $3";
    let issues = sql!(issues, repository, after, REASSIGNED_ISSUES);
    let issues: Vec<(IssueId, u64)> = db.fetch_all(issues).await?;
    let ids = Vec::from_iter(issues.iter().map(|it| it.0));
    let mapping = AccountMapping(sql!(
        "SELECT id AS old_id, account_id AS new_id FROM import_authors WHERE owner_id = $1",
        job.owner
    ));
    let mut batch = Batch::from(tracker_core::imported::reassign(&mapping, &ids));
    batch.extend(review_pulls::reassign(&mapping, &ids));
    batch.extend(review_reviews::reassign(&mapping, &ids));
    if issues.is_empty() {
        batch.push(frontend_releases::reassign(&mapping, repository));
    }
    let advance = "UPDATE imports SET reassigned_to = $2 WHERE id = $1 AND reassigned_to = $3";
    batch.push(sql!(advance, import, issues.last().map(|it| it.1), after));
    db.execute(batch).await?;
    Ok(Progress::More)
}
