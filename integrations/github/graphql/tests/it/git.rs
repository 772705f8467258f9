//! Refs, git objects, releases and checks.

use domain::permissions::JobPermission;
use domain::tokens::Level;

use crate::github_graphql::fixture::Fixture;
use crate::github_graphql::script::Script;

#[tokio::test]
async fn objects_and_history_agree_with_git() {
    let fixture = Fixture::new().await;
    let (project, mut script) = (&fixture.project, Script::new(&fixture).await);
    script.set(
        "second",
        &project
            .commit_here(&[("src/a.rs", "1\n2\n"), ("src/b", "\0\0\x01")])
            .await,
    );
    project.git(&["tag", "-a", "v1", "-m", "First"]).await;
    let message = "Subject\n\nBody\n\nCo-authored-by: Other <other@example.org>";
    let (author, date) = (
        "--author=Author <writer@example.org>",
        "--date=2020-01-02T03:00:00+02:00",
    );
    project
        .git(&["commit", "--allow-empty", author, date, "-m", message])
        .await;
    project
        .git(&["push", &project.url("alice"), "HEAD:main", "v1"])
        .await;
    script.set("sha256", &"a".repeat(64));
    let lines = r#"
        carol ? object(expression: "main") { ... on Commit { author { date } authoredDate authors { nodes { name } } id messageHeadline oid } } => 2020-01-02T03:00:00+02:00 2020-01-02T01:00:00Z Author Other $tip Subject $third
        carol ? object(expression: "main~1") { ... on Commit { additions changedFilesIfAvailable file(path: "src/a.rs") { extension size } oid } } => 2 2 .rs 4 $second
        carol ? object(expression: "v1:src/") { ... on Tree { entries { mode object { ... on Blob { isBinary text } } path } } } => 33188 false 1 2 src/a.rs 33188 true null src/b
        carol ? object(expression: "HEAD:") { ... on Tree { entries { name type } } } => README.md blob src tree
        carol ? a: object(expression: "main:none") { oid } b: object(expression: "none") { oid } c: object(oid: $sha256) { oid } d: ref(qualifiedName: "a..b") { id } => null null null null
        carol ? object(expression: "refs/tags/v1^{commit}") { oid } => $second
        carol ? ref(qualifiedName: "v1") { target { ... on Tag { message name target { oid } } } } => First v1 $second
        carol ? ref(qualifiedName: "refs/tags/v1") { compare(headRef: "main") { commits { nodes { oid } } status } } => $third AHEAD
        carol ? ref(qualifiedName: "main") { compare(headRef: "none") { status } } => !NOT_FOUND head ref
        carol ? refs(refPrefix: "refs/", direction: DESC) { nodes { name } } => tags/v1 heads/main
        carol ? refs(refPrefix: "refs/", query: "MAI") { totalCount } => 1
        carol { node(id: $tip) { ... on Commit { history(path: "./src/") { nodes { oid } } } } } => $second
        carol { node(id: $tip) { ... on Commit { history(author: {emails: ["WRITER@example.org"]}) { nodes { oid } totalCount } } } } => $third 1
        carol { node(id: $tip) { ... on Commit { a: history(since: "2999-01-01T00:00:00Z") { totalCount } b: history(until: "2999-01-01T00:00:00Z") { totalCount } } } } => 0 3
        carol { node(id: $tip) { ... on Commit { history(last: 2) { nodes { oid } pageInfo { hasPreviousPage } } } } } => $second $main true
        carol { node(id: $tip) { ... on Commit { history(first: 1) { pageInfo { endCursor hasNextPage } } } } } => $cursor true"#;
    script.run(lines).await;
    project.commit("main", &[("later", "")]).await;
    let next = r#"carol ? object(expression: "main") { ... on Commit { history(first: 2, after: $cursor) { nodes { oid } pageInfo { hasNextPage } } } } => $second $main false"#;
    script.run(next).await;
}

#[tokio::test]
async fn blame_skips_ignored_revisions() {
    let fixture = Fixture::new().await;
    let (project, mut script) = (&fixture.project, Script::new(&fixture).await);
    script.set("written", &project.commit_here(&[("a", "x=1\n")]).await);
    let format = project.commit_here(&[("a", "x = 1\n")]).await;
    let list = [(".git-blame-ignore-revs", format.as_str())];
    project.commit_here(&list).await;
    project.push("main").await;
    let line = r#"carol ? object(expression: "main") { ... on Commit { blame(path: "a") { ranges { commit { oid } } } } } => $written"#;
    script.run(line).await;
}

