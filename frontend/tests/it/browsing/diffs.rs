use super::{GIF, PAGE, Project, assert_contains, utf16};
use crate::http::Request;

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_shows_marked_changes_and_expandable_context() {
    let project = Project::new().await;
    let code: String = (1..=100)
        .map(|line| format!("let v{line} = old();\n"))
        .collect();
    project.write("a.rs", &code);
    project.write("spaces.txt", "a b\n");
    project.write("wide.txt", "same\n");
    project.write("moved.txt", "stays as it is\n");
    let first = project.publish("first").await;
    project.write("a.rs", code.replace("v60 = old", "v60 = new"));
    project.write("spaces.txt", "a   b\n");
    project.write("wide.txt", utf16("same\n"));
    project.write("dot.gif", GIF);
    project.git("mv moved.txt there.txt").await;
    let id = project.publish("<b>Subject\n\n<i>Body").await;

    let expected = [
        "&lt;b&gt;Subject",
        "&lt;i&gt;Body",
        &format!("/commit/{first}"),
        "5 changed files",
        "<mark><span class=\"hl-e\">new</span></mark>",
        "moved.txt → there.txt",
        "Only the encoding changed.",
        &format!("<img src=\"{PAGE}/media/commit/{id}/dot.gif\""),
    ];
    let page = project.shows(&format!("/commit/{id}"), &expected).await;
    assert!(!page.contains("diff-split") && !page.contains("R56") && !page.contains("erified"));
    let options = format!("/commit/{id}?style=split&whitespace=ignore-all");
    project
        .shows(&options, &["diff-split", "Only whitespace changed."])
        .await;

    let link = page.split("<a hidden href=\"").nth(1).unwrap();
    let link = link.split('"').next().unwrap().replace("&amp;", "&");
    let rows = project.browser.page(&link).await;
    assert_contains(&rows, &["v17 ", "v56 ", "count=16"]);
    assert!(rows.starts_with("<tr") && !rows.contains("v57 "), "{rows}");
    for count in ["101", "-1", "99999999999999999999999"] {
        let link = link.replace("count=56", &format!("count={count}"));
        assert_eq!(project.browser.get(&link).await.status, 404, "{count}");
    }
    let earlier = format!("/blame/commit/{first}/a.rs");
    project
        .shows(
            "/blame/branch/main/a.rs",
            &[&earlier, "&lt;b&gt;Subject", "hl-k", "id=\"L100\""],
        )
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn two_revisions_are_compared() {
    let project = Project::new().await;
    project.publish("base").await;
    project.write("on-main.txt", "main\n");
    project.publish("work on main").await;
    project.git("checkout -q -b topic/a main~").await;
    project.write("on-topic.txt", "topic\n");
    project.publish("work on the topic").await;

    let picked = project
        .browser
        .get(&format!("{PAGE}/compare?base=main&head=topic%2Fa"))
        .await;
    let page = project.browser.follow(&picked).await;
    assert_contains(
        &page,
        &[
            "1 commit ahead",
            "1 commit behind",
            "work on the topic",
            "on-topic.txt",
        ],
    );
    assert!(!page.contains("on-main.txt"));
    project.shows("/compare/topic/a", &["1 changed file"]).await;
    project
        .shows(
            "/compare/main..topic/a",
            &["2 changed files", "on-main.txt"],
        )
        .await;
    project
        .shows("/compare/main...main~1", &["There is nothing to compare"])
        .await;
    project
        .shows("/compare/main...topic/a.diff", &["+topic\n"])
        .await;
    project
        .shows("/compare", &["<option value=\"topic/a\">"])
        .await;
    let unknown = project
        .browser
        .get(&format!("{PAGE}/compare/main...%3Cb%3E"))
        .await;
    assert_eq!(unknown.status, 404);
    assert_contains(&unknown.text(), &["value=\"&lt;b&gt;\"", "was not found"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_files_of_a_large_commit_are_paged() {
    let project = Project::new().await;
    for number in 0..=300 {
        project.write(format!("{number:03}.txt"), format!("{number}\n"));
    }
    project.publish("many").await;
    let first = project
        .shows("/commit/main", &["301 changed files", "299.txt", "?page=2"])
        .await;
    let second = project.shows("/commit/main?page=2", &["300.txt"]).await;
    assert!(!first.contains("300.txt") && !second.contains("299.txt"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signature_is_verified_once_its_key_is_known() {
    let project = Project::new().await;
    let key = project.forge.path("key").display().to_string();
    let generate = ["-q", "-t", "ed25519", "-N", "", "-f", &key];
    assert!(
        tokio::process::Command::new("ssh-keygen")
            .args(generate)
            .status()
            .await
            .unwrap()
            .success()
    );
    project.git("config gpg.format ssh").await;
    project.git(&format!("config user.signingKey {key}")).await;
    project.git("config commit.gpgSign true").await;
    project.forge.user("committer").await;
    project.publish("signed").await;
    project
        .shows("/commit/main", &[">Unverified<", "does not belong"])
        .await;
    let key = std::fs::read_to_string(format!("{key}.pub")).unwrap();
    let body = serde_json::json!({"title": "laptop", "key": key});
    let add = Request::new("POST", "/api/v1/user/keys")
        .by("committer")
        .json(&body);
    assert_eq!(project.forge.send(add).await.status, 201);
    project
        .shows("/commit/main", &[">Verified<", "Signed by committer"])
        .await;
    project.shows("/commits/branch/main", &[">Verified<"]).await;
}
