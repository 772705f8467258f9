//! The effects of the mutations of repositories, refs and issues.

use crate::github_graphql::fixture::Fixture;
use crate::github_graphql::script::Script;

#[tokio::test]
async fn repositories_are_created_configured_and_archived() {
    let fixture = Fixture::new().await;
    let setup = r#"
        alice POST /api/v1/orgs {"username": "acme"}
        alice POST /api/v3/orgs/acme/teams {"name": "core"}"#;
    fixture.rest(setup).await;
    let lines = r#"
        alice { organization(login: "acme") { id team(slug: "core") { id } } } => $acme $team
        alice createRepository(name: "a", visibility: PRIVATE, homepageUrl: "javascript:x") => !UNPROCESSABLE
        alice createRepository(name: "a", visibility: PRIVATE, teamId: $team) => !UNPROCESSABLE team
        alice createRepository(name: "a", visibility: PRIVATE, homepageUrl: "https://example.org", clientMutationId: "c") { clientMutationId repository { defaultBranchRef { name } hasWikiEnabled homepageUrl isPrivate } } => c null false https://example.org true
        alice createRepository(name: "a", visibility: PUBLIC) => !UNPROCESSABLE
        alice createRepository(name: "b", visibility: PRIVATE, ownerId: $acme, teamId: $team) { repository { nameWithOwner } } => acme/b
        bob createRepository(name: "c", visibility: PUBLIC, ownerId: $acme) => !FORBIDDEN
        bob createRepository(name: "c", visibility: PUBLIC, ownerId: $alice) => !FORBIDDEN
        bob cloneTemplateRepository(repositoryId: $repo, ownerId: $bob, name: "c", visibility: PUBLIC) => !UNPROCESSABLE template
        bob updateRepository(repositoryId: $repo, template: true) => !FORBIDDEN
        alice updateRepository(repositoryId: $repo, template: true, description: "d", hasWikiEnabled: false) { repository { description hasIssuesEnabled hasWikiEnabled } } => d true false
        bob cloneTemplateRepository(repositoryId: $repo, ownerId: $bob, name: "c", visibility: PUBLIC, includeAllBranches: true) => !UNPROCESSABLE includeAllBranches
        bob cloneTemplateRepository(repositoryId: $repo, ownerId: $bob, name: "c", visibility: PUBLIC) { repository { object(expression: "HEAD:README.md") { ... on Blob { text } } } } => # Project
        alice archiveRepository(repositoryId: $repo) { repository { isArchived } } => true
        alice createIssue(repositoryId: $repo, title: "t") => !FORBIDDEN archived
        alice createRef(repositoryId: $repo, name: "refs/heads/x", oid: $main) => !FORBIDDEN archived
        alice unarchiveRepository(repositoryId: $repo) { repository { isArchived } } => false"#;
    Script::new(&fixture).await.run(lines).await;
    assert_eq!(
        fixture.alice.get("/orgs/acme/teams/core/repos").await[0]["name"],
        "b"
    );
}

