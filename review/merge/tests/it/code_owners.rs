//! Required approval by code owners who were renamed, replaced or cannot be found.

use std::time::Duration;

use domain::accounts::NewUser;
use domain::permissions::AccessLevel;
use platform_testkit::PASSWORD;
use serde_json::json;

use crate::review_merge::World;

/// Starts with the further writer dave, this CODEOWNERS, and bob's pull request 1 that adds `a`.
async fn start(owners: &str) -> World {
    let world = World::start().await;
    add_writer(&world, "dave").await;
    world.commit("main", &[("CODEOWNERS", owners)]).await;
    world
        .protect(json!({"require_code_owner_approval": true}))
        .await;
    world.propose("a").await;
    world.clock.advance(Duration::from_secs(2));
    world
}

async fn add_writer(world: &World, name: &str) {
    // The frontend's services are on the manual clock, which also dates its commits.
    let accounts = &world.forge.frontend().state().forge.accounts;
    let email = &format!("{name}@example.org");
    let new = NewUser {
        name,
        email,
        password: PASSWORD,
        ..NewUser::default()
    };
    let (user, repository) = (
        accounts.create(new).await.unwrap(),
        world.repository().await,
    );
    let repositories = &world.forge.forge.repositories;
    repositories
        .put_collaborator(&repository, &user, AccessLevel::Write)
        .await
        .unwrap();
}

async fn rename(world: &World, old: &str, new: &str) {
    let accounts = &world.forge.frontend().state().forge.accounts;
    let user = accounts.by_name(old).await.unwrap().unwrap();
    accounts.rename(&(&user).into(), new).await.unwrap();
}

/// Replaces CODEOWNERS with Base64 content, at the server's time.
async fn rewrite(world: &World, content: &str) {
    world.clock.advance(Duration::from_secs(2));
    let old = world.get("/contents/CODEOWNERS").await;
    let file = json!({"content": content, "sha": old["sha"]});
    world
        .send("alice", "PUT /contents/CODEOWNERS", file, 200)
        .await;
}

#[tokio::test]
async fn a_line_stays_with_a_renamed_owner_when_the_name_is_taken() {
    let world = start("\u{feff}a @Dave\r\n").await;
    rename(&world, "dave", "david").await;
    world.refused(1, "A code owner must approve: a.").await;
    add_writer(&world, "erin").await;
    rename(&world, "erin", "dave").await;
    world.review("dave", 1, "APPROVED").await;
    world.refused(1, "A code owner must approve: a.").await;
    world.review("david", 1, "APPROVED").await;
    world.merge("bob", 1, json!({"do": "merge"}), 200).await;
}

#[tokio::test]
async fn the_name_of_a_deleted_owner_counts_again_once_its_line_is_edited() {
    let world = start("a @dave\n").await;
    let accounts = &world.forge.forge.accounts;
    let dave = accounts.by_name("dave").await.unwrap().unwrap();
    accounts.delete(&dave, false).await.unwrap();
    world.refused(1, "make sure that @dave exists").await;
    add_writer(&world, "dave").await;
    world.review("dave", 1, "APPROVED").await;
    // "a @dave\nb @bob\n"
    rewrite(&world, "YSBAZGF2ZQpiIEBib2IK").await;
    world.refused(1, "@dave has passed to someone else").await;
    // "/a @dave\n"
    rewrite(&world, "L2EgQGRhdmUK").await;
    world.merge("bob", 1, json!({"do": "merge"}), 200).await;
}

#[tokio::test]
async fn lines_and_files_that_cannot_be_used_block_and_say_why() {
    let (world, large) = (start("").await, "# comment\n".repeat(400_000));
    let pointer = format!(
        "version https://git-lfs.github.com/spec/v1\noid sha256:{}\nsize 2\n",
        "a".repeat(64)
    );
    for (owners, reason) in [
        ("* @dave\na @nobody\n", "Line 2 of CODEOWNERS"),
        ("a @carol\n", "@carol exists and has write access"),
        ("a @bob @nobody\n", "@nobody exists"),
        ("a dave\n", "write each owner as @user"),
        ("\0\0\0\u{1}\u{2}\0\0", "save it as plain text"),
        ("@dave\n", "invalid pattern: start the line"),
        ("\\a @dave\n", "invalid pattern: separate directories"),
        (&large, "at most 3 MiB"),
        (&pointer, "not in LFS"),
    ] {
        world.commit("main", &[("CODEOWNERS", owners)]).await;
        world.refused(1, reason).await;
    }
    world
        .commit("main", &[("CODEOWNERS", "* @nobody\na\nb\\c @dave\n")])
        .await;
    world.merge("bob", 1, json!({"do": "merge"}), 200).await;
}

#[tokio::test]
async fn a_repair_needs_an_administrator_and_a_second_person() {
    for (broken, author, approver) in [
        ("* @nobody\n", "bob", "alice"),
        ("\0\0\0\u{1}\u{2}\0\0", "alice", "dave"),
    ] {
        let world = start(broken).await;
        world.review("alice", 1, "APPROVED").await;
        world.refused(1, "in a pull request of its own").await;
        world
            .commit("repair", &[("CODEOWNERS", "* @alice\n")])
            .await;
        world.open(author, "repair").await;
        let insufficient = if author == "bob" { "dave" } else { "carol" };
        world.review(insufficient, 2, "APPROVED").await;
        world.refused(2, "must approve: CODEOWNERS.").await;
        world.review(approver, 2, "APPROVED").await;
        for number in [2, 1] {
            world
                .merge("bob", number, json!({"do": "merge"}), 200)
                .await;
        }
    }
}

#[tokio::test]
async fn each_required_section_needs_its_number_of_approvals() {
    let owners = "[Review][2] @@developers @alice\na\n^[Optional]\n* @nobody\n[Lead]\n* @@owner\n";
    let world = start(owners).await;
    world.review("dave", 1, "APPROVED").await;
    world.review("carol", 1, "APPROVED").await;
    world.refused(1, "Line 2 of CODEOWNERS needs 2").await;
    for (owners, reason) in [
        ("[A][2]\na @bob @dave\n", "has fewer owners"),
        ("[A]\na @dave\n[B]\na @@owner\n", "must approve: a."),
        ("a @@maintainer\n", "give someone admin access"),
        ("[A\n[B]\na @dave\n", "has an invalid section"),
        (".* @dave\n!b @alice\n", "must approve: a."),
        (
            ".* @dave\n(?!b).* @dave\n",
            "correct the regular expression",
        ),
    ] {
        world.commit("main", &[("CODEOWNERS", owners)]).await;
        world.refused(1, reason).await;
    }
    world.commit("main", &[("CODEOWNERS", owners)]).await;
    world.review("alice", 1, "APPROVED").await;
    world.merge("bob", 1, json!({"do": "merge"}), 200).await;
}
