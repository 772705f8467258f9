//! Histories with the faults that old tools left behind.

use std::path::Path;

use git_id::ObjectId;
use serde_json::{Value, json};

use crate::clone_and_push::create;
use crate::forge::TestForge;
use crate::git::{fails, git, inventory, run};
use crate::http::{Request, Response};
use crate::maintenance::maintain;
use crate::site;

const API: &str = "/api/v1/repos/alice/project";
const IDENT: &str = "A <a@example.org> 1300000000 +0000";

/// Malformed author, committer and tagger lines, with the check that each fails.
const IDENTS: [(&str, &str); 11] = [
    ("<a@example.org> 1300000000 +0000", "missingNameBeforeEmail"),
    ("A 1300000000 +0000", "missingEmail"),
    ("A> <a@example.org> 1300000000 +0000", "badName"),
    (
        "A<a@example.org> 1300000000 +0000",
        "missingSpaceBeforeEmail",
    ),
    ("A <a@example.org 1300000000 +0000", "badEmail"),
    ("A <a@example.org>", "missingSpaceBeforeDate"),
    (
        "A <a@example.org> <b@example.org> 1300000000 +0000",
        "badDate",
    ),
    ("A <a@example.org> -5 +0000", "badDate"),
    ("A <a@example.org> 01300000000 +0000", "zeroPaddedDate"),
    (
        "A <a@example.org> 99999999999999999999 +0000",
        "badDateOverflow",
    ),
    ("A <a@example.org> 1300000000 +051800", "badTimezone"),
];

async fn write_object(work: &Path, kind: &str, data: impl AsRef<[u8]>) -> String {
    std::fs::write(work.join(".git/object"), data).unwrap();
    git(
        work,
        &[
            "hash-object",
            "-w",
            "--literally",
            "-t",
            kind,
            ".git/object",
        ],
    )
    .await
}

/// Writes a tree with exactly these modes, names and ids, in this order.
pub(crate) async fn tree_of(work: &Path, entries: &[(&str, &str, &str)]) -> String {
    let mut data = Vec::new();
    for (mode, name, id) in entries {
        data.extend(format!("{mode} {name}\0").bytes());
        data.extend(id.parse::<ObjectId>().unwrap().as_bytes());
    }
    write_object(work, "tree", data).await
}

/// Writes a root commit.
pub(crate) async fn commit_of(work: &Path, tree: &str) -> String {
    git(work, &["commit-tree", "-m", "root", tree]).await
}

/// Creates `main` with every tolerated fault, and returns its commits, oldest first. Each adds a
/// line to `log.txt` and reorders the root tree.
async fn write_history(work: &Path) -> Vec<String> {
    let both = |(line, _)| format!("author {line}\ncommitter {line}\n");
    let mut headers = Vec::from(IDENTS.map(both));
    let (author, committer) = (format!("author {IDENT}\n"), format!("committer {IDENT}\n"));
    headers.push(format!("{author}{author}{committer}"));
    headers.push(format!("{author}{committer}\nNUL: \0"));
    headers.extend([author, committer]);
    let kept = write_object(work, "blob", "kept\n").await;
    let null = "0".repeat(40);
    let directory = tree_of(
        work,
        &[("100600", "z.txt", &kept), ("100644", "a.txt", &kept)],
    )
    .await;
    let (mut commits, mut log) = (Vec::<String>::new(), String::new());
    for (number, headers) in headers.iter().enumerate() {
        log = format!("{log}line {number}\n");
        let blob = write_object(work, "blob", &log).await;
        let mut entries = [
            ("100664", "log.txt", blob.as_str()),
            ("040000", "padded", &directory),
            ("160000", "module", &null),
            ("40755", "odd", &directory),
            ("120777", "link", &kept),
            ("40000", ".gitattributes", &directory),
        ];
        entries.rotate_left(number % 6);
        let tree = tree_of(work, &entries).await;
        let parent = commits.last().map(|id| format!("parent {id}\n"));
        let parent = parent.unwrap_or_default();
        let text = format!("tree {tree}\n{parent}{headers}\ncommit {number}\n");
        commits.push(write_object(work, "commit", text).await);
    }
    for (number, ((line, _), id)) in IDENTS.iter().zip(&commits).enumerate() {
        let text = format!("object {id}\ntype commit\ntag v{number}\ntagger {line}\n\nold\n");
        let tag = write_object(work, "tag", text).await;
        git(work, &["update-ref", &format!("refs/tags/v{number}"), &tag]).await;
    }
    git(
        work,
        &["update-ref", "refs/heads/main", commits.last().unwrap()],
    )
    .await;
    commits
}

