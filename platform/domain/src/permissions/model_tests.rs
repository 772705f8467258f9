//! Applies random changes to a forge and to a naive model, and compares the decisions and listings.

// tidy: long file, because it is one test with its model.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use platform_db::{SqlBuilder, Statement, sql};
use runtime::{Random, SeededRandom};

use super::AccessLevel::{self, Admin, Owner, Read, Write};
use super::{
    Rights, Unit, authorize_namespace, readable_repositories, visible_accounts,
    visible_repositories,
};
use crate::accounts::{AccountEdit, DeleteUserError, Visibility};
use crate::organizations::{
    NewOrganization, OrganizationEdit, OrganizationError, Role, Team, TeamSettings,
};
use crate::repositories::{Edit, NewRepository, RepositoryVisibility};
use crate::testing::{forge, user};
use crate::{Access, AccountId, Action, Forge, Repository, RepositoryKey, TeamId, User, Viewer};

const UNITS: [Unit; 3] = [Unit::Code, Unit::Wiki, Unit::Releases];
const LEVELS: [AccessLevel; 4] = [AccessLevel::None, Read, Write, Admin];
const VISIBILITIES: [RepositoryVisibility; 4] = [
    RepositoryVisibility::Public,
    RepositoryVisibility::Internal,
    RepositoryVisibility::Private,
    RepositoryVisibility::Private,
];

struct Org {
    owner: crate::accounts::Owner,
    base: AccessLevel,
    members_create: bool,
    roles: BTreeMap<AccountId, Role>,
}

struct ModelTeam {
    team: Team,
    levels: [AccessLevel; 3],
    members: BTreeSet<AccountId>,
    repositories: BTreeSet<RepositoryKey>,
}

struct Repo {
    key: RepositoryKey,
    owner: AccountId,
    visibility: RepositoryVisibility,
    has_wiki: bool,
    is_removed: bool,
    collaborators: BTreeMap<AccountId, AccessLevel>,
}

struct World {
    forge: Forge,
    random: SeededRandom,
    names: u32,
    users: Vec<User>,
    orgs: BTreeMap<AccountId, Org>,
    teams: BTreeMap<TeamId, ModelTeam>,
    repos: Vec<Repo>,
}

/// The model's rules.
impl World {
    fn role(&self, org: AccountId, user: &User) -> Option<Role> {
        self.orgs.get(&org)?.roles.get(&user.id).copied()
    }

    fn ancestors(&self, team: TeamId) -> impl Iterator<Item = &ModelTeam> {
        let parent = |team: &&ModelTeam| Some(&self.teams[&team.team.settings.parent?]);
        std::iter::successors(Some(&self.teams[&team]), parent)
    }

    fn teams_of(&self, org: AccountId, user: &User) -> Vec<&ModelTeam> {
        let all = self.teams.values();
        let own = all.filter(|it| it.team.organization == org && it.members.contains(&user.id));
        own.flat_map(|it| self.ancestors(it.team.id)).collect()
    }

    fn level(&self, user: Option<&User>, repo: &Repo, unit: usize) -> AccessLevel {
        let org = self.orgs.get(&repo.owner);
        let audience = org.map_or(Visibility::Public, |org| org.owner.visibility);
        let Some(user) = user else {
            let is_open = repo.visibility == VISIBILITIES[0] && audience == Visibility::Public;
            return LEVELS[usize::from(is_open)];
        };
        let role = self.role(repo.owner, user);
        if user.is_admin || user.id == repo.owner || role == Some(Role::Owner) {
            return Owner;
        }
        let is_member = role == Some(Role::Member);
        let is_open = repo.visibility != RepositoryVisibility::Private
            && !user.is_restricted
            && (audience != Visibility::Private || is_member);
        let mut levels = vec![LEVELS[usize::from(is_open)]];
        levels.extend(repo.collaborators.get(&user.id));
        levels.extend(org.filter(|_| is_member).map(|org| org.base));
        for it in self.teams_of(repo.owner, user) {
            if it.team.settings.all_repositories || it.repositories.contains(&repo.key) {
                levels.push(it.levels[unit]);
            }
        }
        levels.into_iter().max().unwrap()
    }

