//! Who pushed a commit, and who is behind a pull request that a CI job opened.
//!
//! A push by an account is recorded from its event. That event names only the shared account of a
//! job, so a job's push is recorded before it takes effect, under the people behind its run. So is
//! a maintainer's push to a fork, because the fork's CI must not trust it.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::time::Duration;

use async_trait::async_trait;
use domain::tokens::ACTIONS_ACCOUNT;
use domain::{AccountId, DbError, Forge, RepositoryKey, Viewer};
use git_id::ObjectId;
use git_store::{CheckError, IncomingPush, PushCheck, PushOrigin, Verdict};
use platform_db::{Batch, Db, SqlBuilder, Statement, sql};
use platform_jobs::RefsPushed;
use tracker_core::IssueId;
use tracker_core::query::{distinct, fetch_in, is_in};

use crate::limits::{CHUNK, HEAD_PUSHERS};
use crate::{Pull, Pulls, Revision, UPDATE_BRANCH_PREFIX};

/// An `account_id` of 0 stands for a person who is not known.
pub(crate) const TABLES: &str = "
CREATE TABLE commit_pushers (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    commit_id TEXT NOT NULL,
    account_id BIGINT NOT NULL,
    expires BIGINT NOT NULL,
    CONSTRAINT commit_pushers_commit UNIQUE (repository_id, commit_id, account_id)
);
CREATE INDEX commit_pushers_expiry ON commit_pushers (repository_id, expires);
CREATE TABLE pull_initiators (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    number BIGINT NOT NULL,
    account_id BIGINT NOT NULL,
    CONSTRAINT pull_initiators_pull UNIQUE (repository_id, number, account_id)
)
";

/// `is_delegated` marks a push without write access, by a maintainer of the base of a pull request.
pub(crate) const DELEGATED: &str =
    "ALTER TABLE commit_pushers ADD COLUMN is_delegated BIGINT NOT NULL DEFAULT 0";

const UNKNOWN: AccountId = AccountId(0);

/// How long the pusher of a commit is remembered.
pub(crate) const RETENTION: Duration = Duration::from_secs(365 * 24 * 60 * 60);

/// The most rows that one batch adds, and the most expired ones that it removes.
const ROWS_PER_BATCH: usize = 100;

/// The most commits whose pushers one query reads.
const COMMITS_PER_QUERY: usize = 500;

/// The accounts that are recorded as pushers, by repository and commit.
type Pushers = HashMap<(RepositoryKey, String), Vec<AccountId>>;

/// The people who are responsible for a push or a pull request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Attribution {
    /// Their accounts.
    pub accounts: BTreeSet<AccountId>,
    /// Whether one of them could be anybody.
    pub has_unknown: bool,
}

/// The push that gave a pull request a head.
#[derive(Clone, Copy, Debug)]
pub struct Push {
    /// The commit.
    pub head: ObjectId,
    /// The pusher that the pull request recorded, which may be known before the event is delivered.
    pub seen: Option<AccountId>,
}

impl Pulls {
    /// Returns the author of each pull request and, if that is a job or a service account, the people
    /// behind it.
    #[boxed::future]
    pub async fn initiators(&self, pulls: &[&Pull]) -> Result<Vec<Attribution>, DbError> {
        let is_by_bot =
            |pull: &Pull| [ACTIONS_ACCOUNT, crate::PATCH_BOT].contains(&pull.issue.author_id);
        let own = "SELECT o.issue_id, x.account_id FROM pulls o CROSS JOIN pull_initiators x \
            WHERE x.repository_id = o.repository_id AND x.number = o.number AND o.issue_id";
        let of_bots = Vec::from_iter(
            pulls
                .iter()
                .filter(|it| is_by_bot(it))
                .map(|it| it.issue.id),
        );
        let own: Vec<(IssueId, AccountId)> =
            fetch_in(self.db(), [own, ""], &of_bots, CHUNK).await?;
        // The people who asked for a patch are also behind the pull request into which it was merged.
        let select = "SELECT o.issue_id, x.account_id FROM pulls o CROSS JOIN pulls p CROSS JOIN pull_initiators x \
            CROSS JOIN issues i WHERE p.repository_id = o.head_repository_id AND p.base_branch = o.head_branch \
            AND p.number > o.number AND p.merge_commit IS NOT NULL AND x.repository_id = p.repository_id \
            AND x.number = p.number AND i.id = p.issue_id AND i.author_id = $1 AND o.issue_id";
        let mut patches: Vec<(IssueId, AccountId)> = Vec::new();
        for pulls in pulls.chunks(CHUNK) {
            let select = is_in(
                sql!(select, crate::PATCH_BOT),
                pulls.iter().map(|it| it.issue.id),
            );
            patches.append(&mut self.db().fetch_all(select).await?);
        }
        let mut lists = Vec::new();
        for pull in pulls {
            let issue = &pull.issue;
            let mut accounts =
                Vec::from_iter(own.iter().filter(|it| it.0 == issue.id).map(|it| it.1));
            if !is_by_bot(pull) {
                accounts.push(issue.author_id);
            } else if accounts.is_empty() && issue.author_id == crate::PATCH_BOT {
                // The people behind a patch are recorded just after its pull request is opened.
                accounts.push(UNKNOWN);
            }
            accounts.extend(patches.iter().filter(|it| it.0 == issue.id).map(|it| it.1));
            lists.push(accounts);
        }
        self.attribute(lists).await
    }

