use crate::integrations_gitea::{run, start};

#[tokio::test]
async fn a_branch_moves_forwards_or_by_force() {
    let project = start().await;
    let base = project.tip("alice", "refs/heads/main").await.unwrap();
    let next = project.commit("topic", &[("a.txt", "a")]).await;
    let script = r#"
        bob POST ~/branches {"new_branch_name":"release/1"} => 201
        carol PUT ~/branches/release/1 {"new_commit_id":"$next"} => 403
        bob PUT ~/branches/release/1 {"new_commit_id":"$next","old_commit_id":"$next"} => 422 the branch is at $base
        bob PUT ~/branches/release/1 {"new_commit_id":"$next","old_commit_id":"$base"} => 204
        bob PUT ~/branches/release/1 {"new_commit_id":"topic"} => 204
        bob PUT ~/branches/release/1 {"new_commit_id":"$base"} => 422 `force`
        bob GET ~/branches/release/1 => 200 {"commit":{"id":"$next"}}
        bob PUT ~/branches/release/1 {"new_commit_id":"$base","force":true} => 204
        bob PUT ~/branches/release/1 {"new_commit_id":""} => 422 `new_commit_id`
        bob PUT ~/branches/release/1 {"new_commit_id":"nothing"} => 422 `new_commit_id`
        bob PUT ~/branches/missing {"new_commit_id":"$next"} => 404
        alice POST ~/branch_protections {"rule_name":"release/*"} => 201
        bob PUT ~/branches/release/1 {"new_commit_id":"$next"} => 403 the branch rule
        bob GET ~/branches/release/1 => 200 {"commit":{"id":"$base"}}"#;
    run(project, &[("base", &base), ("next", &next)], script).await;
}

#[tokio::test]
async fn pull_requests_the_rule_and_the_default_follow_a_renamed_branch() {
    let project = start().await;
    project.commit("topic", &[("a.txt", "a")]).await;
    project.fork("carol").await;
    project.commit("carol:fix", &[("b.txt", "b")]).await;
    project.open("bob", "topic").await;
    project.open("carol", "carol:fix").await;
    let script = r#"
        alice POST ~/branch_protections {"rule_name":"main","required_approvals":2} => 201
        bob PATCH ~/branches/main {"name":"trunk"} => 403 default branch
        alice PATCH ~/branches/main {"name":"trunk"} => 204
        bob PATCH ~/branches/topic {"name":"feature/a"} => 204
        carol PATCH /repos/carol/project/branches/fix {"name":"patch"} => 204
        jobs
        alice GET ~ => 200 {"default_branch":"trunk"}
        alice GET ~/branches => 200 /name=feature/a,trunk
        alice GET ~/branch_protections => 200 [{"rule_name":"trunk","required_approvals":2}]
        alice GET ~/pulls/1 => 200 {"state":"open","base":{"ref":"trunk"},"head":{"ref":"feature/a"}}
        alice GET ~/pulls/2 => 200 {"state":"open","base":{"ref":"trunk"},"head":{"ref":"patch"}}
        bob POST ~/pulls {"title":"Again","base":"trunk","head":"feature/a"} => 409
        carol PATCH /repos/carol/project/branches/main {"name":"other"} => 204
        alice GET ~/pulls/2 => 200 {"base":{"ref":"trunk"}}"#;
    let project = run(project, &[], script).await;
    let commit = project.commit("feature/a", &[("c.txt", "c")]).await;
    assert_eq!(project.wait_for_head(1, &commit).await["state"], "open");
}

#[tokio::test]
async fn a_refused_rename_changes_nothing() {
    let script = r#"
        bob POST ~/branches {"new_branch_name":"topic"} => 201
        bob POST ~/branches {"new_branch_name":"stable"} => 201
        bob POST ~/branches {"new_branch_name":"release/1"} => 201
        alice POST ~/branch_protections {"rule_name":"stable"} => 201
        alice POST ~/branch_protections {"rule_name":"release/*"} => 201
        carol PATCH ~/branches/topic {"name":"new"} => 403
        bob PATCH ~/branches/missing {"name":"new"} => 404
        bob PATCH ~/branches/topic {"name":"topic"} => 422 exists already
        bob PATCH ~/branches/topic {"name":"main"} => 422 exists already
        bob PATCH ~/branches/topic {"name":"a..b"} => 422
        bob PATCH ~/branches/topic {"name":""} => 422
        bob PATCH ~/branches/topic {"name":"topic/a"} => 409
        bob PATCH ~/branches/topic {"name":"HEAD"} => 403 is ambiguous
        bob PATCH ~/branches/topic {"name":"release/2"} => 403 the branch rule
        bob PATCH ~/branches/stable {"name":"new"} => 403 protected branch
        alice PATCH ~/branches/stable {"name":"release/2"} => 403 the branch rule
        alice PATCH ~/branches/release/1 {"name":"new"} => 403 the branch rule
        alice GET ~/branches => 200 /name=main,release/1,stable,topic
        alice GET ~/branch_protections => 200 /rule_name=stable,release/*"#;
    run(start().await, &[], script).await;
}
