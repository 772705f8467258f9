//! The bot's comments.

use frontend_markup::markdown::{Link, Options, linkable_text, render};
use serde_json::json;

use crate::review_analysis::{Config, STYLE, Site, fields};

/// Asserts that Markdown has no image, mention or reference, and only the bot's own links.
fn assert_inert(text: &str) {
    let html = render(text, &Options::new(&Link::encoded_path)).unwrap().0;
    assert!(!html.contains("<img"), "{html}");
    let links = text.matches("](<http").count();
    assert_eq!(html.matches("<a ").count(), links, "{html}");
    let prose = linkable_text(text).unwrap().concat();
    assert!(!prose.contains(['@', '#', '<']), "{html}");
}

#[tokio::test]
async fn findings_are_commented_once_and_their_threads_follow_them() {
    let site = Site::start(Config::default()).await;
    let files = [
        ("a.py", STYLE),
        ("b.txt", "UNSAFE\n"),
        ("c.env", "SECRET=1\n"),
        ("d.env", "a\nSECRET=2\nUNSAFE\n"),
    ];
    site.open_with(&files).await;
    let list = async || site.get("/pulls/1/comments?limit=50").await;
    let (comments, reviews) = (list().await, site.get("/pulls/1/reviews").await);
    assert_eq!(fields(&comments, "path"), "d.env b.txt a.py");
    assert_eq!(fields(&comments, "line"), "1 1 1");
    assert_eq!(fields(&reviews, "state"), "COMMENT");
    let listed = fields(&reviews, "body");
    assert!(
        listed.contains("`c.env:1`") && listed.contains("`d.env:3`"),
        "{listed}"
    );
    assert!(!comments.to_string().contains("SECRET"), "{comments}");
    assert_inert(comments[1]["body"].as_str().unwrap());
    assert_inert(reviews[0]["body"].as_str().unwrap());

    // The state after a crash between posting and recording.
    site.sql("UPDATE devflow_pr_analysis SET commented = '[]'")
        .await;
    site.update(&[("a.py", &format!("value = 1\n{STYLE}"))])
        .await;
    assert_eq!(fields(&list().await, "resolver"), "null null null");

    for is_dismissed in [true, false] {
        site.dismiss("b.txt", is_dismissed).await;
        assert_eq!(list().await[1]["resolver"].is_object(), is_dismissed);
    }

    let chosen = json!({ "comments": [comments[1]["id"], comments[2]["id"]] });
    site.send("bob", "POST /pulls/1/suggestions", chosen, 201)
        .await;
    let review = site.update(&[("d.env", "a\n")]).await;
    let read = |path| std::fs::read_to_string(site.work.join(path)).unwrap();
    assert_eq!(
        [read("a.py"), read("b.txt")],
        ["value = 1\nif value is None: pass\n", "```\n@carol\n"]
    );
    assert_eq!(fields(&review["findings"], "file"), "c.env");
    assert_eq!(list().await[0]["resolver"]["login"], "review[bot]");

    let delete = format!("DELETE /pulls/1/reviews/{}", reviews[0]["id"]);
    site.call("alice", &delete, 204).await;
    site.run("bob", json!({ "auto_comment": false })).await;
    site.update(&[("many.txt", &"UNSAFE\n".repeat(20))]).await;
    assert_eq!(list().await, json!([]));
    site.run("bob", json!({ "auto_comment": true })).await;
    site.run("bob", json!({})).await;
    assert_eq!(fields(&list().await, "path"), ["many.txt"; 15].join(" "));
}

#[tokio::test]
async fn no_thread_quotes_a_secret_that_the_base_has() {
    let site = Site::start(Config::default()).await;
    let token = format!("token = ghp_{}\n", "k7Qm2Zr9Tb4W".repeat(3));
    let key = "body\n-----END PRIVATE KEY-----\n";
    let base = [
        ("kept.txt", &*token),
        ("key.txt", key),
        ("removed.txt", &*token),
    ];
    site.commit("main", &base).await;
    let files = [
        ("kept.txt", &*format!("{token}UNSAFE\n")),
        ("key.txt", &*format!("{key}UNSAFE\n")),
        ("plain.txt", "UNSAFE\n"),
        ("removed.txt", "UNSAFE\n"),
    ];
    site.open_with(&files).await;
    assert_eq!(
        fields(&site.get("/pulls/1/comments").await, "path"),
        "plain.txt"
    );
    let listed = fields(&site.get("/pulls/1/reviews").await, "body");
    for place in ["kept.txt:2", "key.txt:3", "removed.txt:1"] {
        assert!(listed.contains(place), "{listed}");
    }
}

#[tokio::test]
async fn fixing_one_of_several_equal_lines_resolves_its_own_thread() {
    let site = Site::start(Config::default()).await;
    let text = "a\nUNSAFE\nb\nUNSAFE\nc\nUNSAFE\n";
    site.open_with(&[("a.txt", text)]).await;
    let list = async || site.get("/pulls/1/comments").await;
    assert_eq!(fields(&list().await, "line"), "2 4 6");
    site.update(&[("a.txt", &text.replacen("UNSAFE", "safe", 1))])
        .await;
    let comments = list().await;
    let resolved = comments
        .as_array()
        .unwrap()
        .iter()
        .map(|it| it["resolver"].is_object());
    assert_eq!(Vec::from_iter(resolved), [true, false, false]);
}
