//! Modules from tagged repositories.

use domain::repositories::{NewRepository, RepositoryVisibility};
use platform_testkit::Request;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::{Harness, expect};

use super::{BASE, assert_responses, list, module, put};

/// Runs a script in a new git repository, and pushes its tags to a new repository of alice.
/// `add PATH TEXT` writes a file, and `release TAG...` commits all files and tags them.
pub(super) async fn push(h: &Harness, shell: &Shell, name: &str, is_private: bool, script: &str) {
    let visibility = RepositoryVisibility::private_if(is_private);
    let new = NewRepository {
        name,
        visibility,
        ..NewRepository::default()
    };
    h.forge
        .forge
        .repositories
        .create((&h.alice).into(), new)
        .await
        .unwrap();
    let url = h.forge.url("alice", &format!("alice/{name}"));
    let script = format!(
        r#"git config --global user.name alice; git config --global user.email alice@example.org
        git init -q -b main {name}; cd {name}
        add() {{ mkdir -p "$(dirname "$1")"; printf "${{2:-text}}\n" >"$1"; }}
        release() {{
            git add -A; GIT_COMMITTER_DATE='1700000000 +0100' git commit -qm release
            for tag; do git tag -am release $tag; done
        }}
        {script}
        git push -q --tags {url} main"#
    );
    shell.run(&script).await;
}

/// Starts with the public repository `lib` and the private one `old`.
async fn start_with_repositories() -> Option<(Harness, Shell)> {
    let shell = Shell::with(&["git"])?;
    let h = Harness::start(crate::registry_languages::ALL).await;
    let history = "add go.mod 'module forge.example/alice/lib'; add sub/go.mod 'module forge.example/alice/lib/sub'
        release v1.9.0 v1.10.0 v1.11.0-rc.1 v1.2 v1.3.0+build v2.0.0 sub/v0.1.0 other/v1.0.0
        git tag v1.0.0 HEAD^{tree}
        add go.mod 'module forge.example/alice/lib/v2'; release v2.1.0 v1.12.0
        add v3/go.mod 'module forge.example/alice/lib/v3'; release v3.0.0
        add .gitattributes '*.go ident'; release v2.2.0
        rm .gitattributes; add a/x; add A/y; release v2.3.0
        rm -r A; head -c 5000000 /dev/zero >big; blob=$(git hash-object -w big); git add -A
        for n in $(seq 105); do echo \"100644 $blob\tbig$n\"; done | git update-index --index-info
        git commit -qm large; git tag v2.4.0";
    push(&h, &shell, "lib", false, history).await;
    push(&h, &shell, "old", true, "add a.go; release v1.0.0 v2.0.0").await;
    Some((h, shell))
}

#[tokio::test(flavor = "multi_thread")]
async fn tags_that_fit_the_module_path_are_its_versions() {
    let Some((h, _)) = start_with_repositories().await else {
        return;
    };
    let base = format!("{BASE}/forge.example/alice");
    assert_eq!(list(&h, &base, "lib").await, "v1.9.0 v1.10.0 v1.11.0-rc.1");
    assert_eq!(
        list(&h, &base, "lib/v2").await,
        "v2.1.0 v2.2.0 v2.3.0 v2.4.0"
    );
    assert_eq!(list(&h, &base, "lib/v3").await, "v3.0.0");
    assert_eq!(list(&h, &base, "lib/sub").await, "v0.1.0");
    let cases = [
        (
            "lib/@latest",
            200,
            r#"{"Time":"2023-11-14T22:13:20Z","Version":"v1.10.0"}"#,
        ),
        ("lib/v3/@v/v3.0.0.mod", 200, "lib/v3"),
        (
            "lib/@v/v1.9.0.zip",
            200,
            "forge.example/alice/lib@v1.9.0/go.mod",
        ),
        ("!lib/@v/v1.9.0.zip", 404, "spelled differently"),
        ("lib/@v/v1.0.0.zip", 404, "not a commit"),
        ("lib/@v/v1.12.0.info", 404, "major version"),
        ("lib/@v/v2.0.0.info", 404, "must end in /vN"),
        ("lib/@v/main.info", 404, "not found"),
        ("lib/other/@v/list", 404, "not found"),
        ("lib/v2/@v/v2.2.0.zip", 404, "sets ident"),
        ("lib/v2/@v/v2.3.0.zip", 404, "collide"),
        ("lib/v2/@v/v2.4.0.zip", 413, "the module is larger"),
        ("old/@v/list", 404, "read:repository"),
    ];
    assert_responses(&h, &base, &cases).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn versions_follow_the_permissions_and_tags_of_the_repository() {
    let Some((h, shell)) = start_with_repositories().await else {
        return;
    };
    let base = format!("{BASE}/forge.example/alice");
    let token = h.forge.token(&h.alice, &["read:repository"]).await;
    let limited = h
        .forge
        .token(&h.alice, &["read:repository", "public-only"])
        .await;
    for (file, part) in [
        ("list", "v1.0.0\nv2.0.0+incompatible\n"),
        ("v2.0.0+incompatible.zip", "a.go"),
    ] {
        let get = || Request::get(&format!("{base}/old/@v/{file}"));
        let body = expect(200, h.forge.send(get().token(&token)).await).body;
        assert!(String::from_utf8_lossy(&body).contains(part));
        for request in [get(), get().by("bob"), get().token(&limited)] {
            expect(404, h.forge.send(request).await);
        }
    }
    let zip = format!("{base}/lib/@v/v1.9.0.zip");
    let other = h.forge.add_frontend("second").await;
    expect(200, Request::get(&zip).send(other.http).await);
    assert_eq!(
        h.count("registry_cache").await,
        2,
        "frontends share each zip"
    );
    expect(404, h.get(&zip.replacen("alice", "bob", 1)).await);

    let url = h.forge.url("alice", "alice/lib");
    shell
        .run(&format!(
            "git -C lib push -q {url} :v1.9.0 v1.10.0:refs/tags/v1.10.1"
        ))
        .await;
    assert_eq!(list(&h, &base, "lib").await, "v1.10.0 v1.10.1 v1.11.0-rc.1");
    expect(404, h.get(&zip).await);
    let content = module("forge.example/alice/lib@v0.5.0", &[("a.go", "")]);
    h.assert_refused(put(BASE, content.clone()), 403, "write:repository")
        .await;
    let scopes = ["write:package", "write:repository"];
    let token = h.forge.token(&h.alice, &scopes).await;
    expect(201, h.forge.send(put(BASE, content).token(&token)).await);
    assert_eq!(
        list(&h, &base, "lib").await,
        "v0.5.0",
        "uploads replace the tags"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_archive_is_served_without_room_to_cache_it() {
    let Some((h, _)) = start_with_repositories().await else {
        return;
    };
    h.forge.frontend().state().space.update(0, false);
    let base = format!("{BASE}/forge.example/alice");
    assert_responses(
        &h,
        &base,
        &[("lib/@v/v1.9.0.zip", 200, "lib@v1.9.0/go.mod")],
    )
    .await;
    assert_eq!(h.count("registry_cache").await, 0);
}
