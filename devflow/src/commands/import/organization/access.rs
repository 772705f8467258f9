//! Members, teams and their grants.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};

use super::{Migration, Pair, list, request, segment, text};

/// Returns whether a grant is on the repository with this path.
fn is(grant: &Value, path: &str) -> bool {
    path.eq_ignore_ascii_case(&format!("repos/{}", text(grant, "full_name")))
}

fn has_login(people: &[Value], login: &str) -> bool {
    people
        .iter()
        .any(|it| text(it, "login").eq_ignore_ascii_case(login))
}

/// Returns the highest of the five roles that a grant includes. A custom role counts as its base.
fn role(grant: &Value) -> Value {
    json!({ "permission": (["admin", "maintain", "push", "triage"].into_iter().find(|it| grant["permissions"][it] == true).unwrap_or("pull")) })
}

impl Migration {
    /// Adds the mapped members of an organisation or a team, except those in `skipped`. Returns all of the source's.
    async fn add_members(
        &mut self,
        kind: &'static str,
        group: &Pair,
        higher_role: &str,
        skipped: &[Value],
    ) -> Result<Vec<Value>> {
        let (present, mut all) = (
            list(&self.forge, &format!("{}/members", group.to)).await?,
            Vec::new(),
        );
        for role in [higher_role, "member"] {
            for user in list(&self.source, &format!("{}/members?role={role}", group.from)).await? {
                let is_skipped = role == "member" && has_login(skipped, text(&user, "login"));
                if let Some(account) = self
                    .account(&user)
                    .filter(|it| !is_skipped && !has_login(&present, it))
                    && let Some(added) = self
                        .add(
                            kind,
                            Method::PUT,
                            &format!("{}/memberships/{account}", group.to),
                            json!({ "role": role }),
                        )
                        .await
                    && added["state"] == "pending"
                {
                    self.notes.insert(format!(
                        "invited, and without access until they accept: {account}"
                    ));
                }
                all.push(user);
            }
        }
        Ok(all)
    }

    pub(super) async fn copy_members(&mut self) -> Result<()> {
        const BASE: &str = "default_repository_permission";
        // Nobody is mapped unless the comparison succeeds.
        let accounts = std::mem::take(&mut self.accounts);
        let pair = Pair {
            from: self.organization.from.clone(),
            to: self.organization.to.clone(),
        };
        let (there, here) = (
            request(&self.source, Method::GET, &pair.from, &Value::Null).await?,
            request(&self.forge, Method::GET, &pair.to, &Value::Null).await?,
        );
        let rank = |it: &Value| {
            ["none", "read", "write", "admin"]
                .iter()
                .position(|level| it[BASE] == *level)
                .unwrap_or(0)
        };
        let difference = format!(
            "the base permission of members is {} at the source and {} here",
            there[BASE], here[BASE]
        );
        if rank(&here) > rank(&there) {
            anyhow::bail!("nobody was given access, because {difference}: lower it");
        }
        self.accounts = accounts;
        self.notes
            .extend((rank(&here) < rank(&there)).then_some(difference));
        self.add_members("members", &pair, "admin", &[])
            .await
            .map(drop)
    }