    fn may_create(&self, org: AccountId, user: &User) -> bool {
        let in_team = |it: &&ModelTeam| it.team.settings.can_create_repositories;
        match self.role(org, user) {
            Some(Role::Owner) => true,
            Some(Role::Member) if self.orgs[&org].members_create => true,
            _ => user.is_admin || self.teams_of(org, user).iter().any(in_team),
        }
    }

    fn is_only_owner(&self, org: AccountId, user: &User) -> bool {
        let roles = self.orgs[&org].roles.iter();
        let owners = roles.filter(|(_, role)| **role == Role::Owner);
        owners.map(|(id, _)| *id).eq([user.id])
    }

    fn end_grants(&mut self, org: AccountId, user: &User) {
        for it in self
            .teams
            .values_mut()
            .filter(|it| it.team.organization == org)
        {
            it.members.remove(&user.id);
        }
        for repo in self.repos.iter_mut().filter(|repo| repo.owner == org) {
            repo.collaborators.remove(&user.id);
        }
    }
}

/// Random changes.
impl World {
    fn pick<T>(&self, all: impl IntoIterator<Item = T>) -> Option<T> {
        let mut all = Vec::from_iter(all);
        let index = self.random.below(all.len().max(1) as u64) as usize;
        (!all.is_empty()).then(|| all.swap_remove(index))
    }

    fn chance(&self, one_in: u64) -> bool {
        self.random.below(one_in) == 0
    }

    fn name(&mut self) -> String {
        self.names += 1;
        format!("n{}x", self.names)
    }

    fn pick_team(&self, org: AccountId) -> Option<Team> {
        let teams = self.teams.values().map(|it| &it.team);
        self.pick(teams.filter(|team| team.organization == org))
            .cloned()
    }

    async fn pick_repo(&self) -> Option<(usize, Repository)> {
        let index = self.pick((0..self.repos.len()).filter(|at| !self.repos[*at].is_removed))?;
        let found = self.forge.repositories.by_key(self.repos[index].key).await;
        Some((index, found.unwrap().unwrap()))
    }

    async fn step(&mut self) -> Option<()> {
        let (org, user) = (
            *self.pick(self.orgs.keys())?,
            self.pick(&self.users)?.clone(),
        );
        match self.random.below(20) {
            0..=2 => self.change_role(org, &user).await,
            3 => self.edit_organization(org).await,
            4..=6 => self.put_team(org).await,
            7..=12 => self.change_team(org, &user).await,
            13 | 14 => self.create_repository(org, &user).await,
            15..=18 => self.change_repository(org, &user).await,
            _ => self.replace_user(&user).await,
        }
    }

    async fn change_role(&mut self, org: AccountId, user: &User) -> Option<()> {
        let (organizations, owner) = (&self.forge.organizations, &self.orgs[&org].owner);
        let role = self.pick(
            [None, Some(Role::Member)]
                .into_iter()
                .chain(Role::ALL.map(Some)),
        )?;
        let result = match role {
            Some(role) => organizations.set_role(owner, user, role).await,
            None if self.role(org, user).is_none() => return None,
            None => organizations.remove_member(owner, user).await,
        };
        if role != Some(Role::Owner) && self.is_only_owner(org, user) {
            assert_eq!(result, Err(OrganizationError::LastOwner));
            return None;
        }
        result.unwrap();
        if matches!(role, None | Some(Role::Billing)) {
            self.end_grants(org, user);
        }
        let roles = &mut self.orgs.get_mut(&org)?.roles;
        roles.remove(&user.id);
        roles.extend(role.map(|role| (user.id, role)));
        None
    }

    async fn edit_organization(&mut self, org: AccountId) -> Option<()> {
        let base = self.pick([AccessLevel::None; 3].into_iter().chain(LEVELS))?;
        let members_create = self.chance(2);
        let edit = OrganizationEdit {
            visibility: self.pick([Visibility::Public, Visibility::Limited, Visibility::Private]),
            base_level: Some(base),
            members_create_repositories: Some(members_create),
            ..OrganizationEdit::default()
        };
        let model = self.orgs.get_mut(&org)?;
        model.owner = self
            .forge
            .organizations
            .edit(&model.owner, edit)
            .await
            .unwrap()
            .owner;
        (model.base, model.members_create) = (base, members_create);
        None
    }