#[tokio::test]
async fn refs_and_commits_pass_the_checks_of_a_push() {
    let fixture = Fixture::new().await;
    fixture
        .rest(r#"alice POST ^/branch_protections {"rule_name": "main"}"#)
        .await;
    let lines = r#"
        carol createRef(repositoryId: $repo, name: "refs/heads/a/b", oid: $main) => !FORBIDDEN
        bob createRef(repositoryId: $repo, name: "refs/heads/a/b", oid: $main) { ref { id name prefix } } => $ref a/b refs/heads/
        bob createRef(repositoryId: $repo, name: "refs/heads/a/b", oid: $main) => !UNPROCESSABLE already exists
        bob createRef(repositoryId: $repo, name: "refs/heads/c", oid: "main") => !UNPROCESSABLE oid
        bob createCommitOnBranch(branch: {id: $ref}, expectedHeadOid: $main, message: {headline: "Add", body: "Why"}, fileChanges: {additions: [{path: "d/f", contents: "aGk="}], deletions: [{path: "README.md"}]}) { commit { author { user { login } } messageBody oid tree { entries { name } } } ref { target { oid } } } => bob Why $new d $new
        bob createCommitOnBranch(branch: {id: $ref}, expectedHeadOid: $main, message: {headline: "Late"}, fileChanges: {additions: [{path: "g", contents: ""}]}) => !STALE_DATA
        bob createCommitOnBranch(branch: {id: $ref}, expectedHeadOid: $new, message: {headline: "x"}, fileChanges: {additions: [{path: "../g", contents: ""}]}) => !UNPROCESSABLE
        bob createCommitOnBranch(branch: {id: $ref}, expectedHeadOid: $new, message: {headline: "x"}, fileChanges: {additions: [{path: "d/f", contents: ""}], deletions: [{path: "d/f"}]}) => !UNPROCESSABLE twice
        bob createCommitOnBranch(branch: {repositoryNameWithOwner: "alice/project", branchName: "main"}, expectedHeadOid: $main, message: {headline: "x"}, fileChanges: {additions: [{path: "g", contents: ""}]}) => !FORBIDDEN branch rule
        bob createRef(repositoryId: $repo, name: "refs/heads/c", oid: $main) => null
        bob mergeBranch(repositoryId: $repo, base: "c", head: "a/b", authorEmail: "other@example.org") => !UNPROCESSABLE authorEmail
        bob mergeBranch(repositoryId: $repo, base: "c", head: "a/b") { mergeCommit { parents { nodes { oid } } } } => $main $new
        bob updateRef(refId: $ref, oid: $main) => !UNPROCESSABLE fast
        bob updateRef(refId: $ref, oid: $main, force: true) { ref { target { oid } } } => $main
        bob deleteRef(refId: $ref) => null
        bob ? refs(refPrefix: "refs/heads/") { nodes { name } } => c main"#;
    Script::new(&fixture).await.run(lines).await;
}

#[tokio::test]
async fn issues_are_triaged() {
    let fixture = Fixture::new().await;
    let template = "---\nname: Report\nabout: A fault\nlabels: bug\n---\nText\n";
    fixture
        .project
        .commit("main", &[(".github/ISSUE_TEMPLATE/a.md", template)])
        .await;
    fixture
        .rest(r#"alice POST ~/milestones {"title": "Next"}"#)
        .await;
    let lines = r#"
        bob ? milestone(number: 1) { id } => $next
        bob createLabel(repositoryId: $repo, name: "bgu", color: "ff0000") { label { id } } => $bug
        bob updateLabel(id: $bug, name: "bug") { label { color name } } => ff0000 bug
        bob createIssue(repositoryId: $repo, title: "One", labelIds: [$bug], assigneeIds: [$alice], milestoneId: $next, projectIds: null) { issue { assignees { nodes { login } } id labels { totalCount } } } => alice $one 1
        carol createIssue(repositoryId: $repo, title: "Two", issueTemplate: "Report") { issue { id labels { nodes { name } } } } => $two bug
        bob createIssue(repositoryId: $repo, title: "x", projectIds: ["p"]) => !UNPROCESSABLE projectIds
        bob createIssue(repositoryId: $repo, title: "x", labelIds: [$alice]) => !NOT_FOUND
        bob createRepository(name: "other", visibility: PUBLIC) { repository { id } } => $other
        bob createIssue(repositoryId: $other, title: "x", labelIds: [$bug]) => !UNPROCESSABLE
        bob createIssue(repositoryId: $other, title: "x", milestoneId: $next) => !UNPROCESSABLE
        bob updateIssue(id: $one, title: "First") { actor { login } issue { milestone { title } title } } => bob Next First
        bob updateIssue(id: $one, milestoneId: null, labelIds: []) { issue { labels { totalCount } milestone { title } } } => 0 null
        bob addLabelsToLabelable(labelableId: $one, labelIds: [$bug]) { labelable { labels { totalCount } } } => 1
        bob removeLabelsFromLabelable(labelableId: $one, labelIds: [$bug]) { labelable { labels { totalCount } } } => 0
        carol clearLabelsFromLabelable(labelableId: $two) => !FORBIDDEN
        bob clearLabelsFromLabelable(labelableId: $two) { labelable { labels { totalCount } } } => 0
        bob deleteLabel(id: $bug) => null
        bob addAssigneesToAssignable(assignableId: $one, assigneeIds: [$bob]) { assignable { assignees { nodes { login } } } } => alice bob
        bob removeAssigneesFromAssignable(assignableId: $one, assigneeIds: [$alice]) { assignable { assignees { nodes { login } } } } => bob
        bob replaceActorsForAssignable(assignableId: $one, actorLogins: ["alice"]) { assignable { assignees { nodes { login } } } } => alice
        bob addBlockedBy(issueId: $one, blockingIssueId: $two) { issue { blockedBy { nodes { title } } } } => Two
        bob removeBlockedBy(issueId: $one, blockingIssueId: $two) { issue { blockedBy { totalCount } } } => 0
        bob pinIssue(issueId: $one) { issue { isPinned } } => true
        bob unpinIssue(issueId: $one) { issue { isPinned } } => false
        carol closeIssue(issueId: $one) => !FORBIDDEN
        carol closeIssue(issueId: $two, stateReason: NOT_PLANNED) { issue { state stateReason } } => CLOSED NOT_PLANNED
        carol reopenIssue(issueId: $two) { issue { state } } => OPEN
        bob closeIssue(issueId: $two, duplicateIssueId: $one) { issue { comments { nodes { body } } stateReason } } => Duplicate of alice/project#1 DUPLICATE
        bob deleteIssue(issueId: $two) => !FORBIDDEN
        alice deleteIssue(issueId: $two) { repository { issues { totalCount } labels { totalCount } } } => 1 0"#;
    Script::new(&fixture).await.run(lines).await;
}

#[tokio::test]
async fn comments_are_edited_minimized_and_reacted_to() {
    let fixture = Fixture::new().await;
    let lines = r#"
        bob createIssue(repositoryId: $repo, title: "One") { issue { id } } => $one
        carol addComment(subjectId: $one, body: "First") { commentEdge { node { id } } subject { id } } => $comment $one
        carol updateIssueComment(id: $comment, body: "Second") { issueComment { body } } => Second
        carol minimizeComment(subjectId: $comment, classifier: OUTDATED) { minimizedComment { isMinimized minimizedReason } } => true outdated
        carol unminimizeComment(subjectId: $comment) { unminimizedComment { isMinimized } } => false
        bob minimizeComment(subjectId: $comment, classifier: OFF_TOPIC) { minimizedComment { minimizedReason } } => off-topic
        carol unminimizeComment(subjectId: $comment) => !FORBIDDEN
        carol minimizeComment(subjectId: $comment, classifier: RESOLVED) => !FORBIDDEN
        bob minimizeComment(subjectId: $one, classifier: SPAM) => !UNPROCESSABLE
        carol addReaction(subjectId: $one, content: THUMBS_UP) { reaction { content } subject { reactions { totalCount } } } => THUMBS_UP 1
        bob addReaction(subjectId: $comment, content: EYES) { subject { id reactions { totalCount } } } => $comment 1
        bob removeReaction(subjectId: $comment, content: EYES) { subject { reactions { totalCount } } } => 0
        bob lockLockable(lockableId: $one, lockReason: TOO_HEATED) { lockedRecord { activeLockReason } } => TOO_HEATED
        carol addComment(subjectId: $one, body: "More") => !FORBIDDEN
        bob unlockLockable(lockableId: $one) { unlockedRecord { locked } } => false
        carol deleteIssueComment(id: $comment) => null
        carol deleteIssueComment(id: $comment) => !NOT_FOUND"#;
    Script::new(&fixture).await.run(lines).await;
}

#[tokio::test]
async fn issues_nest_and_move_between_repositories() {
    let fixture = Fixture::new().await;
    let lines = r#"
        alice createRepository(name: "inner", visibility: PRIVATE) { repository { id } } => $inner
        alice createIssue(repositoryId: $repo, title: "a") { issue { id } } => $first
        alice createIssue(repositoryId: $repo, title: "b") { issue { id } } => $second
        alice addSubIssue(issueId: $first, subIssueId: $second) { subIssue { parent { title } } } => a
        alice addSubIssue(issueId: $second, subIssueId: $first) => !UNPROCESSABLE itself
        alice closeIssue(issueId: $second) { issue { parent { subIssuesSummary { completed percentCompleted total } } } } => 1 100 1
        bob transferIssue(issueId: $second, repositoryId: $inner) => !NOT_FOUND
        alice transferIssue(issueId: $second, repositoryId: $inner) { issue { id } } => $moved
        alice ? issue(number: 1) { subIssues(first: 5) { nodes { number repository { name } } } } => 1 inner
        bob ? issue(number: 1) { subIssues(first: 5) { totalCount } subIssuesSummary { total } } => 0 0
        alice transferIssue(issueId: $moved, repositoryId: $repo) => !UNPROCESSABLE visible
        alice removeSubIssue(issueId: $first, subIssueId: $moved) { subIssue { parent { title } } } => null"#;
    Script::new(&fixture).await.run(lines).await;
}
