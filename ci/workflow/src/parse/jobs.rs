//! Reads `jobs` and checks their `needs`.

use std::collections::{BTreeSet, HashMap};

use super::{Faults, quote, steps};
use crate::{
    Call, Condition, DIRECTORIES, Job, JobBody, MAX_JOBS, Node, NodeKind, Permissions, Secrets,
    StepsJob, Uses,
};

pub(super) fn read(jobs: &Node, faults: &mut Faults) -> Vec<Job> {
    if let Some((id, _)) = jobs.entries().get(MAX_JOBS) {
        faults.add(
            id.position,
            format!("a workflow may have at most {MAX_JOBS} jobs"),
        );
        return Vec::new();
    }
    let needs = needs(jobs, faults);
    let all = jobs.entries().iter().zip(needs);
    all.filter_map(|((id, node), needs)| job(id, node, needs, faults))
        .collect()
}

fn job(id: &Node, node: &Node, needs: Vec<String>, faults: &mut Faults) -> Option<Job> {
    faults.keep(id, steps::check_id(id.as_str()));
    for (name, values) in node.get("strategy").get("matrix").entries() {
        let is_variable = !matches!(name.as_str(), "include" | "exclude");
        if is_variable && values.kind == NodeKind::Sequence(Vec::new()) {
            let name = quote(name.as_str());
            faults.add(
                values.position,
                format!("the matrix variable {name} has no values"),
            );
        }
    }
    let body = if node.get("uses").is_null() {
        JobBody::Steps(Box::new(steps_job(node, faults)))
    } else {
        JobBody::Call(Box::new(faults.keep(node.get("uses"), call(node))?))
    };
    let mut source = node.clone();
    if let NodeKind::Mapping(entries) = &mut source.kind {
        entries.retain(|(key, _)| key.as_str() != "needs");
    }
    Some(Job {
        id: id.as_str().to_owned(),
        position: id.position,
        name: node.get("name").clone(),
        needs,
        condition: Condition(node.get("if").clone()),
        strategy: node.get("strategy").clone(),
        permissions: Permissions::read(node.get("permissions")),
        concurrency: node.get("concurrency").clone(),
        body,
        source,
    })
}

fn steps_job(node: &Node, faults: &mut Faults) -> StepsJob {
    let group = node.get("runs-on").get("group");
    if let Some((level, name)) = group.as_str().split_once('/')
        && !group.has_expression()
        && (!matches!(level, "org" | "organization" | "ent" | "enterprise")
            || name.is_empty()
            || name.contains('/'))
    {
        let message = "write a runner group as NAME, organization/NAME or enterprise/NAME";
        faults.add(group.position, message);
    }
    let field = |key| node.get(key).clone();
    StepsJob {
        runs_on: field("runs-on"),
        timeout_minutes: field("timeout-minutes"),
        continue_on_error: field("continue-on-error"),
        environment: field("environment"),
        container: field("container"),
        services: field("services"),
        env: field("env"),
        defaults: field("defaults"),
        outputs: field("outputs"),
        steps: steps::read(node.get("steps"), faults),
    }
}

fn call(node: &Node) -> Result<Call, String> {
    let text = node.get("uses").as_str();
    // For a workflow, both prefixes mean the caller's repository and commit.
    let local = text.strip_prefix("$/").map(|path| format!("./{path}"));
    let is_workflow = |uses: &Uses| match uses {
        Uses::Local(path) | Uses::Repository { path, .. } => {
            let (directory, file) = path.rsplit_once('/').unwrap_or_default();
            DIRECTORIES.contains(&directory) && (file.ends_with(".yml") || file.ends_with(".yaml"))
        }
        Uses::Docker(_) => false,
    };
    let uses = Uses::parse(local.as_deref().unwrap_or(text)).filter(is_workflow);
    let uses = uses.ok_or_else(|| {
        format!(
            "{} names no workflow; write ./.github/workflows/FILE.yml or \
             OWNER/NAME/.github/workflows/FILE.yml@REF",
            quote(text)
        )
    })?;
    Ok(Call {
        uses,
        position: node.get("uses").position,
        with: node.get("with").clone(),
        secrets: match node.get("secrets") {
            secrets if secrets.as_str() == "inherit" => Secrets::Inherit,
            secrets => Secrets::Listed(secrets.clone()),
        },
    })
}

/// Returns the ids that each job needs, and reports those that are unknown or never finish.
fn needs(jobs: &Node, faults: &mut Faults) -> Vec<Vec<String>> {
    let entries = jobs.entries();
    let id = |index: usize| entries[index].0.as_str();
    let indexes: HashMap<String, usize> = (0..entries.len())
        .map(|index| (id(index).to_lowercase(), index))
        .collect();
    let mut edges: Vec<Vec<(usize, &Node)>> = vec![Vec::new(); entries.len()];
    let mut dependents = vec![Vec::new(); entries.len()];
    for (index, (_, job)) in entries.iter().enumerate() {
        let mut seen = BTreeSet::new();
        for need in job.get("needs").items() {
            match indexes.get(&need.as_str().to_lowercase()) {
                Some(&needed) if seen.insert(needed) => {
                    edges[index].push((needed, need));
                    dependents[needed].push(index);
                }
                Some(_) => {}
                None => faults.add(
                    need.position,
                    format!("there is no job {}", quote(need.as_str())),
                ),
            }
        }
    }
    let mut waiting = Vec::from_iter(edges.iter().map(Vec::len));
    let mut ready = Vec::from_iter((0..entries.len()).filter(|&index| waiting[index] == 0));
    if ready.is_empty() {
        faults.add(
            jobs.position,
            "a workflow needs at least one job without `needs`",
        );
    }
    while let Some(finished) = ready.pop() {
        for &index in &dependents[finished] {
            waiting[index] -= 1;
            if waiting[index] == 0 {
                ready.push(index);
            }
        }
    }
    for (needed, need) in edges
        .iter()
        .flatten()
        .filter(|(needed, _)| waiting[*needed] > 0)
    {
        let job = quote(id(*needed));
        faults.add(
            need.position,
            format!("the job {job} can never start: `needs` has a cycle"),
        );
    }
    let ids =
        |edges: &Vec<(usize, &Node)>| edges.iter().map(|edge| id(edge.0).to_owned()).collect();
    edges.iter().map(ids).collect()
}
