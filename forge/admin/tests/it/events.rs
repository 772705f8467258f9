//! Every kind of audited operation, performed through HTTP.

use platform_testkit::git::{git, sample};
use platform_testkit::{Browser, Request, TestForge};
use serde_json::Value;

use crate::frontend_admin::harness::{builder, column, get, noise, push_image, start_with};

/// One operation per line: action, user, method, path and body. `$ID` is the id in the last response
/// that had one.
const STEPS: &str = r#"
user.create root POST /admin/users {"username":"dave","email":"d@example.org","password":"long enough"}
user.edit root PATCH /admin/users/dave {"admin":true}
user.delete root DELETE /admin/users/dave
token.create alice POST /users/alice/tokens {"name":"ci","scopes":["all"]}
token.revoke alice DELETE /users/alice/tokens/ci
ssh_key.create alice POST /user/keys {"title":"a","key":"$KEY"}
ssh_key.delete alice DELETE /user/keys/$ID
organization.create alice POST /orgs {"username":"acme"}
organization.edit alice PATCH /orgs/acme {"visibility":"limited"}
repository.create alice POST /orgs/acme/repos {"name":"app","auto_init":true}
team.create alice POST /orgs/acme/teams {"name":"dev","permission":"read","units":["repo.code"]}
team.edit alice PATCH /teams/$ID {"permission":"write"}
team.add_member alice PUT /teams/$ID/members/bob
team.add_repository alice PUT /teams/$ID/repos/acme/app
team.remove_repository alice DELETE /teams/$ID/repos/acme/app
team.remove_member alice DELETE /teams/$ID/members/bob
team.delete alice DELETE /teams/$ID
member.remove alice DELETE /orgs/acme/members/bob
collaborator.set alice PUT /repos/acme/app/collaborators/bob {"permission":"write"}
collaborator.remove alice DELETE /repos/acme/app/collaborators/bob
deploy_key.create alice POST /repos/acme/app/keys {"title":"a","key":"$KEY"}
deploy_key.delete alice DELETE /repos/acme/app/keys/$ID
repository.fork bob POST /repos/acme/app/forks {}
repository.change_visibility alice PATCH /repos/acme/app {"private":true}
release.publish alice POST /repos/acme/app/releases {"tag_name":"v1"}
release.delete alice DELETE /repos/acme/app/releases/$ID
repository.rename alice PATCH /repos/acme/app {"name":"site"}
repository.transfer alice POST /repos/acme/site/transfer {"new_owner":"alice"}
package.update alice PATCH /packages/alice/container/image/-/settings {"visibility":"public"}
package.link alice POST /packages/alice/container/image/-/link/site
package.unlink alice POST /packages/alice/container/image/-/unlink
package.set_state alice PUT /packages/alice/container/image/v1/state {"state":"deprecated"}
package.delete_version alice DELETE /packages/alice/container/image/v1
package.delete alice DELETE /packages/alice/container/image
repository.archive alice PATCH /repos/alice/site {"archived":true}
repository.delete alice DELETE /repos/alice/site
organization.delete root DELETE /orgs/acme
quota.update root PATCH /admin/quotas/bob {"git":"1 GB"}
job.run root POST /admin/cron/session.sweep
"#;

const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIKI2QYz/uu/DzoHa54L+cam94Kx8im0ea7a3OcCskLl3";

async fn assert_recorded(forge: &TestForge, action: &str, actor: &str, address: &str) {
    let events = get(forge, "root", &format!("/admin/audit?action={action}")).await;
    let is_match = |event: &Value| {
        event["action"] == action && event["actor"] == actor && event["address"] == address
    };
    let found = events.as_array().unwrap().iter().any(is_match);
    assert!(found, "no {action} by {actor:?} from {address} in {events}");
}

#[tokio::test(flavor = "multi_thread")]
async fn each_operation_is_recorded_with_its_actor_and_address() {
    let forge = start_with(builder(), |config| {
        config.trusted_proxies = "127.0.0.1".to_owned();
    })
    .await;
    assert_eq!(
        push_image(&forge, "alice/image", &noise(1, 100))
            .await
            .status,
        201
    );
    let mut id = String::new();
    for (number, line) in STEPS.trim().lines().enumerate() {
        let line = line.replace("$ID", &id).replace("$KEY", KEY);
        let words: Vec<&str> = line.splitn(5, ' ').collect();
        let address = format!("192.0.2.{number}");
        let request = Request::new(words[2], &format!("/api/v1{}", words[3]))
            .by(words[1])
            .header("X-Forwarded-For", &address)
            .body("application/json", *words.get(4).unwrap_or(&""));
        let response = forge.send(request).await;
        assert!(response.status < 300, "{line}: {}", response.text());
        if !response.body.is_empty() && response.json()["id"].is_number() {
            id = response.json()["id"].to_string();
        }
        assert_recorded(&forge, words[0], words[1], &address).await;
    }

    let work = forge.path("work");
    sample(&work).await;
    git(
        &work,
        &["push", &forge.url("bob", "bob/pushed.git"), "main"],
    )
    .await;
    let wrong = [("name", "bob"), ("password", "wrong password")];
    Browser::new(&forge)
        .submit("/login", "/login", &wrong)
        .await;
    Browser::sign_in(&forge, "bob")
        .await
        .post("/logout", &[])
        .await;
    for (action, actor) in [
        ("package.publish", "alice"),
        ("repository.create", "bob"),
        ("user.sign_in", "bob"),
        ("user.sign_out", "bob"),
    ] {
        assert_recorded(&forge, action, actor, "127.0.0.1").await;
    }
    let failed = get(&forge, "bob", "/user/audit?action=user.sign_in_failed").await;
    assert_eq!(column(&failed, "address"), ["127.0.0.1"]);

    let sudo = Request::new("DELETE", "/api/v1/repos/bob/pushed").by("root");
    assert_eq!(forge.send(sudo.header("Sudo", "bob")).await.status, 204);
    let deleted = get(&forge, "bob", "/user/audit?action=repository.delete").await;
    assert_eq!(column(&deleted, "sudo_by"), ["root"]);
}
