//! Licences, `.gitignore` files, organisations and templates.

use domain::User;
use domain::accounts::Owner;
use domain::organizations::{NewOrganization, Role};
use frontend_code::CodeModule;
use frontend_home::HomeModule;
use frontend_repositories::LicenseModule;
use serde_json::{Value, json};

use crate::api_client::{call, listed, send};
use crate::forge::TestForge;
use crate::git::{commit, git};
use crate::http::Request;
use crate::lfs::oid;
use crate::site;

async fn start_with_licences() -> TestForge {
    let builder = TestForge::builder().modules(|state| {
        vec![
            Box::new(CodeModule),
            Box::new(HomeModule),
            Box::new(LicenseModule::new(state)),
        ]
    });
    builder.start().await
}

#[tokio::test]
async fn a_licence_is_filled_in_and_detected_again_after_a_push() {
    let forge = start_with_licences().await;
    forge.user("alice").await;
    let offered = call(&forge, "", "GET /licenses", 200).await.text();
    assert!(offered.contains("\"key\":\"Apache-2.0\""));
    assert!(
        call(&forge, "", "GET /gitignore/templates", 200)
            .await
            .text()
            .contains("\"C++\"")
    );
    let ignore = call(&forge, "", "GET /gitignore/templates/rust", 200)
        .await
        .json();
    assert_eq!(
        ignore,
        json!({"name": "Rust", "source": "# Rust\ntarget/\n"})
    );
    call(&forge, "", "GET /licenses/none", 404).await;
    let mut new = json!({"name": "project", "auto_init": true, "license": "none"});
    assert!(
        send(&forge, "alice", "POST /user/repos", new.clone(), 422)
            .await
            .message()
            .contains("license")
    );
    new["license"] = json!("mit");
    let created = send(&forge, "alice", "POST /user/repos", new, 201)
        .await
        .json();
    assert_eq!(created["licenses"], json!(["MIT"]));
    let year = &created["created_at"].as_str().unwrap()[..4];
    let text = call(&forge, "", "GET /repos/alice/project/raw/LICENSE", 200)
        .await
        .text();
    assert!(
        text.contains(&format!("Copyright (c) {year} alice\n")),
        "{text}"
    );

    let url = forge.url("alice", "alice/project.git");
    git(forge.scratch.path(), &["clone", "-q", &url, "work"]).await;
    let apache = call(&forge, "", "GET /licenses/Apache-2.0", 200)
        .await
        .json();
    commit(
        &forge.path("work"),
        "Licence-apache.txt",
        apache["body"].as_str().unwrap(),
    )
    .await;
    git(&forge.path("work"), &["push", "-q"]).await;
    let detected = call(&forge, "", "GET /repos/alice/project/licenses", 200)
        .await
        .json();
    assert_eq!(detected, json!(["MIT", "Apache-2.0"]));
    // The relay publishes the push in the background.
    let stored = async || {
        call(&forge, "", "GET /repos/alice/project", 200)
            .await
            .json()["licenses"]
            .take()
    };
    while stored().await == json!(["MIT"]) {
        tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        forge.run_jobs().await;
    }
    assert_eq!(stored().await, json!(["Apache-2.0", "MIT"]));
}