    async fn put_team(&mut self, org: AccountId) -> Option<()> {
        let levels = match self.chance(6) {
            true => [Admin; 3],
            false => UNITS.map(|_| LEVELS[self.random.below(3) as usize]),
        };
        let per_unit = UNITS
            .iter()
            .zip(levels)
            .map(|(unit, level)| Rights::of_unit(*unit, level));
        let settings = TeamSettings {
            display_name: String::new(),
            is_secret: false,
            name: self.name(),
            description: String::new(),
            parent: self
                .pick_team(org)
                .filter(|_| !self.chance(4))
                .map(|team| team.id),
            rights: per_unit.collect::<Rights>() | Rights::of(Admin).only_if(levels[0] == Admin),
            all_repositories: self.chance(5),
            can_create_repositories: self.chance(4),
        };
        let (organizations, owner) = (&self.forge.organizations, &self.orgs[&org].owner);
        let Some(team) = self.pick_team(org).filter(|_| self.chance(2)) else {
            let team = organizations.create_team(owner, settings).await.unwrap();
            let (members, repositories) = Default::default();
            self.teams.insert(
                team.id,
                ModelTeam {
                    team,
                    levels,
                    members,
                    repositories,
                },
            );
            return None;
        };
        let parent = settings.parent;
        let result = organizations.edit_team(owner, &team, settings).await;
        if parent.is_some_and(|parent| self.ancestors(parent).any(|it| it.team.id == team.id)) {
            assert_eq!(result, Err(OrganizationError::Cycle));
            return None;
        }
        let model = self.teams.get_mut(&team.id)?;
        (model.team, model.levels) = (result.unwrap(), levels);
        None
    }

    async fn change_team(&mut self, org: AccountId, user: &User) -> Option<()> {
        let (team, action) = (self.pick_team(org)?, self.random.below(12));
        let (organizations, owner) = (
            self.forge.organizations.clone(),
            self.orgs[&org].owner.clone(),
        );
        if action < 5 {
            let result = organizations.add_team_member(&owner, &team, user).await;
            assert_eq!(result.is_err(), self.role(org, user) == Some(Role::Billing));
            result.ok()?;
            self.orgs
                .get_mut(&org)?
                .roles
                .entry(user.id)
                .or_insert(Role::Member);
            self.teams.get_mut(&team.id)?.members.insert(user.id);
        } else if action == 5 {
            organizations
                .remove_team_member(&owner, &team, user)
                .await
                .unwrap();
            self.teams.get_mut(&team.id)?.members.remove(&user.id);
        } else if action == 6 {
            let result = organizations.delete_team(&owner, &team).await;
            let is_child = |it: &ModelTeam| it.team.settings.parent == Some(team.id);
            assert_eq!(result.is_err(), self.teams.values().any(is_child));
            result.ok()?;
            self.teams.remove(&team.id);
        } else {
            let (_, repository) = self.pick_repo().await?;
            let result = match action {
                7 => {
                    organizations
                        .remove_team_repository(&team, &repository)
                        .await
                }
                _ => organizations.add_team_repository(&team, &repository).await,
            };
            let has_all = team.settings.all_repositories;
            assert_eq!(
                result.is_err(),
                repository.owner.id != org || (action == 7 && has_all)
            );
            result.ok().filter(|()| !has_all)?;
            let chosen = &mut self.teams.get_mut(&team.id)?.repositories;
            chosen.remove(&repository.key);
            chosen.extend((action != 7).then_some(repository.key));
        }
        None
    }

    /// Returns the namespace in which the user may create, and the collaborators that this brings.
    async fn target(
        &self,
        org: AccountId,
        user: &User,
    ) -> (crate::Namespace, Option<(AccountId, AccessLevel)>) {
        let viewer = Viewer::with_password(user.clone());
        let found = self.forge.organizations.namespace_by_id(&viewer, org).await;
        let allowed = found
            .unwrap()
            .filter(|it| authorize_namespace(&viewer, it) == Access::Granted);
        assert_eq!(allowed.is_some(), self.may_create(org, user));
        match allowed.filter(|_| !user.is_admin) {
            Some(namespace) if self.role(org, user) == Some(Role::Member) => {
                (namespace, Some((user.id, Admin)))
            }
            Some(namespace) => (namespace, None),
            None => (user.into(), None),
        }
    }

