//! Recording the merges that leave requirements of branch rules unmet.
//!
//! The record is part of the [`Intent`], so whichever frontend finishes the merge writes it, in the
//! batch that marks the pull request as merged.

use domain::audit::{Actor, Event, PreparedEvent};
use domain::{Repository, Viewer};
use git_id::ObjectId;
use git_store::View;
use platform_db::{Batch, Guard, sql};
use review_protection::EffectiveRules;
use review_pulls::Pull;
use serde::{Deserialize, Serialize};
use tracker_core::Change;

use crate::commit::contains;
use crate::error::Result;
use crate::inputs::Inputs;
use crate::intent::Intent;
use crate::pending::from_json;
use crate::requirements::queue_item;
use crate::{Merger, Requirement};

/// The audit event and the timeline entry of an override.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Override {
    event: PreparedEvent,
    unmet: Vec<String>,
}

impl Merger {
    /// Adds the unmet ones among `items` to an intent. `rules` names the rules that have them.
    pub(crate) fn note_override(
        &self,
        intent: &mut Intent,
        (viewer, repository, pull): (&Viewer, &Repository, &Pull),
        items: &[Requirement],
        rules: &[String],
        via: &str,
    ) {
        let unmet = || items.iter().filter(|item| !item.is_met);
        let address = Actor::current().address;
        let mut event = Event::for_git("pull_request.override", repository, viewer, address)
            .detail("number", intent.number)
            .detail("branch", &intent.branch)
            .detail("commit", intent.commit)
            .detail("rules", rules.join(", "))
            .detail("via", via);
        let mut kinds = Vec::from_iter(unmet().map(|item| item.kind.as_str()));
        kinds.sort_unstable();
        kinds.dedup();
        // A detail is short, so each kind gets its own.
        for &kind in &kinds {
            let same = unmet().filter(|item| item.kind.as_str() == kind);
            event = event.detail(
                kind,
                Vec::from_iter(same.map(|item| &*item.message)).join(" "),
            );
        }
        let mut event = event.detail("unmet", kinds.join(", ")).prepare(self.db());
        // A pull request is merged once, so all attempts share one id.
        event.id = pull.issue.id.0;
        intent.overridden = (!kinds.is_empty()).then(|| Override {
            event,
            unmet: unmet().map(|item| item.message.clone()).collect(),
        });
    }

    /// Adds what a merge that was made elsewhere left unmet. Its push was checked for the requirements
    /// on commits and files.
    #[boxed::future]
    pub(crate) async fn note_manual_override(
        &self,
        intent: &mut Intent,
        subject: (&Viewer, &Repository, &Pull),
        rules: &EffectiveRules,
        via: &str,
    ) -> Result<()> {
        let ((_, _, pull), mut unmet, mut labels) = (subject, Vec::new(), Vec::new());
        let inputs = Inputs::of_pull(self, subject, rules, None);
        for rule in rules.iter() {
            let mut items = inputs.review_items(pull, rule).await?;
            if rule.enable_status_check {
                items.push(inputs.status_item(pull, Some(&rule.settings)).await?);
            }
            if rule.block_on_critical_findings {
                items.push(inputs.findings_item(pull).await?);
            }
            items.extend(rule.enable_merge_queue.then(|| queue_item(pull)));
            labels.extend(items.iter().any(|item| !item.is_met).then(|| rule.label()));
            items.retain(|item| !item.is_met && !unmet.contains(item));
            unmet.extend(items);
        }
        self.note_override(intent, subject, &unmet, &labels, via);
        Ok(())
    }

    /// Returns whether `pushed` is the merge of another pull request that contains this one. The rules
    /// were then applied to that.
    #[boxed::future]
    pub(crate) async fn came_with_another(
        &self,
        view: &View,
        pull: &Pull,
        pushed: ObjectId,
    ) -> Result<bool> {
        let (key, mut heads) = (pull.issue.repository_id, Vec::new());
        // Intents are read first, because finishing a merge turns one into a merged row.
        let intents = sql!(
            "SELECT intent FROM merge_intents WHERE repository_id = $1",
            key
        );
        for json in self.db().fetch_all::<String>(intents).await? {
            let intent: Intent = from_json(&json)?;
            heads.extend(
                (intent.commit == pushed && intent.branch == pull.base_branch)
                    .then_some(intent.head),
            );
        }
        let merged = "SELECT head_commit FROM pulls WHERE repository_id = $1 AND merge_commit = $2 \
                      AND base_branch || '' = $3";
        let merged: Vec<String> = self
            .db()
            .fetch_all(sql!(merged, key, pushed.to_string(), pull.base_branch))
            .await?;
        heads.extend(
            merged
                .iter()
                .filter_map(|head| head.parse::<ObjectId>().ok()),
        );
        let own = pull.head();
        for head in heads {
            if view
                .run(move |services| contains(services, head, own))
                .await?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Adds an intent's override to a batch. A guard fails if it is recorded already.
    pub(crate) fn record_override(
        &self,
        batch: &mut Batch,
        pull: &Pull,
        intent: &Intent,
    ) -> Result<()> {
        if let Some(Override { event, unmet }) = intent.overridden.clone() {
            batch.push(event.insert_once().guarded(Guard::Rows(1)));
            self.tracker().record(
                batch,
                &pull.issue,
                intent.actor,
                Change::RulesOverridden { unmet },
            )?;
        }
        Ok(())
    }
}
