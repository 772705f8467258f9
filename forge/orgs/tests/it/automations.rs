//! Automations and stored lists when people leave, with a deploy key as the example.

use domain::accounts::AccountEdit;
use domain::automations::{Kind, NewAutomation, Pause, Place, SiteTask};
use domain::permissions::Subject;
use domain::{KeyId, TeamId, Unit, Viewer};
use platform_db::{ReadPoint, sql};
use platform_testkit::Browser;
use platform_testkit::automations::{all, assert_recovered, drop_records};
use serde_json::json;

use crate::frontend_orgs::harness::Harness;

const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIE+6kNUGukKm0Gt2b0QHoKXWAqW4N2kLZ9Iy+HAeUkIF";
const REMOVE_BOB: &str = "DELETE /orgs/acme/members/bob";

/// Starts with a deploy key that bob, a member and an administrator of `acme/app`, has added.
async fn with_key() -> (Harness, i64) {
    let h = Harness::with_acme().await;
    let forge = &h.forge.forge;
    let app = forge
        .repositories
        .find("acme", "app")
        .await
        .unwrap()
        .unwrap();
    let role = domain::organizations::Role::Member;
    forge
        .organizations
        .set_role(&app.owner, &h.bob, role)
        .await
        .unwrap();
    let admin = json!({ "permission": "admin" });
    h.send("alice", "PUT /repos/acme/app/collaborators/bob", admin, 204)
        .await;
    let key = json!({ "title": "<server>", "key": KEY });
    let key = h.send("bob", "POST /repos/acme/app/keys", key, 201).await;
    (h, key.json()["id"].as_i64().unwrap())
}

/// Returns why the key is paused, or "works", and checks that its use agrees.
async fn state(h: &Harness, id: i64) -> &'static str {
    let pause = all(&h.forge, Kind::DeployKey).await[0].pause;
    let viewer = h
        .forge
        .forge
        .viewer_of_key(KeyId(id), ReadPoint::Linearizable);
    assert_eq!(viewer.await.unwrap() == Viewer::Anonymous, pause.is_some());
    pause.map_or("works", |it| it.as_str())
}

#[tokio::test]
async fn removal_pauses_a_key_until_an_administrator_takes_it_over() {
    let (h, id) = with_key().await;
    assert_recovered(&h.forge, Kind::DeployKey, "bob").await;
    for (query, expected) in [
        ("responsible=BOB", "<server>"),
        ("responsible=%00", ""),
        ("paused=true", ""),
        ("paused=false", "<server>"),
    ] {
        let path = format!("/orgs/acme/automations?{query}");
        assert_eq!(h.listed("alice", &path, "name").await, expected, "{query}");
    }
    h.call("bob", "GET /orgs/acme/automations", 403).await;
    h.call("alice", REMOVE_BOB, 204).await;
    assert_eq!(state(&h, id).await, "access_lost");
    assert_eq!(
        h.listed("alice", "/repos/acme/app/keys", "paused_reason")
            .await,
        "access_lost"
    );
    let take = |scope: &str| format!("POST {scope}/automations/{id}/takeover");
    for (scope, status) in [
        ("/repos/acme/app", 404),
        ("/orgs/acme", 403),
        ("/user", 404),
        ("/admin", 403),
    ] {
        h.call("bob", &take(scope), status).await;
    }
    let taken = h.call("alice", &take("/repos/acme/app"), 200).await.json();
    assert_eq!([&taken["creator"], &taken["responsible"]], ["bob", "alice"]);
    assert_eq!(state(&h, id).await, "works");
    assert_eq!(h.actors("automation.take_over").await, ["alice"]);
    h.call("alice", &format!("DELETE /repos/acme/app/keys/{id}"), 204)
        .await;
    h.call("alice", &take("/orgs/acme"), 404).await;
}