    async fn create_repository(&mut self, org: AccountId, user: &User) -> Option<()> {
        let (namespace, creator) = self.target(org, user).await;
        let (name, visibility) = (self.name(), self.pick(VISIBILITIES)?);
        let new = NewRepository {
            name: &name,
            visibility,
            ..NewRepository::default()
        };
        let created = self
            .forge
            .repositories
            .create(namespace, new)
            .await
            .unwrap();
        assert!(created.rights_of(user).level() >= Admin);
        self.repos.push(Repo {
            key: created.key,
            owner: created.owner.id,
            visibility,
            has_wiki: true,
            is_removed: false,
            collaborators: creator.into_iter().collect(),
        });
        None
    }

    async fn change_repository(&mut self, org: AccountId, user: &User) -> Option<()> {
        let repositories = self.forge.repositories.clone();
        let ((index, row), level) = (self.pick_repo().await?, self.pick(LEVELS)?);
        match self.random.below(8) {
            0..=2 if row.owner.id == user.id => {}
            0..=2 if level == AccessLevel::None => {
                repositories.remove_collaborator(&row, user).await.unwrap();
                self.repos[index].collaborators.remove(&user.id);
            }
            0..=2 => {
                repositories
                    .put_collaborator(&row, user, level)
                    .await
                    .unwrap();
                self.repos[index].collaborators.insert(user.id, level);
            }
            3 => {
                let (visibility, has_wiki) = (self.pick(VISIBILITIES)?, self.chance(2));
                let mut edit = Edit {
                    visibility: Some(visibility),
                    ..Edit::default()
                };
                let units = if has_wiki {
                    &mut edit.enable
                } else {
                    &mut edit.disable
                };
                units.insert(Unit::Wiki);
                repositories.edit(&row, edit).await.unwrap();
                (self.repos[index].visibility, self.repos[index].has_wiki) = (visibility, has_wiki);
            }
            4 => {
                repositories
                    .remove(&row, Duration::from_secs(60))
                    .await
                    .unwrap();
                self.repos[index].is_removed = true;
            }
            5 => {
                let repo = self.repos.iter_mut().find(|repo| repo.is_removed)?;
                let removed = repositories.removed(repo.key).await.unwrap().unwrap();
                repositories.restore(&removed, None).await.unwrap();
                repo.is_removed = false;
            }
            _ => {
                let (to, creator) = self.target(org, user).await;
                let result = repositories.transfer(&row, &to, &[]).await;
                assert_eq!(result.is_err(), to.owner.id == row.owner.id);
                let (moved, repo) = (result.ok()?, &mut self.repos[index]);
                assert!(moved.audience() >= row.audience());
                (repo.owner, repo.visibility) = (to.owner.id, moved.visibility);
                repo.collaborators.remove(&to.owner.id);
                repo.collaborators.extend(creator);
                self.teams
                    .values_mut()
                    .for_each(|it| _ = it.repositories.remove(&row.key));
            }
        }
        None
    }

    async fn replace_user(&mut self, old: &User) -> Option<()> {
        if old.is_admin || old.is_restricted {
            return None;
        }
        let result = self.forge.accounts.delete(old, true).await;
        if self.orgs.keys().any(|org| self.is_only_owner(*org, old)) {
            assert_eq!(result, Err(DeleteUserError::LastOwner));
            return None;
        }
        result.unwrap();
        let rows = sql!("SELECT count(*) FROM access WHERE account_id = $1", old.id);
        assert_eq!(self.forge.db.fetch_one::<u64>(rows).await, Ok(0));
        self.orgs
            .values_mut()
            .for_each(|org| _ = org.roles.remove(&old.id));
        self.repos.retain(|repo| repo.owner != old.id);
        self.users.retain(|user| user.id != old.id);
        let name = self.name();
        self.users.push(user(&self.forge, &name).await);
        None
    }
}

/// Comparisons.
impl World {
    async fn select(&self, start: &str, condition: Statement) -> BTreeSet<i64> {
        let query = SqlBuilder::new(sql!(start)).push(condition).build();
        self.forge
            .db
            .fetch_all(query)
            .await
            .unwrap()
            .into_iter()
            .collect()
    }

