//! The mix of things that users do.

use std::time::Instant;

use anyhow::{Result, ensure};
use serde_json::json;

use super::peer::Peer;
use super::population::{
    ISSUES, Population, REPOSITORIES, commit, first_commit, push_branch, registry, secret,
};
use crate::git::http::{Connection, Target};
use crate::git::protocol::{self, Visit};
use crate::packages::site::{ABBREVIATED, Package, get};
use crate::web::client;

/// The shares of the kinds of operation.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum Mix {
    /// Pages, REST, git and npm.
    Team,
    /// GitLab's reference load: 500 API, 50 web, 50 fetch and 10 push requests in 610.
    Reference,
}

/// A kind of operation.
pub(super) struct Kind {
    pub(super) name: &'static str,
    /// Its weight in each [`Mix`].
    weights: [usize; 2],
    pub(super) run: fn(&Operation<'_>) -> Result<()>,
}

const fn kind(
    name: &'static str,
    weights: [usize; 2],
    run: fn(&Operation<'_>) -> Result<()>,
) -> Kind {
    Kind { name, weights, run }
}

pub(super) const MIX: [Kind; 17] = [
    kind("page: dashboard", [6, 8], |it| it.page("/")),
    kind("page: repository", [8, 11], |it| it.repository_page("")),
    kind("page: file", [6, 8], |it| {
        it.repository_page("/src/branch/main/file.txt")
    }),
    kind("page: issue list", [6, 8], |it| {
        it.repository_page("/issues")
    }),
    kind("page: issue", [8, 11], |it| it.repository_page(&it.issue())),
    kind("page: packages", [2, 4], |it| {
        it.page(&format!("/org{}/-/packages", it.organization))
    }),
    kind("REST: repository", [6, 143], |it| {
        it.rest(&format!("/repos/{}", it.repository))
    }),
    kind("REST: issue list", [6, 143], |it| {
        it.rest(&format!("/repos/{}/issues", it.repository))
    }),
    kind("REST: notifications", [6, 143], |it| {
        it.rest("/notifications")
    }),
    kind("REST: new issue", [1, 24], |it| it.write("/issues")),
    kind("REST: comment", [2, 47], |it| {
        it.write(&format!("{}/comments", it.issue()))
    }),
    kind("git: fetch without news", [12, 38], |it| it.poll()),
    kind("git: clone", [4, 12], |it| it.clone_repository()),
    kind("git: push", [2, 10], |it| it.push()),
    kind("npm: index of 100 versions", [10, 0], |it| it.index()),
    kind("npm: download", [14, 0], |it| it.download()),
    kind("npm: publish", [1, 0], |it| it.publish()),
];

/// One user's action in their own organisation, on a new connection.
pub(super) struct Operation<'a> {
    /// The position in [`MIX`].
    pub(super) kind: usize,
    pub(super) user: usize,
    number: usize,
    population: Population,
    organization: usize,
    repository_number: usize,
    repository: String,
    /// Sends the user's token.
    target: Target,
    /// The package that every organisation has published.
    package: &'a Package,
    peer: Option<&'a Peer>,
}

impl<'a> Operation<'a> {
    /// Returns the operation of a number. Each round of numbers holds the whole mix, and users take turns.
    pub(super) fn new(
        number: usize,
        (population, mix): (Population, Mix),
        frontends: &[String],
        package: &'a Package,
    ) -> Self {
        let kinds = MIX.iter().enumerate();
        let mut slots =
            kinds.flat_map(|(at, kind)| std::iter::repeat_n(at, kind.weights[mix as usize]));
        let round = slots.clone().count();
        // The round shifts the slots, so that a kind meets all organisations and frontends.
        let slot = (number * 37 + number / round) % round;
        let user = 1 + number % population.users();
        let organization = (user - 1) % population.organizations;
        let choice = number / population.organizations % REPOSITORIES;
        let repository_number = organization + population.organizations * choice;
        Self {
            kind: slots.nth(slot).unwrap_or(0),
            user,
            number,
            population,
            organization,
            repository_number,
            repository: population.repository(repository_number),
            target: Target {
                address: frontends[number % frontends.len()].clone(),
                tls: None,
                authorization: Some(format!("token {}", secret("access", user))),
            },
            package,
            peer: None,
        }
    }

