//! Counts: of a repository's commits, of caches, and of the site's objects.

use std::collections::BTreeMap;

use frontend_content::{Accounts, read_decoded_commit};
use frontend_core::api::SiteAdmin;
use frontend_core::permission::{Org, Owners, Read, Repo};
use git_services::{LogOptions, Services as _};
use git_store::View;
use github_core::models::SimpleUser;
use github_core::{Result, Routes, Time, no_content, ok};
use platform_db::sql;
use serde_json::{Value, json};

use crate::call::Call;

/// The most commits that are counted, newest first. GitHub stops at half as many.
const COMMITS: usize = 20_000;
const DAY: i64 = 86_400;
const WEEK: i64 = 7 * DAY;

const CACHES: &str = "count(*) AS caches, CAST(coalesce(sum(a.size), 0) AS BIGINT) AS bytes FROM repositories r \
     JOIN ci_archives a ON a.repository_id = r.id WHERE a.kind = 'cache' AND a.state = 'stored'";

/// The group and the name of each of the site's counts, and its query after `SELECT`.
#[rustfmt::skip]
const COUNTS: [(&str, &str, &str); 22] = [
    ("repos", "total_repos", "count(*) FROM repositories WHERE state = 'active'"),
    ("repos", "root_repos", "count(*) FROM repositories WHERE state = 'active' AND fork_of IS NULL"),
    ("repos", "fork_repos", "count(*) FROM repositories WHERE state = 'active' AND fork_of IS NOT NULL"),
    ("repos", "org_repos", "count(*) FROM repositories r JOIN organizations o ON o.id = r.owner_id WHERE r.state = 'active'"),
    ("hooks", "total_hooks", "count(*) FROM webhooks"),
    ("hooks", "active_hooks", "count(*) FROM webhooks WHERE is_active = 1"),
    ("hooks", "inactive_hooks", "count(*) FROM webhooks WHERE is_active = 0"),
    ("orgs", "total_orgs", "count(*) FROM organizations"),
    ("orgs", "total_teams", "count(*) FROM teams"),
    ("orgs", "total_team_members", "count(*) FROM team_members"),
    ("users", "total_users", "count(*) FROM users WHERE is_deleted + is_organization = 0 AND service_of IS NULL AND name NOT LIKE '%]'"),
    ("users", "admin_users", "count(*) FROM users WHERE is_deleted + is_organization = 0 AND service_of IS NULL AND name NOT LIKE '%]' AND is_admin = 1"),
    ("users", "suspended_users", "count(*) FROM users WHERE is_deleted + is_organization = 0 AND service_of IS NULL AND name NOT LIKE '%]' AND is_active = 0"),
    ("pulls", "total_pulls", "count(*) FROM pulls"),
    ("pulls", "merged_pulls", "count(*) FROM issues WHERE merged IS NOT NULL"),
    ("issues", "total_issues", "count(*) FROM issues WHERE is_pull = 0"),
    ("issues", "open_issues", "count(*) FROM issues WHERE is_pull = 0 AND is_closed = 0"),
    ("issues", "closed_issues", "count(*) FROM issues WHERE is_pull = 0 AND is_closed = 1"),
    ("milestones", "total_milestones", "count(*) FROM milestones"),
    ("milestones", "open_milestones", "count(*) FROM milestones WHERE closed IS NULL"),
    ("milestones", "closed_milestones", "count(*) FROM milestones WHERE closed IS NOT NULL"),
    ("comments", "total_issue_comments", "CAST(coalesce(sum(comment_count), 0) AS BIGINT) FROM issues"),
];

pub(crate) fn routes() -> Routes {
    let mut routes = Routes::new()
        .get("/enterprise/stats/all", of_site)
        .get("/enterprises/{enterprise}/actions/cache/usage", caches)
        .get("/orgs/{org}/actions/cache/usage", caches)
        .get(
            "/orgs/{org}/actions/cache/usage-by-repository",
            caches_by_repository,
        );
    for group in COUNTS.chunk_by(|a, b| a.0 == b.0) {
        routes = routes.get(&format!("/enterprise/stats/{}", group[0].0), of_site);
    }
    for name in [
        "commit_activity",
        "contributors",
        "participation",
        "punch_card",
    ] {
        routes = routes.get(
            &format!("/repos/{{owner}}/{{repo}}/stats/{name}"),
            of_commits,
        );
    }
    routes
}

async fn of_site(_: SiteAdmin, call: Call) -> Result {
    let mut all = json!({});
    for (group, name, query) in COUNTS {
        if ["all", group].contains(&call.last()) {
            all[group][name] = call
                .cx
                .state
                .forge
                .db
                .fetch_one::<u64>(sql!(format!("SELECT {query}")))
                .await?
                .into();
        }
    }
    Ok(ok(all.get(call.last()).unwrap_or(&all)))
}

