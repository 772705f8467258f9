//! GitHub's payloads about refs and commits.

use domain::statuses::{Status, StatusState};
use git_id::ObjectId;
use git_services::{LogOptions, Services};
use git_store::{View, ViewError};
use github_core::Time;
use github_core::models::non_empty;
use github_models::commit::Commit;
use platform_jobs::RefUpdate;
use serde_json::{Value, json};

use crate::limits::{COMPARED_BRANCHES, LISTED_COMMITS, STATUS_BRANCHES};
use crate::payload::git::{parse, read_or_default};
use crate::payload::{Context, Dialect, EventType, HookError, Payload};

/// Returns whether an update to the commit `new` was forced. An old tip that cannot be read has been
/// pruned, which happens only after a forced push.
#[boxed::future]
pub async fn is_forced(view: &View, update: &RefUpdate, new: ObjectId) -> bool {
    let Some(old) = parse(update.old.as_deref()).filter(|_| update.old != update.new) else {
        return false;
    };
    let bases = view.run(move |services| services.merge_bases(&old, &new));
    update.name.starts_with("refs/tags/") || !bases.await.is_ok_and(|bases| bases.contains(&old))
}

/// Converts commits from Gitea's shape. Those that are `null` stay so.
pub(in crate::payload) async fn convert_commits(
    view: &View,
    mut commits: Vec<&mut Value>,
) -> Result<(), ViewError> {
    commits.retain(|commit| commit.is_object());
    let ids = Vec::from_iter(commits.iter().filter_map(|it| parse(it["id"].as_str())));
    let trees: Vec<Option<String>> = read_or_default(view, move |services| {
        let tree = |id| Ok(services.objects().commit(id)?.map(|it| it.tree.to_string()));
        ids.iter().map(tree).collect()
    })
    .await?;
    for (commit, tree) in commits.into_iter().zip(trees) {
        commit["tree_id"] = json!(tree);
        commit["message"] = json!(commit["message"].as_str().map(str::trim_end));
        remove(commit, "verification");
        for role in ["author", "committer"] {
            if commit[role]["username"] == "" {
                remove(&mut commit[role], "username");
            }
        }
    }
    Ok(())
}

fn remove(object: &mut Value, field: &str) -> Value {
    let removed = object.as_object_mut().and_then(|it| it.remove(field));
    removed.unwrap_or_default()
}

/// Returns the branches with their tips, the default branch first.
fn branches(view: &View) -> Vec<(&str, ObjectId)> {
    let default = view.refs().head_target().map(|name| name.as_str());
    let all = view.refs().beginning_with("refs/heads/").iter();
    let mut all = Vec::from_iter(all.map(|it| (it.name.as_str(), it.id)));
    all.sort_by_key(|(name, _)| Some(*name) != default);
    all
}

/// Adds the fields that `repository` has only in a push, where two of its times are numbers.
fn convert_pushed_repository(repository: &mut Value) {
    repository["master_branch"] = repository["default_branch"].clone();
    repository["stargazers"] = repository["stargazers_count"].clone();
    if repository["owner"]["type"] == "Organization" {
        repository["organization"] = repository["owner"]["login"].clone();
    }
    for field in ["created_at", "pushed_at"] {
        let time = repository[field].as_str().and_then(Time::parse);
        repository[field] = json!(time.map(|time| time.0));
    }
}

impl Context {
    pub(in crate::payload) fn github_create(&self, kind: &str, name: &str) -> Value {
        let repository = &self.envelope.0["repository"];
        json!({
            "ref": name,
            "ref_type": kind,
            "pusher_type": "user",
            "master_branch": repository["default_branch"],
            "description": repository["description"],
        })
    }