#[tokio::test]
#[expect(
    clippy::too_many_lines,
    reason = "one scenario, whose steps build on each other"
)]
async fn repositories_are_created_in_organizations_with_their_visibility_and_units() {
    let forge = site::start().await;
    let (alice, bob) = (forge.user("alice").await, forge.user("bob").await);
    forge.account("boss", true).await;
    let new = NewOrganization {
        name: "team",
        ..NewOrganization::default()
    };
    let organizations = &forge.forge.organizations;
    let team = organizations.create(&alice, new).await.unwrap();
    organizations
        .set_role(&team.owner, &bob, Role::Billing)
        .await
        .unwrap();
    send(
        &forge,
        "bob",
        "POST /orgs/team/repos",
        json!({"name": "a"}),
        403,
    )
    .await;
    send(
        &forge,
        "alice",
        "POST /admin/users/team/repos",
        json!({"name": "a"}),
        403,
    )
    .await;
    send(
        &forge,
        "alice",
        "POST /orgs/bob/repos",
        json!({"name": "a"}),
        404,
    )
    .await;
    let internal =
        json!({"name": "a", "visibility": "internal", "has_wiki": false, "auto_init": true});
    let created = send(&forge, "alice", "POST /orgs/team/repos", internal, 201)
        .await
        .json();
    assert_eq!(
        [
            &created["internal"],
            &created["has_wiki"],
            &created["has_releases"]
        ],
        [true, false, true]
    );
    send(
        &forge,
        "alice",
        "POST /org/team/repos",
        json!({"name": "b", "private": true}),
        201,
    )
    .await;
    send(
        &forge,
        "boss",
        "POST /admin/users/bob/repos",
        json!({"name": "c"}),
        201,
    )
    .await;
    let fork = json!({"organization": "team"});
    send(&forge, "bob", "POST /repos/bob/c/forks", fork.clone(), 403).await;
    send(&forge, "alice", "POST /repos/bob/c/forks", fork, 202).await;
    assert_eq!(
        listed(&forge, "", "/repos?q=team/", "full_name").await,
        "team/c"
    );
    assert_eq!(listed(&forge, "bob", "/repos?q=team/", "name").await, "a c");
    assert_eq!(
        listed(&forge, "alice", "/repos?q=team/", "name").await,
        "a b c"
    );
    check_search_filters(&forge, &team.owner, &alice).await;
    check_visibility_changes(&forge, &created).await;
}

async fn check_search_filters(forge: &TestForge, team: &Owner, alice: &User) {
    let organizations = &forge.forge.organizations;
    let owners = organizations
        .team_by_name(team.id, "Owners")
        .await
        .unwrap()
        .unwrap();
    for (query, own, others) in [
        (format!("uid={}", alice.id), "a b c", ""),
        (format!("uid={}&exclusive=true", alice.id), "", ""),
        ("mode=collaborative".to_owned(), "a b c", ""),
        (format!("team_id={}", owners.id), "a b c", ""),
    ] {
        for (user, expected) in [("alice", own), ("bob", others)] {
            assert_eq!(
                listed(forge, user, &format!("/repos?{query}"), "name").await,
                expected,
                "{query}"
            );
        }
    }
}

async fn check_visibility_changes(forge: &TestForge, created: &Value) {
    let edit = "PATCH /repos/team/a";
    // A client that reads the repository and writes it back must not change its visibility.
    let same = send(
        forge,
        "alice",
        edit,
        json!({"private": true, "has_wiki": true}),
        200,
    )
    .await
    .json();
    assert_eq!(
        (&same["visibility"], &same["has_wiki"]),
        (&json!("internal"), &json!(true))
    );
    for body in [
        json!({"visibility": "secret"}),
        json!({"visibility": "public", "private": true}),
    ] {
        assert!(
            send(forge, "alice", edit, body, 422)
                .await
                .message()
                .contains("visibility")
        );
    }
    send(forge, "alice", edit, json!({"visibility": "private"}), 200).await;
    call(
        forge,
        "bob",
        &format!("GET /repositories/{}", created["id"]),
        404,
    )
    .await;
    for name in ["-", "..", "x.git", "x.wiki", "x.atom"] {
        send(
            forge,
            "alice",
            "POST /orgs/team/repos",
            json!({"name": name}),
            422,
        )
        .await;
    }
}