#[tokio::test]
async fn commits_know_their_pull_requests_after_each_kind_of_merge() {
    let fixture = Fixture::new().await;
    let (project, mut script) = (&fixture.project, Script::new(&fixture).await);
    project.push("stable").await;
    for branch in ["merge", "squash", "rebase", "open"] {
        project.commit(branch, &[(branch, "1\n")]).await;
        script.set(branch, &project.commit(branch, &[(branch, "2\n")]).await);
        project.open("bob", branch).await;
    }
    let merges = r#"
        bob PUT ~/pulls/1/merge {"merge_method": "merge"}
        bob PUT ~/pulls/2/merge {"merge_method": "squash"}
        bob PUT ~/pulls/3/merge {"merge_method": "rebase"}
        bob DELETE ^/branches/merge
        bob POST ~/pulls {"title": "Release", "head": "main", "base": "stable"}
        alice PATCH ^ {"private": true}"#;
    fixture.rest(merges).await;
    let grant = [(JobPermission::PullRequests, Level::Read)];
    script.add_client(
        "job",
        fixture.job(&project.repository().await, &grant).await,
    );
    let lines = r#"
        bob ? object(expression: "main") { ... on Commit { history { nodes { associatedPullRequests { nodes { number } } } } } } => 3 3 2 1 1 1
        bob ? object(expression: "open~1") { oid ... on Commit { associatedPullRequests { nodes { number } } } } => 4 $first
        bob ? pullRequest(number: 1) { baseRef { name } headRef { name } } => main null
        job ? pullRequest(number: 4) { commits { nodes { commit { message oid } } } } => change open $first change open $open
        job ? pullRequest(number: 4) { commits(last: 1) { nodes { commit { oid } } totalCount } } => $open 2
        job ? defaultBranchRef { name } => main
        job ? pullRequest(number: 4) { commits { nodes { commit { tree { oid } } } } } => !FORBIDDEN contents: read
        job ? pullRequest(number: 4) { commits { nodes { commit { parents { nodes { message } } } } } } => !FORBIDDEN
        job ? object(oid: $open) { oid } => !FORBIDDEN"#;
    script.run(lines).await;
}

#[tokio::test]
async fn releases_checks_and_rules_are_listed() {
    let fixture = Fixture::new().await;
    let head = fixture.project.commit("fix", &[("a", "")]).await;
    fixture.project.open("bob", "fix").await;
    let setup = r#"
        alice POST ^/branch_protections {"rule_name": "m*", "enable_status_check": true, "status_check_contexts": ["lint"]}
        bob POST ~/statuses/HEAD {"context": "outside", "state": "success"}
        bob POST ~/check-runs {"name": "lint", "head_sha": "HEAD", "conclusion": "timed_out", "output": {"title": "t", "summary": "Slow"}}
        bob POST ~/releases {"tag_name": "v2", "name": "B", "draft": true}
        bob POST ~/releases {"tag_name": "v1", "name": "A"}"#;
    let release = fixture.rest(&setup.replace("HEAD", &head)).await;
    let upload = format!("POST ~/releases/{}/assets?name=a.txt", release["id"]);
    let asset = fixture
        .alice
        .upload(&upload, "text/plain", b"abc", 201)
        .await
        .json();
    let mut script = Script::new(&fixture).await;
    script.set("asset", asset["node_id"].as_str().unwrap());
    let lines = r#"
        bob ? releases(orderBy: {field: NAME, direction: ASC}) { nodes { isLatest name tag { name } tagCommit { oid } } } => true A v1 $main false B null null
        bob ? releases(last: 1, orderBy: {field: NAME, direction: ASC}) { nodes { id tagName } } => $draft v2
        carol ? release(tagName: "v2") { id } releases { totalCount } => null 1
        carol { node(id: $draft) { id } } => !NOT_FOUND
        carol ? latestRelease { a: releaseAssets { nodes { id size } } b: releaseAssets(name: "b") { totalCount } } => $asset 3 0
        carol { node(id: $asset) { ... on ReleaseAsset { release { name } } } } => A
        carol ? pullRequest(number: 1) { id statusCheckRollup { contexts { checkRunCountsByState { count state } statusContextCount } state } } => $pull 1 TIMED_OUT 1 FAILURE
        carol ? pullRequest(number: 1) { statusCheckRollup { contexts { nodes { ... on CheckRun { checkSuite { workflowRun { id } } isRequired(pullRequestId: $pull) summary } ... on StatusContext { context isRequired(pullRequestNumber: 1) } } } } } => null true Slow outside false
        carol ? object(expression: "fix") { ... on Commit { checkSuites { nodes { a: checkRuns { nodes { name } } b: checkRuns(filterBy: {status: QUEUED}) { totalCount } } } status { state } } } => lint 0 SUCCESS
        carol ? object(expression: "main") { ... on Commit { statusCheckRollup { state } } } => null
        alice ? defaultBranchRef { branchProtectionRule { pattern requiredStatusCheckContexts } } => m* lint
        bob ? branchProtectionRules { totalCount } defaultBranchRef { branchProtectionRule { pattern } } => 0 null"#;
    script.run(lines).await;
}
