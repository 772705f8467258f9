//! The author and the message of a squash, as git reads them.

use serde_json::json;

use crate::review_merge::World;

impl World {
    /// Commits a new file in the working copy under the name and address of a user.
    async fn commit_as(&self, user: &str, file: &str, message: &str) {
        std::fs::write(self.work.join(file), file).unwrap();
        self.git(&["add", "-A"]).await;
        let author = format!("--author={user} <{user}@example.org>");
        self.git(&["commit", "-q", &author, "-m", message]).await;
    }

    async fn squash(&self, user: &str, number: u64) {
        self.merge(user, number, json!({"do": "squash"}), 200).await;
    }
}

#[tokio::test]
async fn a_stacked_branch_is_credited_only_with_its_own_commits() {
    let world = World::start().await;
    // The second author has no account, so only the history tells whose work it is.
    for (method, author) in [("squash", "bob"), ("rebase", "outsider")] {
        let (lower, upper) = (format!("lower-{method}"), format!("upper-{method}"));
        world.checkout("main").await;
        world.commit_as("alice", &lower, "Lay the ground").await;
        world
            .commit_as("carol", &format!("{lower}-2"), "Level it")
            .await;
        world.push(&lower).await;
        world.commit_as(author, &upper, "Build on it").await;
        world.push(&upper).await;
        let (first, second) = (
            world.open("alice", &lower).await,
            world.open("bob", &upper).await,
        );
        world.commit("main", &[("other", method)]).await;
        world
            .merge("alice", first, json!({"do": method}), 200)
            .await;
        world.squash("alice", second).await;
        assert_eq!(
            world.log("%ae %B", 1).await,
            format!("{author}@example.org Change {upper} (#{second})\n\nBuild on it")
        );
        assert_eq!(world.git(&["diff", "--name-only", "HEAD^"]).await, upper);
    }
}

#[tokio::test]
async fn git_reads_every_trailer_of_a_squash() {
    const BOB: &str = "Signed-off-by: bob <bob@example.org>";
    const DAN: &str = "Co-authored-by: Dan <dan@example.org>";
    let world = World::start().await;
    let cases: [(&[String], Option<String>, String); 6] = [
        (
            &[format!("Add\n\n{DAN}\n{BOB}")],
            None,
            format!("{BOB}\n{DAN}"),
        ),
        (&[format!("fix: a typo\n\n{BOB}")], None, BOB.to_owned()),
        (
            &[format!(
                "Add\n\nWhy.\n\nChange-Id: I1\nNote: folded\n  here\n{DAN}\n{BOB}"
            )],
            None,
            format!("Change-Id: I1\nNote: folded here\n{BOB}\n{DAN}"),
        ),
        (
            &[
                format!("One\n\nReviewed-by: Eve <eve@example.org>\n{BOB}"),
                format!("Two\n\n{BOB}\n{DAN}"),
                "Three".to_owned(),
            ],
            None,
            format!("Reviewed-by: Eve <eve@example.org>\n{BOB}\n{DAN}"),
        ),
        (
            &[format!("Add\n\n{DAN}")],
            Some(format!("Text\r\n\r\n[edited it]\r\n{BOB}\r\n")),
            format!("{BOB}\n{DAN}"),
        ),
        (
            &[format!("Add\n\n{DAN}")],
            Some("Prose: with a colon\nand more".to_owned()),
            DAN.to_owned(),
        ),
    ];
    for (index, (messages, custom, trailers)) in cases.into_iter().enumerate() {
        let branch = format!("topic{index}");
        world.checkout("main").await;
        for (file, message) in messages.iter().enumerate() {
            world
                .commit_as("bob", &format!("{branch}-{file}"), message)
                .await;
        }
        world.push(&branch).await;
        let body = json!({"do": "squash", "merge_message_field": custom});
        world
            .merge("alice", world.open("bob", &branch).await, body, 200)
            .await;
        assert_eq!(
            world.log("%(trailers:only,unfold)", 1).await,
            trailers,
            "{index}"
        );
    }
}

#[tokio::test]
async fn nobody_gets_a_signed_commit_in_the_name_of_another() {
    let world = World::start().await;
    world.fork("carol").await;
    let (bob, carol) = ("bob <bob@noreply.localhost>", "carol <carol@example.org>");
    // carol proposes, bob merges, and one of them adds a commit.
    for (index, (method, pusher, author, is_signed)) in [
        ("squash", "carol", carol, true),
        ("rebase", "carol", carol, true),
        ("squash", "carol", bob, false),
        ("rebase", "carol", bob, false),
        ("squash", "bob", carol, false),
        ("rebase", "bob", carol, false),
        ("rebase", "bob", bob, true),
    ]
    .into_iter()
    .enumerate()
    {
        let (name, branch) = (format!("t{index}"), format!("carol:t{index}"));
        world.checkout("main").await;
        let propose = async || {
            world.push(&branch).await;
            let new = json!({"title": "T", "head": branch, "base": "main", "allow_maintainer_edit": true});
            world.send("carol", "POST /pulls", new, 201).await
        };
        if pusher == "bob" {
            let first = format!(
                "--author={}",
                if method == "rebase" {
                    carol
                } else {
                    "A <a@example.org>"
                }
            );
            world
                .git(&["commit", "-q", "--allow-empty", &first, "-m", "Begin"])
                .await;
            propose().await;
        }
        world.commit_here(&[(&name, "x")]).await;
        world
            .git(&[
                "commit",
                "-q",
                "--amend",
                "--no-edit",
                &format!("--author={author}"),
            ])
            .await;
        if pusher == "bob" {
            let url = world.forge.url("bob", "carol/project.git");
            world
                .git(&["push", "-q", &url, &format!("HEAD:refs/heads/{name}")])
                .await;
        } else {
            propose().await;
        }
        world.commit("main", &[("other", &name)]).await;
        world
            .merge("bob", index as u64 + 1, json!({"do": method}), 200)
            .await;
        assert_eq!(world.log("%an <%ae>", 1).await, author);
        let text = world.git(&["cat-file", "commit", "HEAD"]).await;
        assert_eq!(text.contains("gpgsig"), is_signed, "{index}");
    }
}
