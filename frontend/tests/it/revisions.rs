//! Revisions mean what they mean to git, on every route and page.

use std::collections::HashMap;
use std::path::Path;

use serde_json::{Value, json};

use crate::content::{API, forge_with_sample};
use crate::forge::TestForge;
use crate::git::{commit, git, run};
use crate::http::Request;

const PAGE: &str = "/alice/project";

pub(crate) async fn mirror(forge: &TestForge, work: &Path) {
    let url = forge.url("alice", "alice/project.git");
    git(work, &["push", "-q", "--mirror", &url]).await;
}

/// Gets a path below the repository's REST URL, which must succeed.
pub(crate) async fn get_json(forge: &TestForge, path: &str) -> Value {
    let response = forge.get(&format!("{API}/{path}")).await;
    assert_eq!(response.status, 200, "{path}: {}", response.text());
    response.json()
}

/// Stores an object exactly as given, and returns its id.
pub(crate) async fn write_object(work: &Path, kind: &str, content: &str) -> String {
    let file = work.with_extension("object");
    std::fs::write(&file, content).unwrap();
    git(
        work,
        &["hash-object", "-w", "-t", kind, file.to_str().unwrap()],
    )
    .await
}

fn encode(revision: &str) -> String {
    let encoded = revision.replace('^', "%5E");
    encoded.replace('{', "%7B").replace('}', "%7D")
}

#[tokio::test(flavor = "multi_thread")]
async fn revisions_resolve_as_in_git_rev_parse() {
    let (forge, work) = forge_with_sample(false).await;
    git(&work, &["checkout", "-q", "-b", "side", "HEAD~3"]).await;
    commit(&work, "side.txt", "side").await;
    git(&work, &["checkout", "-q", "main"]).await;
    git(&work, &["merge", "-q", "--no-edit", "side"]).await;
    let old = git(&work, &["rev-parse", "main~3"]).await;
    let shadowed = git(&work, &["rev-parse", "--short=8", "main~4"]).await;
    git(&work, &["branch", "both", "main~1"]).await;
    git(&work, &["tag", "both", "main~2"]).await;
    git(&work, &["branch", &shadowed, "main"]).await;
    mirror(&forge, &work).await;
    let tag = git(&work, &["rev-parse", "--short", "v1"]).await;
    let described = git(&work, &["describe"]).await;
    let (short, upper) = (&old[..4], old[..9].to_uppercase());
    let revisions = format!(
        "HEAD @ main both heads/both tags/both refs/heads/both refs/tags/both feature/x v1 {old} \
         {short} {upper} {shadowed} {tag} {described} HEAD~ HEAD~2 main^ main^2 main^2~1 main^^ \
         v1^0 v1~0 v1^{{}} v1^{{commit}} v1^{{tag}} feature/x~1 {short}^ \
         {} main^3 main~99 main~x main^{{tree}} main^{{tag}} main^{{ heads/v1 tags/main none",
        &old[..3]
    );
    let mut found = 0;
    for revision in revisions.split(' ') {
        let parsed = run(&work, &["rev-parse", "--verify", &format!("{revision}^0")]).await;
        let expected = String::from_utf8(parsed.stdout).unwrap();
        let (expected, name) = (expected.trim(), encode(revision));
        let status = if parsed.status.success() { 200 } else { 404 };
        for path in [
            format!("{API}/git/commits/{name}"),
            format!("{API}/commits?limit=1&sha={name}"),
            format!("{PAGE}/commit/{name}"),
            format!("{PAGE}/src/{name}"),
        ] {
            let response = forge.get(&path).await;
            assert_eq!(response.status, status, "{path}");
            assert!(
                status == 404 || response.text().contains(expected),
                "{path}"
            );
        }
        if status == 200 {
            let commit = get_json(&forge, &format!("git/commits/{name}")).await;
            assert_eq!(commit["sha"], expected, "{revision}");
            found += 1;
        }
    }
    assert_eq!(found, 29);
}

