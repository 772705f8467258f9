//! The events of alerts about code, dependencies and secrets.

use domain::{ObjectChanged, Slice};
use github_core::Result;
use github_core::models::SimpleUser;
use github_models::alerts::model;
use platform_jobs::JobError;
use review_findings::{AlertKind, FindingsOpened, State, StoredFinding};
use scan_core::Severity;
use serde_json::json;

use super::objects::decode;
use super::{Place, Recipients, finish};
use crate::WebhooksModule;
use crate::hook::Hook;
use crate::payload::{EventType, load_account};
use crate::subscribers::by_key;

/// The findings that are read at once.
const PAGE: u32 = 100;

const EVENTS: [(AlertKind, EventType); 3] = [
    (AlertKind::Code, EventType::CodeScanningAlert),
    (AlertKind::Dependency, EventType::DependabotAlert),
    (AlertKind::Secret, EventType::SecretScanningAlert),
];

impl WebhooksModule {
    #[boxed::future]
    pub(crate) async fn report_new_alerts(&self, opened: &FindingsOpened) -> Result<(), JobError> {
        let hooks = self.active_hooks(by_key(opened.repository)).await?;
        let send = async {
            for (kind, event) in EVENTS {
                for it in self
                    .recipients(&hooks, event, Place::Repository(opened.repository), None)
                    .await?
                {
                    for offset in (0..).step_by(PAGE as usize) {
                        let page = opened
                            .load(
                                &self.db,
                                Severity::Low,
                                Slice {
                                    limit: PAGE,
                                    offset,
                                },
                            )
                            .await?
                            .items;
                        if page.is_empty() {
                            break;
                        }
                        it.alerts(kind, "created", opened.number.cast_signed(), page)
                            .await?;
                    }
                }
            }
            Ok(())
        };
        finish(send.await).map(drop)
    }

    pub(super) async fn report_alerts(
        &self,
        hooks: &[Hook],
        place: Place,
        change: &ObjectChanged,
    ) -> Result<()> {
        for (kind, event) in EVENTS {
            for it in self.recipients(hooks, event, place, change.actor).await? {
                let query = StoredFinding::select()
                    .push_in("WHERE f.id", decode::<Vec<i64>>(&change.details["ids"])?)
                    .build();
                it.alerts(
                    kind,
                    &change.action,
                    change.id,
                    self.db.fetch_all(query).await?,
                )
                .await?;
            }
        }
        Ok(())
    }
}

impl Recipients<'_> {
    async fn alerts(
        &self,
        kind: AlertKind,
        verb: &str,
        occurrence: i64,
        mut findings: Vec<StoredFinding>,
    ) -> Result<()> {
        let action = match (kind, verb) {
            (AlertKind::Code, "dismissed") => "closed_by_user",
            (AlertKind::Code, "reopened") => "reopened_by_user",
            (AlertKind::Secret, "dismissed" | "fixed") => "resolved",
            _ => verb,
        };
        findings.retain(|it| kind.includes(it));
        for mut it in findings {
            match verb {
                "dismissed" => it.state = State::Dismissed,
                "fixed" => it.state = State::Fixed,
                _ => {
                    (
                        it.state,
                        it.dismissed_at,
                        it.dismissed_by,
                        it.dismissed_reason,
                    ) = (
                        it.resolved_at.map_or(State::Open, |_| State::Fixed),
                        None,
                        None,
                        None,
                    )
                }
            }
            let by = match it.dismissed_by {
                None => None,
                id => Some(SimpleUser::new(
                    &load_account(&self.cx.state, id).await?,
                    &self.cx.urls,
                )),
            };
            let mut body = json!({ "action": action, "alert": model(kind, &self.cx.urls, (self.repository()?, self.default_branch()), &it, by) });
            if kind == AlertKind::Code {
                (body["ref"], body["commit_oid"]) = (
                    body["alert"]["most_recent_instance"]["ref"].clone(),
                    json!(it.commit_sha),
                );
            }
            self.send(format!("{occurrence} {}", it.id), body).await?;
        }
        Ok(())
    }
}
