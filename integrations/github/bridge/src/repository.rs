//! Small routes of a repository: its security switches, the errors of CODEOWNERS, and the search for labels.

use domain::RepositoryKey;
use github_core::{Error, Result, Routes, no_content, ok};
use serde_json::{Value, json};

use crate::call::{Call, items, text};

const SETTINGS: &str = "~/security/settings";

pub(crate) fn routes() -> Routes {
    let path = "/repos/{owner}/{repo}/vulnerability-alerts";
    Routes::new()
        .get(path, alerts)
        .put(path, alerts)
        .delete(path, alerts)
        .get("/repos/{owner}/{repo}/automated-security-fixes", fixes)
        .get(
            "/repos/{owner}/{repo}/codeowners/errors",
            async |call: Call| -> Result {
                Ok(ok(&call.get("~/codeowners/errors?ref={ref}").await?))
            },
        )
        .get("/search/labels", search_labels)
}

/// Shows or sets whether the repository itself turns scanning on. Otherwise its owner decides, so that a tool which
/// turns these alerts off by default does not stop the scans for secrets too.
async fn alerts(call: Call) -> Result {
    call.administer().await?;
    let is_on = call.get(SETTINGS).await?["scanning"] == true;
    if call.api.parts.method.is_safe() {
        return is_on.then(no_content).ok_or_else(Error::not_found);
    } else if is_on != call.is("PUT") {
        call.send(
            &format!("PATCH {SETTINGS}"),
            json!({ "scanning": call.is("PUT").then_some(true) }),
        )
        .await?;
    }
    Ok(no_content())
}

async fn fixes(call: Call) -> Result {
    let settings = call.get(SETTINGS).await?;
    let is_on = settings["dependency_updates"]
        .as_bool()
        .or(settings["inherited"]["dependency_updates"].as_bool());
    Ok(ok(
        &json!({ "enabled": is_on.unwrap_or_default(), "paused": false }),
    ))
}

async fn search_labels(call: Call) -> Result {
    let key = call
        .query("repository_id")
        .and_then(|it| it.parse().ok())
        .ok_or_else(|| Error::missing_field("Search", "repository_id"))?;
    let words = call
        .query("q")
        .ok_or_else(|| Error::missing_field("Search", "q"))?
        .to_lowercase();
    call.refuse("sort")?;
    let repository = call
        .cx
        .state
        .forge
        .repositories
        .visible(&call.cx.viewer, &[RepositoryKey(key)])
        .await?
        .pop()
        .ok_or_else(Error::not_found)?;
    let mut found: Vec<Value> = Vec::new();
    for page in 1.. {
        let labels = call
            .get_own(&format!(
                "/repos/{}/labels?per_page=100&page={page}",
                repository.full_name()
            ))
            .await?;
        found.extend_from_slice(items(&labels));
        if items(&labels).len() < 100 {
            break;
        }
    }
    found.retain_mut(|it| {
        it["score"] = 1.into();
        let label = format!("{} {}", text(&it["name"]), text(&it["description"])).to_lowercase();
        words.split_whitespace().any(|word| label.contains(word))
    });
    let (page, total) = call.paging.cut(found);
    Ok(call.paging.respond_search(&page, total))
}