#[tokio::test(flavor = "multi_thread")]
async fn every_route_takes_a_short_id() {
    let (forge, work) = forge_with_sample(false).await;
    let short = async |name: &str| git(&work, &["rev-parse", "--short", name]).await;
    let (id, tree) = (short("main~1").await, short("main^{tree}").await);
    let (blob, tag) = (short("main:README.md").await, short("v1").await);
    for path in [
        format!("{API}/archive/{id}.zip"),
        format!("{API}/commits?not={id}"),
        format!("{API}/compare/{id}...main"),
        format!("{API}/contents/counter.txt?ref={id}"),
        format!("{API}/git/blobs/{blob}"),
        format!("{API}/git/commits/{id}.patch"),
        format!("{API}/git/tags/{tag}"),
        format!("{API}/git/trees/{id}"),
        format!("{API}/git/trees/{tree}"),
        format!("{API}/media/{id}/counter.txt"),
        format!("{API}/raw/counter.txt?ref={id}"),
        format!("{API}/search?q=4&ref={id}"),
        format!("{PAGE}/archive/{id}.tar.gz"),
        format!("{PAGE}/blame/commit/{id}/counter.txt"),
        format!("{PAGE}/commit/{id}.diff"),
        format!("{PAGE}/commits/commit/{id}"),
        format!("{PAGE}/raw/commit/{id}/counter.txt"),
        format!("{PAGE}/search/commit/{id}?q=4"),
        format!("{PAGE}/src/commit/{id}/counter.txt"),
    ] {
        assert_eq!(forge.get(&path).await.status, 200, "{path}");
    }
    let wrong_kind = forge.get(&format!("{API}/search?q=4&ref={blob}")).await;
    assert_eq!(wrong_kind.status, 404);
    let merge = json!({"base": "feature/x", "head": id, "style": "fast-forward-only"});
    for (route, body) in [
        (
            "branches",
            json!({"new_branch_name": "b", "old_ref_name": id}),
        ),
        ("tags", json!({"tag_name": "t", "target": id})),
        ("merges", merge),
    ] {
        let request = Request::new("POST", &format!("{API}/{route}"));
        let response = forge.send(request.by("alice").json(&body)).await;
        assert!(response.status < 300, "{route}: {}", response.text());
    }
    for name in ["b", "t", "feature/x"] {
        let commit = get_json(&forge, &format!("git/commits/{name}")).await;
        assert!(commit["sha"].as_str().unwrap().starts_with(&id), "{name}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_short_id_must_match_one_reachable_object() {
    let (forge, work) = forge_with_sample(false).await;
    let signature = "committer C <c@example.org> 1700000000 +0000";
    let commits =
        (0..800).map(|n| format!("commit refs/heads/many\n{signature}\ndata 3\n{n:03}\n"));
    std::fs::write(work.join("stream"), commits.collect::<String>()).unwrap();
    git(
        &work,
        &["-c", "alias.load=!git fast-import --quiet <stream", "load"],
    )
    .await;
    mirror(&forge, &work).await;
    let ids = git(&work, &["rev-list", "many"]).await;
    let mut seen = HashMap::new();
    let mut pairs = ids
        .lines()
        .filter_map(|id| Some((seen.insert(&id[..4], id)?, id)));
    let (newer, older) = pairs.next().unwrap();
    let prefix = &older[..4];
    let ambiguous = forge.get(&format!("{API}/git/commits/{prefix}")).await;
    let message = ambiguous.message();
    assert_eq!(ambiguous.status, 422);
    assert!(message.contains("ambiguous") && message.contains(newer) && message.contains(older));
    let page = forge.get(&format!("{PAGE}/commit/{prefix}")).await;
    assert!(page.status == 422 && page.text().contains("ambiguous"));

    git(&work, &["branch", "-f", "many", older]).await;
    mirror(&forge, &work).await;
    let remaining = get_json(&forge, &format!("git/commits/{prefix}")).await;
    assert_eq!(remaining["sha"], older);
    let dropped = format!("{API}/git/commits/{}", &newer[..12]);
    assert_eq!(forge.get(&dropped).await.status, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn links_keep_a_branch_and_a_tag_of_one_name_apart() {
    let (forge, work) = forge_with_sample(false).await;
    git(&work, &["tag", "main", "main~2"]).await;
    mirror(&forge, &work).await;
    let (on_branch, on_tag) = ("4\n".repeat(200), "3\n".repeat(200));
    for (path, expected) in [
        (format!("{API}/raw/counter.txt"), &on_branch),
        (format!("{API}/raw/counter.txt?ref=main"), &on_tag),
        (format!("{API}/raw/main/counter.txt"), &on_tag),
        (format!("{API}/raw/heads/main/counter.txt"), &on_branch),
        (format!("{API}/raw/feature/x/counter.txt"), &on_tag),
        (format!("{PAGE}/raw/branch/main/counter.txt"), &on_branch),
        (format!("{PAGE}/raw/tag/main/counter.txt"), &on_tag),
        (format!("{PAGE}/raw/feature/x/counter.txt"), &on_tag),
    ] {
        assert_eq!(&forge.get(&path).await.text(), expected, "{path}");
    }
    for path in ["branch/v1", "tag/feature/x", "branch/main~1"] {
        assert_eq!(forge.get(&format!("{PAGE}/src/{path}")).await.status, 404);
    }
    let file = get_json(&forge, "contents/counter.txt").await;
    let url = file["download_url"].as_str().unwrap();
    let path = url.strip_prefix("http://forge.example").unwrap();
    assert_eq!(forge.get(path).await.text(), on_branch);
    let page = forge.get(PAGE).await.text();
    assert!(page.contains("/archive/refs/heads/main.zip\""), "{page}");
    let body = json!({"new_branch_name": "b", "old_branch_name": "main"});
    let request = Request::new("POST", &format!("{API}/branches")).by("alice");
    let created = forge.send(request.json(&body)).await.json();
    let tip = git(&work, &["rev-parse", "heads/main"]).await;
    assert_eq!(created["commit"]["id"], tip);
}

#[tokio::test(flavor = "multi_thread")]
async fn superfluous_slashes_do_not_matter() {
    let (forge, _) = forge_with_sample(false).await;
    for (path, clean) in [
        ("contents/?ref=v1", "contents?ref=v1"),
        ("/contents//docs//guide.md/", "contents/docs/guide.md"),
        ("branches/", "branches"),
        ("branches/feature//x/", "branches/feature/x"),
        ("git/commits/main/", "git/commits/main"),
    ] {
        assert_eq!(get_json(&forge, path).await, get_json(&forge, clean).await);
    }
    for path in [
        "//api/v1/version",
        "/alice//project/",
        "/alice/project/src/branch//main//docs/",
        "/alice/project/commit/main/",
        "/alice/project/archive/main.zip/",
        "/alice//project.git/info/refs?service=git-upload-pack",
    ] {
        assert_eq!(forge.get(path).await.status, 200, "{path}");
    }
    let redirect = forge.get("/alice/?page=2").await;
    assert_eq!(redirect.header("location"), Some("/alice?page=2"));
}

#[tokio::test(flavor = "multi_thread")]
async fn tags_are_listed_newest_first() {
    let (forge, work) = forge_with_sample(false).await;
    let tip = git(&work, &["rev-parse", "main"]).await;
    for (name, time) in [("a-newest", 1_800_000_000), ("z-oldest", 1_600_000_000)] {
        let tagger = format!("tagger T <t@example.org> {time} +0000");
        let tag = format!("object {tip}\ntype commit\ntag {name}\n{tagger}\n\nx\n");
        git(
            &work,
            &["tag", name, &write_object(&work, "tag", &tag).await],
        )
        .await;
    }
    for number in 2..=32 {
        git(&work, &["tag", &format!("v{number}")]).await;
    }
    mirror(&forge, &work).await;
    let mut expected = vec!["a-newest".to_owned()];
    expected.extend((1..=32).rev().map(|number| format!("v{number}")));
    expected.extend(["light".to_owned(), "z-oldest".to_owned()]);
    for (query, range) in [
        ("", 0..30),
        ("page=2", 30..35),
        ("page=0&limit=0", 0..35),
        ("page=-1", 0..35),
    ] {
        let tags = get_json(&forge, &format!("tags?{query}")).await;
        let names = tags.as_array().unwrap().iter();
        let names: Vec<&str> = names.map(|tag| tag["name"].as_str().unwrap()).collect();
        assert_eq!(names, expected[range], "{query}");
    }
    let page = forge.get(&format!("{PAGE}/tags")).await.text();
    let page = page + &forge.get(&format!("{PAGE}/tags?page=2")).await.text();
    let position = |name: &String| page.find(&format!(">{name}<")).unwrap();
    assert!(expected.iter().map(position).is_sorted());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_merge_takes_the_branch_when_a_tag_has_its_name() {
    let (forge, work) = forge_with_sample(false).await;
    git(&work, &["checkout", "-q", "-b", "twice", "main"]).await;
    git(&work, &["tag", "twice"]).await;
    std::fs::write(work.join("merged.txt"), "merged").unwrap();
    git(&work, &["add", "merged.txt"]).await;
    git(&work, &["commit", "-q", "-m", "ahead of the tag"]).await;
    mirror(&forge, &work).await;
    let merge = Request::new("POST", &format!("{API}/merges")).by("alice");
    let merged = forge
        .send(merge.json(&json!({"base": "main", "head": "twice"})))
        .await;
    assert_eq!(merged.status, 201, "{}", merged.text());
    assert_eq!(
        forge.get(&format!("{API}/raw/merged.txt")).await.text(),
        "merged"
    );
}
