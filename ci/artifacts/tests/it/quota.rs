//! The quota on an owner's artifacts and caches.

use ci_engine::{Policy, Scope};
use ci_testkit::create_repository;
use serde_json::json;

use crate::ci_artifacts::support::{Job, WORKFLOW, check, put, rest, start};

#[tokio::test]
async fn caches_make_room_and_artifacts_are_refused_across_an_owners_repositories() {
    let h = start(|config| config.max_storage_bytes = 10).await;
    let other = create_repository(&h.forge, &h.alice, "other", true).await;
    let run = h.engine.start_run(&other, h.new_run(WORKFLOW)).await;
    let other = Job::take(&h, &run.unwrap().unwrap(), "a").await;
    other.save("old", "1", b"old").await;
    other.save("new", "1", b"new").await;
    let job = Job::start(&h).await;
    let id = job.upload(json!({"name": "a"}), b"123456").await;
    h.forge.run_jobs().await;
    assert_eq!(other.restore(&["old", "new"]).await, "new");
    assert_eq!(h.engine.used_storage(h.alice.id).await.unwrap(), 9);

    let send = async |name: &str, content: &str| {
        h.forge
            .send(put(&other.create(name).await, "", content))
            .await
    };
    check(send("b", "12345").await, 403, "quota exceeded");
    check(send("b", "1234").await, 201, "");
    check(send("c", "1").await, 403, "the 10 B of alice");

    let lower = Policy {
        max_storage_bytes: Some(9),
        ..Policy::default()
    };
    h.engine
        .db
        .execute(lower.save(Scope::Owner(h.alice.id)))
        .await
        .unwrap();
    let finish = other.twirp("FinalizeArtifact", json!({"name": "b", "size": "4"}));
    check(finish.await, 403, "quota exceeded");
    rest(&h, &format!("DELETE /artifacts/{id}"), 204).await;
    other.upload(json!({"name": "b"}), b"123456789").await;
}
