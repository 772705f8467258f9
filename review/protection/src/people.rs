//! The users and teams that rules name, and their access to a repository.

use std::collections::{BTreeSet, HashMap};

use domain::permissions::{ACCESS_IN_EFFECT, AccessLevel, Rights};
use domain::repositories::RepositoryVisibility;
use domain::tokens::{Level, TokenPermission};
use domain::{AccountId, Action, DbError, Repository, TeamId, Unit, Viewer};
use platform_db::{SqlBuilder, Statement, ToValue, sql};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::limits::{IDS_PER_QUERY, LIST_ITEMS};
use crate::scope::Scope;
use crate::store::RuleStore;
use crate::{Protection, ProtectionError};

/// Users and teams. Ids of those who left or were deleted may remain, and match nobody.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Allowlist {
    /// The users.
    pub users: BTreeSet<AccountId>,
    /// The teams. The members of their child teams are included.
    pub teams: BTreeSet<TeamId>,
    /// The level from which everyone is included. Only a ruleset sets it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub level: Option<AccessLevel>,
    /// Whether site administrators are included. Only a ruleset of the site sets it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_site_administrators: bool,
}

impl Allowlist {
    /// Returns whether a person is listed, directly or through a team, and still has access.
    pub fn includes(&self, person: &Person) -> bool {
        let is_listed = person.account.is_some_and(|id| self.users.contains(&id))
            || !self.teams.is_disjoint(&person.teams)
            || self.has_site_administrators && person.is_site_administrator
            || !person.is_deploy_key()
                && !person.is_service_account
                && self.level.is_some_and(|it| person.level >= it);
        is_listed && person.is_admitted
    }
}

/// An account or a deploy key, as the rules of one repository see it. The default has no access.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Person {
    account: Option<AccountId>,
    level: AccessLevel,
    /// Whether it still counts if a list names it.
    is_admitted: bool,
    pub(crate) is_site_administrator: bool,
    /// Whether it is a service account, which cannot approve.
    pub is_service_account: bool,
    /// The owner's teams that it belongs to, with their ancestors.
    pub teams: BTreeSet<TeamId>,
}

impl Person {
    /// Returns whether it may read the code.
    pub fn may_read(&self) -> bool {
        self.level >= AccessLevel::Read
    }

    /// Returns whether it may write the code.
    pub fn may_write(&self) -> bool {
        self.level >= AccessLevel::Write
    }

    /// Returns whether it administers the repository.
    pub fn is_administrator(&self) -> bool {
        self.level >= AccessLevel::Admin
    }

    pub(crate) fn is_owner(&self) -> bool {
        self.level >= AccessLevel::Owner
    }

    pub(crate) fn is_deploy_key(&self) -> bool {
        self.account.is_none()
    }
}

/// New names for a list, each with its field. `None` keeps that half of the list.
pub(crate) struct ListChange<'a> {
    pub(crate) list: &'a mut Allowlist,
    pub(crate) users: (&'static str, Option<Vec<String>>),
    pub(crate) teams: (&'static str, Option<Vec<String>>),
}

/// The names of listed users and teams that still exist.
#[derive(Debug, Default)]
pub(crate) struct Names {
    users: HashMap<AccountId, String>,
    teams: HashMap<TeamId, String>,
}

impl Names {
    pub(crate) fn users(&self, list: &Allowlist) -> Vec<String> {
        sorted(list.users.iter().filter_map(|id| self.users.get(id)))
    }

    pub(crate) fn teams(&self, list: &Allowlist) -> Vec<String> {
        sorted(list.teams.iter().filter_map(|id| self.teams.get(id)))
    }
}

/// Returns the account whose members and teams a list may name. The site has none.
fn owner_id(scope: &Scope) -> AccountId {
    scope.owner().map_or(AccountId(0), |it| it.id)
}

fn sorted<'a>(names: impl Iterator<Item = &'a String>) -> Vec<String> {
    let names: BTreeSet<_> = names.cloned().collect();
    names.into_iter().collect()
}

impl Protection {
    /// Loads accounts as a repository's rules see them. Disabled and deleted ones are left out.
    #[boxed::future]
    pub async fn people(
        &self,
        repository: &Repository,
        accounts: &[AccountId],
    ) -> Result<HashMap<AccountId, Person>, DbError> {
        self.store.people(repository, accounts).await
    }

