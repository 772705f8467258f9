//! Teams.

use domain::accounts::Owner;
use domain::organizations;
use serde::Serialize;

use crate::models::{Links, Permissions, non_empty};
use crate::{Context, NodeId, Result, Urls};

const LINKS: &[(&str, &str)] = &[
    ("url", ""),
    ("members_url", "/members{/member}"),
    ("repositories_url", "/repos"),
];

/// A team. Its slug is its name in lower case.
#[derive(Clone, Debug, Serialize)]
pub struct Team {
    id: i64,
    node_id: NodeId,
    name: String,
    slug: String,
    description: Option<String>,
    privacy: &'static str,
    permission: &'static str,
    permissions: Permissions,
    html_url: String,
    #[serde(flatten)]
    links: Links,
    r#type: &'static str,
    organization_id: i64,
    parent: Option<Box<Team>>,
    notification_setting: &'static str,
}

impl Team {
    /// Builds the model of a team without its parent.
    pub fn new(team: &organizations::Team, organization: &Owner, urls: &Urls) -> Self {
        let (settings, owner) = (&team.settings, &organization.name);
        let slug = settings.name.to_ascii_lowercase();

        Self {
            id: team.id.0,
            node_id: NodeId::Team(team.organization, team.id),
            name: settings.title().to_owned(),
            description: non_empty(&settings.description),
            privacy: if settings.is_secret {
                "secret"
            } else {
                "closed"
            },
            notification_setting: "notifications_enabled",
            permission: settings.rights.role().map_or("none", |it| it.permission()),
            permissions: Permissions::of(settings.rights),
            html_url: urls.html(format_args!("/org/{owner}/teams/{slug}")),
            links: Links::new(urls.api(format_args!("/orgs/{owner}/teams/{slug}")), LINKS),
            slug,
            r#type: "organization",
            organization_id: team.organization.0,
            parent: None,
        }
    }

    /// Builds the models of some teams of one organisation, with their parents.
    #[boxed::future]
    pub async fn load_all(
        cx: &Context,
        organization: &Owner,
        teams: &[organizations::Team],
    ) -> Result<Vec<Self>> {
        let teams = Vec::from_iter(teams.iter().map(|team| (team, organization)));
        Self::load_with_owners(cx, &teams).await
    }

    /// Like [`load_all`](Self::load_all), for teams of any organisations.
    #[boxed::future]
    pub async fn load_with_owners(
        cx: &Context,
        teams: &[(&organizations::Team, &Owner)],
    ) -> Result<Vec<Self>> {
        let ids = Vec::from_iter(teams.iter().filter_map(|it| it.0.settings.parent));
        let parents = cx.state.forge.organizations.teams_by_ids(&ids).await?;
        let models = teams.iter().map(|&(team, organization)| {
            let parent = parents
                .iter()
                .find(|it| Some(it.id) == team.settings.parent);
            Self {
                parent: parent.map(|parent| Box::new(Self::new(parent, organization, &cx.urls))),
                ..Self::new(team, organization, &cx.urls)
            }
        });
        Ok(models.collect())
    }
}