async fn caches(call: Call) -> Result {
    call.administer().await?;
    let query = match call.parameter("org") {
        Some(name) => sql!(
            format!("SELECT {CACHES} AND r.owner_id = $1"),
            call.cx.find_account(name).await?.map(|it| it.id)
        ),
        None => sql!(format!("SELECT {CACHES}")),
    };
    let (count, bytes): (u64, u64) = call.cx.state.forge.db.fetch_one(query).await?;
    Ok(ok(
        &json!({ "total_active_caches_count": count, "total_active_caches_size_in_bytes": bytes }),
    ))
}

async fn caches_by_repository(org: Org<Owners>, call: Call) -> Result {
    let query = sql!(
        format!("SELECT r.name, {CACHES} AND r.owner_id = $1 GROUP BY r.name ORDER BY r.name"),
        org.owner.id
    );
    let page = call
        .cx
        .state
        .forge
        .db
        .fetch_page::<(String, u64, u64)>(query, call.paging.slice())
        .await?;
    let models = page.items.iter().map(|(name, count, bytes)| {
        json!({ "full_name": format!("{}/{name}", org.owner.name), "active_caches_count": count, "active_caches_size_in_bytes": bytes })
    });
    Ok(call.paging.respond_counted(
        "repository_cache_usages",
        &Value::from_iter(models),
        page.total,
    ))
}

/// Returns the seconds since the start of a time's week, which is a Sunday.
fn into_week(time: i64) -> i64 {
    (time + 4 * DAY).rem_euclid(WEEK)
}

async fn of_commits(repo: Repo<Read>, call: Call) -> Result {
    let (cx, view) = (&call.cx, View::open(&call.cx.state.git, &repo).await?);
    let Some(tip) = view.refs().head_id() else {
        return Ok(no_content());
    };
    let read = view.run(move |services| {
        let mut commits = Vec::new();
        for id in services
            .log(
                &tip,
                &LogOptions {
                    limit: COMMITS,
                    ..LogOptions::default()
                },
            )?
            .commits
        {
            if let Some(commit) =
                read_decoded_commit(services.objects, &id)?.filter(|it| it.parents.len() < 2)
            {
                let email = String::from_iter(
                    String::from_utf8_lossy(&commit.author.email)
                        .chars()
                        .take(256),
                );
                commits.push((
                    commit.author.time.clamp(0, 1 << 40),
                    i64::from(commit.author.offset_minutes) * 60,
                    email.to_lowercase(),
                ));
            }
        }
        Ok(commits)
    });
    let commits = read.await?;
    let accounts = Accounts::load(
        &cx.state,
        &cx.viewer,
        commits.iter().map(|it| it.2.as_str()).collect(),
    )
    .await?;
    Ok(ok(&summarize(&call, repo.owner.id, &commits, &accounts)))
}

/// Counts commits, each given by its time, its offset from UTC in seconds, and its author's address.
fn summarize(
    call: &Call,
    owner: domain::AccountId,
    commits: &[(i64, i64, String)],
    accounts: &Accounts<'_>,
) -> Value {
    let (cx, now) = (&call.cx, Time::from(call.cx.state.forge.db.now()).0);
    let weeks = || (0..52).rev().map(|age| now - into_week(now) - age * WEEK);
    let within = |start: i64, length: i64| {
        commits
            .iter()
            .filter(move |it| (start..start + length).contains(&it.0))
    };
    match call.last() {
        "commit_activity" => weeks()
            .map(|week| {
                let days = Vec::from_iter((0..7).map(|day| within(week + day * DAY, DAY).count()));
                json!({ "week": week, "total": days.iter().sum::<usize>(), "days": days })
            })
            .collect(),
        "participation" => {
            let by_owner = |week| {
                within(week, WEEK)
                    .filter(|it| accounts.get(&it.2).is_some_and(|user| user.id == owner))
                    .count()
            };
            json!({ "all": Vec::from_iter(weeks().map(|it| within(it, WEEK).count())), "owner": Vec::from_iter(weeks().map(by_owner)) })
        }
        "punch_card" => (0..7 * 24)
            .map(|hour| {
                json!([
                    hour / 24,
                    hour % 24,
                    commits
                        .iter()
                        .filter(|it| into_week(it.0 + it.1) / 3600 == hour)
                        .count()
                ])
            })
            .collect(),
        _ => {
            let mut authors = BTreeMap::new();
            for (time, user) in commits
                .iter()
                .filter_map(|it| Some((it.0, accounts.get(&it.2)?)))
            {
                *authors
                    .entry(user.id)
                    .or_insert((user, BTreeMap::new()))
                    .1
                    .entry(time - into_week(time))
                    .or_insert(0_u64) += 1;
            }
            authors.values().map(|(user, weeks)| json!({
                "author": SimpleUser::of(user, &cx.urls), "total": weeks.values().sum::<u64>(),
                "weeks": Value::from_iter(weeks.iter().map(|(week, count)| json!({ "w": week, "c": count }))),
            })).collect()
        }
    }
}
