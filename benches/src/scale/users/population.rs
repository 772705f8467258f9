//! Organisations of 50 users, each with private repositories, issues and packages.
//!
//! Organisations, repositories, commits and the packages that are downloaded go through the API. Users,
//! their credentials and memberships, issues and further package versions are copies of real rows.

use anyhow::{Context, Result};
use platform_db::sql;
use ring::digest::{SHA256, digest};
use serde_json::json;

use crate::git::commits::{Base, Made};
use crate::git::http::{Connection, Request, Target};
use crate::git::protocol::{Update, push};
use crate::packages::site::{Package, Site as Registry};
use crate::scale::seed::{self, Plan, VERSIONS_PER_PACKAGE};
use crate::scale::site::{MEMBER, Site};
use crate::web::client;
use crate::web::latency::fill;

pub(super) const MEMBERS: usize = 50;
/// The repositories of an organisation, and its copied packages.
pub(super) const REPOSITORIES: usize = 5;
/// The issues of a repository, as many as the versions of a copied package.
pub(super) const ISSUES: usize = VERSIONS_PER_PACKAGE as usize;
const CREDENTIALS_PER_BATCH: usize = 250;

/// The names and numbers of a site's content. Organisations and repositories count from 0, users from 1.
#[derive(Clone, Copy, Debug)]
pub(super) struct Population {
    pub(super) organizations: usize,
}

/// Returns the secret of a user's access token (`access`) or session (`session`).
pub(super) fn secret(kind: &str, user: usize) -> String {
    format!("dft_{}", &sha256(&format!("{kind} {user}"))[..40])
}

fn sha256(text: &str) -> String {
    hex::encode(digest(&SHA256, text.as_bytes()))
}

/// Returns a commit that adds a line to the repository's one file.
pub(super) fn commit(repository: &str, parent: Option<&str>, title: &str) -> Made {
    let line = |number| format!("Line {number} of the notes of {repository}.\n");
    let base = Base {
        tree: Vec::new(),
        text: String::from_iter((0..100).map(line)).into_bytes(),
    };
    base.commit(parent, title)
}

pub(super) fn first_commit(repository: &str) -> Made {
    commit(repository, None, "Add notes")
}

/// Pushes a commit to a new branch.
pub(super) fn push_branch(target: &Target, repository: &str, name: &str, made: Made) -> Result<()> {
    let update = Update {
        old: None,
        new: made.id,
        name: format!("refs/heads/{name}"),
    };
    push(target, &format!("/{repository}.git"), &[update], &made.pack)
}

pub(super) fn registry(target: &Target, organization: usize) -> Registry {
    Registry {
        anonymous: client::anonymous(&target.address),
        owner: target.clone(),
        path: format!("/api/packages/org{organization}/npm"),
    }
}

impl Population {
    pub(super) fn users(self) -> usize {
        self.organizations * MEMBERS
    }

    pub(super) fn repositories(self) -> usize {
        self.organizations * REPOSITORIES
    }

    /// Returns a repository's owner and name.
    pub(super) fn repository(self, number: usize) -> String {
        format!("org{}/r{number}", number % self.organizations)
    }

    pub(super) fn create(self, site: &mut Site) -> Result<()> {
        let users = self.users() as u64;
        site.runtime.block_on(seed::copy_users(&site.db, users))?;
        self.copy_credentials(site)?;
        let administrator = &site.administrator;
        fill(&site.member, self.organizations, |connection, number| {
            create_organization(connection, administrator, number)
        })?;
        let members =
            include_str!("members.sql").replace("{organizations}", &self.organizations.to_string());
        site.runtime
            .block_on(seed::copy(&site.db, &members, users))?;
        let member = site.member.clone();
        fill(&member, self.repositories(), |connection, number| {
            let route = format!("/orgs/org{}/repos", number % self.organizations);
            let body = json!({ "name": format!("r{number}"), "private": true });
            client::post(connection, &route, &body)?;
            let repository = self.repository(number);
            push_branch(&member, &repository, "main", first_commit(&repository))
        })?;
        site.wait_for_jobs()?;
        let plan = site.runtime.block_on(self.plan(site))?;
        site.fill(&plan)?;
        let package = Package::new(0, 0, 0..0)?;
        fill(&member, self.organizations, |connection, number| {
            registry(&member, number).publish(connection, &package)
        })?;
        site.wait_on_each_frontend("/api/v1/repos/issues/search?q=case1")?;
        site.wait_for_jobs()
    }

    /// Gives each user an access token and a session like those of [`MEMBER`], without hashing passwords.
    fn copy_credentials(self, site: &Site) -> Result<()> {
        site.sign_in(MEMBER)?;
        let users = Vec::from_iter(1..=self.users());
        for (kind, first_id) in [("access", 0), ("session", self.users())] {
            for users in users.chunks(CREDENTIALS_PER_BATCH) {
                let hash =
                    |user: &usize| format!("WHEN {user} THEN '{}' ", sha256(&secret(kind, *user)));
                let insert = format!(
                    "INSERT INTO tokens (id, user_id, kind, name, hash, last_eight, scopes, created, expires) \
                     SELECT u.id + {first_id}, u.id, t.kind, t.name, CASE u.id {}END, t.last_eight, \
                     t.scopes, t.created, t.expires FROM users u CROSS JOIN tokens t \
                     WHERE u.id BETWEEN $1 AND $2 AND t.kind = $3 \
                     AND t.user_id = (SELECT id FROM users WHERE name_key = $4)",
                    String::from_iter(users.iter().map(hash))
                );
                let insert = sql!(insert, users[0], users[users.len() - 1], kind, MEMBER);
                site.runtime.block_on(site.db.execute(insert))?;
            }
        }
        Ok(())
    }

    async fn plan(self, site: &Site) -> Result<Plan> {
        // Copying issues moves only the counters that exist.
        let counters = "INSERT INTO counters (scope, name, value) SELECT id, 'issue', 0 \
             FROM repositories WHERE is_private = 1 ON CONFLICT DO NOTHING";
        site.db.execute(sql!(counters)).await?;
        let select = "SELECT r.id, r.owner_id FROM repositories r JOIN users u ON u.id = r.owner_id \
             WHERE u.name_key <> 'team' ORDER BY length(r.name), r.name";
        let rows: Vec<(i64, i64)> = site.db.fetch_all(sql!(select)).await?;
        Ok(Plan {
            size: (self.repositories() * ISSUES) as u64,
            versions_per_package: VERSIONS_PER_PACKAGE,
            users: self.users() as u64,
            repositories: rows.iter().map(|row| row.0).collect(),
            owners: rows
                .iter()
                .take(self.organizations)
                .map(|row| row.1)
                .collect(),
            is_searchable: true,
        })
    }
}

/// Creates an organisation with a team that may write, and adds its first member.
fn create_organization(
    connection: &mut Connection,
    administrator: &Target,
    number: usize,
) -> Result<()> {
    let name = format!("org{number}");
    client::post(connection, "/orgs", &json!({ "username": name }))?;
    let team = json!({
        "name": "developers", "permission": "write", "includes_all_repositories": true,
        "units": ["repo.code", "repo.issues", "repo.pulls", "repo.packages"],
    });
    let team = client::post(connection, &format!("/orgs/{name}/teams"), &team)?;
    let team = team["id"].as_i64().context("the team has no id")?;
    let path = format!("/api/v1/teams/{team}/members/user{}", number + 1);
    let request = Request {
        method: "PUT",
        ..Request::get(&path)
    };
    // An owner could only invite.
    Connection::open(administrator)?.send(request, |_| Ok(()))
}
