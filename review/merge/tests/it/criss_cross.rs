//! Merges with several merge bases, compared with git's.

use serde_json::json;

use crate::review_merge::World;

/// Returns the commit of `main`, and two branches from it that change `v` and `w`.
async fn two_branches(world: &World) -> [String; 3] {
    let root = world.commit("main", &[("v", "1\n"), ("w", "1\n")]).await;
    let hotfix = world.commit_here(&[("v", "2\n")]).await;
    world.git(&["checkout", "-q", &root]).await;
    let release = world.commit_here(&[("w", "2\n")]).await;
    [root, hotfix, release]
}

/// Makes a branch with some files of its own, then a merge of each of the two branches, then more files.
async fn join(
    world: &World,
    branch: &str,
    [root, one, two]: &[String; 3],
    files: [&[(&str, &str)]; 2],
) -> String {
    world.git(&["checkout", "-q", root]).await;
    world.commit_here(files[0]).await;
    for other in [one, two] {
        world
            .git(&["merge", "-q", "--no-ff", "-m", branch, other])
            .await;
    }
    let tip = world.commit_here(files[1]).await;
    world.push(branch).await;
    tip
}

async fn protect_all(world: &World, files: &str) {
    let rule = json!({"rule_name": "*", "protected_file_patterns": files});
    world
        .send("alice", "POST /branch_protections", rule, 201)
        .await;
}

#[tokio::test]
async fn protected_branches_merge_both_ways_as_with_git() {
    for (base, head) in [("main", "develop"), ("develop", "main")] {
        let world = World::start().await;
        let branches = two_branches(&world).await;
        let main = join(&world, "main", &branches, [&[], &[("later", "fix\n")]]).await;
        let work = [("v", "3\n"), ("w", "3\n")];
        let develop = join(
            &world,
            "develop",
            &branches,
            [&[("early", "work\n")], &work],
        )
        .await;
        protect_all(&world, "").await;
        let bases = world.git(&["merge-base", "--all", &main, &develop]).await;
        assert_eq!(bases.lines().count(), 2);
        let tree = world
            .git(&["merge-tree", "--write-tree", &main, &develop])
            .await;

        let new = json!({"title": "Sync", "head": head, "base": base});
        let pull = world.send("bob", "POST /pulls", new, 201).await.json();
        if base == "main" {
            assert_eq!(
                world.git(&["diff", "--numstat", &main, &tree]).await,
                "1\t0\tearly\n1\t1\tv\n1\t1\tw"
            );
            assert_eq!(
                [
                    &pull["changed_files"],
                    &pull["additions"],
                    &pull["deletions"]
                ],
                [3, 3, 2]
            );
        }
        world.merge("bob", 1, json!({"do": "merge"}), 200).await;
        world.checkout(base).await;
        assert_eq!(world.git(&["rev-parse", "HEAD^{tree}"]).await, tree);
    }
}

#[tokio::test]
async fn a_head_that_undoes_one_merge_base_shows_it() {
    for file in ["v", "w"] {
        let world = World::start().await;
        let branches = two_branches(&world).await;
        join(&world, "main", &branches, [&[], &[]]).await;
        join(
            &world,
            "topic",
            &branches,
            [&[("a", "a\n")], &[(file, "1\n")]],
        )
        .await;
        protect_all(&world, file).await;
        world.open("bob", "topic").await;
        let files = world.get("/pulls/1/files").await;
        let names = files.as_array().unwrap().iter().map(|it| &it["filename"]);
        assert!(names.clone().any(|name| name == file), "{files}");
        world
            .refused(1, &format!("Protected files are changed: {file}"))
            .await;
    }
}

#[tokio::test]
async fn a_merge_that_no_diff_shows_is_refused_under_a_rule() {
    let world = World::start().await;
    let branches = two_branches(&world).await;
    join(&world, "main", &branches, [&[("own", "own\n")], &[]]).await;
    join(
        &world,
        "topic",
        &branches,
        [&[("a", "a\n")], &[("v", "1\n"), ("w", "1\n")]],
    )
    .await;
    protect_all(&world, "").await;
    world.open("bob", "topic").await;
    world
        .refused(1, "would differ from the changes shown")
        .await;
}
