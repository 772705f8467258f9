//! Variables and webhooks, and the names of what cannot be read.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};

use super::{Migration, Pair, list, request, segment, text};

impl Migration {
    pub(super) async fn copy_variables(
        &mut self,
        actions: &Pair,
        repositories: &[Pair],
    ) -> Result<()> {
        let all = actions.join("variables");
        let present = list(&self.forge, &all.to).await?;
        for it in list(&self.source, &all.from).await? {
            if present.iter().any(|had| had["name"] == it["name"]) {
                continue;
            }
            let mut ids = Vec::new();
            if it["visibility"] == "selected" {
                for chosen in list(
                    &self.source,
                    &format!("{}/{}/repositories", all.from, segment(&it, "name")),
                )
                .await?
                {
                    if let Some(pair) = repositories.iter().find(|it| {
                        it.from
                            .eq_ignore_ascii_case(&format!("repos/{}", text(&chosen, "full_name")))
                    }) {
                        ids.push(
                            request(&self.forge, Method::GET, &pair.to, &Value::Null).await?["id"]
                                .take(),
                        );
                    }
                }
            }
            let new = json!({ "name": it["name"], "value": it["value"], "visibility": it["visibility"], "selected_repository_ids": ids });
            self.add("variables", Method::POST, &all.to, new).await;
        }
        self.note_missing(&actions.join("secrets")).await
    }

    pub(super) async fn note_environments(&mut self, repository: &Pair) -> Result<()> {
        self.note_missing(&repository.join("environments")).await
    }

    async fn note_missing(&mut self, all: &Pair) -> Result<()> {
        let (wanted, present) = (
            list(&self.source, &all.from).await?,
            list(&self.forge, &all.to).await?,
        );
        let missing = wanted
            .iter()
            .filter(|it| present.iter().all(|had| had["name"] != it["name"]));
        self.notes
            .extend(missing.map(|it| format!("create by hand: {}/{}", all.to, text(it, "name"))));
        Ok(())
    }

    pub(super) async fn copy_hooks(&mut self, holder: &Pair) -> Result<()> {
        let all = holder.join("hooks");
        let present = list(&self.forge, &all.to).await?;
        let url = |hook: &Value| platform_outbound::Url::parse(text(&hook["config"], "url")).ok();
        for hook in list(&self.source, &all.from).await? {
            let config = json!({ "url": hook["config"]["url"], "content_type": hook["config"]["content_type"] });
            if present.iter().all(|it| url(it) != url(&hook))
                && let Some(added) = self.add("webhooks", Method::POST, &all.to, json!({ "name": "web", "active": false, "events": hook["events"], "config": config })).await {
                self.notes.insert(format!("paused, and without a secret: {}/{}", all.to, added["id"]));
            }
        }
        Ok(())
    }
}
