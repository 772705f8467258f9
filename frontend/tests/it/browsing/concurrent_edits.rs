//! Files that others change while they are open in the editor.

use platform_testkit::Browser;

use super::{API, GIF, PAGE, Project, assert_contains};
use crate::http::Response;

/// An editor that was opened before the other change.
struct Editor<'a> {
    browser: &'a Browser,
    path: &'a str,
    page: String,
}

/// Returns the rest of the attribute value that begins with `prefix`.
fn after<'a>(html: &'a str, prefix: &str) -> &'a str {
    html.split_once(prefix)
        .map_or("", |(_, rest)| rest.split('"').next().unwrap())
}

impl<'a> Editor<'a> {
    async fn open(browser: &'a Browser, path: &'a str) -> Self {
        let page = browser
            .page(&format!("{PAGE}/edit/branch/main/{path}"))
            .await;
        Self {
            browser,
            path,
            page,
        }
    }

    async fn save(&mut self, content: &str, changes: &[(&str, &str)], status: u16) -> Response {
        let content = content.replace('\n', "\r\n");
        let mut fields = vec![("path", self.path), ("content", content.as_str())];
        for name in ["sha", "commit", "_confirmed"] {
            fields.push((
                name,
                after(&self.page, &format!("name=\"{name}\" value=\"")),
            ));
        }
        fields.retain(|(name, _)| changes.iter().all(|(changed, _)| changed != name));
        fields.extend_from_slice(changes);
        let action = format!("{PAGE}/edit/branch/main/{}", self.path);
        let response = self.browser.post(&action, &fields).await;
        self.page = response.text();
        assert_eq!(response.status, status, "{}: {}", self.path, self.page);
        response
    }

    async fn resolve(&mut self, content: &str, choice: &str, status: u16) {
        let key = after(&self.page, "name=\"keep-");
        let (keep, text) = (format!("keep-{key}"), format!("text-{key}"));
        self.save(content, &[(&keep, choice), (&text, "typed")], status)
            .await;
    }
}

impl Project {
    async fn assert_file(&self, path: &str, content: &str) {
        let file = self.forge.get(&format!("{API}/media/{path}")).await;
        assert_eq!(file.text(), content, "{path}");
    }
}

/// The path, the base, their version, the typed text, the choice for a conflict, and the result.
#[rustfmt::skip]
const MERGES: &[[&str; 6]] = &[
    ["apart", "1\n2\n3\n", "1\n2\n3\nt\n", "m\n2\n3\n", "", "m\n2\n3\nt\n"],
    ["same", "1\n2\n3\n", "m\n2\n3\n", "m\n2\nm\n", "", "m\n2\nm\n"],
    ["crlf", "\u{feff}1\r\n2\r\n3", "\u{feff}1\r\n2\r\nt", "é\n1\n2\n3", "", "\u{feff}é\r\n1\r\n2\r\nt"],
    ["converted", "1\n2\n", "1\r\n2\r\n", "m\n2\n", "", "m\r\n2\r\n"],
    ["mixed", "1\n2\r\n3\n4\r5\n6\n", "1\n2\r\n3\n4\r5\nt\n", "m\nm\n2\n4\n5\n6\n", "", "m\nm\n2\r\n4\r5\nt\n"],
    ["mine", "1\n2\n3\n", "t\n2\nt\n", "<m>\n2\n3\n", "head", "<m>\n2\nt\n"],
    ["theirs", "1\n=======\n3\n", "t\n=======\n3\n", "m\n=======\nm\n", "base", "t\n=======\nm\n"],
    ["both", "1\n2", "1\nt", "1\nm", "both", "1\nm\nt"],
    ["typed", "1\r\n2\r\n", "t\r\n2\r\n", "m\n2\n", "text", "typed\r\n2\r\n"],
    ["created", "", "t\n", "m\n", "both", "m\nt\n"],
];

