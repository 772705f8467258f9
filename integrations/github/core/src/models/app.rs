//! Apps and their installations.

use domain::apps::{App, Installation};
use platform_db::{SqlBuilder, sql};
use serde_json::{Value, json};

use super::{AccountType, SimpleUser};
use crate::{AppOwner, Context, NodeId, Result, Time};

/// The events that the webhooks of some apps have chosen.
struct Events(Vec<(i64, String)>);

impl Events {
    async fn load(cx: &Context, apps: Vec<i64>) -> Result<Self> {
        let query = SqlBuilder::new(sql!(
            "SELECT holder_id, events FROM webhooks WHERE scope = 'app'"
        ))
        .push_in("AND holder_id", apps)
        .build();
        Ok(Self(cx.state.forge.db.fetch_all(query).await?))
    }

    fn of(&self, app: i64) -> Vec<&str> {
        self.0
            .iter()
            .filter(|it| it.0 == app)
            .flat_map(|it| it.1.split(' '))
            .collect()
    }
}

/// Describes an app.
#[boxed::future]
pub async fn app(cx: &Context, app: &App) -> Result<Value> {
    let owner = cx.state.forge.apps().owners(&[app.owner_id]).await?.pop();
    let page = cx
        .urls
        .html(format_args!("/user/settings/installations/{}", app.slug));
    let events = Events::load(cx, vec![app.id]).await?;
    Ok(json!({
        "id": app.id, "client_id": app.id.to_string(), "node_id": NodeId::App(app.id),
        "slug": app.slug, "name": app.slug, "description": app.description,
        "owner": owner.map(|it| SimpleUser::new(&it, &cx.urls)),
        "html_url": page, "external_url": page,
        "permissions": app.permissions.levels(), "events": events.of(app.id),
        "created_at": Time::from(app.created), "updated_at": Time::from(app.updated),
    }))
}

/// Describes a page of installations.
#[boxed::future]
pub async fn installations(cx: &Context, rows: &[Installation]) -> Result<Vec<Value>> {
    let owners = cx
        .state
        .forge
        .apps()
        .owners(&Vec::from_iter(rows.iter().map(|it| it.owner_id)))
        .await?;
    let events = Events::load(cx, rows.iter().map(|it| it.app_id).collect()).await?;
    let describe = |row: &Installation| {
        let owner = owners.iter().find(|it| it.id == row.owner_id)?;
        let page =
            AppOwner(owner.clone().into()).settings_path(&format!("installations/{}", row.slug));
        Some(json!({
            "id": row.id, "app_id": row.app_id, "app_slug": row.slug, "client_id": row.app_id.to_string(),
            "account": SimpleUser::new(owner, &cx.urls), "target_id": owner.id, "target_type": AccountType::of(owner),
            "repository_selection": if row.all_repositories { "all" } else { "selected" },
            "access_tokens_url": cx.urls.api(format!("/app/installations/{}/access_tokens", row.id)),
            "repositories_url": cx.urls.api("/installation/repositories"), "html_url": cx.urls.html(page),
            "permissions": row.permissions().levels(), "events": events.of(row.app_id),
            "created_at": Time::from(row.created), "updated_at": Time::from(row.updated),
            "single_file_name": null, "suspended_by": null, "suspended_at": row.suspended.map(Time::from),
        }))
    };
    Ok(rows.iter().filter_map(describe).collect())
}
