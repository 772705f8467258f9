use platform_testkit::Browser;

use super::{GIF, PAGE, Project, assert_contains};

const EDIT: &str = "/alice/project/edit/branch/main";
const BRANCHES: &str = "/alice/project/branches";

#[tokio::test(flavor = "multi_thread")]
async fn files_are_created_previewed_changed_and_deleted() {
    let project = Project::new().await;
    let alice = Browser::sign_in(&project.forge, "alice").await;
    let readme = format!("{EDIT}/README.md");
    assert_contains(
        &alice.page(PAGE).await,
        &["git push -u origin main", &readme],
    );
    let content = ("content", "# First\r\n");
    let preview = alice
        .submit(&readme, &readme, &[content, ("action", "preview")])
        .await;
    assert_contains(&preview.text(), &["id=\"user-content-first\"", "># First"]);
    project.shows("", &["This repository is empty"]).await;
    let created = alice
        .submit(&readme, &readme, &[content, ("description", "Why")])
        .await;
    assert_contains(
        &alice.follow(&created).await,
        &["id=\"user-content-first\""],
    );
    project.git("pull -q origin main").await;
    assert_eq!(project.git("log --format=%B").await, "Add README.md\n\nWhy");

    for (field, value) in [
        ("path", "README.md"),
        ("path", "../a"),
        ("new_branch", "a..b"),
    ] {
        let mut fields = vec![("content", "kept <text>"), (field, value)];
        fields.extend((field != "path").then_some(("path", "new.txt")));
        let refused = alice.submit(EDIT, EDIT, &fields).await;
        assert_eq!(refused.status, 422, "{value}");
        assert_contains(&refused.text(), &["kept &lt;text&gt;", "aria-invalid"]);
    }
    let proposed = alice
        .submit(
            &readme,
            &readme,
            &[("content", "Second\r\n"), ("new_branch", "topic")],
        )
        .await;
    assert_contains(
        &alice.follow(&proposed).await,
        &["1 commit ahead", "Update README.md"],
    );
    project.shows("", &["user-content-first"]).await;

    project.write("dot.gif", GIF);
    project.publish("an image").await;
    let (file, image) = (
        format!("{PAGE}/src/branch/main/dot.gif"),
        format!("{EDIT}/dot.gif"),
    );
    assert_eq!(alice.get(&image).await.status, 422);
    let deleted = alice.submit(&file, &image, &[]).await;
    assert_contains(
        &alice.follow(&deleted).await,
        &["dot.gif was deleted", "Delete dot.gif"],
    );
    assert_eq!(alice.get(&file).await.status, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_writers_create_and_delete_branches() {
    let project = Project::new().await;
    let first = project.publish("first").await;
    project.publish("second").await;
    project.forge.user("bob").await;
    let alice = Browser::sign_in(&project.forge, "alice").await;
    let bob = Browser::sign_in(&project.forge, "bob").await;
    let created = alice
        .submit(
            BRANCHES,
            BRANCHES,
            &[("name", " old/é "), ("source", "main~1")],
        )
        .await;
    assert_contains(
        &alice.follow(&created).await,
        &["The branch old/é was created", &first],
    );
    let list = project
        .shows("/branches", &["old/é", "1 behind, 0 ahead", ">Default<"])
        .await;
    assert!(!list.contains("New branch") && !list.contains("Delete branch"));
    for (name, source, status) in [
        ("main", "main", 409),
        ("a b", "main", 422),
        ("new", "none", 404),
    ] {
        let refused = alice
            .post(BRANCHES, &[("name", name), ("source", source)])
            .await;
        assert_eq!(refused.status, status, "{name}");
        assert_contains(
            &refused.text(),
            &[&format!("value=\"{name}\""), "aria-invalid"],
        );
    }

    let (delete, fields) = (format!("{BRANCHES}/delete"), [("name", "old/é")]);
    for action in [BRANCHES, &delete, EDIT] {
        assert_eq!(bob.post(action, &fields).await.status, 403, "{action}");
        assert_eq!(
            alice.post_without_token(action, &fields).await.status,
            403,
            "{action}"
        );
    }
    let default = alice.post(&delete, &[("name", "main")]).await;
    assert_contains(
        &alice.follow(&default).await,
        &["alert danger", ">Default<"],
    );
    let deleted = alice.submit(BRANCHES, &delete, &fields).await;
    assert_contains(
        &alice.follow(&deleted).await,
        &[&format!("It was at {first}")],
    );
    assert_eq!(
        project
            .git("ls-remote --heads origin")
            .await
            .lines()
            .count(),
        1
    );
}