    /// Returns the same operation for Gitea's one user.
    pub(super) fn on_peer(self, peer: &'a Peer) -> Self {
        Self {
            target: peer.target.clone(),
            peer: Some(peer),
            ..self
        }
    }

    /// Returns the path of one of the repository's issues, below the repository.
    fn issue(&self) -> String {
        let round = 1 + self.number % (ISSUES - 1);
        let copy = self.repository_number + self.population.repositories() * round;
        format!("/issues/{}", self.peer.map_or(copy + 1, |_| round))
    }

    fn page(&self, path: &str) -> Result<()> {
        let cookie = format!("devflow_session={}", secret("session", self.user));
        let cookie = self.peer.map_or(&cookie, |it| &it.cookie);
        let mut connection = Connection::open(&client::anonymous(&self.target.address))?;
        let headers = [("Cookie", cookie.as_str()), ("Accept-Encoding", "gzip")];
        get(&mut connection, path, &headers)
    }

    fn repository_page(&self, path: &str) -> Result<()> {
        self.page(&format!("/{}{path}", self.repository))
    }

    fn rest(&self, route: &str) -> Result<()> {
        client::get(
            &mut Connection::open(&self.target)?,
            &format!("/api/v1{route}"),
        )
    }

    fn write(&self, route: &str) -> Result<()> {
        let body = json!({
            "title": format!("The build {} fails", self.number),
            "body": "It began after the last change. The log shows a `timeout`.",
        });
        let route = format!("/repos/{}{route}", self.repository);
        client::post(&mut Connection::open(&self.target)?, &route, &body).map(drop)
    }

    fn visit(&self) -> Result<Visit> {
        Visit::begin(&self.target, &format!("/{}.git", self.repository))
    }

    fn poll(&self) -> Result<()> {
        let refs = protocol::list(&mut self.visit()?, &["refs/heads/"])?;
        ensure!(refs.contains("refs/heads/main"), "main is not listed");
        Ok(())
    }

    fn clone_repository(&self) -> Result<()> {
        protocol::clone(&mut self.visit()?, Instant::now(), |_| Ok(())).map(drop)
    }

    fn push(&self) -> Result<()> {
        let (branch, main) = (
            format!("work-{}", self.number),
            first_commit(&self.repository),
        );
        let made = commit(&self.repository, Some(&main.id), &branch);
        push_branch(&self.target, &self.repository, &branch, made)
    }

    fn index(&self) -> Result<()> {
        // Copies count from 1, and the last one belongs to the first organisation.
        let copy = match self.repository_number {
            0 => self.population.repositories(),
            number => number,
        };
        let name = self
            .peer
            .map_or(format!("copy{copy}"), |_| "package-1".to_owned());
        let path = format!("/api/packages/org{}/npm/{name}", self.organization);
        get(&mut Connection::open(&self.target)?, &path, ABBREVIATED)
    }

    fn download(&self) -> Result<()> {
        let mut connection = Connection::open(&self.target)?;
        registry(&self.target, self.organization).download(&mut connection, self.package)
    }

    fn publish(&self) -> Result<()> {
        let package = Package::new(0, self.number + 1, 0..0)?;
        let mut connection = Connection::open(&self.target)?;
        registry(&self.target, self.organization).publish(&mut connection, &package)
    }
}

#[cfg(test)]
mod tests {
    use super::{MIX, Mix, Operation, Package, Population};

    #[test]
    fn a_round_of_operations_holds_the_mix() -> anyhow::Result<()> {
        let (package, frontends) = (Package::new(0, 0, 0..0)?, [String::new()]);
        for (mix, round) in [(Mix::Team, 100), (Mix::Reference, 610)] {
            let mut counts = MIX.map(|_| 0);
            for number in 3 * round..4 * round {
                let load = (Population { organizations: 3 }, mix);
                counts[Operation::new(number, load, &frontends, &package).kind] += 1;
            }
            assert_eq!(counts, MIX.map(|kind| kind.weights[mix as usize]));
        }
        Ok(())
    }
}
