//! Members, teams and their grants.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};

use super::{Migration, Pair, list, request, segment, text};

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
            self.accounts.clear();
            anyhow::bail!("nobody was given access, because {difference}: lower it");
        }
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
                self.teams.insert(text(&team, "slug").to_owned(), here);
                copied.push((team, pair));
            }
        }
        self.failures.extend(
            waiting
                .iter()
                .map(|it| format!("teams: the parent of {} was not copied", it["slug"])),
        );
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
            let is = |grant: &Value, path: &str| {
                path.eq_ignore_ascii_case(&format!("repos/{}", text(grant, "full_name")))
            };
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
