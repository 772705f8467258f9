//! The history of a repository's branches.

use frontend_core::permission::{Read, Repo};
use frontend_ref_history::{Cursor, Filter, Kind, RefHistory, Tip, Window};
use github_ci_models::Users;
use github_core::models::account_name;
use github_core::{Error, Result, Routes, Time};
use runtime::Timestamp;
use serde_json::{Value, json};

use crate::call::Call;

const DAY_MILLIS: u64 = 24 * 3600 * 1000;

const PERIOD_DAYS: [(&str, u64); 5] = [
    ("day", 1),
    ("week", 7),
    ("month", 30),
    ("quarter", 90),
    ("year", 365),
];

/// The merges of a merge queue are listed as `pr_merge`, so the last type has no entries.
const TYPES: [(&str, Option<Kind>); 6] = [
    ("push", Some(Kind::Push)),
    ("force_push", Some(Kind::ForcePush)),
    ("branch_creation", Some(Kind::Creation)),
    ("branch_deletion", Some(Kind::Deletion)),
    ("pr_merge", Some(Kind::Merge)),
    ("merge_queue_merge", None),
];

pub(crate) fn routes() -> Routes {
    Routes::new().get("/repos/{owner}/{repo}/activity", list)
}

/// Returns the value for a parameter that must be absent or one of some names.
fn choose<T: Copy>(call: &Call, name: &str, choices: &[(&str, T)]) -> Result<Option<T>> {
    let Some(given) = call.query(name) else {
        return Ok(None);
    };
    let found = choices.iter().find(|it| it.0 == given);
    found.map(|it| Some(it.1)).ok_or_else(|| {
        let names = Vec::from_iter(choices.iter().map(|it| it.0)).join(" ");
        Error::invalid("Request", name, format!("`{name}` must be one of: {names}"))
    })
}

fn cursor(call: &Call) -> Result<Option<Cursor>> {
    let invalid = |name| {
        let message = "give one cursor from the `Link` header, as `before` or `after`";
        Error::invalid("Request", name, message)
    };
    let parse = |name, text: &str| text.parse::<i64>().map_err(|_| invalid(name));
    match (call.query("before"), call.query("after")) {
        (None, None) => Ok(None),
        (Some(text), None) => Ok(Some(Cursor::Before(parse("before", text)?))),
        (None, Some(text)) => Ok(Some(Cursor::After(parse("after", text)?))),
        (Some(_), Some(_)) => Err(invalid("before")),
    }
}

async fn list(repo: Repo<Read>, call: Call) -> Result {
    let state = &call.cx.state;
    let window = Window {
        is_oldest_first: choose(&call, "direction", &[("asc", true), ("desc", false)])?
            .unwrap_or(false),
        cursor: cursor(&call)?,
        limit: call.paging.per_page(),
    };
    let (days, now) = (
        choose(&call, "time_period", &PERIOD_DAYS)?,
        state.forge.db.now(),
    );
    let kind = choose(&call, "activity_type", &TYPES)?;
    if kind == Some(None) {
        return Ok(call.paging.respond_between(&json!([]), None, None));
    }
    let actor = call.query("actor").map(account_name);
    let filter = Filter {
        ref_name: call.query("ref").map(str::to_owned),
        only_branches: true,
        actor: actor.map(str::to_owned),
        kind: kind.flatten(),
        since: days.map(|days| Timestamp(now.millis().saturating_sub(days * DAY_MILLIS))),
        ..Filter::default()
    };
    let history = RefHistory::new(state);
    let page = history.list(repo.key, &filter, window).await?;
    let actors = page.entries.iter().filter_map(|it| it.actor_id).collect();
    let users = Users::load(&call.cx, actors).await?;
    let sha = |tip: Tip| match tip {
        Tip::Object(id) => id.to_string(),
        Tip::Absent | Tip::Purged => "0".repeat(repo.hash.len_hex()),
    };
    let models = page.entries.iter().map(|it| {
        let kind = TYPES.iter().find(|known| known.1 == Some(it.kind));
        json!({
            "id": it.id, "ref": it.ref_name, "before": sha(it.old), "after": sha(it.new), "activity_type": kind.map(|it| it.0),
            "timestamp": Time::from(it.created), "actor": it.actor_id.and_then(|id| users.find(id)),
        })
    });
    let body = Value::from_iter(models);
    Ok(call.paging.respond_between(&body, page.previous, page.next))
}