#[tokio::test]
async fn disabling_and_deleting_pause_and_enabling_resumes() {
    let (h, id) = with_key().await;
    let (accounts, mut bob) = (&h.forge.forge.accounts, h.bob.clone());
    for (is_active, expected) in [(false, "user_disabled"), (true, "works")] {
        let edit = AccountEdit {
            is_active: Some(is_active),
            ..AccountEdit::default()
        };
        bob = accounts.edit(&bob, edit).await.unwrap();
        assert_eq!(state(&h, id).await, expected);
    }
    accounts.delete(&bob, true).await.unwrap();
    assert_eq!(state(&h, id).await, "user_deleted");
}

#[tokio::test]
async fn a_transfer_pauses_what_the_new_owners_did_not_set_up() {
    let (h, id) = with_key().await;
    let to = |owner: &str| json!({ "new_owner": owner });
    h.send("alice", "POST /repos/acme/app/transfer", to("alice"), 202)
        .await;
    assert_eq!(state(&h, id).await, "transferred");
    assert_eq!(
        h.listed("alice", "/orgs/acme/automations", "name").await,
        ""
    );
    h.call(
        "alice",
        "POST /user/automations/takeover?responsible=%20",
        422,
    )
    .await;
    let taken = h
        .call(
            "alice",
            "POST /user/automations/takeover?responsible=bob",
            200,
        )
        .await;
    assert_eq!(taken.json(), json!({ "taken": 1, "remaining": 0 }));
    h.send("alice", "POST /repos/alice/app/transfer", to("acme"), 202)
        .await;
    assert_eq!(state(&h, id).await, "works");
}

#[tokio::test]
async fn an_upgrade_pauses_the_key_of_a_user_who_left_earlier() {
    let (h, id) = with_key().await;
    h.call("alice", REMOVE_BOB, 204).await;
    drop_records(&h.forge).await;
    let _upgraded = h.forge.add_frontend("upgraded").await;
    assert_eq!(state(&h, id).await, "access_lost");
    let listed = h
        .call("alice", "GET /orgs/acme/automations", 200)
        .await
        .json();
    assert_eq!(
        (&listed[0]["creator"], &listed[0]["responsible"]),
        (&json!("bob"), &json!("bob"))
    );

    let forge = &h.forge.forge;
    forge.db.execute(sql!("DELETE FROM keys")).await.unwrap();
    let _ = forge.automations.reconcile().await.unwrap();
    assert_eq!(all(&h.forge, Kind::DeployKey).await, []);
}

#[tokio::test]
async fn pages_show_what_a_change_pauses_and_resume_it() {
    let (h, id) = with_key().await;
    let alice = Browser::sign_in(&h.forge, "alice").await;
    for (path, text) in [
        ("/org/acme/members", "1 deploy key"),
        ("/acme/app/settings/collaboration", "1 deploy key"),
        ("/acme/app/settings/transfer", "pauses unless bob"),
        (
            "/org/acme/settings/automations?responsible=bob",
            "Take over all",
        ),
        ("/user/settings/automations", "No automations"),
    ] {
        let page = alice.page(path).await;
        assert!(page.contains(text) && !page.contains("<server>"), "{path}");
    }
    h.call("alice", REMOVE_BOB, 204).await;
    let list = "/acme/app/settings/automations";
    for path in [list, "/acme/app/settings/keys"] {
        assert!(alice.page(path).await.contains("Paused because"), "{path}");
    }
    let taken = alice.submit(list, list, &[]).await;
    assert!(
        alice
            .follow(&taken)
            .await
            .contains("You are now responsible")
    );
    assert_eq!(state(&h, id).await, "works");
}