    /// Converts the fields of a push from Gitea's shape to the context's dialect.
    pub(in crate::payload) async fn finish_push(
        &self,
        mut payload: Payload,
        update: &RefUpdate,
    ) -> Result<Payload, HookError> {
        if self.dialect == Dialect::Gitea {
            return Ok(payload);
        }
        let (view, body) = (self.view(&self.repository).await?, &mut payload.body);
        let mut head = body["head_commit"].take();
        let mut commits = body["commits"].as_array().cloned().unwrap_or_default();
        commits.reverse();
        let tip = parse(head["id"].as_str());
        let mut others = branches(&view);
        others.retain(|(name, _)| *name != update.name);
        let options = LogOptions {
            not: others
                .iter()
                .take(COMPARED_BRANCHES)
                .map(|(_, id)| *id)
                .collect(),
            limit: LISTED_COMMITS,
            ..LogOptions::default()
        };
        let distinct = read_or_default(&view, move |services| {
            let log = tip.map(|tip| services.log(&tip, &options));
            Ok(log.transpose()?.unwrap_or_default().commits)
        })
        .await?;
        let mut all = Vec::from_iter(commits.iter_mut().chain([&mut head]));
        for commit in &mut all {
            if let Some(id) = parse(commit["id"].as_str()) {
                commit["distinct"] = json!(distinct.contains(&id));
            }
        }
        convert_commits(&view, all).await?;
        let forced = match tip {
            Some(tip) => is_forced(&view, update, tip).await,
            None => false,
        };
        let source = others.iter().find(|(_, id)| Some(*id) == tip);
        (body["commits"], body["head_commit"]) = (Value::Array(commits), head);
        body["base_ref"] = json!(source.map(|(name, _)| name));
        body["created"] = json!(update.old.is_none());
        body["deleted"] = json!(update.new.is_none());
        body["forced"] = json!(forced);
        body["pusher"] = json!({ "name": body["sender"]["login"], "email": null });
        body["compare"] = match (remove(body, "compare_url"), tip) {
            (url, Some(tip)) if url == "" => json!(self.page_url(&format!("commit/{tip}"))),
            (url, _) => url,
        };
        remove(body, "total_commits");
        convert_pushed_repository(&mut body["repository"]);
        Ok(payload)
    }

    pub(in crate::payload) fn gollum(
        &self,
        action: &str,
        title: &str,
        update: &RefUpdate,
    ) -> Payload {
        let name = frontend_wiki::slug(title);
        let page = json!({
            "action": action,
            "title": title,
            "page_name": name,
            "summary": null,
            "sha": update.new,
            "html_url": self.page_url(&format!("wiki/{name}")),
        });
        self.envelope
            .wrap(EventType::Gollum, json!({ "pages": [page] }))
    }

    pub(in crate::payload) async fn github_status(
        &self,
        status: &Status,
    ) -> Result<Payload, HookError> {
        let (models, repository, sha) = (self.models(), &self.repository, &status.commit_id);
        let (view, id) = (self.view(repository).await?, parse(Some(sha)));
        let commit = Commit::load(&models, repository, &view, Vec::from_iter(id))
            .await?
            .pop();
        let names: Vec<&str> = branches(&view)
            .into_iter()
            .filter(|(_, tip)| Some(*tip) == id)
            .filter_map(|(name, _)| name.strip_prefix("refs/heads/"))
            .take(STATUS_BRANCHES)
            .collect();
        let protection = &self.state.forge.protected_branches;
        let rules = protection
            .describe(&domain::Viewer::Anonymous, repository, &names)
            .await?;
        let tip = json!({ "sha": sha, "url": models.urls.repo_api(repository, format!("/commits/{sha}")) });
        let branches = names.iter().zip(rules).map(
            |(name, rule)| json!({ "name": name, "commit": tip, "protected": rule.is_some() }),
        );
        let state = match status.state {
            StatusState::Warning | StatusState::Skipped => StatusState::Success,
            state => state,
        };
        let body = json!({
            "id": status.id,
            "sha": sha,
            "name": repository.full_name(),
            "commit": commit,
            "branches": Vec::from_iter(branches),
            "context": status.context,
            "state": state,
            "description": non_empty(&status.description),
            "target_url": non_empty(&status.target_url),
            "created_at": Time::from(status.created),
            "updated_at": Time::from(status.created),
        });
        Ok(self.envelope.wrap(EventType::Status, body))
    }
}
