//! Git data: objects that wait for a ref, and refs.

use frontend_git_data::limits::{LIFETIME, MAX_NEW_OBJECTS, MAX_PENDING_BYTES};
use platform_db::{Db, sql};
use platform_testkit::{TestForge, manual_clock};
use serde_json::json;

use crate::github_repositories::fixture::{Fixture, modules};

#[tokio::test]
async fn objects_are_readable_on_any_frontend_and_reach_git_with_a_ref() {
    let mut fixture = Fixture::new().await;
    let requests = r#"
bob POST ~/git/blobs {"content":"AP8=","encoding":"base64"} => 201; /sha as $blob
bob POST ~/git/blobs {"content":""} => 201; /sha as $empty
bob POST ~/git/trees {"base_tree":"$root","tree":[{"path":"bin/run","mode":"100755","type":"blob","sha":"$blob"},
  {"path":"docs/a.md","mode":"100644","content":"a\n"},{"path":"empty","mode":"100644","sha":"$empty"}]}
  => 201; /tree/*/path = README.md bin docs empty; /tree/1/sha as $bin; /sha as $tree
bob POST ~/git/commits {"message":"One","tree":"$tree","parents":["$root"]}
  => 201; /author/name = bob; /parents/*/sha = $root; /verification/reason = valid; /sha as $one
"#;
    fixture.run(requests).await;
    fixture.project.forge.restart("another cache").await;
    let requests = r#"
- GET ~/git/blobs/$blob => 200; /content = AP8=\n; /size = 2
- GET ~/git/trees/$one?recursive=1 => 200; /sha = $tree; /tree/*/size = 10 null 2 null 2 0
- GET ~/git/commits/$one => 200; /message = One
- GET ~/commits/$one => 200; /files/*/filename = bin/run docs/a.md empty
- GET /api/v1/repos/alice/project/git/commits/$one => 404
carol POST ~/forks => 202
carol GET /repos/carol/project/git/blobs/$blob => 404
bob POST ~/git/trees {"base_tree":"$tree","tree":[{"path":"README.md","mode":"100644","sha":null},
  {"path":"docs","mode":"040000","type":"tree","sha":"$bin"},{"path":"docs/b","mode":"120000","content":"run"},
  {"path":"lib","mode":"160000","type":"commit","sha":"$root"}]} => 201; /sha as $tree
bob POST ~/git/commits {"message":"Two","tree":"$tree","parents":["$one"],
  "author":{"name":"alice","email":"alice@noreply.localhost","date":"2024-01-31T12:00:00+01:00"}}
  => 201; /committer/date = 2024-01-31T11:00:00Z; /verification/reason = unsigned; /sha as $two
bob POST ~/git/commits {"message":"Merge all","tree":"$tree","parents":["$root","$two"]} => 201; /verification/reason = unsigned
bob POST ~/git/commits {"message":"Initial commit","tree":"$tree"} => 201; /verification/reason = unsigned
bob POST ~/git/commits {"message":"Join all","tree":"$tree","parents":["$root","$two"]} => 201; /verification/reason = valid
bob POST ~/git/commits {"message":"Signed","tree":"4b825dc642cb6eb9a060e54bf8d69288fbee4904","signature":"a\nb"}
  => 201; /verification/signature = a\nb\n; /verification/verified = false; /sha as $orphan
bob POST ~/git/tags {"tag":"v1","message":"First","object":"$two","type":"commit"} => 201; /sha as $tag
- GET ~/git/tags/$tag => 200; /object/sha = $two; /tagger/name = bob
bob PATCH ~/git/refs/heads/main {"sha":"$orphan"} => 422; /message = Update is not a fast forward
bob PATCH ~/git/refs/heads/main {"sha":"$two"} => 200; /object/sha = $two
bob POST ~/git/refs {"ref":"refs/tags/v1","sha":"$tag"} => 201; /object/type = tag
bob POST ~/git/refs {"ref":"refs/heads/pages","sha":"$orphan"} => 201
- GET ~/compare/main...pages => 404; /message has No common ancestor
- GET ~/git/trees/main:docs => 200; /tree/*/mode = 120000 100755
- GET ~/tags => 200; /*/name = v1; /*/commit/sha = $two
"#;
    fixture.run(requests).await;
    let raw = fixture.alice().accept("application/vnd.github.raw");
    assert_eq!(
        raw.call(&fixture.expand("GET ~/git/blobs/$blob"), 200)
            .await
            .body,
        [0, 255]
    );
    let project = &fixture.project;
    project
        .git(&["fetch", "-q", &project.url("alice"), "refs/*:refs/copy/*"])
        .await;
    project.git(&["fsck", "--strict"]).await;
    let files = project
        .git(&["ls-tree", "-r", "--name-only", "refs/copy/tags/v1"])
        .await;
    assert_eq!(files, "bin/run\ndocs/b\ndocs/run\nempty\nlib");
}

#[tokio::test]
async fn a_tree_that_expands_to_too_many_paths_is_not_created() {
    let mut fixture = Fixture::new().await;
    let file = r#""mode":"100644","content":"x""#;
    let directory = r#""mode":"040000","type":"tree","sha":"$tree""#;
    for (entry, result) in [
        (file, "201; /sha as $tree"),
        (directory, "201; /sha as $tree"),
        (directory, "201; /sha as $tree"),
        (
            directory,
            "422; /errors/0/message has more than 5000000 paths",
        ),
    ] {
        let entries = (0..100).map(|name| format!(r#"{{"path":"{name}",{entry}}}"#));
        let entries = Vec::from_iter(entries).join(",");
        let request = format!(r#"bob POST ~/git/trees {{"tree":[{entries}]}} => {result}"#);
        fixture.run(&request).await;
    }
}

#[tokio::test]
async fn a_large_file_is_committed_whole() {
    let mut fixture = Fixture::new().await;
    fixture.set("$text", (0..1_000_000).map(|n| n.to_string()).collect());
    let requests = r#"
bob POST ~/git/trees {"tree":[{"path":"a","mode":"100644","content":"$text"}]} => 201; /sha as $tree
bob POST ~/git/commits {"message":"x","tree":"$tree"} => 201; /sha as $commit
bob GET ~/commits/$commit => 200; /files/0/additions = 1; /files/0/patch = null
bob POST ~/git/refs {"ref":"refs/heads/large","sha":"$commit"} => 201
bob:raw GET ~/contents/a?ref=large => 200; body = $text
"#;
    fixture.run(requests).await;
}

#[tokio::test]
async fn bad_objects_are_refused_and_a_ref_update_passes_the_push_checks() {
    let mut fixture = Fixture::new().await;
    let requests = r#"
carol POST ~/git/blobs {"content":"x"} => 403
bob POST ~/git/blobs {"content":"x","encoding":"hex"} => 422
bob POST ~/git/blobs {"content":"x"} => 201; /sha as $blob
bob GET ~/git/commits/$blob => 404
bob GET ~/git/trees/$blob => 404
bob GET ~/git/tags/$root => 404
bob GET ~/git/blobs/$root => 404
bob POST ~/git/trees {"base_tree":"main","tree":[{"path":"README.md","mode":"100644"}]} => 422; body has either sha
bob POST ~/git/trees {"tree":[{"path":"absent","mode":"100644","sha":null}]} => 422
bob POST ~/git/trees {"tree":[{"path":".git/config","mode":"100644","content":"x"}]} => 422
bob POST ~/git/trees {"tree":[{"path":"a","mode":"100600","content":"x"}]} => 422
bob POST ~/git/trees {"tree":[{"path":"a","mode":"040000","sha":"$blob"}]} => 422; body has is not a tree
bob POST ~/git/commits {"message":"x","tree":"$root"} => 422
bob POST ~/git/tags {"tag":"a\nb","message":"x","object":"$root","type":"commit"} => 422
bob POST ~/git/refs {"ref":"refs/heads/blob","sha":"$blob"} => 422
bob POST ~/git/trees {"tree":[{"path":".gitmodules","mode":"120000","sha":"$blob"}]} => 201; /sha as $tree
bob POST ~/git/commits {"message":"x","tree":"$tree","parents":["$root"]} => 201; /sha as $commit
bob PATCH ~/git/refs/heads/main {"sha":"$commit"} => 422; /message has gitmodules
alice POST /api/v1/repos/alice/project/branch_protections
  {"rule_name":"main","enable_push":true,"protected_file_patterns":"keep"} => 201
bob POST ~/git/trees {"base_tree":"main","tree":[{"path":"keep","mode":"100644","sha":"$blob"}]} => 201; /sha as $tree
bob POST ~/git/commits {"message":"x","tree":"$tree","parents":["$root"]} => 201; /sha as $commit
bob PATCH ~/git/refs/heads/main {"sha":"$commit"} => 422; /message has protects keep
bob GET /api/v1/repos/alice/project/git/commits/$commit => 404
bob POST ~/git/refs {"ref":"refs/heads/topic","sha":"$commit"} => 201
bob POST /api/v1/repos/alice/project/pulls {"title":"x","head":"topic","base":"main"} => 201
"#;
    fixture.run(requests).await;
    fixture.project.forge.run_jobs().await;
    let requests = "bob DELETE ~/git/refs/pull/1/head => 422; /message has read-only";
    fixture.run(requests).await;
}

#[tokio::test]
async fn refs_are_found_by_any_spelling_and_refused_in_githubs_words() {
    let mut fixture = Fixture::new().await;
    fixture.set(
        "$next",
        fixture.project.commit("fix/a", &[("a", "a")]).await,
    );
    fixture.set("$unknown", "1".repeat(40));
    let requests = r#"
bob POST ~/git/refs {"ref":"refs/heads/fix/b","sha":"$root"} => 201; /url as $url
bob POST ~/git/refs {"ref":"refs/heads/fix/b","sha":"$root"} => 422; /message = Reference already exists
bob POST ~/git/refs {"ref":"refs/heads/x","sha":"$unknown"} => 422; /message = Object does not exist
bob POST ~/git/refs {"ref":"heads/x","sha":"$root"} => 422
bob POST ~/git/refs {"ref":"refs/heads/fix","sha":"$root"} => 422
- GET $url => 200; /ref = refs/heads/fix/b
- GET ~/git/ref/heads%2Ffix%2Fa => 200; /object/sha = $next
- GET ~/git/ref/heads/fix => 404
- GET ~/git/matching-refs/heads/fi => 200; /*/ref = refs/heads/fix/a refs/heads/fix/b
- GET ~/git/matching-refs/tags => 200; body = []
- GET ~/git/refs?per_page=2&page=2 => 200; /*/ref = refs/heads/main
- GET ~/git/refs/tags => 404
bob PATCH ~/git/refs/heads/fix/a {"sha":"$next"} => 200
bob PATCH ~/git/refs/heads/fix/a {"sha":"$root"} => 422; /message = Update is not a fast forward
bob PATCH ~/git/refs/refs/heads/fix/a {"sha":"$root","force":true} => 200; /object/sha = $root
bob PATCH ~/git/refs/heads/x {"sha":"$root"} => 422; /message = Reference does not exist
carol DELETE ~/git/refs/heads/fix/a => 403
bob DELETE ~/git/refs/heads%2Ffix%2Fa => 204
bob DELETE ~/git/refs/heads/fix/a => 422; /message = Reference does not exist
bob DELETE ~/git/refs/heads/main => 422
"#;
    fixture.run(requests).await;
}

#[tokio::test]
async fn pending_objects_are_limited_and_expire() {
    let (runtime, clock) = manual_clock();
    let builder = TestForge::builder().runtime(runtime).modules(modules);
    let forge = builder.start_with(|config| config.undelete_hours = 0);
    let mut fixture = Fixture::on(forge.await).await;
    // A job that is running when the clock jumps would time out.
    let advance = async |fixture: &Fixture, time| {
        fixture.project.forge.run_jobs().await;
        clock.advance(time);
        fixture.project.forge.run_jobs().await;
    };
    let db = fixture.project.forge.forge.db.clone();
    for (name, files) in [("$excess", MAX_NEW_OBJECTS), ("$most", MAX_NEW_OBJECTS - 1)] {
        let entries = (0..files)
            .map(|n| json!({ "path": n.to_string(), "mode": "100644", "content": n.to_string() }));
        fixture.set(name, json!({ "tree": Vec::from_iter(entries) }).to_string());
    }
    let requests = r#"
bob POST ~/git/trees $excess => 422; body has in steps
bob POST ~/git/trees $most => 201; /sha as $tree
bob POST ~/git/commits {"message":"x","tree":"$tree"} => 201; /sha as $commit
bob POST ~/git/refs {"ref":"refs/heads/many","sha":"$commit"} => 201
bob POST ~/git/blobs {"content":"early"} => 201; /sha as $blob
"#;
    fixture.run(requests).await;
    assert_eq!(stored(&db).await, (1, 3));
    advance(&fixture, LIFETIME / 2).await;
    let requests = r#"
bob POST ~/git/tags {"tag":"v1","message":"x","object":"$blob","type":"blob"} => 201; /sha as $tag
"#;
    fixture.run(requests).await;
    let grow = sql!(
        "UPDATE pending_objects SET size = $1 WHERE oid = $2",
        MAX_PENDING_BYTES,
        fixture.expand("$blob")
    );
    db.execute(grow).await.unwrap();
    let requests = r#"bob POST ~/git/blobs {"content":"late"} => 422; body has 128 MiB"#;
    fixture.run(requests).await;
    advance(&fixture, LIFETIME / 2).await;
    let requests = r#"
bob GET ~/git/blobs/$blob => 404
bob POST ~/git/refs {"ref":"refs/tags/v1","sha":"$tag"} => 422; /message has expired
bob POST ~/git/blobs {"content":"early"} => 201
bob POST ~/git/refs {"ref":"refs/tags/v1","sha":"$tag"} => 201
"#;
    fixture.run(requests).await;
    advance(&fixture, LIFETIME / 4).await;
    assert_eq!(stored(&db).await, (0, 2));
    fixture
        .run("-:raw GET ~/contents/7?ref=many => 200; body = 7")
        .await;
    fixture.run("alice DELETE ~ => 204").await;
    fixture.project.forge.run_jobs().await;
    assert_eq!(stored(&db).await, (0, 0));
}

/// Returns the number of objects that count against the limits, and that of the blobs that are kept.
async fn stored(db: &Db) -> (u64, u64) {
    let query = "SELECT (SELECT count(*) FROM pending_objects WHERE is_pushed = 0) AS objects, \
                 (SELECT count(*) FROM blob_references) AS kept";
    db.fetch_one(sql!(query)).await.unwrap()
}