#[tokio::test]
async fn a_restore_pauses_each_kind_that_writes_outside_until_it_is_resumed() {
    let (h, key) = with_key().await;
    let (db, automations) = (&h.forge.forge.db, &h.forge.forge.automations);
    let app = all(&h.forge, Kind::DeployKey).await[0].repository_id;
    let kinds = [
        (Kind::Webhook, true),
        (Kind::PushMirror, true),
        (Kind::PackageReplication, true),
        (Kind::Schedule, true),
        (Kind::PullMirror, false),
        (Kind::Runner, false),
        (Kind::RunnerToken, false),
    ];
    for ((kind, _), id) in kinds.into_iter().zip(1..) {
        let new = NewAutomation {
            id,
            kind,
            place: Place::Repository(app.unwrap()),
            name: kind.noun(),
            by: Some(h.bob.id),
        };
        db.execute(automations.record(new)).await.unwrap();
    }
    let cron = "INSERT INTO jobs (id, name, created, payload) VALUES (1, $1, 0, '')";
    let cron = sql!(cron, SiteTask::Backups.cron_job());
    db.execute(cron).await.unwrap();
    for _ in 0..2 {
        automations.pause_for_restore().await.unwrap();
        automations.record_restore().await.unwrap();
    }
    for (kind, is_paused) in kinds {
        let expected = is_paused.then_some(Pause::Restored);
        assert_eq!(all(&h.forge, kind).await[0].pause, expected, "{kind:?}");
    }
    assert_eq!(state(&h, key).await, "works");
    let tasks = all(&h.forge, Kind::SiteTask).await;
    let listed = Vec::from_iter(tasks.iter().map(|it| (it.name.as_str(), it.pause)));
    assert_eq!(listed, [("Scheduled backups", Some(Pause::Restored))]);

    let one = "POST /repos/acme/app/automations/1/resume";
    h.call("alice", one, 204).await;
    let hook = all(&h.forge, Kind::Webhook).await.remove(0);
    assert_eq!((hook.pause, hook.responsible_id), (None, Some(h.bob.id)));
    let task = format!("POST /orgs/acme/automations/{}/resume", tasks[0].id);
    h.call("alice", &task, 404).await;
    let alice = Browser::sign_in(&h.forge, "alice").await;
    let list = "/org/acme/settings/automations";
    assert!(alice.page(list).await.contains("restored from a backup"));
    let resumed = alice.post(list, &[("command", "resume")]).await;
    let page = alice.follow(&resumed).await;
    assert!(page.contains("Resumed 3 automations") && !page.contains("Paused because"));

    assert!(automations.is_task_paused(SiteTask::Backups).await.unwrap());
    automations.resume(&tasks, h.bob.id).await.unwrap();
    assert!(!automations.is_task_paused(SiteTask::Backups).await.unwrap());
}

#[tokio::test]
async fn a_stored_list_admits_only_people_who_are_tied_to_the_repository() {
    let (h, _) = with_key().await;
    let path = h.team(json!({ "name": "ops" })).await;
    h.call("alice", &format!("PUT {path}/members/bob"), 204)
        .await;
    let teams = [TeamId(path["/teams/".len()..].parse().unwrap())];
    let (repositories, bob, unit) = (&h.forge.forge.repositories, h.bob.id, Unit::Actions);
    for (line, body, status, by_name, by_team) in [
        (
            "PATCH /repos/acme/app",
            json!({ "private": false }),
            200,
            true,
            true,
        ),
        (
            "POST /repos/acme/app/transfer",
            json!({ "new_owner": "alice" }),
            202,
            true,
            false,
        ),
        (
            "DELETE /repos/alice/app/collaborators/bob",
            json!({}),
            204,
            false,
            false,
        ),
        (
            "POST /repos/alice/app/transfer",
            json!({ "new_owner": "acme" }),
            202,
            true,
            true,
        ),
        (REMOVE_BOB, json!({}), 204, false, false),
    ] {
        h.send("alice", line, body, status).await;
        let app = repositories
            .find_as(Subject::Account(bob), "acme", "app")
            .await
            .unwrap()
            .unwrap();
        let left = repositories
            .admitted(&app, unit, &[bob], &teams)
            .await
            .unwrap();
        let named = repositories
            .list_admits(&app, unit, &[bob], &[], bob)
            .await
            .unwrap();
        let in_team = repositories
            .list_admits(&app, unit, &[], &teams, bob)
            .await
            .unwrap();
        assert_eq!(
            [left.users == [bob], named, app.admits_listed(&h.bob, unit)],
            [by_name; 3],
            "{line}"
        );
        assert_eq!([left.teams == teams, in_team], [by_team; 2], "{line}");
    }
}
