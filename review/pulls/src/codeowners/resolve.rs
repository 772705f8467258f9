//! Resolving the owners that CODEOWNERS names.
//!
//! A name means the account or team that had it when its line was committed. It therefore follows a
//! rename, and an account that takes a name later inherits no line.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use domain::name_history::{Holders, holders};
use domain::permissions::{AccessLevel, Rights};
use domain::{AccountId, DbError, Repository, TeamId, Unit};
use git_pack::ReadError;
use git_services::{BlameError, LogOptions, Services};
use git_store::View;
use platform_db::{SqlBuilder, sql};
use tracker_core::Reviewer;
use tracker_core::query::fetch_in;

use crate::Pulls;
use crate::analysis::read_commit;
use crate::codeowners::file::Location;
use crate::codeowners::parse::{Line, is_owner, owner_forms, role};
use crate::error::Result;
use crate::limits::{CHUNK, CODE_OWNERS, ROLE_GRANTS};
use crate::reviewers::teams_with;

/// The owners that some lines name. The maps are keyed by the words of the file.
#[derive(Default)]
pub(super) struct Owners {
    names: HashMap<String, Holders>,
    addresses: HashMap<String, AccountId>,
    /// The first word that is over the limit, in sorted order.
    cutoff: Option<String>,
    /// When each line was committed. It is read only if a name was reused.
    written: HashMap<usize, u64>,
    writers: Arc<HashSet<Reviewer>>,
    /// The level of each user with access. It is read only if a line names a role.
    levels: Arc<BTreeMap<AccountId, AccessLevel>>,
}

impl Owners {
    /// Returns the owner that a word of a line means, if it may write the code.
    pub(super) fn get(&self, line: usize, word: &str) -> Option<Reviewer> {
        self.meant(line, word)
            .filter(|owner| self.writers.contains(owner))
    }

    /// Returns the users who have the role that a word names, and no higher one.
    pub(super) fn in_role(&self, word: &str) -> Vec<AccountId> {
        let Some(level) = role(word) else {
            return Vec::new();
        };
        let users = self.levels.iter().filter(|(_, own)| **own == level);
        users.map(|(id, _)| *id).collect()
    }

    /// Returns the remedy for a word that stands for nobody.
    pub(super) fn remedy(&self, line: usize, word: &str) -> String {
        let has_passed = |it: &Holders| it.at(self.time(line)) != it.at(u64::MAX);
        if let Some(level) = role(word) {
            let level = level.as_str();
            format!("give someone {level} access to the repository, which is what {word} means")
        } else if !is_owner(word) {
            owner_forms(word).to_owned()
        } else if self.cutoff.as_deref().is_some_and(|cutoff| word >= cutoff) {
            format!("name at most {CODE_OWNERS} different owners")
        } else if self.names.get(word).is_some_and(has_passed) {
            format!(
                "{word} has passed to someone else since the line was written, so edit the line to confirm or replace it"
            )
        } else {
            format!("make sure that {word} exists and has write access to the repository")
        }
    }

    fn time(&self, line: usize) -> u64 {
        self.written.get(&line).copied().unwrap_or(0)
    }

    fn meant(&self, line: usize, word: &str) -> Option<Reviewer> {
        if let Some(id) = self.addresses.get(word) {
            return Some(Reviewer::User(*id));
        }
        let id = self.names.get(word)?.at(self.time(line))?;
        Some(match word.contains('/') {
            true => Reviewer::Team(TeamId(id)),
            false => Reviewer::User(AccountId(id)),
        })
    }
}

