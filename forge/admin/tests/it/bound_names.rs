//! Names that stay with their first source.

use domain::name_bindings::subjects;
use platform_db::sql;
use platform_testkit::{Browser, TestForge, api};
use serde_json::{Value, json};

use crate::frontend_admin::harness::{assert_has, start};

async fn send(forge: &TestForge, line: &str, body: Value) {
    let response = forge.send(api::request("root", line).json(&body)).await;
    assert!(response.status < 300, "{line}: {}", response.text());
}

async fn create(forge: &TestForge, owner: &str) {
    let line = format!("POST /orgs/{owner}/repos");
    send(forge, &line, json!({"name": "app"})).await;
}

async fn is_reused(forge: &TestForge, owner: &str) -> bool {
    let found = forge.forge.repositories.find(owner, "app").await;
    let repository = found.unwrap().unwrap();
    let is_reused = subjects::is_bound_to_other(&forge.forge.db, &repository, true);
    is_reused.await.unwrap()
}

#[tokio::test]
async fn the_name_in_an_id_token_passes_to_no_other_repository_until_it_is_freed() {
    let forge = start().await;
    let db = &forge.forge.db;
    send(&forge, "POST /orgs", json!({"username": "target"})).await;
    for is_upgraded in [false, true] {
        let [a, b, c, d, e] = ["a", "b", "c", "d", "e"].map(|it| format!("{it}-{is_upgraded}"));
        for owner in [&a, &b, &c, &d, &e] {
            send(&forge, "POST /orgs", json!({"username": owner})).await;
            create(&forge, owner).await;
            assert!(!is_reused(&forge, owner).await, "{owner}");
        }
        for (line, body) in [
            (format!("DELETE /repos/{a}/app"), json!({})),
            (format!("PATCH /repos/{b}/app"), json!({"name": "moved"})),
            (
                format!("POST /repos/{c}/app/transfer"),
                json!({"new_owner": "target"}),
            ),
            ("PATCH /repos/target/app".to_owned(), json!({"name": c})),
            (
                format!("POST /orgs/{d}/rename"),
                json!({"new_name": format!("new-{d}")}),
            ),
            (format!("DELETE /repos/{e}/app"), json!({})),
            (format!("DELETE /orgs/{e}"), json!({})),
        ] {
            send(&forge, &line, body).await;
        }
        if is_upgraded {
            db.execute(sql!("DELETE FROM name_bindings")).await.unwrap();
            subjects::import_former_names(db).await.unwrap();
        }
        for owner in [&d, &e] {
            send(&forge, "POST /orgs", json!({"username": owner})).await;
        }
        for owner in [&a, &b, &c, &d, &e] {
            create(&forge, owner).await;
            assert!(is_reused(&forge, owner).await, "{owner}");
        }
    }

    let listed = api::call(&forge, "root", "GET /admin/bound-names?q=D-true", 200).await;
    let bound = &listed.json()[0];
    assert_eq!([&bound["name"], &bound["owner"]], ["d-true", "new-d-true"]);
    assert_eq!(bound["is_refused"], true);
    let free = format!(
        "DELETE /admin/bound-names/{}",
        bound["id"].as_str().unwrap()
    );
    for (user, status) in [("alice", 403), ("root", 204), ("root", 404)] {
        api::call(&forge, user, &free, status).await;
    }
    api::call(&forge, "root", "DELETE /admin/bound-names/d-true", 404).await;
    subjects::import_former_names(db).await.unwrap();
    assert!(!is_reused(&forge, "d-true").await);
    let audit = "GET /admin/audit?action=bound_name";
    let events = api::call(&forge, "root", audit, 200).await.text();
    assert_has(&events, &["bound_name.free", "bound_name.conflict"]);

    let (root, path) = (
        Browser::sign_in(&forge, "root").await,
        "/-/admin/bound-names",
    );
    assert_has(&root.page(path).await, &["Free e-true?", "conflict"]);
    let freed = root.post(path, &[("id", "id_token:0::e-true")]).await;
    assert_has(&root.follow(&freed).await, &["The name is free"]);
    assert!(!is_reused(&forge, "e-true").await);
}
