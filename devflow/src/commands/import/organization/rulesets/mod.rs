//! The rulesets of the organisation and its repositories, and those that they inherit from an enterprise.

mod split;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result};
use http::Method;
use serde_json::{Value, json};

use self::split::{Counterpart, Ids, Split, exemptions, look_up};
use super::parts::{Change, Part, Refusals, combine};
use super::{Migration, Pair, get, is_unavailable, items, list, request, text};

/// The name of a disabled ruleset while its parts are tried. The next run deletes one that an interruption has left.
const DRAFT: &str = "devflow import (unfinished)";

/// A ruleset to copy.
struct Job {
    /// Its address at the source, and the list here that gets the copy.
    path: Pair,
    /// The name of the copy.
    name: String,
    level: Level,
    /// The imported repositories to which the source applies it.
    selected: Vec<usize>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Level {
    Repository,
    Organization,
    /// It can be read only through a repository, which hides its selection and its bypass list.
    Inherited,
}

/// A ruleset as it is to be stored here.
struct Plan {
    /// Its name in the report.
    subject: String,
    /// Its name, target and enforcement.
    head: Value,
    parts: Vec<Part>,
    /// The source's condition for repositories, if that names no ids.
    selection: Option<Part>,
    /// The ids of the imported repositories that it selects. `None` for a repository's ruleset.
    ids: Option<BTreeSet<i64>>,
}

fn select_ids(ids: &BTreeSet<i64>) -> Part {
    Part::new(
        "",
        json!({ "conditions": { "repository_id": { "repository_ids": ids } } }),
    )
}

impl Migration {
    pub(super) async fn copy_rulesets(&mut self, repositories: &[Pair]) -> Result<()> {
        let jobs = self.find_rulesets(repositories).await;
        if jobs.is_empty() {
            return Ok(());
        }
        let (ids, copies) = self.load_ids(repositories).await?;
        let mut enforced = Vec::new();
        for job in &jobs {
            let result = Box::pin(self.copy_ruleset(job, &ids, &copies)).await;
            if matches!(result, Ok(true)) {
                enforced.push(job);
            }
            self.check(
                result
                    .map(drop)
                    .with_context(|| format!("the ruleset {:?}", job.name)),
            );
        }
        self.check_selections(&enforced, repositories).await
    }

    async fn find_rulesets(&mut self, repositories: &[Pair]) -> Vec<Job> {
        let (own, mut shared, mut jobs) = (
            self.organization.join("rulesets"),
            BTreeMap::new(),
            Vec::new(),
        );
        let job = |holder: &str, to: &str, summary: &Value, level: Level| Job {
            path: Pair {
                from: format!("{holder}/{}", summary["id"].as_i64().unwrap_or_default()),
                to: to.to_owned(),
            },
            name: match text(summary, "source_type") {
                "Enterprise" => format!("{} (enterprise)", text(summary, "name")),
                _ => text(summary, "name").to_owned(),
            },
            level,
            selected: Vec::new(),
        };
        match list(&self.source, &own.from).await {
            Ok(all) => {
                for it in all.iter().filter(|it| it["source_type"] == "Organization") {
                    shared.insert(
                        it["id"].as_i64(),
                        job(&own.from, &own.to, it, Level::Organization),
                    );
                }
            }
            Err(error) if is_unavailable(&error) => drop(self.notes.insert(format!(
                "the source lists no rulesets of the organisation: {error:#}"
            ))),
            Err(error) => self.check(Err(error)),
        }
        for (index, repository) in repositories.iter().enumerate() {
            let all = repository.join("rulesets");
            let summaries =
                list(&self.source, &format!("{}?includes_parents=true", all.from)).await;
            for it in summaries.as_deref().unwrap_or_default() {
                if it["source_type"] == "Repository" {
                    jobs.push(job(&all.from, &all.to, it, Level::Repository));
                } else {
                    let inherited = || job(&all.from, &own.to, it, Level::Inherited);
                    shared
                        .entry(it["id"].as_i64())
                        .or_insert_with(inherited)
                        .selected
                        .push(index);
                }
            }
            if !summaries.as_ref().is_err_and(is_unavailable) {
                self.check(summaries.map(drop));
            }
        }
        shared.into_values().chain(jobs).collect()
    }