impl Pulls {
    /// Finds the owners that some lines name, for each of several files. They share its queries.
    #[boxed::future]
    pub(super) async fn resolve(
        &self,
        repository: &Repository,
        view: &View,
        files: &[(Location, Vec<Arc<Line>>)],
    ) -> Result<Vec<Owners>> {
        let (mut all, mut named, mut has_roles) = (Vec::new(), Vec::new(), false);
        for (_, lines) in files {
            let mut words = BTreeSet::new();
            for line in lines {
                words.extend(line.owners.iter().map(|(_, word)| word.clone()));
            }
            has_roles |= words.iter().any(|word| role(word).is_some());
            let mut words = Vec::from_iter(words.into_iter().filter(|word| is_owner(word)));
            all.push(Owners {
                cutoff: words.get(CODE_OWNERS).cloned(),
                ..Owners::default()
            });
            words.truncate(CODE_OWNERS);
            named.push(words);
        }
        let (names, addresses): (Vec<_>, Vec<_>) = BTreeSet::from_iter(named.concat())
            .into_iter()
            .partition(|word| word.starts_with('@'));
        let names = self.find_names(repository, &names).await?;
        let (addresses, mut meant) = (self.find_addresses(&addresses).await?, HashSet::new());
        for ((owners, words), (location, lines)) in all.iter_mut().zip(named).zip(files) {
            for word in words {
                if let Some(holders) = names.get(&word) {
                    owners.names.insert(word, holders.clone());
                } else if let Some(id) = addresses.get(&word) {
                    owners.addresses.insert(word, *id);
                }
            }
            if owners.names.values().any(Holders::is_reused) {
                let (location, lines) = (
                    location.clone(),
                    Vec::from_iter(lines.iter().map(|line| line.number)),
                );
                owners.written = view
                    .run(move |services| line_times(services, &location, &lines))
                    .await?;
                // A date in the future would give the line to every later holder.
                let now = self.db().now().seconds();
                owners.written.retain(|_, time| *time <= now);
            }
            for line in lines {
                meant.extend(
                    line.owners
                        .iter()
                        .filter_map(|(_, word)| owners.meant(line.number, word)),
                );
            }
        }
        let writers = Arc::new(self.writers_among(repository, meant).await?);
        let levels = Arc::new(match has_roles {
            true => self.access_levels(repository).await?,
            false => BTreeMap::new(),
        });
        for owners in &mut all {
            (owners.writers, owners.levels) = (Arc::clone(&writers), Arc::clone(&levels));
        }
        Ok(all)
    }

    /// Returns the highest level of access to the code that each active user was granted.
    async fn access_levels(
        &self,
        repository: &Repository,
    ) -> Result<BTreeMap<AccountId, AccessLevel>, DbError> {
        let select = sql!(
            "SELECT a.account_id, a.rights FROM access a JOIN users u ON u.id = a.account_id \
             WHERE a.owner_id = $1 AND a.repository_id IN (0, $2) AND (a.rights & $3) <> 0 \
             AND u.is_active = 1 ORDER BY a.account_id, a.rights DESC LIMIT $4",
            repository.owner.id,
            repository.key,
            Rights::to_write(Unit::Code),
            ROLE_GRANTS
        );
        let mut levels = BTreeMap::new();
        for (id, rights) in self.db().fetch_all::<(AccountId, Rights)>(select).await? {
            let level: &mut AccessLevel = levels.entry(id).or_default();
            *level = rights.level_on(Unit::Code).max(*level);
        }
        if !repository.owner.is_organization {
            levels.insert(repository.owner.id, AccessLevel::Owner);
        }
        Ok(levels)
    }

    /// Returns the lowest and the highest id among the active members of each team and its child teams. That tells
    /// whether it has a member besides any one account. A team without members is left out.
    pub(super) async fn member_ranges(
        &self,
        teams: &[TeamId],
    ) -> Result<HashMap<TeamId, [AccountId; 2]>, DbError> {
        let select = "SELECT c.ancestor_id, min(u.id), max(u.id) FROM team_ancestors c \
            JOIN team_members m ON m.team_id = c.team_id JOIN users u ON u.id = m.account_id \
            WHERE u.is_active = 1 AND c.ancestor_id";
        let rows: Vec<(TeamId, AccountId, AccountId)> =
            fetch_in(self.db(), [select, "GROUP BY c.ancestor_id"], teams, CHUNK).await?;
        Ok(rows.into_iter().map(|it| (it.0, [it.1, it.2])).collect())
    }