/// Creates alice's public project and an empty working copy of it.
async fn start(forge: &TestForge) -> std::path::PathBuf {
    let alice = forge.user("alice").await;
    create(forge, &alice, "project", false).await;
    let url = forge.url("alice", "alice/project.git");
    git(forge.scratch.path(), &["clone", &url, "work"]).await;
    forge.path("work")
}

async fn get(forge: &TestForge, path: &str) -> Response {
    let response = forge.get(path).await;
    assert_eq!(response.status, 200, "{path}: {}", response.text());
    response
}

fn field<'a>(list: &'a Value, name: &str) -> Vec<&'a str> {
    let items = list.as_array().unwrap().iter();
    items.map(|item| item[name].as_str().unwrap()).collect()
}

async fn assert_readable(forge: &TestForge, commits: &[String]) {
    let listed = get(forge, &format!("{API}/commits?limit=50")).await.json();
    assert!(field(&listed, "sha").iter().rev().eq(commits));
    let listed = get(forge, &format!("{API}/commits?limit=50&path=odd/a.txt")).await;
    assert_eq!(field(&listed.json(), "sha"), [&commits[0]]);
    for id in &commits[1..] {
        let commit = get(forge, &format!("{API}/git/commits/{id}")).await.json();
        assert_eq!(field(&commit["files"], "filename"), ["log.txt"]);
        get(forge, &format!("{API}/git/commits/{id}.patch")).await;
        get(forge, &format!("/alice/project/commit/{id}")).await;
    }
    let tags = get(forge, &format!("{API}/tags")).await.json();
    assert_eq!(field(&tags, "id").len(), IDENTS.len());
    for id in field(&tags, "id") {
        get(forge, &format!("{API}/git/tags/{id}")).await;
    }
    let blame = get(forge, "/alice/project/blame/branch/main/log.txt")
        .await
        .text();
    assert!(commits.iter().all(|id| blame.contains(id)), "{blame}");
    let overview = get(forge, "/alice/project").await.text();
    assert!(overview.contains("src/branch/main/odd"), "{overview}");
    for page in [
        "tags",
        "branches",
        "commits/branch/main",
        "src/branch/main/odd",
    ] {
        get(forge, &format!("/alice/project/{page}")).await;
    }
    for path in [
        "contents",
        "branches",
        "languages",
        "compare/v1...main",
        "search?q=kept",
        "archive/main.zip",
    ] {
        get(forge, &format!("{API}/{path}")).await;
    }
    assert_eq!(
        get(forge, &format!("{API}/raw/padded/a.txt")).await.text(),
        "kept\n"
    );
    let archive = get(forge, &format!("{API}/archive/v7.tar.gz")).await;
    let file = forge.path("archive.tar.gz");
    std::fs::write(&file, archive.body).unwrap();
    let tar = std::process::Command::new("tar")
        .arg("-tzf")
        .arg(file)
        .output()
        .unwrap();
    let names = String::from_utf8(tar.stdout).unwrap();
    assert!(
        tar.status.success() && names.contains("odd/z.txt"),
        "{names}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn every_harmless_fault_is_accepted_with_a_warning_and_readable() {
    let forge = site::start().await;
    let work = start(&forge).await;
    let commits = write_history(&work).await;
    git(&work, &["push", "origin", "v1^{}:refs/heads/main"]).await;
    let url = forge.anonymous_url("alice/project.git");
    git(&work, &["clone", "--mirror", &url, "../early"]).await;
    let output = run(&work, &["push", "-q", "--tags", "origin", "main"]).await;
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{stderr}");
    let others = "multipleAuthors nulInCommit missingAuthor missingCommitter nullSha1 \
                  treeNotSorted badFilemode zeroPaddedFilemode gitattributesBlob";
    for check in others.split(' ').chain(IDENTS.map(|(_, check)| check)) {
        assert_eq!(
            stderr.matches(&format!(": {check}: ")).count(),
            1,
            "{check}: {stderr}"
        );
    }
    assert!(stderr.contains(" and 3 more: badDate: "), "{stderr}");
    assert_readable(&forge, &commits).await;

    maintain(&forge, "full").await;
    let derived = crate::maintenance::wait_for_artefacts(&forge).await.files;
    for name in ["commit-graph", ".bitmap"] {
        assert!(
            derived.iter().any(|file| file.name.ends_with(name)),
            "{name}"
        );
    }
    let mut forge = forge;
    forge.restart("second").await;
    assert_readable(&forge, &commits).await;
    let url = forge.anonymous_url("alice/project.git");
    git(&forge.path("early"), &["fetch", &url, "refs/*:refs/*"]).await;
    git(&work, &["clone", "--mirror", &url, "../late"]).await;
    for copy in ["early", "late"] {
        assert_eq!(inventory(&forge.path(copy)).await, inventory(&work).await);
    }
    git(
        &work,
        &[
            "clone",
            "--bare",
            "--depth=3",
            "--filter=blob:none",
            &url,
            "../part",
        ],
    )
    .await;

    let edit = Request::new("POST", &format!("{API}/contents/odd/new.txt")).by("alice");
    let edit = forge.send(edit.json(&json!({ "content": "eA==" }))).await;
    assert_eq!(edit.status, 201, "{}", edit.text());
    let listed = get(&forge, &format!("{API}/contents/odd")).await.json();
    assert_eq!(field(&listed, "name"), ["a.txt", "new.txt", "z.txt"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn duplicate_entries_are_refused_until_a_setting_allows_them() {
    let forge = site::start().await;
    let work = start(&forge).await;
    let blob = write_object(&work, "blob", "twice\n").await;
    let tree = tree_of(&work, &[("100644", "a", blob.as_str()); 2]).await;
    let commit = commit_of(&work, &tree).await;
    let refspec = format!("{commit}:refs/heads/main");
    let stderr = fails(&work, &["push", "origin", &refspec]).await;
    for part in [
        &tree,
        "\"duplicateEntries\"",
        "frontend.fsck.allow,",
        "frontend.fsck.allow_objects",
    ] {
        assert!(stderr.contains(part), "{part}: {stderr}");
    }
    for by_object in [false, true] {
        let forge = site::start_with(|config| match by_object {
            true => config.fsck.allow_objects = vec![tree.clone()],
            false => config.fsck.allow = vec!["duplicateentries".to_owned()],
        })
        .await;
        let copy = start(&forge).await;
        git(
            &work,
            &["push", &forge.url("alice", "alice/project.git"), &refspec],
        )
        .await;
        git(&copy, &["fetch"]).await;
        assert_eq!(git(&copy, &["rev-parse", "origin/main"]).await, commit);
        for page in [
            "",
            "/blame/branch/main/a",
            "/archive/main.zip",
            &format!("/commit/{commit}"),
        ] {
            get(&forge, &format!("/alice/project{page}")).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_setting_admits_a_broken_link() {
    let forge = site::start_with(|config| config.fsck.allow = vec!["badTree".to_owned()]).await;
    let work = start(&forge).await;
    let null = "0".repeat(40);
    let dangling = tree_of(&work, &[("100644", "a", &null)]).await;
    for tree in [dangling, write_object(&work, "tree", "garbage").await] {
        let text = format!("tree {tree}\nauthor {IDENT}\ncommitter {IDENT}\n\nbroken\n");
        let commit = write_object(&work, "commit", text).await;
        // Git would not send this, so the request is built by hand.
        let list = work.join(".git/list");
        std::fs::write(&list, format!("{commit}\n{tree}\n")).unwrap();
        let mut pack = std::process::Command::new("git");
        pack.current_dir(&work)
            .args(["pack-objects", "--stdout", "-q"]);
        let pack = pack
            .stdin(std::fs::File::open(list).unwrap())
            .output()
            .unwrap();
        assert!(pack.status.success(), "{pack:?}");
        let line = format!("{null} {commit} refs/heads/main\0 report-status\n");
        let body = [
            format!("{:04x}{line}0000", line.len() + 4).into_bytes(),
            pack.stdout,
        ]
        .concat();
        let request = Request::new("POST", "/alice/project.git/git-receive-pack").by("alice");
        let report = forge
            .send(request.body("application/x-git-receive-pack-request", body))
            .await;
        assert!(
            report.text().contains("ng refs/heads/main"),
            "{}",
            report.text()
        );
    }
    assert_eq!(git(&work, &["ls-remote", "origin"]).await, "");
}
