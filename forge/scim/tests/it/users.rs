//! Users and their accounts.

use platform_db::sql;
use platform_testkit::{Browser, Request, api};
use serde_json::{Value, json};

use crate::frontend_scim::{Site, assert_detail, new_token, person};

const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIKI2QYz/uu/DzoHa54L+cam94Kx8im0ea7a3OcCskLl3";

const MODULE_CREDENTIALS: [&str; 3] = [
    "INSERT INTO oauth_grants (user_id, client_id, scope, created) VALUES ($1, 'c', 'openid', 0)",
    "INSERT INTO oauth_authorizations (id, user_id, client_id, scope, code_hash, signed_in, expires) \
     VALUES (1, $1, 'c', 'openid', 'h', 0, 9000000000000)",
    "INSERT INTO passkeys (id, user_id, name, credential_key, credential, created) \
     VALUES (1, $1, 'n', 'k', '{}', 0)",
];

/// Returns a user's name, and the method, body and status of a request that removes the user.
fn removals() -> [(&'static str, &'static str, Value, u16); 4] {
    let patch = |operation| json!({ "Operations": [operation] });
    let faulty =
        json!({ "userName": "c", "active": false, "emails": [{ "value": "root@example.org" }] });
    [
        (
            "a",
            "PATCH",
            patch(json!({ "op": "Replace", "path": "active", "value": "False" })),
            200,
        ),
        (
            "b",
            "PATCH",
            patch(json!({ "op": "replace", "value": { "active": false } })),
            200,
        ),
        ("c", "PUT", faulty, 200),
        ("d", "DELETE", Value::Null, 204),
    ]
}

#[tokio::test]
async fn every_form_of_removal_ends_all_credentials_for_good_and_keeps_the_content() {
    let site = Site::start().await;
    let forge = &site.forge;
    for (name, method, body, status) in removals() {
        let account = forge.user(name).await;
        let (token, browser) = (
            forge.token(&account, &["all"]).await,
            Browser::sign_in(forge, name).await,
        );
        api::send(
            forge,
            name,
            "POST /user/keys",
            json!({ "title": "k", "key": KEY }),
            201,
        )
        .await;
        api::send(
            forge,
            name,
            "POST /user/repos",
            json!({ "name": "app", "auto_init": true }),
            201,
        )
        .await;
        let rows = MODULE_CREDENTIALS.map(|text| sql!(text, account.id));
        forge.forge.db.execute(rows.to_vec()).await.unwrap();
        let statuses = async || {
            [
                forge
                    .send(Request::get("/api/v1/user").token(&token))
                    .await
                    .status,
                forge
                    .send(Request::get("/api/v1/user").by(name))
                    .await
                    .status,
                browser.get("/user/settings/account").await.status,
            ]
        };
        let user = site.user(name).await;
        assert_eq!(statuses().await, [200; 3]);
        site.call(&format!("{method} {user}"), body, status).await;
        assert!(!site.account(name).await.is_active);
        assert_eq!(statuses().await, [401, 401, 303]);
        for table in "tokens keys oauth_grants oauth_authorizations passkeys".split(' ') {
            assert_eq!(site.count(table).await, 0, "{table}");
        }
        let mut returning = person(name);
        returning["active"] = true.into();
        if method == "DELETE" {
            site.call(&format!("GET {user}"), Value::Null, 404).await;
            site.create("/Users", returning).await;
        } else {
            site.call(&format!("PUT {user}"), returning, 200).await;
        }
        assert_eq!(statuses().await, [401, 401, 303]);
        api::call(
            forge,
            "",
            &format!("GET /repos/{name}/app/raw/README.md"),
            200,
        )
        .await;
    }
    let events =
        "audit_events WHERE action = 'user.revoke_credentials' AND actor_name LIKE 'SCIM %'";
    assert_eq!(site.count(events).await, 4);
}

#[tokio::test]
async fn the_account_follows_the_profile_but_keeps_its_name_and_gets_no_password() {
    let site = Site::start().await;
    let body =
        json!({ "userName": "root@corp.example", "password": "a placeholder", "groups": [] });
    let user = site.create("/Users", body).await;
    assert_eq!(
        site.count("scim_resources WHERE document LIKE '%placeholder%'")
            .await,
        0
    );
    let operations = json!([
        { "op": "Replace", "path": "emails[type eq \"work\"].Value", "value": "new@example.org" },
        { "op": "replace", "value": { "userName": "zoe", "name.givenName": "Zoë", "name.familyName": "Li" } },
    ]);
    site.patch(&user, operations, 200).await;
    let account = site.account("root-2").await;
    assert_eq!(
        [account.email, account.full_name],
        ["new@example.org", "Zoë Li"]
    );
    assert!(
        !site
            .forge
            .forge
            .accounts
            .has_password(account.id)
            .await
            .unwrap()
    );
    site.call(&format!("PUT {user}"), person("root"), 409).await;
    assert_eq!(site.get(&user).await["userName"], "zoe");
    let inactive = site
        .create("/Users", json!({ "userName": "later", "active": false }))
        .await;
    let replaced = site
        .call(
            &format!("PUT {inactive}"),
            json!({ "userName": "later" }),
            200,
        )
        .await;
    assert_eq!(replaced["active"], false);
    assert!(!site.account("later").await.is_active);
}

