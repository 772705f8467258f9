//! Groups and the rights that they give.

use std::time::Duration;

use platform_testkit::api;
use serde_json::{Value, json};

use crate::frontend_scim::{ADMINS, Site, filtered, id, new_token};

/// Creates `acme/developers`, and returns the path of its members.
async fn create_team(site: &Site) -> String {
    api::send(
        &site.forge,
        "root",
        "POST /orgs",
        json!({ "username": "acme" }),
        201,
    )
    .await;
    let team = json!({ "name": "developers", "permission": "read", "units": ["repo.code"] });
    let team = api::send(&site.forge, "root", "POST /orgs/acme/teams", team, 201).await;
    format!("/teams/{}/members", team.json()["id"])
}

fn members(users: &[&String]) -> Value {
    users
        .iter()
        .map(|user| json!({ "$ref": null, "value": id(user) }))
        .collect()
}

#[tokio::test]
async fn the_team_follows_every_form_of_change_and_keeps_members_added_by_hand() {
    let site = Site::start().await;
    let team = create_team(&site).await;
    let logins = async || api::listed(&site.forge, "root", &team, "login").await;
    let (a, b, z) = (
        site.user("a").await,
        site.user("b").await,
        site.user("z").await,
    );
    api::call(&site.forge, "root", &format!("PUT {team}/z"), 204).await;
    let group = site
        .create(
            "/Groups",
            json!({ "displayName": "developers", "members": members(&[&a, &z]) }),
        )
        .await;
    let change =
        |op, users: &[&String]| json!({ "op": op, "path": "members", "value": members(users) });
    let rename =
        |name| json!({ "op": "replace", "value": { "id": id(&group), "displayName": name } });
    let only_b = format!("members[value eq \"{}\"]", id(&b));
    for (operation, expected) in [
        (change("Add", &[&a, &b]), "a b z"),
        (change("Remove", &[]), "a b z"),
        (change("Remove", &[&a]), "b z"),
        (change("add", &[&a]), "a b z"),
        (json!({ "op": "remove", "path": only_b }), "a z"),
        (rename("Sales"), "z"),
        (rename("Developers"), "a z"),
        (change("replace", &[&b]), "b z"),
        (json!({ "op": "remove", "path": "members" }), "z"),
    ] {
        site.patch(&group, json!([operation]), 204).await;
        assert_eq!(logins().await, expected, "{operation}");
    }
    let add = |user: &String| site.patch(&group, json!([change("add", &[user])]), 204);
    tokio::join!(add(&a), add(&b));
    assert_eq!(logins().await, "a b z");
    assert_eq!(site.get(&a).await["groups"][0]["display"], "Developers");
    let found = site
        .get(&(filtered("/Groups", &only_b) + "&excludedAttributes=members"))
        .await;
    assert_eq!(found["totalResults"], 1);
    assert!(found["Resources"][0].get("members").is_none());
    site.set_active(&a, false).await;
    assert_eq!(site.count("organization_members").await, 3);
    site.set_active(&a, true).await;
    site.delete(&b).await;
    assert_eq!(logins().await, "a z");
    // A deleted user in the provider's list does not block the removal of another.
    let stale = json!({ "displayName": "Developers", "members": members(&[&b]) });
    assert_eq!(
        site.call(&format!("PUT {group}"), stale, 200).await["members"],
        json!([])
    );
    assert_eq!(logins().await, "z");
}

#[tokio::test]
async fn large_groups_are_applied_by_a_job_and_long_lists_are_paged() {
    let site = Site::start().await;
    create_team(&site).await;
    let mut users = Vec::new();
    for number in 0..105 {
        users.push(site.user(&format!("u{number}")).await);
    }
    let body = json!({ "displayName": "Developers", "members": members(&Vec::from_iter(&users)) });
    let group = site.create("/Groups", body).await;
    assert_eq!(site.get("/Users?count=1000").await["itemsPerPage"], 100);
    for filter in ["", "active eq true", &format!("groups eq {}", id(&group))] {
        let page = site
            .get(&(filtered("/Users", filter) + "&startIndex=100&count=3"))
            .await;
        assert_eq!(page["totalResults"], 105);
        assert_eq!(page["Resources"][2]["id"], id(&users[101]));
    }
    let settled = async || {
        site.clock.advance(Duration::from_secs(3));
        site.forge.run_jobs().await;
        site.count("organization_members").await
    };
    assert_eq!(settled().await, 106);
    site.delete(&group).await;
    assert_eq!(settled().await, 1);
}

#[tokio::test]
async fn a_group_is_known_by_its_id_and_only_to_its_provider() {
    let mut site = Site::start().await;
    let kim = site.user("kim").await;
    let mut body = json!({ "displayName": ADMINS, "members": members(&[&kim]) });
    let group = site.create("/Groups", body.clone()).await;
    assert!(!site.account("kim").await.is_admin);
    body["externalId"] = ADMINS.into();
    site.call(&format!("PUT {group}"), body.clone(), 200).await;
    assert!(site.account("kim").await.is_admin);
    site.set_active(&kim, false).await;
    assert!(!site.account("kim").await.is_admin);
    site.token = new_token(&site.forge, "root", "other").await;
    assert_eq!(site.get("").await["totalResults"], 0);
    site.call(&format!("DELETE {kim}"), Value::Null, 404).await;
    assert_eq!(
        site.call("POST /Groups", body, 201).await["members"],
        json!([])
    );
}