    /// Records the people who asked for a patch, so that their approvals do not count.
    #[boxed::future]
    pub async fn add_initiators(&self, pull: &Pull, people: &[AccountId]) -> Result<(), DbError> {
        let insert = "INSERT INTO pull_initiators (id, repository_id, number, account_id) VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING";
        let rows = people.iter().map(|it| {
            sql!(
                insert,
                self.db().new_id(),
                pull.issue.repository_id,
                pull.number(),
                *it
            )
        });
        self.db().execute(Vec::from_iter(rows)).await.map(drop)
    }

    /// Returns those of some pull requests that a bot or a service account opened, or that began as a dependency update.
    #[boxed::future]
    pub async fn automated(&self, pulls: &[&Pull]) -> Result<HashSet<IssueId>, DbError> {
        let select = "SELECT i.id FROM issues i CROSS JOIN pulls p WHERE p.issue_id = i.id \
            AND (EXISTS (SELECT 1 FROM users u WHERE u.id = i.author_id AND u.name LIKE '%[bot]') \
            OR EXISTS (SELECT 1 FROM service_token_issuers t WHERE t.account_id = i.author_id) \
            OR EXISTS (SELECT 1 FROM pull_revisions r CROSS JOIN update_commits c WHERE r.issue_id = i.id \
            AND r.number = 1 AND c.repository_id = p.head_repository_id AND c.kind = 'update' \
            AND c.commit_id = r.head)) AND i.id";
        let (mut found, mut others) = (HashSet::new(), Vec::new());
        for pull in pulls {
            match pull.head_branch.starts_with(UPDATE_BRANCH_PREFIX) {
                true => found.extend([pull.issue.id]),
                false => others.push(pull.issue.id),
            }
        }
        let others: Vec<IssueId> = fetch_in(self.db(), [select, ""], &others, CHUNK).await?;
        found.extend(others);
        Ok(found)
    }

    /// Returns for each pull request the people who pushed some of its revisions, or any of some commits as a
    /// branch's tip.
    #[boxed::future]
    pub async fn pushers_of(
        &self,
        changes: Vec<(&Pull, Vec<Revision>, Vec<ObjectId>)>,
    ) -> Result<Vec<Attribution>, DbError> {
        let mut keys = Vec::new();
        for (pull, revisions, commits) in &changes {
            let commits = revisions.iter().map(|it| &it.head).chain(commits);
            keys.push(Vec::from_iter(
                commits.map(|it| (pull.head_repository, it.to_string())),
            ));
        }
        let (recorded, mut lists) = (self.recorded_pushers(keys.concat()).await?, Vec::new());
        for ((pull, revisions, _), keys) in changes.iter().zip(keys) {
            let mut accounts = Vec::from_iter(
                keys.iter()
                    .filter_map(|it| recorded.get(it))
                    .flatten()
                    .copied(),
            );
            // The first revision names the author, who need not have pushed it.
            for revision in revisions.iter().filter(|it| it.number > 1) {
                let head = (pull.head_repository, revision.head.to_string());
                match revision.actor.filter(|id| *id != ACTIONS_ACCOUNT) {
                    Some(actor) => accounts.push(actor),
                    None if recorded.contains_key(&head) => {}
                    None => accounts.push(UNKNOWN),
                }
            }
            lists.push(accounts);
        }
        self.attribute(lists).await
    }

    /// Returns for each pull request the people who made a push to a branch of its head repository.
    #[boxed::future]
    pub async fn pushed_by(
        &self,
        pushes: Vec<(&Pull, Option<Push>)>,
    ) -> Result<Vec<Attribution>, DbError> {
        let key = |pull: &Pull, push: &Push| (pull.head_repository, push.head.to_string());
        let keys = Vec::from_iter(
            pushes
                .iter()
                .filter_map(|(pull, push)| Some(key(pull, push.as_ref()?))),
        );
        let (recorded, mut lists) = (self.recorded_pushers(keys).await?, Vec::new());
        for (pull, push) in &pushes {
            let mut accounts: Vec<AccountId> = Vec::new();
            if let Some(push) = push {
                accounts.extend(recorded.get(&key(pull, push)).into_iter().flatten());
                accounts.extend(push.seen.filter(|id| *id != ACTIONS_ACCOUNT));
            }
            if accounts.is_empty() {
                accounts.push(UNKNOWN);
            }
            lists.push(accounts);
        }
        self.attribute(lists).await
    }

