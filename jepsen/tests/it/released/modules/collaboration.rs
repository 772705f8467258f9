//! Issues, boards, pull requests and the other parts of a repository take writes, under their stored rules.

use jepsen::harness::Git;
use serde_json::json;

use super::client::Client;
use super::forge::Forge;
use crate::released::forge::PASSWORD;

pub(super) fn check(forge: &Forge) {
    let owner = forge.user("owner");
    check_tracker(forge, &owner);
    check_findings(&owner);
    check_pulls(forge, &owner);
    check_additions(&owner);
    let reviewer = forge.user("reviewer");
    reviewer.write("POST /repos/owner/offered/transfer/accept", json!({}));
    assert_eq!(reviewer.read("/repos/reviewer/offered")["name"], "offered");
}

fn check_tracker(forge: &Forge, owner: &Client<'_>) {
    let issue = owner.write("POST /repos/acme/app/issues", json!({"title": "Upgraded"}));
    assert_eq!(issue["number"], 6);
    owner.write(
        "POST /orgs/acme/projects/1/cards",
        json!({"issue": "app#6"}),
    );
    owner.write(
        "PATCH /repos/acme/app/issues/6",
        json!({"assignees": ["reviewer"]}),
    );
    let moved_by_rule = "/api/v1/orgs/acme/projects/1/cards?q=status:%22In+progress%22";
    owner.wait_for_text(moved_by_rule, "Upgraded");
    owner.wait_for_text("/api/v1/repos/acme/app/issues?q=upgraded", "Upgraded");
    forge
        .user("reviewer")
        .wait_for_text("/api/v1/notifications", "Upgraded");
}

fn check_findings(owner: &Client<'_>) {
    let findings = "/repos/acme/app/security/findings";
    let id = owner.read(&format!("{findings}?state=dismissed"))[0]["id"].take();
    owner.write(&format!("PATCH {findings}/{id}"), json!({"state": "open"}));
    assert_eq!(owner.read(&format!("{findings}/{id}"))["state"], "open");
}

fn check_pulls(forge: &Forge, owner: &Client<'_>) {
    let status = json!({"context": "external", "state": "success"});
    owner.write("POST /repos/acme/app/statuses/waiting", status);
    forge.wait_for("the stored auto-merge", || {
        (owner.read("/repos/acme/app/pulls/4")["merged"] == true).then_some(())
    });

    let url = format!("http://owner:{PASSWORD}@{}/acme/app.git", forge.address());
    Git::at(&forge.directory).run(&["clone", &url]).unwrap();
    let clone = Git::at(forge.directory.join("app"));
    clone.run(&["fsck", "--strict"]).unwrap();
    assert!(clone.directory().join("waiting.py").exists());
    let head = clone.commit("new.txt", "new").unwrap();
    let refusal = clone.run(&["push", "origin", "main"]).unwrap_err();
    assert!(refusal.to_string().contains("branch rule"), "{refusal}");
    clone.run(&["push", "origin", "main:new"]).unwrap();
    let pull = json!({"title": "New", "head": "new", "base": "main"});
    owner.write("POST /repos/acme/app/pulls", pull);
    let approval = json!({"event": "APPROVED"});
    let review = forge
        .user("reviewer")
        .write("POST /repos/acme/app/pulls/7/reviews", approval);
    assert_eq!(review["commit_id"], head);
    forge.wait_for("the index of the insights", || {
        let code = owner.read("/repos/acme/app/insights")["code"].take();
        (code["pending"] == false).then_some(())
    });
}

/// Adds an item to lists that have stored ones.
fn check_additions(owner: &Client<'_>) {
    let count = |list: &str| owner.read(list).as_array().unwrap().len();
    for (list, item) in [
        (
            "/orgs/acme/teams",
            json!({"name": "readers", "permission": "read"}),
        ),
        ("/repos/acme/app/issues/1/comments", json!({"body": "New"})),
        ("/repos/acme/app/issues/1/times", json!({"time": 60})),
        ("/repos/acme/app/milestones", json!({"title": "New"})),
        ("/repos/acme/app/releases", json!({"tag_name": "v2"})),
        (
            "/repos/acme/app/branch_protections",
            json!({"rule_name": "stable"}),
        ),
        ("/registry/retention/acme", json!({"keep_last": 100})),
    ] {
        let before = count(list);
        owner.write(&format!("POST {list}"), item);
        assert_eq!(count(list), before + 1, "{list}");
    }
    let page = json!({"title": "New", "content_base64": "TmV3"});
    owner.write("POST /repos/acme/app/wiki/new", page);
    assert_eq!(count("/repos/acme/app/wiki/pages"), 2);
}