    async fn find_names(
        &self,
        repository: &Repository,
        words: &[String],
    ) -> Result<HashMap<String, Holders>, DbError> {
        let (mut accounts, mut teams, owner) = (Vec::new(), Vec::new(), repository.owner.id);
        for word in words {
            let mut parts = word[1..].split('/').map(str::to_owned);
            accounts.extend(parts.next());
            teams.extend(parts.next());
        }
        accounts.dedup();
        let accounts = holders(self.db(), None, &accounts).await?;
        let teams = holders(self.db(), Some(owner), &teams).await?;
        let find = |word: &String| {
            let found = match word[1..].split_once('/') {
                None => accounts.get(&word[1..])?,
                Some((organization, team)) if accounts.get(organization)?.includes(owner.0) => {
                    teams.get(team)?
                }
                Some(_) => return None,
            };
            Some((word.clone(), found.clone()))
        };
        Ok(words.iter().filter_map(find).collect())
    }

    async fn find_addresses(
        &self,
        addresses: &[String],
    ) -> Result<HashMap<String, AccountId>, DbError> {
        let mut found = HashMap::new();
        for addresses in addresses.chunks(CHUNK) {
            let select = SqlBuilder::new(sql!("SELECT email_key, id FROM users"))
                .push_in("WHERE email_key", addresses)
                .push(sql!("UNION ALL SELECT email_key, user_id FROM user_emails"))
                .push_in("WHERE is_verified = 1 AND email_key", addresses)
                .build();
            found.extend(self.db().fetch_all::<(String, AccountId)>(select).await?);
        }
        Ok(found)
    }

    async fn writers_among(
        &self,
        repository: &Repository,
        owners: HashSet<Reviewer>,
    ) -> Result<HashSet<Reviewer>, DbError> {
        let (mut users, mut teams, mut found) = (Vec::new(), Vec::new(), HashSet::new());
        for owner in owners {
            match owner {
                Reviewer::User(id) => users.push(id),
                Reviewer::Team(id) => teams.push(id),
            }
        }
        let rights = Rights::to_write(Unit::Code);
        for users in users.chunks(CHUNK) {
            let select = sql!(
                "SELECT u.id FROM users u WHERE u.is_active = 1 AND u.is_organization = 0 \
                 AND (u.id = $1 OR u.is_admin = 1 OR EXISTS (SELECT 1 FROM access a \
                 WHERE a.account_id = u.id AND a.owner_id = $1 AND a.repository_id IN (0, $2) \
                 AND (a.rights & $3) <> 0))",
                repository.owner.id,
                repository.key,
                rights
            );
            let select = SqlBuilder::new(select).push_in("AND u.id", users).build();
            let ids: Vec<AccountId> = self.db().fetch_all(select).await?;
            found.extend(ids.into_iter().map(Reviewer::User));
        }
        for teams in teams.chunks(CHUNK) {
            let select = teams_with(repository, rights)
                .push_in("AND t.id", teams)
                .build();
            let ids: Vec<TeamId> = self.db().fetch_all(select).await?;
            found.extend(ids.into_iter().map(Reviewer::Team));
        }
        Ok(found)
    }
}

/// Returns the Unix times at which lines were committed. In a file that git does not split into the
/// same lines, such as one in UTF-16, that is the file's last change.
fn line_times(
    services: &dyn Services,
    location: &Location,
    lines: &[usize],
) -> Result<HashMap<usize, u64>, ReadError> {
    let (path, mut times) = (location.content_path.clone(), HashMap::new());
    // No commit is ignored: a rewritten line must not pass for an older one.
    let blamed = match services.blame(&location.commit, &path, None, &HashSet::new()) {
        Ok(blamed) => blamed,
        Err(BlameError::NotText { .. }) => Vec::new(),
        Err(BlameError::Read(error)) => return Err(error),
        // Without a time, a name means its first holder.
        Err(BlameError::NoSuchFile | BlameError::TooLong { .. }) => return Ok(times),
    };
    let options = LogOptions {
        path,
        limit: 1,
        ..LogOptions::default()
    };
    let last = services.log(&location.commit, &options)?.commits.pop();
    for &line in lines {
        let index = blamed.partition_point(|it| (it.lines.end as usize) < line);
        if let Some(commit) = blamed.get(index).map(|it| it.commit).or(last) {
            let time = read_commit(services, &commit)?.committer.time;
            times.insert(line, u64::try_from(time).unwrap_or(0));
        }
    }
    Ok(times)
}
