//! Stored packs at addresses of their own, as git gets them and as nobody else does.

use std::path::Path;
use std::time::Duration;

use domain::repositories::Edit;
use git_id::ObjectId;
use storage_node_api::repository::Pack;

use crate::clone_and_push::{create, filled};
use crate::forge::{PASSWORD, TestForge};
use crate::git::{commit, git, inventory, run, sample};
use crate::http::{Request, Response};
use crate::maintenance::maintain;
use crate::site;

const SERVICE: &str = "/alice/project.git/git-upload-pack";

/// What `bundle-uri` answers, line by line.
async fn bundle_lines(forge: &TestForge, request: Request) -> Vec<String> {
    let kind = "application/x-git-upload-pack-request";
    let asked = request.header("Git-Protocol", "version=2");
    let answer = forge
        .send(asked.body(kind, "0016command=bundle-uri0000"))
        .await;
    assert_eq!(answer.status, 200, "{}", answer.text());
    let (text, mut rest, mut lines) = (answer.text(), 0, Vec::new());
    while let Ok(length @ 5..) = usize::from_str_radix(&text[rest..rest + 4], 16) {
        lines.push(text[rest + 4..rest + length].to_owned());
        rest += length;
    }
    lines
}

/// The address of the bundle.
async fn bundle(forge: &TestForge, request: Request) -> String {
    let lines = bundle_lines(forge, request).await;
    assert_eq!(lines[..2], ["bundle.version=1", "bundle.mode=all"]);
    let uri = lines[2].strip_prefix("bundle.stored.uri=").unwrap();
    uri.replace("forge.example", &forge.address.to_string())
}

fn largest(packs: &[Pack]) -> ObjectId {
    packs.iter().max_by_key(|pack| pack.bytes).unwrap().checksum
}

fn path_of(forge: &TestForge, address: &str) -> String {
    let server = format!("http://{}", forge.address);
    address.strip_prefix(&server).unwrap().to_owned()
}

