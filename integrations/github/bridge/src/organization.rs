//! Audit logs, and the outside collaborators of an organisation.

use domain::AccountId;
use frontend_core::permission::{Org, Owners};
use github_ci_models::Users;
use github_core::{Error, Result, Routes, Time, encode_segment, no_content};
use http::Method;
use platform_db::sql;
use serde_json::{Value, json};

use crate::call::{Call, items, text};

/// The grants `c` on the repositories `r` of the organisation `$1` to accounts that are not its members.
const OUTSIDE: &str = "FROM repositories r JOIN collaborators c ON c.repository_id = r.id WHERE r.owner_id = $1 AND r.state || '' = 'active' \
     AND NOT EXISTS (SELECT 1 FROM organization_members m WHERE m.organization_id = $1 AND m.account_id = c.account_id)";

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/orgs/{org}/audit-log", audit_log)
        .get("/enterprises/{enterprise}/audit-log", audit_log)
        .get("/orgs/{org}/outside_collaborators", outside)
        .delete(
            "/orgs/{org}/outside_collaborators/{username}",
            remove_outside,
        )
}

/// Translates a search phrase into the query of `/api/v1`.
fn audit_filter(call: &Call) -> Result<String> {
    let mut filters = Vec::new();
    for term in call.query("phrase").unwrap_or_default().split_whitespace() {
        match term.split_once(':').unwrap_or(("q", term)) {
            pair @ ("q" | "action" | "actor", _) => filters.push(pair),
            ("repo", name) => filters.push(("repository", name)),
            ("org", name) => filters.push(("owner", name)),
            ("created", time) if time.starts_with(">=") => filters.push(("since", &time[2..])),
            ("created", time) if time.starts_with("<=") => filters.push(("until", &time[2..])),
            ("created", time) => {
                let (first, last) = time.split_once("..").unwrap_or((time, time));
                filters.extend([("since", first), ("until", last)]);
            }
            _ => {
                return Err(Error::invalid(
                    "AuditLog",
                    "phrase",
                    "use action:, actor:, repo:, org:, created: or one word",
                ));
            }
        }
    }
    let action = match call.query("include").unwrap_or("web") {
        "web" => Some("-git"),
        "git" => Some("git"),
        "all" => None,
        _ => return Err(Error::unsupported("include")),
    };
    let action = action.filter(|_| filters.iter().all(|it| it.0 != "action"));
    filters.extend(
        action
            .map(|it| ("action", it))
            .into_iter()
            .chain(call.query("after").map(|it| ("cursor", it))),
    );
    Ok(form_urlencoded::Serializer::new(String::new())
        .extend_pairs(filters)
        .finish())
}

async fn audit_log(call: Call) -> Result {
    call.refuse("before order=desc page=1")?;
    let target = format!(
        "{}?limit={}&{}",
        call.expand("^/audit"),
        call.paging.per_page(),
        audit_filter(&call)?
    );
    let reply = call.api.v1(Method::GET, &target, &Value::Null).await?;
    let entries = items(&reply.body).iter().map(|it| {
        let time = Time::parse(&text(&it["created_at"])).map(|it| it.0 * 1000);
        let fields = [
            ("@timestamp", json!(time)),
            ("created_at", json!(time)),
            ("_document_id", json!(text(&it["id"]))),
            ("org", json!(call.parameter("org"))),
        ];
        let copied = [
            ("action", "action"),
            ("actor", "actor"),
            ("actor_id", "actor_id"),
            ("actor_ip", "address"),
            ("repo_id", "repository_id"),
            ("name", "target"),
            ("data", "details"),
        ];
        Value::from_iter(
            fields
                .into_iter()
                .chain(copied.map(|(new, old)| (new, it[old].clone())))
                .filter(|it| !it.1.is_null()),
        )
    });
    Ok(call
        .paging
        .respond_after(&entries.collect(), reply.link("next", "cursor").as_deref()))
}

async fn outside(org: Org<Owners>, call: Call) -> Result {
    let filter = match call.query("filter") {
        None | Some("all") => "",
        Some("2fa_disabled") => {
            "AND NOT EXISTS (SELECT 1 FROM two_factor t WHERE t.user_id = c.account_id)"
        }
        _ => return Err(Error::unsupported("filter")),
    };
    let query = sql!(
        format!("SELECT DISTINCT c.account_id {OUTSIDE} {filter} ORDER BY c.account_id"),
        org.owner.id
    );
    let page = call
        .cx
        .state
        .forge
        .db
        .fetch_page::<AccountId>(query, call.paging.slice())
        .await?;
    let users = Users::load(&call.cx, page.items.clone()).await?;
    Ok(call.paging.respond(
        &Vec::from_iter(page.items.iter().filter_map(|it| users.find(*it))),
        page.total,
    ))
}

async fn remove_outside(org: Org<Owners>, call: Call) -> Result {
    let forge = &call.cx.state.forge;
    let user = forge
        .accounts
        .by_name_even_disabled(call.parameter("username").unwrap_or_default())
        .await?;
    let Some(user) = user else {
        return Ok(no_content());
    };
    if forge
        .organizations
        .member(org.owner.id, user.id)
        .await?
        .is_some()
    {
        return Err(Error::unprocessable(
            "this user is a member of the organisation",
        ));
    }
    for name in forge
        .db
        .fetch_all::<String>(sql!(
            format!("SELECT r.name {OUTSIDE} AND c.account_id = $2"),
            org.owner.id,
            user.id
        ))
        .await?
    {
        call.send(
            &format!(
                "DELETE /repos/{{org}}/{}/collaborators/{{username}}",
                encode_segment(&name)
            ),
            Value::Null,
        )
        .await?;
    }
    Ok(no_content())
}
