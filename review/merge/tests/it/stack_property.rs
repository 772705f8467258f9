//! Random stacks end with the tree that git gives by replaying each change in turn. `STACK_SEEDS` sets the number of stacks.

use domain::repositories::MergeMethod;
use serde_json::json;
use sha2::{Digest, Sha256};

use super::World;
use super::crash::{self, AFTER_INTENT, AFTER_REF, AFTER_ROW, Step};

/// The steps of a move: before and after its plan is stored, and before and after the new base is.
const MOVE_STEPS: [Step; 4] = [
    ("UPDATE pulls SET restack", false),
    ("UPDATE pulls SET restack", true),
    ("UPDATE pulls SET base_branch", false),
    ("UPDATE pulls SET base_branch", true),
];

struct Random {
    seed: usize,
    draws: usize,
}

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.draws += 1;
        usize::from(Sha256::digest(format!("{} {}", self.seed, self.draws))[0]) % limit
    }
}

/// Opens a stack whose commits overwrite, and sometimes undo, each other. Returns the commits of each pull request.
async fn open_stack(world: &World, random: &mut Random) -> Vec<Vec<String>> {
    let (mut changes, mut base) = (Vec::new(), "main".to_owned());
    for level in 0..2 + random.below(3) {
        let (branch, mut commits) = (format!("level{level}"), Vec::new());
        for count in 0..=random.below(3) {
            let shared = (
                ["x", "y"][random.below(2)],
                ["0\n", "1\n", "2\n"][random.below(3)],
            );
            commits.push(
                world
                    .commit_here(&[(branch.as_str(), count.to_string().as_str()), shared])
                    .await,
            );
        }
        world.push(&branch).await;
        world
            .send(
                "bob",
                "POST /pulls",
                json!({"title": branch, "head": branch, "base": base}),
                201,
            )
            .await;
        changes.push(commits);
        base = branch;
    }
    changes
}

async fn check(seed: usize) {
    let ((world, gate), mut random) = (crash::start().await, Random { seed, draws: 0 });
    let mut expected = world.main().await;
    let mut changes = open_stack(&world, &mut random).await;
    for level in 0..changes.len() {
        let (number, file) = (level as u64 + 1, format!("pushed{level}"));
        if random.below(2) == 0 {
            changes[level].push(world.commit("main", &[("trunk", &file)]).await);
        }
        world.forge.run_jobs().await;
        let method = ["squash", "rebase", "merge", "rebase-merge"][random.below(4)];
        if random.below(3) == 0 {
            let step = [AFTER_INTENT, AFTER_REF, AFTER_ROW][random.below(3)];
            crash::crash(crash::hold(&world, &gate, number, MergeMethod::Squash, step).await).await;
        } else {
            world
                .merge(
                    "bob",
                    number,
                    json!({"do": method, "delete_branch_after_merge": random.below(2) == 0}),
                    200,
                )
                .await;
            *gate.fatal.lock().unwrap() = MOVE_STEPS.get(random.below(5)).copied();
        }
        world.forge.run_jobs().await;
        *gate.fatal.lock().unwrap() = None;
        // This push may arrive while a move is half done.
        let target = level + 1 + random.below(3);
        if let Some(commits) = changes.get_mut(target) {
            commits.push(
                world
                    .commit(&format!("level{target}"), &[(&file, "new")])
                    .await,
            );
        }
        for _ in 0..3 {
            crash::recover(&world).await;
        }

        world.git(&["checkout", "-qf", "--detach", &expected]).await;
        for commit in &changes[level] {
            world.git(&["cherry-pick", commit]).await;
        }
        expected = world.git(&["rev-parse", "HEAD"]).await;
        world.checkout("main").await;
        assert_eq!(
            world.git(&["diff", &expected, "HEAD"]).await,
            "",
            "seed {seed}, #{number}"
        );
    }
}

#[tokio::test]
#[expect(
    clippy::disallowed_methods,
    reason = "a longer run sets the number of seeds"
)]
async fn the_base_ends_with_the_tree_that_git_gives() {
    for seed in 0..std::env::var("STACK_SEEDS").map_or(8, |it| it.parse().unwrap()) {
        Box::pin(check(seed)).await;
    }
}
