//! The events `release` and `registry_package`.

use ci_engine::NewRun;
use frontend_releases::{ReleaseAction, ReleaseChanged};
use git_id::RefName;
use integrations_webhooks::payload::{Dialect, PackageEvent, release_actions};
use registry_core::{Change, PackageChanged};
use serde_json::json;

use super::{DONE, JobResult};
use crate::Triggers;
use crate::source::{Query, Source};
use crate::start::EventPayload;

pub(super) async fn on_release(triggers: Triggers, event: ReleaseChanged) -> JobResult {
    let Some(repository) = triggers.repository(event.repository, event.actor).await? else {
        return DONE;
    };
    let context = triggers.context(&repository, event.actor).await?;
    let mut payload = context.release(&event).await?.body;
    let text = |field: &str| {
        payload["release"][field]
            .as_str()
            .unwrap_or_default()
            .to_owned()
    };
    let (tag, title) = (text("tag_name"), text("name"));
    let actions = release_actions(&event, &payload);
    let (view, tag) = (triggers.view(&repository).await?, RefName::tag(&tag).ok());
    let source = match Source::at(&view, tag.as_ref()).await? {
        None if event.action == ReleaseAction::Deleted => {
            triggers.default_source(&repository, "release").await?
        }
        source => source,
    };
    let Some(source) = source else {
        return DONE;
    };
    for (index, &action) in actions.iter().enumerate() {
        // A workflow without `types` runs once for a publication, not three times.
        let query = Query {
            event: "release",
            action,
            needs_listing: index > 0,
            ..Query::default()
        };
        let files = source.select(&query).await?;
        let occurrence = format!("{} {action}", event.occurrence());
        let run = NewRun {
            title: title.clone(),
            ..triggers.new_run("release", occurrence, event.actor)
        };
        payload["action"] = json!(action);
        let payload = EventPayload::new(context.dialect, payload.clone());
        triggers
            .start(&repository, &source, &files, payload, run)
            .await?;
    }
    DONE
}

pub(super) async fn on_package(triggers: Triggers, change: PackageChanged) -> JobResult {
    const EVENT: &str = "registry_package";
    if change.change == Change::Published
        && !change.is_migrated
        && let Some(event) = PackageEvent::load(&triggers.db, &change).await?
        && let Some(key) = event.package.granting_repository
        && let Some(repository) = triggers.repository(key, change.actor).await?
        && let Some(source) = triggers.default_source(&repository, EVENT).await?
    {
        let files = source
            .select(&Query {
                event: EVENT,
                action: "published",
                ..Query::default()
            })
            .await?;
        let (versions, base) = (
            event.versions(&triggers.db).await?,
            triggers.state.base_url(),
        );
        let dialect = triggers.dialect(&repository).await?;
        for (version, payload) in event
            .payloads(&triggers.state, &versions, &base, dialect)
            .await?
        {
            let mut payload = payload.body;
            payload["action"] = json!("published");
            payload[EVENT] = match dialect {
                Dialect::Gitea => event.to_github(&payload["package"]),
                Dialect::Github => payload["package"].clone(),
            };
            let name = payload[EVENT]["package_version"]["name"]
                .as_str()
                .unwrap_or_default();
            let run = NewRun {
                title: format!("{} {name}", event.package.name),
                ..triggers.new_run(EVENT, format!("{} {version}", change.id), change.actor)
            };
            let payload = EventPayload::new(dialect, payload);
            triggers
                .start(&repository, &source, &files, payload, run)
                .await?;
        }
    }
    DONE
}