    /// Returns the counterparts of the source's ids, and the id of each imported repository.
    async fn load_ids(&self, repositories: &[Pair]) -> Result<(Ids, Vec<Option<i64>>)> {
        let all = self.organization.join("repos");
        let path = |it: &Value| format!("repos/{}", text(it, "full_name")).to_lowercase();
        let here = list(&self.forge, &all.to).await?;
        let here = BTreeMap::from_iter(
            here.iter()
                .filter_map(|it| Some((path(it), it["id"].as_i64()?))),
        );
        let copies = Vec::from_iter(
            repositories
                .iter()
                .map(|it| here.get(&it.to.to_lowercase()).copied()),
        );
        let by_source = BTreeMap::from_iter(
            repositories
                .iter()
                .map(|it| it.from.to_lowercase())
                .zip(copies.clone()),
        );
        let mut ids = Ids::default();
        for it in list(&self.source, &all.from).await? {
            let (name, id) = (
                text(&it, "name").to_owned(),
                by_source.get(&path(&it)).copied().flatten(),
            );
            ids.repositories.insert(
                it["id"].as_i64().unwrap_or_default(),
                Counterpart { name, id },
            );
        }
        for (source_id, slug) in &self.team_slugs {
            let id = self.teams.get(slug).and_then(|it| it["id"].as_i64());
            ids.teams.insert(
                *source_id,
                Counterpart {
                    name: slug.clone(),
                    id,
                },
            );
        }
        Ok((ids, copies))
    }

    fn plan(&mut self, job: &Job, ruleset: &Value, ids: &Ids, copies: &[Option<i64>]) -> Plan {
        let subject = format!(
            "the ruleset {:?} of {}",
            job.name,
            job.path.to.trim_end_matches("/rulesets")
        );
        let Split { parts, losses } = Split::of(ruleset, ids);
        for (part, reason) in losses {
            self.note_loss(&subject, &part, reason);
        }
        let mut selected = BTreeSet::from_iter(job.selected.iter().filter_map(|it| copies[*it]));
        let mut conditions = ruleset["conditions"]
            .as_object()
            .cloned()
            .unwrap_or_default();
        conditions.remove("ref_name");
        let by_id = conditions.remove("repository_id").unwrap_or_default();
        for id in items(&by_id["repository_ids"]) {
            match look_up(&ids.repositories, id) {
                (_, Some(id)) => drop(selected.insert(id)),
                (name, None) => self.note_loss(
                    &subject,
                    &format!("the repository {name}"),
                    "it was not imported",
                ),
            }
        }
        if job.level == Level::Inherited {
            let reason =
                "the source does not show them; the copy selects the imported repositories by id";
            self.note_loss(
                &subject,
                "the bypass list and the condition for repositories",
                reason,
            );
        }
        conditions.retain(|_, it| job.level == Level::Organization && !it.is_null());
        let (is_given, conditions) = (!conditions.is_empty(), Value::Object(conditions));
        let selection = Part::new(
            format!("the condition {conditions}"),
            json!({ "conditions": conditions }),
        );
        Plan {
            subject,
            head: json!({ "name": job.name, "target": ruleset["target"], "enforcement": ruleset["enforcement"] }),
            parts,
            selection: is_given.then_some(selection),
            ids: (job.level != Level::Repository).then_some(selected),
        }
    }

    /// Copies a ruleset unless one has its name, and reports the differences. Returns whether there is a copy that is not disabled.
    async fn copy_ruleset(&mut self, job: &Job, ids: &Ids, copies: &[Option<i64>]) -> Result<bool> {
        let (ruleset, all) = (
            get(&self.source, &job.path.from).await?,
            job.path.to.as_str(),
        );
        let mut plan = self.plan(job, &ruleset, ids, copies);
        let present = list(&self.forge, &format!("{all}?includes_parents=false")).await?;
        for draft in present.iter().filter(|it| it["name"] == DRAFT) {
            self.delete_ruleset(&format!("{all}/{}", draft["id"]))
                .await?;
        }
        let (id, refusals) = match present.iter().find(|it| it["name"] == job.name) {
            Some(found) => (found["id"].clone(), Refusals::new()),
            None => match self.create_ruleset(all, &plan).await? {
                Ok(created) => {
                    *self.added.entry("rulesets").or_default() += 1;
                    created
                }
                Err(reason) => {
                    self.note_loss(&plan.subject, "all of it", &reason);
                    return Ok(false);
                }
            },
        };
        let path = format!("{all}/{id}");
        let stored = get(&self.forge, &path).await?;
        // Repositories that were imported since the copy was made join a list of ids.
        if let Some(more) = plan.ids.as_ref().map(select_ids)
            && stored["conditions"]["repository_id"].is_object()
            && !more.is_in(&stored)
        {
            let conditions = combine(json!({ "conditions": stored["conditions"] }), [&more]);
            self.add("selections of rulesets", Method::PUT, &path, conditions)
                .await;
        }
        self.note_added_exemptions(
            &plan.subject,
            &exemptions(&stored),
            &combine(json!({}), &plan.parts),
        );
        plan.parts.extend(plan.selection.take());
        for field in ["target", "enforcement"] {
            let value = &plan.head[field];
            plan.parts.push(Part::new(
                format!("{field} {value}"),
                json!({ field: value }),
            ));
        }
        self.note_missing_parts(&plan.subject, &plan.parts, &stored, &refusals);
        Ok(stored["enforcement"] != "disabled")
    }

