//! Teams, which exist only for the members of their organisation.

use async_trait::async_trait;
use domain::accounts::Owner;
use domain::limits::TEAMS_PER_ORGANIZATION;
use domain::organizations::{Team, TeamFilter};
use domain::permissions::Audience;
use domain::permissions::visible_teams;
use domain::tokens::Category;
use domain::{AccountId, Slice};
use github_core::NodeId;
use github_core::models::non_empty;
use platform_db::sql;
use tracker_core::query::{concat, is_in};

use super::issue_list::name_keys;
use crate::context::Context;
use crate::engine::{Field, Object, Result, Value};
use crate::links::{Link, Loaded};
use crate::listing::{Listing, SortKey, matches_query};

pub(crate) struct TeamNode {
    pub(crate) organization: Owner,
    pub(crate) team: Team,
}

impl TeamNode {
    #[boxed::future]
    pub(crate) async fn load_visible(cx: &Context, ids: &[i64]) -> Result<Loaded> {
        let (organizations, mut loaded) = (&cx.state.forge.organizations, Vec::new());
        let owners: Vec<AccountId> = cx
            .rows(
                sql!("SELECT DISTINCT organization_id FROM teams WHERE id"),
                ids,
            )
            .await?;
        for id in owners {
            cx.budget.load(1)?;
            let namespace = organizations.namespace_by_id(&cx.viewer, id).await?;
            let Some(namespace) = namespace.filter(|it| it.includes(&cx.viewer, Audience::Members))
            else {
                continue;
            };
            let filter = TeamFilter {
                viewer: Some(&cx.viewer),
                organization: Some(id),
                ..TeamFilter::default()
            };
            let slice = Slice {
                limit: TEAMS_PER_ORGANIZATION,
                offset: 0,
            };
            for team in organizations.teams(&filter, slice).await?.items {
                if ids.contains(&team.id.0) {
                    loaded.push((
                        team.id.0,
                        Value::object(Self {
                            organization: namespace.owner.clone(),
                            team,
                        }),
                    ));
                }
            }
        }
        Ok(loaded)
    }
}

/// Resolves `team` or `teams` for a member of the organisation.
pub(super) async fn of_organization(id: AccountId, field: &Field<'_>) -> Result<Value> {
    if field.name == "team" {
        let team = field
            .cx
            .state
            .forge
            .organizations
            .team_by_name_as(&field.cx.viewer, id, field.args.text("slug"))
            .await?;
        return Ok(team.map(|it| Value::Link(Link::Team, it.id.0)).into());
    }
    let mut from = vec![
        sql!("FROM teams t WHERE"),
        visible_teams(&field.cx.viewer),
        matches_query(field, &["t.name_key"]),
    ];
    from.extend(
        field
            .args
            .str("privacy")
            .map(|it| sql!("AND t.is_secret = $1", it == "SECRET")),
    );
    if field.args.bool("rootTeamsOnly") == Some(true) {
        from.push(sql!("AND t.parent_id IS NULL"));
    }
    if let Some(logins) = name_keys(field.args, "userLogins")? {
        let start = "AND t.id IN (SELECT c.ancestor_id FROM users u JOIN team_members m ON m.account_id = u.id \
             JOIN team_ancestors c ON c.team_id = m.team_id WHERE u.name_key";
        from.extend([is_in(sql!(start), logins), sql!(")")]);
    }
    let listing = Listing {
        from: concat(from),
        parent: "t.organization_id",
        id: "t.id",
        key: SortKey::Text("t.name_key"),
        tie: "t.id",
        is_descending: field.order().1,
    };
    Ok(listing
        .links(field, vec![Some(id.0)], Link::Team)
        .await?
        .pop()
        .into())
}

#[async_trait]
impl Object for TeamNode {
    fn type_name(&self) -> &'static str {
        "Team"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let (team, name) = (&self.team, &self.team.settings.name);
        Some(match field.name {
            "id" => NodeId::Team(team.organization, team.id).into(),
            "databaseId" => team.id.0.into(),
            "name" => team.settings.title().into(),
            "slug" => name.to_ascii_lowercase().into(),
            "combinedSlug" => {
                format!("{}/{}", self.organization.name, name.to_ascii_lowercase()).into()
            }
            "description" => non_empty(&team.settings.description).into(),
            "privacy" => if team.settings.is_secret {
                "SECRET"
            } else {
                "VISIBLE"
            }
            .into(),
            "url" => field
                .cx
                .urls
                .html(format_args!("/org/{}/teams/{name}", self.organization.name))
                .into(),
            "organization" => Value::Link(Link::Account, team.organization.0),
            "parentTeam" => team
                .settings
                .parent
                .map(|it| Value::Link(Link::Team, it.0))
                .into(),
            _ => return None,
        })
    }

    async fn load(items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        field.cx.require_scope(Category::Organization)?;
        let parents = items.iter().map(|it| Some(it.team.id.0)).collect();
        if field.name != "members" {
            let (listing, link) = listing(field)?;
            return listing.links(field, parents, link).await;
        }
        let membership = match field.args.text("membership") {
            "IMMEDIATE" => "AND c.team_id = t.id",
            "CHILD_TEAM" => "AND c.team_id <> t.id",
            _ => "",
        };
        let from = format!(
            "FROM teams t CROSS JOIN users u WHERE u.id IN (SELECT m.account_id FROM team_ancestors c \
             JOIN team_members m ON m.team_id = c.team_id WHERE c.ancestor_id = t.id {membership})"
        );
        let from = concat([sql!(from), matches_query(field, &["u.name_key"])]);
        Listing::of_users(from, "t.id")
            .links(field, parents, Link::User)
            .await
    }
}

/// Describes a team's `childTeams` or `repositories`.
fn listing(field: &Field<'_>) -> Result<(Listing<'static>, Link)> {
    let by_name = |from, parent| Listing {
        from,
        parent,
        id: "r.id",
        key: SortKey::Text("r.name_key"),
        tie: "r.id",
        is_descending: false,
    };
    if field.name == "ancestors" {
        let from = sql!(
            "FROM team_ancestors c JOIN teams r ON r.id = c.ancestor_id WHERE c.ancestor_id <> c.team_id"
        );
        return Ok((by_name(from, "c.team_id"), Link::Team));
    }
    if field.name == "childTeams" {
        return Ok((
            by_name(sql!("FROM teams r WHERE 1 = 1"), "r.parent_id"),
            Link::Team,
        ));
    }
    field.cx.require_scope(Category::Repository)?;
    let from = "FROM teams t JOIN repositories r ON r.owner_id = t.organization_id JOIN users u ON u.id = r.owner_id \
         WHERE r.state || '' = 'active' AND (t.all_repositories = 1 \
         OR r.id IN (SELECT g.repository_id FROM team_repositories g WHERE g.team_id = t.id)) AND";
    let from = concat([
        sql!(from),
        domain::permissions::visible_repositories(&field.cx.viewer),
        matches_query(field, &["r.name_key"]),
    ]);
    Ok((by_name(from, "t.id"), Link::Repository))
}