    pub(super) async fn copy_teams(&mut self, repositories: &[Pair]) -> Result<()> {
        let all = self.organization.join("teams");
        let (mut waiting, present, mut copied) = (
            list(&self.source, &all.from).await?,
            list(&self.forge, &all.to).await?,
            Vec::new(),
        );
        let slug = |it: &Value| Some((it["id"].as_i64()?, text(it, "slug").to_owned()));
        self.team_slugs = waiting.iter().filter_map(slug).collect();
        // A team of this name has the owners here.
        waiting.retain(|it| {
            !text(it, "slug").eq_ignore_ascii_case("owners")
                || !self
                    .notes
                    .insert("not copied: the team \"owners\"".to_owned())
        });
        while let Some(index) = waiting.iter().position(|it| {
            it["parent"].is_null() || self.teams.contains_key(text(&it["parent"], "slug"))
        }) {
            let team = waiting.remove(index);
            let parent = self
                .teams
                .get(text(&team["parent"], "slug"))
                .map(|it| &it["id"]);
            let new = json!({ "name": team["name"], "description": team["description"], "privacy": team["privacy"], "parent_team_id": parent });
            let here = match present.iter().find(|it| it["name"] == team["name"]) {
                Some(found) => Some(found.clone()),
                None => self.add("teams", Method::POST, &all.to, new).await,
            };
            if let Some(here) = here {
                let pair = Pair {
                    from: format!("{}/{}", all.from, segment(&team, "slug")),
                    to: format!("{}/{}", all.to, segment(&here, "slug")),
                };
                if self.exceeds_source(&pair, repositories).await? {
                    self.failures.push(format!(
                        "teams: {} has members or repositories that the source's lacks; rename it",
                        pair.to
                    ));
                    continue;
                }
                self.teams.insert(text(&team, "slug").to_owned(), here);
                copied.push((team, pair));
            }
        }
        self.failures.extend(
            waiting
                .iter()
                .map(|it| format!("teams: the parent of {} was not copied", it["slug"])),
        );
        self.fill_teams(&copied, repositories).await
    }

    /// Returns whether filling a team would give people access that they lack at the source.
    async fn exceeds_source(&self, team: &Pair, repositories: &[Pair]) -> Result<bool> {
        let (members, grants) = (team.join("members"), team.join("repos"));
        let mut allowed = list(
            &self.forge,
            &format!("{}/members?role=admin", self.organization.to),
        )
        .await?;
        let mapped = |user: &Value| json!({ "login": self.accounts.get(&text(user, "login").to_lowercase()) });
        allowed.extend(list(&self.source, &members.from).await?.iter().map(mapped));
        let granted = list(&self.source, &grants.from).await?;
        let is_copy = |had: &Value| {
            repositories
                .iter()
                .any(|it| is(had, &it.to) && granted.iter().any(|grant| is(grant, &it.from)))
        };
        Ok(!list(&self.forge, &members.to)
            .await?
            .iter()
            .all(|it| has_login(&allowed, text(it, "login")))
            || !list(&self.forge, &grants.to).await?.iter().all(is_copy))
    }

    /// Adds the members and grants of teams, of which parents come first.
    async fn fill_teams(&mut self, copied: &[(Value, Pair)], repositories: &[Pair]) -> Result<()> {
        // GitHub lists the members of child teams with their parent's, so children go first.
        let mut inherited = std::collections::BTreeMap::<&str, Vec<Value>>::new();
        for (team, pair) in copied.iter().rev() {
            let members = self
                .add_members(
                    "team members",
                    pair,
                    "maintainer",
                    &inherited.remove(text(team, "slug")).unwrap_or_default(),
                )
                .await?;
            inherited
                .entry(text(&team["parent"], "slug"))
                .or_default()
                .extend(members);
            let present = list(&self.forge, &format!("{}/repos", pair.to)).await?;
            for grant in list(&self.source, &format!("{}/repos", pair.from)).await? {
                if let Some(repository) = repositories
                    .iter()
                    .find(|it| is(&grant, &it.from) && !present.iter().any(|had| is(had, &it.to)))
                {
                    self.add(
                        "team grants",
                        Method::PUT,
                        &format!("{}/{}", pair.to, repository.to),
                        role(&grant),
                    )
                    .await;
                }
            }
        }
        Ok(())
    }

    pub(super) async fn copy_collaborators(&mut self, repository: &Pair) -> Result<()> {
        let direct = repository.join("collaborators?affiliation=direct");
        let present = list(&self.forge, &direct.to).await?;
        for user in list(&self.source, &direct.from).await? {
            if let Some(account) = self.account(&user).filter(|it| !has_login(&present, it)) {
                self.add(
                    "collaborators",
                    Method::PUT,
                    &format!("{}/collaborators/{account}", repository.to),
                    role(&user),
                )
                .await;
            }
        }
        Ok(())
    }
}