    /// Returns the id of the new ruleset and its refused parts, or the reason why there is none.
    async fn create_ruleset(
        &self,
        all: &str,
        plan: &Plan,
    ) -> Result<Result<(Value, Refusals), String>> {
        let (create, mut refusals) = (Change::rest(Method::POST, all), Refusals::new());
        let mut blank = json!({ "target": plan.head["target"], "bypass_actors": [], "conditions": {}, "rules": [] });
        if plan.head["target"] != "push" {
            blank["conditions"]["ref_name"] = json!({ "include": [], "exclude": [] });
        }
        // If the source's condition is refused, the ids of the repositories that meet it take its place.
        let by_id = match &plan.ids {
            Some(ids) => (!ids.is_empty()).then(|| select_ids(ids)),
            None => Some(Part::new("", json!({}))),
        };
        let head = Part::new("", plan.head.clone());
        let draft = Part::new("", json!({ "name": DRAFT, "enforcement": "disabled" }));
        let mut reason = "it selects no imported repository".to_owned();
        for selection in plan.selection.iter().chain(&by_id) {
            let whole = combine(combine(blank.clone(), [&head, selection]), &plan.parts);
            if let Ok(created) = self.attempt(&create, &whole).await? {
                return Ok(Ok((created["id"].clone(), refusals)));
            }
            let base = combine(blank.clone(), [&draft, selection]);
            let id = match self.attempt(&create, &base).await? {
                Ok(created) => created["id"].clone(),
                Err(refusal) => {
                    let substitute =
                        format!("{refusal}; the copy selects the imported repositories by id");
                    refusals.insert(selection.name.clone(), substitute);
                    reason = refusal;
                    continue;
                }
            };
            let path = format!("{all}/{id}");
            let update = Change::rest(Method::PUT, &path);
            refusals.extend(self.add_parts(&update, base, &plan.parts).await?);
            let finished = self.attempt(&update, &plan.head).await?;
            if finished.is_err() {
                self.delete_ruleset(&path).await?;
            }
            return Ok(finished.map(|_| (id, refusals)));
        }
        Ok(Err(reason))
    }

    async fn delete_ruleset(&self, path: &str) -> Result<()> {
        let deleted = request(&self.forge, Method::DELETE, path, &Value::Null).await;
        deleted.map(drop).with_context(|| format!("delete {path}"))
    }

    /// Reports each repository that a ruleset selects at the source and not here, as when the value of a property is missing.
    async fn check_selections(&mut self, jobs: &[&Job], repositories: &[Pair]) -> Result<()> {
        for (index, repository) in repositories.iter().enumerate() {
            let expected = Vec::from_iter(jobs.iter().filter(|it| it.selected.contains(&index)));
            if expected.is_empty() {
                continue;
            }
            let present = list(
                &self.forge,
                &format!("{}/rulesets?includes_parents=true", repository.to),
            )
            .await?;
            for job in expected {
                if !present
                    .iter()
                    .any(|it| it["name"] == job.name && it["source_type"] == "Organization")
                {
                    let subject = format!("the ruleset {:?} of {}", job.name, self.organization.to);
                    self.note_loss(
                        &subject,
                        &repository.to,
                        "the copy's conditions do not select it",
                    );
                }
            }
        }
        Ok(())
    }
}