/// How many objects are in the packs of a repository, each as often as it is there, and how many
/// there are.
async fn stored(repository: &Path) -> (usize, usize) {
    let packs = repository.join("objects/pack");
    let mut listed = Vec::new();
    for file in std::fs::read_dir(packs).unwrap() {
        let path = file.unwrap().path();
        if path.extension().is_some_and(|extension| extension == "idx") {
            let verified = git(repository, &["verify-pack", "-v", path.to_str().unwrap()]).await;
            let objects = verified.lines().filter_map(|line| line.split(' ').next());
            let is_id = |word: &&str| word.len() == 40;
            listed.extend(objects.filter(is_id).map(str::to_owned));
        }
    }
    let all = listed.len();
    listed.sort_unstable();
    listed.dedup();
    (all, listed.len())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_clone_gets_a_stored_pack_by_itself_and_nothing_twice() {
    let forge = filled().await;
    let work = forge.path("work");
    let mirror = |to: &str, url: &str| {
        let to = forge.path(to).to_str().unwrap().to_owned();
        let settings = [
            "-c",
            "fetch.uriprotocols=http,https",
            "clone",
            "-q",
            "--mirror",
        ];
        let arguments = [&settings[..], &[url, &to]].concat();
        arguments.into_iter().map(str::to_owned).collect::<Vec<_>>()
    };
    let scratch = forge.scratch.path();
    for (round, news) in [
        ("first", None),
        ("second", Some("news")),
        ("third", Some("more")),
    ] {
        if let Some(news) = news {
            commit(&work, "news.txt", news).await;
            git(&work, &["push", "-q", "origin", "main"]).await;
        }
        let arguments = mirror(round, &forge.anonymous_url("alice/project.git"));
        let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
        git(scratch, &arguments).await;
        let clone = forge.path(round);
        assert_eq!(inventory(&clone).await, inventory(&work).await, "{round}");
        git(&clone, &["fsck", "--strict"]).await;
        let (all, different) = stored(&clone).await;
        assert_eq!(all, different, "{round}: something came twice");
        let packs = std::fs::read_dir(clone.join("objects/pack")).unwrap();
        let names = packs.map(|file| file.unwrap().file_name().into_string().unwrap());
        let packs = names.filter(|name| name.ends_with(".pack")).count();
        assert_eq!(packs, 2, "{round}: one by itself, one with the rest");
    }
    // Nothing is left where one pack is all there is.
    let alice = forge.forge.accounts.by_name("alice").await;
    create(&forge, &alice.unwrap().unwrap(), "small", false).await;
    let url = forge.url("alice", "alice/small");
    git(&work, &["push", "-q", &url, "main"]).await;
    let arguments = mirror("small", &url);
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    git(scratch, &arguments).await;
    let main = ["rev-parse", "refs/heads/main"];
    assert_eq!(
        git(&forge.path("small"), &main).await,
        git(&work, &main).await
    );
    git(&forge.path("small"), &["fsck", "--strict"]).await;
    // Less than all of a pack: it stays where it is.
    let url = forge.anonymous_url("alice/project.git");
    let part = forge.path("part").to_str().unwrap().to_owned();
    let settings = ["-c", "fetch.uriprotocols=http", "clone", "-q", "--bare"];
    let what = [
        "--single-branch",
        "--no-tags",
        "-b",
        "feature/x",
        &url,
        &part,
    ];
    git(scratch, &[&settings[..], &what[..]].concat()).await;
    let packs = std::fs::read_dir(forge.path("part/objects/pack")).unwrap();
    assert_eq!(packs.count(), 2, "a pack and its index");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_clone_begins_with_a_bundle() {
    let forge = filled().await;
    let work = forge.path("work");
    commit(&work, "news.txt", "news").await;
    git(&work, &["push", "-q", "origin", "main"]).await;
    let address = bundle(&forge, Request::new("POST", SERVICE)).await;
    let (to, url) = (forge.path("clone"), forge.anonymous_url("alice/project"));
    let to = to.to_str().unwrap();
    let option = format!("--bundle-uri={address}");
    let scratch = forge.scratch.path();
    let cloned = run(scratch, &["clone", "-q", "--bare", &option, &url, to]).await;
    let said = String::from_utf8_lossy(&cloned.stderr).into_owned();
    assert!(cloned.status.success() && said.is_empty(), "{said}");
    let clone = forge.path("clone");
    git(&clone, &["fsck", "--strict"]).await;
    assert!(
        !git(&clone, &["for-each-ref", "refs/bundles"])
            .await
            .is_empty()
    );
    git(&clone, &["cat-file", "-e", "main:news.txt"]).await;
    // Bases of the few deltas are put beside them.
    let (all, different) = stored(&clone).await;
    assert!(all < different + 4, "{all} came for {different}");
    // As a file it is a repository of its own.
    let answer = forge.get(&path_of(&forge, &address)).await;
    std::fs::write(forge.path("a.bundle"), answer.body).unwrap();
    git(&work, &["bundle", "verify", "-q", "../a.bundle"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_at_an_address_comes_in_parts_and_once() {
    let forge = filled().await;
    let address = bundle(&forge, Request::new("POST", SERVICE)).await;
    let path = path_of(&forge, &address);
    let ask = |method: &str, headers: &[(&str, &str)]| {
        let mut request = Request::new(method, &path);
        for (name, value) in headers {
            request = request.header(name, value);
        }
        forge.send(request)
    };
    let whole = ask("GET", &[]).await;
    assert_eq!(whole.status, 200, "{}", whole.text());
    assert!(whole.body.starts_with(b"# v2 git bundle\n"));
    let length = whole.body.len().to_string();
    assert_eq!(whole.header("content-length"), Some(length.as_str()));
    assert_eq!(whole.header("accept-ranges"), Some("bytes"));
    assert_eq!(
        whole.header("cache-control"),
        Some("public, max-age=600, immutable")
    );
    let tag = whole.header("etag").unwrap().to_owned();
    let head = ask("HEAD", &[]).await;
    assert_eq!((head.status, head.body.len()), (200, 0));
    assert_eq!(head.header("content-length"), Some(length.as_str()));
    let known = ask("GET", &[("If-None-Match", &tag)]).await;
    assert_eq!((known.status, known.body.len()), (304, 0));
    for range in [0..5, 3..200, 40..whole.body.len(), 500..501] {
        let asked = format!("bytes={}-{}", range.start, range.end - 1);
        let part = ask("GET", &[("Range", &asked), ("If-Range", &tag)]).await;
        assert_eq!((part.status, &part.body[..]), (206, &whole.body[range]));
    }
    let beyond = format!("bytes={length}-");
    assert_eq!(ask("GET", &[("Range", &beyond)]).await.status, 416);
    let again = bundle(&forge, Request::new("POST", SERVICE)).await;
    assert_eq!(again, address, "who asks twice gets the same address");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pack_that_is_replaced_is_still_there_for_those_who_were_sent_to_it_until_a_purge() {
    let forge = filled().await;
    let address = path_of(&forge, &bundle(&forge, Request::new("POST", SERVICE)).await);
    let before = forge.get(&address).await;
    let packs = maintain(&forge, "full").await;
    assert_eq!(packs.len(), 2, "the default branch, and the annotated tag");
    let after = forge.get(&address).await;
    assert_eq!((after.status, after.body), (200, before.body));
    let other = bundle(&forge, Request::new("POST", SERVICE)).await;
    assert!(other.contains(&largest(&packs).to_string()), "{other}");

    let found = forge.forge.repositories.find("alice", "project").await;
    let repository = found.unwrap().unwrap();
    for step in forge.git_module().content_purge_steps() {
        step.evict(&repository).await.unwrap();
    }
    assert_eq!(forge.get(&address).await.status, 410);
}

#[tokio::test(flavor = "multi_thread")]
async fn clones_are_offloaded_although_other_refs_have_objects_of_their_own() {
    let forge = filled().await;
    let (work, url) = (forge.path("work"), forge.anonymous_url("alice/project.git"));
    for name in ["refs/heads/topic", "refs/changes/1"] {
        commit(&work, "change.txt", name).await;
        git(&work, &["push", "-q", "origin", &format!("HEAD:{name}")]).await;
    }
    let main_line = largest(&maintain(&forge, "full").await);
    for option in ["--no-single-branch", "--single-branch"] {
        let to = format!("clone{option}");
        let arguments = [
            "-c",
            "fetch.uriprotocols=http",
            "clone",
            "-q",
            "--bare",
            option,
            &url,
            &to,
        ];
        git(forge.scratch.path(), &arguments).await;
        let (clone, pack) = (
            forge.path(&to),
            format!("objects/pack/pack-{main_line}.pack"),
        );
        assert!(clone.join(pack).exists(), "{option}");
        git(&clone, &["fsck", "--strict"]).await;
    }
}

fn assert_refused(answer: &Response, why: &str) {
    assert_eq!(answer.status, 403, "{why}: {}", answer.text());
    assert!(answer.text().contains("clone or fetch again"), "{why}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_address_is_good_for_one_pack_and_no_longer_than_its_holder_s_right() {
    let forge = filled().await;
    let (alice, bob) = (
        forge
            .forge
            .accounts
            .by_name("alice")
            .await
            .unwrap()
            .unwrap(),
        forge.user("bob").await,
    );
    create(&forge, &alice, "other", false).await;
    let anyone = path_of(&forge, &bundle(&forge, Request::new("POST", SERVICE)).await);
    assert_eq!(forge.get(&anyone).await.status, 200);
    let (place, pass) = anyone.split_once("?pass=").unwrap();
    let forged = format!("{place}?pass={}", pass.replacen('e', "f", 1));
    let elsewhere = anyone.replace("/project", "/other");
    let other_file = anyone.replace(".bundle", ".pack");
    let changed = [
        (place, "nothing is shown"),
        (&forged, "forged"),
        (&elsewhere, "for another repository"),
        (&other_file, "for another file"),
    ];
    for (path, why) in changed {
        assert_refused(&forge.get(path).await, why);
    }
    // What was public is so no more, and tokens end.
    let row = forge
        .forge
        .repositories
        .find("alice", "project")
        .await
        .unwrap()
        .unwrap();
    let private = Edit {
        visibility: Some(domain::repositories::RepositoryVisibility::Private),
        ..Edit::default()
    };
    forge.forge.repositories.edit(&row, private).await.unwrap();
    assert_refused(&forge.get(&anyone).await, "private now");
    let token = forge.token(&alice, &["read:repository"]).await;
    let asked = Request::new("POST", SERVICE).basic("alice", &token);
    let hers = path_of(&forge, &bundle(&forge, asked).await);
    let answer = forge.get(&hers).await;
    assert_eq!(answer.status, 200);
    let control = answer.header("cache-control");
    assert_eq!(control, Some("private, max-age=600, immutable"));
    forge.forge.tokens.revoke(alice.id, "0").await.unwrap();
    assert_refused(&forge.get(&hers).await, "revoked");
    let strangers = Request::new("POST", SERVICE).basic(&bob.name, PASSWORD);
    let kind = "application/x-git-upload-pack-request";
    let asked = strangers.header("Git-Protocol", "version=2");
    let answer = forge
        .send(asked.body(kind, "0016command=bundle-uri0000"))
        .await;
    assert_eq!(answer.status, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_address_ends() {
    let (forge, clock) = site::start_with_manual_clock().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "project", true).await;
    let work = forge.path("work");
    sample(&work).await;
    let url = forge.url("alice", "alice/project");
    git(&work, &["push", "-q", &url, "main"]).await;
    let asked = || Request::new("POST", SERVICE).by("alice");
    let path = path_of(&forge, &bundle(&forge, asked()).await);
    clock.advance(Duration::from_secs(29 * 60));
    assert_eq!(forge.get(&path).await.status, 200);
    clock.advance(Duration::from_secs(31 * 60));
    assert_refused(&forge.get(&path).await, "over");
    // What git makes of it: it goes on without.
    let option = format!("--bundle-uri=http://{}{path}", forge.address);
    let to = forge.path("clone").to_str().unwrap().to_owned();
    let scratch = forge.scratch.path();
    let said = run(scratch, &["clone", "-q", &option, &url, &to]).await;
    let complaint = String::from_utf8_lossy(&said.stderr);
    assert!(said.status.success(), "{complaint}");
    assert!(
        complaint.contains("failed to download bundle"),
        "{complaint}"
    );
    assert_eq!(inventory(&forge.path("clone")).await.0.lines().count(), 1);
}