#[tokio::test]
#[expect(
    clippy::too_many_lines,
    reason = "one scenario, whose steps build on each other"
)]
async fn a_template_gives_one_commit_its_lfs_files_and_its_topics() {
    let forge = site::start().await;
    forge.user("alice").await;
    forge.user("bob").await;
    let new = json!({"name": "starter", "default_branch": "trunk", "auto_init": true});
    send(&forge, "alice", "POST /user/repos", new, 201).await;
    let objects = [&b"an old large file"[..], b"a large file"];
    git(
        forge.scratch.path(),
        &[
            "clone",
            "-q",
            &forge.url("alice", "alice/starter.git"),
            "work",
        ],
    )
    .await;
    let work = forge.path("work");
    for content in objects {
        let (id, size) = (oid(content), content.len());
        let upload = Request::new(
            "PUT",
            &format!("/alice/starter.git/info/lfs/objects/{id}/{size}"),
        );
        assert_eq!(
            forge
                .send(upload.by("alice").body("application/octet-stream", content))
                .await
                .status,
            200
        );
        let pointer =
            format!("version https://git-lfs.github.com/spec/v1\noid sha256:{id}\nsize {size}\n");
        commit(&work, "large.bin", &pointer).await;
    }
    git(&work, &["push", "-q"]).await;
    call(&forge, "alice", "PUT /repos/alice/starter/topics/rust", 204).await;
    // The header of a GIF image of one pixel.
    let image = json!({"image": "R0lGODlhAQABAAAAACwAAAAAAQABAAACAA=="});
    send(
        &forge,
        "alice",
        "POST /repos/alice/starter/avatar",
        image,
        204,
    )
    .await;
    let generate = "POST /repos/alice/starter/generate";
    let options = json!({"owner": "bob", "name": "app", "git_content": true, "topics": true,
        "avatar": true, "private": true});
    assert!(
        send(&forge, "bob", generate, options.clone(), 422)
            .await
            .message()
            .contains("not a template")
    );
    send(
        &forge,
        "alice",
        "PATCH /repos/alice/starter",
        json!({"template": true}),
        200,
    )
    .await;
    assert_eq!(
        listed(&forge, "", "/repos/search?template=true", "name").await,
        "starter"
    );
    send(&forge, "alice", generate, options.clone(), 403).await;
    send(
        &forge,
        "bob",
        generate,
        json!({"owner": "bob", "name": "app"}),
        422,
    )
    .await;
    let app = send(&forge, "bob", generate, options.clone(), 201)
        .await
        .json();
    assert_eq!(
        [&app["private"], &app["fork"], &app["template"]],
        [true, false, false]
    );
    assert_eq!(
        (&app["topics"], &app["default_branch"]),
        (&json!(["rust"]), &json!("trunk"))
    );
    send(&forge, "bob", generate, options, 409).await;
    assert!(app["avatar_url"].as_str().unwrap().contains("/bob/app?v="));
    check_independence(&forge, objects).await;
}

async fn check_independence(forge: &TestForge, objects: [&[u8]; 2]) {
    let id = call(forge, "alice", "GET /repos/alice/starter", 200)
        .await
        .json()["id"]
        .take();
    call(forge, "alice", "DELETE /repos/alice/starter", 204).await;
    call(forge, "alice", &format!("DELETE /deleted/repos/{id}"), 204).await;
    forge.forge.lfs.reconcile().await.unwrap();
    git(
        forge.scratch.path(),
        &["clone", "-q", &forge.url("bob", "bob/app.git"), "app"],
    )
    .await;
    let tree = git(&forge.path("work"), &["rev-parse", "HEAD^{tree}"]).await;
    assert_eq!(
        git(&forge.path("app"), &["log", "--format=%T %an"]).await,
        format!("{tree} bob")
    );
    assert_eq!(
        call(forge, "bob", "GET /repos/bob/app/media/large.bin", 200)
            .await
            .body,
        objects[1]
    );
    let old = Request::get(&format!(
        "/bob/app.git/info/lfs/objects/{}",
        oid(objects[0])
    ));
    assert_eq!(forge.send(old.by("bob")).await.status, 404);
}