    async fn compare(&self, user: Option<&User>, context: &str) {
        const REPOSITORIES: &str = "SELECT r.id FROM repositories r JOIN users u ON u.id = r.owner_id \
             WHERE r.state = 'active' AND";
        let viewer = user
            .cloned()
            .map_or(Viewer::Anonymous, Viewer::with_password);
        let (mut visible, mut with_wiki) = (BTreeSet::new(), BTreeSet::new());
        for repo in self.repos.iter().filter(|repo| !repo.is_removed) {
            let row = self.forge.repositories.by_key_as(&viewer, repo.key).await;
            let row = row.unwrap().unwrap();
            for (index, unit) in UNITS.into_iter().enumerate() {
                let granted = self.level(user, repo, index);
                let expected = granted.min(match unit {
                    Unit::Wiki if !repo.has_wiki => AccessLevel::None,
                    _ => Owner,
                });
                let actions = [Action::Read, Action::Write, Action::Administer, Action::Own];
                let allowed = actions
                    .iter()
                    .filter(|action| row.allows(&viewer, **action, unit));
                assert_eq!(
                    allowed.count(),
                    expected as usize,
                    "{context}: {unit:?} {row:?}"
                );
                visible.extend((granted >= Read).then_some(repo.key.0));
                with_wiki.extend((unit == Unit::Wiki && expected >= Read).then_some(repo.key.0));
            }
            assert_eq!(
                row.is_visible_to(&viewer),
                visible.contains(&repo.key.0),
                "{context}"
            );
        }
        let listed = self
            .select(REPOSITORIES, visible_repositories(&viewer))
            .await;
        assert_eq!(listed, visible, "{context}");
        let listed = self
            .select(REPOSITORIES, readable_repositories(&viewer, Unit::Wiki))
            .await;
        assert_eq!(listed, with_wiki, "{context}");
        let accounts = "SELECT u.id FROM users u WHERE";
        let listed = self.select(accounts, visible_accounts(&viewer)).await;
        for (id, org) in &self.orgs {
            let expected = org.owner.visibility == Visibility::Public
                || user.is_some_and(|user| {
                    (org.owner.visibility == Visibility::Limited && !user.is_restricted)
                        || user.is_admin
                        || org.roles.contains_key(&user.id)
                });
            let found = self.forge.organizations.namespace_by_id(&viewer, *id).await;
            let actual = (listed.contains(&id.0), found.unwrap().is_some());
            assert_eq!(actual, (expected, expected), "{context}");
        }
    }
}

async fn world(seed: u64) -> World {
    let forge = forge().await;
    let mut users = Vec::new();
    for name in ["alice", "bob", "carol", "dave", "restricted", "boss"] {
        let edit = AccountEdit {
            is_restricted: Some(name == "restricted"),
            is_admin: Some(name == "boss"),
            ..AccountEdit::default()
        };
        users.push(
            forge
                .accounts
                .edit(&user(&forge, name).await, edit)
                .await
                .unwrap(),
        );
    }
    let mut orgs = BTreeMap::new();
    for (name, founder) in ["acme", "globex"].into_iter().zip(&users) {
        let new = NewOrganization {
            name,
            ..NewOrganization::default()
        };
        let owner = forge
            .organizations
            .create(founder, new)
            .await
            .unwrap()
            .owner;
        let roles = BTreeMap::from([(founder.id, Role::Owner)]);
        orgs.insert(
            owner.id,
            Org {
                owner,
                base: AccessLevel::None,
                members_create: false,
                roles,
            },
        );
    }
    let (random, teams, repos) = (SeededRandom::new(seed), BTreeMap::new(), Vec::new());
    World {
        forge,
        random,
        names: 0,
        users,
        orgs,
        teams,
        repos,
    }
}

#[tokio::test]
async fn decisions_and_listings_agree_with_a_naive_model() {
    for seed in 0..4 {
        let mut world = world(seed).await;
        for step in 0..240 {
            world.step().await;
            if step % 12 == 11 {
                for user in world.users.iter().map(Some).chain([None]) {
                    let name = user.map(|user| &user.name);
                    world
                        .compare(user, &format!("seed {seed}, step {step}, {name:?}"))
                        .await;
                }
            }
        }
    }
}
