//! Teams.

use domain::Slice;
use domain::accounts::Owner;
use domain::limits::TEAMS_PER_ORGANIZATION;
use domain::organizations::{self, TeamFilter};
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
        let mut all = Vec::new();
        if teams.iter().any(|team| team.settings.parent.is_some()) {
            let filter = TeamFilter {
                organization: Some(organization.id),
                ..TeamFilter::default()
            };
            let slice = Slice {
                limit: TEAMS_PER_ORGANIZATION,
                offset: 0,
            };
            all = cx
                .state
                .forge
                .organizations
                .teams(&filter, slice)
                .await?
                .items;
        }
        let models = teams.iter().map(|team| {
            let parent = all
                .iter()
                .find(|other| Some(other.id) == team.settings.parent);
            Self {
                parent: parent.map(|parent| Box::new(Self::new(parent, organization, &cx.urls))),
                ..Self::new(team, organization, &cx.urls)
            }
        });
        Ok(models.collect())
    }
}