#[tokio::test]
async fn an_account_is_not_given_to_someone_else() {
    let mut site = Site::start().await;
    let kim = site.user("kim").await;
    let successor = json!({ "userName": "kim@example.org", "externalId": "new" });
    assert_detail(
        &site.call("POST /Users", successor.clone(), 409).await,
        "already has",
    );
    assert_detail(
        &site
            .call(
                "POST /Users",
                json!({ "userName": "KIM@corp.example" }),
                409,
            )
            .await,
        "already used",
    );
    site.delete(&kim).await;
    assert_detail(
        &site.call("POST /Users", successor, 409).await,
        "is disabled",
    );
    site.token = new_token(&site.forge, "root", "other").await;
    assert_detail(
        &site.call("POST /Users", person("root"), 409).await,
        "link_by_email",
    );
}

#[tokio::test]
async fn concurrent_requests_create_one_account() {
    let (site, kim) = (Site::start().await, json!({ "userName": "kim" }));
    let (first, second) = tokio::join!(
        site.send("POST /Users", &kim),
        site.send("POST /Users", &kim)
    );
    assert_eq!(
        [
            first.status.min(second.status),
            first.status.max(second.status)
        ],
        [201, 409]
    );
    assert_eq!(site.count("users WHERE name LIKE 'kim%'").await, 1);
}

#[tokio::test]
async fn the_decisions_of_administrators_stand_and_one_of_them_remains() {
    let site = Site::start().await;
    let kim = site.user("kim").await;
    api::send(
        &site.forge,
        "root",
        "PATCH /admin/users/kim",
        json!({ "active": false }),
        200,
    )
    .await;
    site.set_active(&kim, false).await;
    site.set_active(&kim, true).await;
    assert!(!site.account("kim").await.is_active);
    api::call(&site.forge, "root", "DELETE /admin/users/kim", 204).await;
    for table in ["scim_resources", "scim_emails", "scim_accounts"] {
        assert_eq!(site.count(table).await, 0, "{table}");
    }
    let root = site.user("root").await;
    assert_detail(
        &site.call(&format!("DELETE {root}"), Value::Null, 400).await,
        "last active administrator",
    );
    assert_eq!(site.get(&root).await["active"], true);
}

#[tokio::test]
async fn a_leavers_account_returns_only_to_the_same_person() {
    let site = Site::start().await;
    site.forge.user("outsider").await;
    let changes: [(&[&str], bool); 4] = [
        (&["userName"], true),
        (&["emails"], true),
        (&["userName", "emails"], false),
        (&["externalId"], false),
    ];
    for way in ["deleted", "deactivated", "staged"] {
        for (number, (changed, is_same)) in changes.into_iter().enumerate() {
            let name = format!("{way}{number}");
            let (path, mut next) = (site.user(&name).await, person(&name));
            for field in changed {
                next[field] = person(&format!("new-{name}"))[field].take();
            }
            next["active"] = false.into();
            let (line, status) = if way == "deactivated" {
                site.set_active(&path, false).await;
                site.call(&format!("PUT {path}"), next.clone(), 200).await;
                (format!("PUT {path}"), 200)
            } else {
                site.delete(&path).await;
                ("POST /Users".to_owned(), 201)
            };
            next["active"] = (way != "staged").into();
            if !is_same {
                assert_detail(&site.call(&line, next.clone(), 409).await, "must decide");
                assert!(!site.account(&name).await.is_active);
                let listed = api::call(&site.forge, "root", "GET /admin/sso/link-requests", 200)
                    .await
                    .json();
                assert_eq!(listed[0]["account"], name);
                let decide = format!("PUT /admin/sso/link-requests/{}", listed[0]["id"]);
                for (user, state, status) in [
                    ("outsider", "approved", 403),
                    ("root", "maybe", 422),
                    ("root", "Approved", 200),
                ] {
                    api::send(
                        &site.forge,
                        user,
                        &decide,
                        json!({ "state": state }),
                        status,
                    )
                    .await;
                }
            }
            let user = site.call(&line, next, status).await;
            site.set_active(&format!("/Users/{}", user["id"].as_str().unwrap()), true)
                .await;
            assert!(site.account(&name).await.is_active, "{name}");
        }
    }
    assert_eq!(site.count("sso_link_requests").await, 0);
    assert_eq!(
        site.count("audit_events WHERE action = 'identity.approve_link'")
            .await,
        6
    );
}