    /// Loads a viewer as a repository's rules see it. A token that may push but not administer
    /// gets none of an administrator's exemptions.
    #[boxed::future]
    pub async fn person(
        &self,
        viewer: &Viewer,
        repository: &Repository,
    ) -> Result<Person, DbError> {
        self.store.person(viewer, repository).await
    }
}

impl RuleStore {
    /// Runs a query that ends in a column, for any number of values of that column.
    pub(crate) async fn fetch_in<T: DeserializeOwned>(
        &self,
        query: Statement,
        values: &[impl ToValue + Sync],
    ) -> Result<Vec<T>, DbError> {
        let mut rows = Vec::new();
        for values in values.chunks(IDS_PER_QUERY) {
            let query = SqlBuilder::new(query.clone()).push_in("", values).build();
            rows.extend(self.db.fetch_all::<T>(query).await?);
        }
        Ok(rows)
    }

    pub(crate) async fn person(
        &self,
        viewer: &Viewer,
        repository: &Repository,
    ) -> Result<Person, DbError> {
        let Some(user) = viewer.user() else {
            let mut person = Person::default();
            if repository.allows(viewer, Action::Write, Unit::Code) {
                person.level = AccessLevel::Write;
            }
            return Ok(person);
        };
        if let Some(job) = user.job {
            let (account, level) = (Some(user.id), job.level_on(repository.key, Unit::Code));
            return Ok(Person {
                account,
                level,
                ..Person::default()
            });
        }
        let mut people = self.people(repository, &[user.id]).await?;
        let mut person = people.remove(&user.id).unwrap_or_default();
        let only_pushes = viewer.signed_in().is_some_and(|it| {
            it.scopes.has(Level::Write, TokenPermission::Contents)
                && !it.scopes.has(Level::Write, TokenPermission::Administration)
        });
        if only_pushes {
            person.level = person.level.min(AccessLevel::Write);
            person.is_site_administrator = false;
        }
        Ok(person)
    }

    pub(crate) async fn people(
        &self,
        repository: &Repository,
        accounts: &[AccountId],
    ) -> Result<HashMap<AccountId, Person>, DbError> {
        let owner = &repository.owner;
        let grants = sql!(
            format!(
                "SELECT u.id, u.is_admin, u.is_restricted, COALESCE(u.service_of, 0), a.rights \
                 FROM users u LEFT JOIN access a ON a.account_id = u.id AND a.owner_id = $1 \
                 AND a.repository_id IN (0, $2) AND {ACCESS_IN_EFFECT} WHERE u.is_active = 1 AND u.id"
            ),
            owner.id,
            repository.key
        );
        let grants: Vec<(AccountId, bool, bool, i64, Option<Rights>)> =
            self.fetch_in(grants, accounts).await?;
        let is_open = repository.audience() != RepositoryVisibility::Private;
        let mut people: HashMap<AccountId, Person> = HashMap::new();
        for (id, is_admin, is_restricted, service_of, rights) in grants {
            let person = people.entry(id).or_default();
            let implied = match is_admin || id == owner.id {
                true => AccessLevel::Owner,
                false if is_open && !is_restricted => AccessLevel::Read,
                false => AccessLevel::None,
            };
            let granted = rights.unwrap_or_default().level_on(Unit::Code);
            person.account = Some(id);
            person.is_site_administrator = is_admin;
            person.is_service_account = service_of != 0;
            person.level = person.level.max(implied).max(granted);
        }
        for accounts in accounts.chunks(IDS_PER_QUERY) {
            for id in self
                .repositories
                .admitted(repository, Unit::Code, accounts, &[])
                .await?
                .users
            {
                people
                    .entry(id)
                    .and_modify(|person| person.is_admitted = true);
            }
        }
        if owner.is_organization {
            let teams = sql!(
                "SELECT m.account_id, c.ancestor_id FROM team_members m \
                 JOIN teams t ON t.id = m.team_id JOIN team_ancestors c ON c.team_id = m.team_id \
                 WHERE t.organization_id + 0 = $1 AND m.account_id",
                owner.id
            );
            for (id, team) in self
                .fetch_in::<(AccountId, TeamId)>(teams, accounts)
                .await?
            {
                if let Some(person) = people.get_mut(&id) {
                    person.teams.insert(team);
                }
            }
        }
        Ok(people)
    }