#[tokio::test(flavor = "multi_thread")]
async fn an_edit_is_merged_with_a_push_and_keeps_the_files_format() {
    let project = Project::new().await;
    for [path, base, ..] in MERGES.iter().filter(|row| !row[1].is_empty()) {
        project.write(path, base);
    }
    project.publish("base").await;
    let (alice, mut editors) = (Browser::sign_in(&project.forge, "alice").await, Vec::new());
    for [path, _, theirs, ..] in MERGES {
        editors.push(Editor::open(&alice, path).await);
        project.write(path, theirs);
    }
    project.publish("theirs").await;
    for (mut editor, [path, _, theirs, mine, choice, result]) in editors.into_iter().zip(MERGES) {
        if choice.is_empty() {
            editor.save(mine, &[("action", "preview")], 200).await;
            editor.save(mine, &[], 303).await;
        } else {
            editor.save(mine, &[], 409).await;
            editor.save(mine, &[], 409).await;
            assert!(editor.page.contains("1 conflict<") && !editor.page.contains("<m>"));
            project.assert_file(path, theirs).await;
            editor.resolve(mine, choice, 303).await;
        }
        project.assert_file(path, result).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edit_follows_a_rename_and_asks_before_it_undoes_anything() {
    let project = Project::new().await;
    let text = |first: &str, name: &str| format!("{first}\n{}", format!("{name}\n").repeat(9));
    for name in ["moved", "twice", "deleted", "image", "busy"] {
        project.write(name, text("1", name));
    }
    project.publish("base").await;
    let alice = Browser::sign_in(&project.forge, "alice").await;
    let open = |path| Editor::open(&alice, path);
    let (mut moved, mut twice) = (open("moved").await, open("twice").await);
    let (mut deleted, mut image) = (open("deleted").await, open("image").await);
    let (mut busy, mut removal) = (open("busy").await, open("busy").await);
    project.git("rm -q moved twice deleted").await;
    project.write("new/moved", text("1", "moved") + "t\n");
    project.write("new/twice", text("1", "twice"));
    project.write("image", GIF);
    project.write("busy", text("first push", "busy"));
    project.publish("theirs").await;
    removal.save("", &[("action", "delete")], 409).await;
    busy.save(&text("m", "busy"), &[], 409).await;
    image.save("m\n", &[], 409).await;

    // A decision does not cover what is pushed after it was asked for.
    project.write("image", [GIF, GIF].concat());
    project.write("busy", text("second push", "busy"));
    project.publish("more").await;
    busy.resolve(&text("m", "busy"), "head", 409).await;
    assert_contains(&busy.page, &["second push"]);
    for (editor, path, warning) in [
        (&mut image, "image", "replaces all of it"),
        (&mut deleted, "deleted", "was deleted or renamed"),
        (&mut twice, "mine", "was renamed to “new/twice”"),
    ] {
        editor.save("my text\n", &[("path", path)], 409).await;
        assert_contains(&editor.page, &[warning, "my text"]);
        editor.save("my text\n", &[("path", path)], 303).await;
        project.assert_file(path, "my text\n").await;
    }
    let saved = moved.save(&text("m", "moved"), &[], 303).await;
    assert_contains(&alice.follow(&saved).await, &["Your edit was merged"]);
    project
        .assert_file("new/moved", &(text("m", "moved") + "t\n"))
        .await;
    for path in ["moved", "twice", "new/twice"] {
        assert_eq!(
            project.status(&format!("/src/branch/main/{path}")).await,
            404
        );
    }

    // A base may have been collected after a force push.
    let (mut lost, unknown) = (open("busy").await, "1".repeat(40));
    lost.save("m\n", &[("sha", &unknown), ("commit", &unknown)], 409)
        .await;
    assert_contains(&lost.page, &["second push"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edit_of_a_deleted_branch_goes_to_a_new_one() {
    let project = Project::new().await;
    project.write("a", "1\n2\n3\n");
    project.publish("base").await;
    project.git("push -q origin main:my/topic").await;
    let alice = Browser::sign_in(&project.forge, "alice").await;
    let action = format!("{PAGE}/edit/branch/my/topic/a");
    let mut page = alice.page(&action).await;
    project.git("push -q origin :my/topic").await;
    project.write("a", "1\n2\nt\n");
    project.publish("theirs").await;
    for (branch, status) in [("next", 409), ("", 409), ("next", 303)] {
        let mut fields = vec![
            ("path", "a"),
            ("content", "m\n2\n3\n"),
            ("new_branch", branch),
        ];
        for name in ["sha", "commit", "_branch", "_start"] {
            fields.push((name, after(&page, &format!("name=\"{name}\" value=\""))));
        }
        let response = alice.post(&action, &fields).await;
        page = response.text();
        assert_eq!(response.status, status, "{page}");
        if status == 409 {
            assert_contains(&page, &["my/topic was deleted", ">m\n2\n3\n<", &action]);
        }
    }
    project.assert_file("a?ref=next", "m\n2\nt\n").await;
    project.assert_file("a", "1\n2\nt\n").await;
}