    async fn recorded_pushers(
        &self,
        commits: Vec<(RepositoryKey, String)>,
    ) -> Result<Pushers, DbError> {
        let (commits, mut found) = (distinct(commits), Pushers::new());
        for commits in commits.chunks(COMMITS_PER_QUERY) {
            let select = sql!("SELECT repository_id, commit_id, account_id FROM commit_pushers");
            let select = SqlBuilder::new(select)
                .push_in(
                    "WHERE repository_id",
                    distinct(commits.iter().map(|it| it.0)),
                )
                .push_in("AND commit_id", commits.iter().map(|it| &it.1))
                .build();
            let rows: Vec<(RepositoryKey, String, AccountId)> = self.db().fetch_all(select).await?;
            for (repository, commit, account) in rows {
                found.entry((repository, commit)).or_default().push(account);
            }
        }
        Ok(found)
    }

    /// Returns the first heads of a pull request, oldest first, each with the accounts that are known to
    /// have pushed or proposed it.
    #[boxed::future]
    pub async fn head_pushers(
        &self,
        pull: &Pull,
    ) -> Result<Vec<(ObjectId, Vec<AccountId>)>, DbError> {
        let query = "SELECT r.head, r.actor, c.account_id FROM pull_revisions r LEFT JOIN commit_pushers c \
                     ON c.repository_id = $1 AND c.commit_id = r.head WHERE r.issue_id = $2 ORDER BY r.number LIMIT $3";
        let query = sql!(query, pull.head_repository, pull.issue.id, HEAD_PUSHERS);
        let rows: Vec<(String, Option<AccountId>, Option<AccountId>)> =
            self.db().fetch_all(query).await?;
        let heads = rows
            .chunk_by(|one, next| one.0 == next.0)
            .filter_map(|rows| {
                let accounts = rows.iter().flat_map(|row| [row.1, row.2]).flatten();
                Some((rows.first()?.0.parse().ok()?, accounts.collect()))
            });
        Ok(heads.collect())
    }

    /// Returns whether a commit got into a repository only by the push of a maintainer who has no write
    /// access to it. With `pusher`, returns whether that account's push of the commit was such a push.
    #[boxed::future]
    pub async fn is_maintainer_push(
        &self,
        repository: RepositoryKey,
        commit: ObjectId,
        pusher: Option<AccountId>,
    ) -> Result<bool, DbError> {
        let query = "SELECT account_id, is_delegated FROM commit_pushers WHERE repository_id = $1 AND commit_id = $2";
        let query = sql!(query, repository, commit.to_string());
        let mut pushes: Vec<(AccountId, bool)> = self.db().fetch_all(query).await?;
        pushes.retain(|push| pusher.is_none_or(|pusher| pusher == push.0));
        Ok(!pushes.is_empty() && pushes.iter().all(|push| push.1))
    }

    /// Makes people responsible for a head that the server is about to derive from theirs.
    #[boxed::future]
    pub async fn attribute_head(
        &self,
        pull: &Pull,
        head: ObjectId,
        people: &Attribution,
    ) -> Result<(), DbError> {
        let accounts = people
            .accounts
            .iter()
            .copied()
            .chain(people.has_unknown.then_some(UNKNOWN));
        record(
            self.db(),
            pull.head_repository,
            &Vec::from_iter(accounts.map(|it| (head.to_string(), it))),
            false,
        )
        .await
    }

    /// Adds the people who hold the tokens of service accounts to each list.
    async fn attribute(&self, lists: Vec<Vec<AccountId>>) -> Result<Vec<Attribution>, DbError> {
        let select = "SELECT account_id, issuer_id FROM service_token_issuers WHERE account_id";
        let all = distinct(lists.concat());
        let issuers: Vec<(AccountId, AccountId)> =
            fetch_in(self.db(), [select, ""], &all, CHUNK).await?;
        let attribute = |list: Vec<AccountId>| {
            let mut accounts = BTreeSet::from_iter(list.iter().copied());
            let has_unknown = accounts.remove(&UNKNOWN);
            accounts.extend(
                issuers
                    .iter()
                    .filter(|it| list.contains(&it.0))
                    .map(|it| it.1),
            );
            Attribution {
                accounts,
                has_unknown,
            }
        };
        Ok(lists.into_iter().map(attribute).collect())
    }