    pub(crate) async fn names(
        &self,
        scope: &Scope,
        lists: Vec<&Allowlist>,
    ) -> Result<Names, DbError> {
        let users: Vec<AccountId> = lists.iter().flat_map(|it| &it.users).copied().collect();
        let teams: Vec<TeamId> = lists.iter().flat_map(|it| &it.teams).copied().collect();
        let of_users = sql!("SELECT id, name FROM users WHERE is_deleted = 0 AND id");
        let of_teams = "SELECT id, name FROM teams WHERE organization_id = $1 AND id";
        let of_teams = sql!(of_teams, owner_id(scope));
        Ok(Names {
            users: self.fetch_in(of_users, &users).await?.into_iter().collect(),
            teams: self.fetch_in(of_teams, &teams).await?.into_iter().collect(),
        })
    }

    /// Returns the accounts that may be added to a list: the readers of a repository, or the members of
    /// an organisation.
    async fn eligible(
        &self,
        scope: &Scope,
        accounts: &[AccountId],
    ) -> Result<Vec<AccountId>, DbError> {
        let Some(repository) = scope.repository() else {
            let members = "SELECT account_id FROM organization_members WHERE organization_id = $1 AND account_id";
            return self
                .fetch_in(sql!(members, owner_id(scope)), accounts)
                .await;
        };
        let people = self.people(repository, accounts).await?.into_iter();
        Ok(people
            .filter(|(_, person)| person.may_read())
            .map(|(id, _)| id)
            .collect())
    }

    /// Looks up the new names of a list.
    pub(crate) async fn change_list(
        &self,
        viewer: &Viewer,
        scope: &Scope,
        change: ListChange<'_>,
    ) -> Result<(), ProtectionError> {
        if let (field, Some(names)) = change.users {
            let query = sql!("SELECT name_key, id FROM users WHERE is_deleted = 0 AND name_key");
            let found = self.look_up::<AccountId>(field, names, query).await?;
            let ids: Vec<_> = found.iter().filter_map(|(_, id)| *id).collect();
            let eligible = self.eligible(scope, &ids).await?;
            let condition = match scope.is_organization() {
                true => "is a member of this organisation",
                false => "has access to this repository",
            };
            let is_known = |id: &AccountId| change.list.users.contains(id) || eligible.contains(id);
            let users = found.into_iter().map(|(name, id)| {
                let message = format!("no user {name:?} {condition}");
                id.filter(is_known)
                    .ok_or(ProtectionError::invalid(field, message))
            });
            change.list.users = users.collect::<Result<_, _>>()?;
        }
        if let (field, Some(names)) = change.teams {
            let owner = scope.owner().map_or("the site", |it| it.name.as_str());
            // A secret team is added only by someone who sees it.
            let query = SqlBuilder::new(sql!(
                "SELECT name_key, id FROM teams t WHERE organization_id = $1 AND (",
                owner_id(scope)
            ))
            .push(domain::permissions::visible_teams(viewer))
            .push_in("OR id", &change.list.teams)
            .push(sql!(") AND name_key"))
            .build();
            let found = self.look_up::<TeamId>(field, names, query);
            let teams = found.await?.into_iter().map(|(name, id)| {
                let message = format!("{owner} has no team {name:?}");
                id.ok_or(ProtectionError::invalid(field, message))
            });
            change.list.teams = teams.collect::<Result<_, _>>()?;
        }
        Ok(())
    }

    /// Pairs each name with its id, which `query` selects by the name in lower case.
    async fn look_up<I: Copy + DeserializeOwned>(
        &self,
        field: &'static str,
        mut names: Vec<String>,
        query: Statement,
    ) -> Result<Vec<(String, Option<I>)>, ProtectionError> {
        names.retain(|name| !name.trim().is_empty());
        if names.len() > LIST_ITEMS {
            let message = format!("at most {LIST_ITEMS} names are allowed");
            return Err(ProtectionError::invalid(field, message));
        }
        let key = |name: &String| name.trim().trim_start_matches('@').to_ascii_lowercase();
        let keys = names.iter().map(key).filter(|key| !key.contains('\0'));
        let keys: Vec<String> = keys.collect();
        let rows = self.fetch_in::<(String, I)>(query, &keys).await?;
        let ids: HashMap<String, I> = rows.into_iter().collect();
        let pair = |name: &String| (name.clone(), ids.get(&key(name)).copied());
        Ok(names.iter().map(pair).collect())
    }
}
