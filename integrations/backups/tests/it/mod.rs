//! The names of lost content.

use backup::LostBlob;
use ci_logs::Logs;
use ci_testkit::Harness;
use domain::avatars::AvatarHolder;
use integrations_backups::Losses;
use platform_db::sql;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::{Request, api};
use serde_json::json;
use storage_node_api::{BlobOwner, DedupDomain, Slot};
use tracker_api::IssueApiModule;
use tracker_core::Tracker;

const GIF: &[u8] =
    b"GIF89a\x01\0\x01\0\x80\0\0\0\0\0\xff\xff\xff,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;";

fn logs(engine: &ci_engine::Engine) -> Logs {
    Logs::new(engine, HttpClient::new(&OutboundConfig::default()).unwrap())
}

#[tokio::test]
async fn attachments_logs_and_avatars_are_named_by_their_repository_or_owner() {
    let h = Box::pin(Harness::start(
        |_| {},
        |engine| {
            let tracker = Tracker::new(&engine.state);
            vec![
                Box::new(logs(engine)),
                Box::new(IssueApiModule::new(&tracker)),
                Box::new(tracker),
            ]
        },
    ))
    .await;
    let forge = &h.engine.state.forge;
    for holder in [
        AvatarHolder::Account(&h.repository.owner),
        AvatarHolder::Repository(&h.repository),
    ] {
        forge.set_avatar(holder, GIF.into()).await.unwrap();
    }
    let (line, issue) = ("POST /repos/alice/app/issues", json!({"title": "Crash"}));
    api::send(&h.forge, "alice", line, issue, 201).await;
    let form = "--b\r\nContent-Disposition: form-data; name=\"attachment\"; filename=\"trace.txt\"\r\n\r\nx\r\n--b--\r\n";
    let upload = Request::new("POST", "/api/v1/repos/alice/app/issues/1/assets")
        .body("multipart/form-data; boundary=b", form);
    assert_eq!(h.forge.send(upload.by("alice")).await.status, 201);
    let run =
        Box::pin(h.run("on: push\njobs:\n  test: {runs-on: linux, steps: [run: make]}\n")).await;
    let job = h.job(&run, "test").await;
    (logs(&h.engine).add_summary(&job, 0, "# Summary").await).unwrap();

    let select = sql!("SELECT slot, domain, sha256, owner FROM blobs");
    let rows: Vec<(u16, DedupDomain, String, String)> = forge.db.fetch_all(select).await.unwrap();
    let lost = Vec::from_iter(
        rows.into_iter()
            .map(|(slot, domain, digest, owner)| LostBlob {
                slot: Slot(slot),
                domain,
                blob: digest.parse().unwrap(),
                owner: BlobOwner::Named(owner.parse().unwrap()),
                length: None,
                chunks: Vec::new(),
            }),
    );
    let losses = Losses::of(forge, &lost).await.unwrap();
    assert_eq!(
        Vec::from_iter(losses.names()),
        [
            "attachment trace.txt of alice/app",
            "avatar of alice",
            "avatar of alice/app",
            format!("log of CI job {} of alice/app", job.id).as_str(),
        ]
    );
}
