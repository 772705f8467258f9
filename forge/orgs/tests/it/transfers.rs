use platform_testkit::git::git;
use serde_json::json;

use crate::frontend_orgs::harness::Harness;
use crate::frontend_orgs::protocols::{download, upload};

#[tokio::test(flavor = "multi_thread")]
#[expect(
    clippy::too_many_lines,
    reason = "one scenario, whose steps build on each other"
)]
async fn a_transfer_waits_for_its_recipient_and_the_old_address_keeps_working() {
    let h = Harness::with_acme().await;
    assert_eq!(upload(&h, "alice", "acme/app").await, 200);
    let team = h
        .team(json!({ "name": "devs", "permission": "write" }))
        .await;
    h.call("alice", &format!("PUT {team}/members/carol"), 204)
        .await;
    h.call("alice", &format!("PUT {team}/repos/acme/app"), 204)
        .await;
    let (transfer, to_bob) = (
        "POST /repos/acme/app/transfer",
        json!({ "new_owner": "BOB" }),
    );
    h.send("alice", transfer, json!({ "new_owner": "nobody" }), 404)
        .await;
    h.send("alice", transfer, json!({ "new_owner": "acme" }), 422)
        .await;
    h.send("alice", transfer, to_bob.clone(), 201).await;
    h.send("alice", transfer, json!({ "new_owner": "alice" }), 409)
        .await;
    assert_eq!(
        h.listed("bob", "/user/transfers", "repository").await,
        "acme/app"
    );
    h.call("bob", "GET /repos/acme/app", 404).await;
    for (user, answer) in [
        ("alice", "accept"),
        ("carol", "accept"),
        ("carol", "reject"),
    ] {
        h.call(user, &format!("{transfer}/{answer}"), 403).await;
    }
    for user in ["bob", "alice"] {
        h.call(user, &format!("{transfer}/reject"), 200).await;
        h.call("bob", &format!("{transfer}/accept"), 404).await;
        h.send("alice", transfer, to_bob.clone(), 201).await;
    }
    h.send("bob", "POST /user/repos", json!({ "name": "APP" }), 201)
        .await;
    h.call("bob", &format!("{transfer}/accept"), 422).await;
    h.call("bob", "DELETE /repos/bob/app", 204).await;
    let moved = h
        .call("bob", &format!("{transfer}/accept"), 202)
        .await
        .json();
    assert_eq!(
        (&moved["full_name"], &moved["permissions"]["admin"]),
        (&json!("bob/app"), &json!(true))
    );

    for former in ["alice/app", "acme/app"] {
        let redirect = h
            .call("bob", &format!("GET /repos/{former}/branches?limit=1"), 301)
            .await;
        let location = redirect.header("location").unwrap();
        assert!(
            location.ends_with("/api/v1/repos/bob/app/branches?limit=1"),
            "{location}"
        );
        let url = h.forge.url("bob", &format!("{former}.git"));
        assert!(
            git(&h.forge.path(""), &["ls-remote", &url])
                .await
                .contains("refs/heads/main")
        );
        assert_eq!(download(&h, "bob", former).await, 200);
        for user in ["alice", "carol"] {
            h.call(user, &format!("GET /repos/{former}"), 404).await;
        }
    }
    assert_eq!(
        h.listed("alice", &format!("{team}/repos"), "name").await,
        ""
    );
    assert_eq!(
        h.actors("repository.transfer").await,
        ["alice", "alice", "bob", "bob"]
    );
}

#[tokio::test]
async fn a_transfer_gives_teams_and_never_widens_the_audience() {
    let h = Harness::with_acme().await;
    let team = h
        .team(json!({ "name": "devs", "can_create_org_repo": true }))
        .await;
    h.call("alice", &format!("PUT {team}/members/bob"), 204)
        .await;
    let id = h.call("alice", &format!("GET {team}"), 200).await.json()["id"].clone();
    let with_teams = |id| json!({ "new_owner": "acme", "team_ids": [id] });
    for user in ["alice", "bob"] {
        h.send(user, "POST /user/repos", json!({ "name": user }), 201)
            .await;
    }
    h.send(
        "bob",
        "POST /repos/bob/bob/transfer",
        with_teams(id.clone()),
        403,
    )
    .await;
    h.send(
        "bob",
        "POST /repos/bob/bob/transfer",
        json!({ "new_owner": "acme" }),
        202,
    )
    .await;
    assert_eq!(h.level("acme/bob", "bob").await, "admin");
    h.send(
        "alice",
        "POST /repos/alice/alice/transfer",
        with_teams(json!(7)),
        422,
    )
    .await;
    h.send(
        "alice",
        "POST /repos/alice/alice/transfer",
        with_teams(id),
        202,
    )
    .await;
    assert_eq!(
        h.listed("bob", &format!("{team}/repos"), "name").await,
        "alice"
    );
    for (visibility, name, expected) in [
        ("limited", "alice", "internal"),
        ("private", "bob", "private"),
    ] {
        h.send(
            "alice",
            "PATCH /orgs/acme",
            json!({ "visibility": visibility }),
            200,
        )
        .await;
        let line = format!("POST /repos/acme/{name}/transfer");
        let moved = h
            .send("alice", &line, json!({ "new_owner": "alice" }), 202)
            .await;
        assert_eq!(moved.json()["visibility"], expected);
        h.call("", &format!("GET /repos/alice/{name}"), 404).await;
    }
    h.call("carol", "GET /repos/alice/alice", 200).await;
    h.call("carol", "GET /repos/alice/bob", 404).await;
}

#[tokio::test]
async fn an_offer_lapses_when_its_sender_is_no_longer_an_owner() {
    let h = Harness::with_acme().await;
    let owner = json!({ "role": "owner" });
    h.send("alice", "PUT /orgs/acme/memberships/bob", owner, 200)
        .await;
    let transfer = "POST /repos/acme/app/transfer";
    h.send("bob", transfer, json!({ "new_owner": "carol" }), 201)
        .await;
    h.call("alice", "DELETE /orgs/acme/members/bob", 204).await;
    let refused = h.call("carol", &format!("{transfer}/accept"), 409).await;
    assert!(refused.text().contains("no longer owns"));
    h.call("carol", "GET /repos/acme/app", 404).await;
    h.call("alice", &format!("{transfer}/reject"), 200).await;
}