    /// Returns the statements that record the people behind a new pull request, if a job opens it.
    pub(crate) async fn record_initiators(
        &self,
        viewer: &Viewer,
        pull: &Pull,
    ) -> Result<Vec<Statement>, DbError> {
        // The patch bot has no token from which to learn them, and calls `add_initiators`.
        if pull.issue.author_id == crate::PATCH_BOT {
            return Ok(Vec::new());
        }
        let insert = "INSERT INTO pull_initiators (id, repository_id, number, account_id) VALUES ($1, $2, $3, $4)";
        let people = behind_job(&self.state().forge, viewer).await?.into_iter();
        let row = |account: AccountId| {
            sql!(
                insert,
                self.db().new_id(),
                pull.issue.repository_id,
                pull.number(),
                account
            )
        };
        Ok(people.map(row).collect())
    }
}

async fn pushers(
    db: &Db,
    repository: RepositoryKey,
    commit: &str,
) -> Result<Vec<AccountId>, DbError> {
    let query = "SELECT account_id FROM commit_pushers WHERE repository_id = $1 AND commit_id = $2";
    db.fetch_all(sql!(query, repository, commit)).await
}

/// Returns the people behind the viewer's job; none for any other viewer.
async fn behind_job(forge: &Forge, viewer: &Viewer) -> Result<BTreeSet<AccountId>, DbError> {
    let job = viewer.user().and_then(|user| user.job);
    let Some((job, origin)) = job.zip(forge.tokens.job_origin(viewer).await?) else {
        return Ok(BTreeSet::new());
    };
    let mut people = origin.people;
    people.extend((!origin.is_known).then_some(UNKNOWN));
    for commit in &origin.commits {
        people.extend(pushers(&forge.db, job.repository, commit).await?);
    }
    Ok(people)
}

async fn record(
    db: &Db,
    repository: RepositoryKey,
    rows: &[(String, AccountId)],
    is_delegated: bool,
) -> Result<(), DbError> {
    for rows in rows.chunks(ROWS_PER_BATCH) {
        db.execute(insert(db, repository, rows, is_delegated))
            .await?;
    }
    Ok(())
}

/// Returns the batch that stores some rows, and deletes as many expired ones.
fn insert(
    db: &Db,
    repository: RepositoryKey,
    rows: &[(String, AccountId)],
    is_delegated: bool,
) -> Batch {
    let prune = "DELETE FROM commit_pushers WHERE id IN (SELECT id FROM commit_pushers \
                 WHERE repository_id = $1 AND expires < $2 ORDER BY expires, id LIMIT $3)";
    let insert = "INSERT INTO commit_pushers (id, repository_id, commit_id, account_id, expires, is_delegated) \
                  VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING";
    let (now, expires) = (db.now(), db.now().plus(RETENTION));
    let mut batch = Batch::new();
    for (commit, account) in rows {
        batch.push(sql!(
            insert,
            db.new_id(),
            repository,
            commit.as_str(),
            *account,
            expires,
            is_delegated
        ));
    }
    if !batch.is_empty() {
        batch.push(sql!(prune, repository, now, rows.len().max(ROWS_PER_BATCH)));
    }
    batch
}

/// Returns the batch that records the new tips of the branches that an account pushed.
pub(crate) fn record_push(db: &Db, repository: RepositoryKey, push: &RefsPushed) -> Batch {
    let actor = AccountId(push.actor.cast_signed());
    if [UNKNOWN, ACTIONS_ACCOUNT].contains(&actor) {
        return Batch::new();
    }
    let branches = push.updates_below("refs/heads/");
    let rows = Vec::from_iter(branches.filter_map(|it| Some((it.new.clone()?, actor))));
    insert(db, repository, &rows, false)
}

/// A push check that records the pushes of jobs and maintainers, and refuses nothing.
#[derive(Debug)]
pub(crate) struct PushRecorder(pub(crate) Forge);

#[async_trait]
impl PushCheck for PushRecorder {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        if push.origin != PushOrigin::Server && !push.repository.is_wiki() {
            let (mut rows, is_delegated) = (Vec::new(), push.is_delegated());
            let mut accounts = behind_job(&self.0, push.actor).await?;
            accounts.extend(push.actor.account().filter(|_| is_delegated));
            for account in accounts {
                let branches = push
                    .updates
                    .iter()
                    .filter(|it| it.name.as_branch().is_some() && !it.new.is_null());
                rows.extend(branches.map(|it| (it.new.to_string(), account)));
            }
            record(&self.0.db, push.repository.key, &rows, is_delegated).await?;
        }
        Ok(vec![Verdict::Allow; push.updates.len()])
    }
}
