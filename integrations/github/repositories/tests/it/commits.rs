//! History, comparisons, merges, and searches in code and commits.

use crate::github_repositories::fixture::Fixture;

#[tokio::test]
async fn history_is_filtered_and_searched() {
    let mut fixture = Fixture::new().await;
    let files = [
        ("src/main.rs", "fn main() {\n    Launch();\n}\n"),
        ("notes.txt", "launch\n"),
    ];
    fixture.set("$code", fixture.project.commit("main", &files).await);
    let requests = r#"
bob PUT ~/contents/a {"message":"Add the Letter","content":"YQ=="} => 201; /commit/sha as $last
- GET ~/commits => 200; /*/sha = $last $code $root; /*/author/login = bob null null
- GET ~/commits?per_page=1&page=2 => 200; /*/sha = $code
- GET ~/commits?sha=$code&path=README.md => 200; /*/sha = $root
- GET ~/commits?author=bob => 200; /*/sha = $last
- GET ~/commits?author=nobody => 200; body = []
- GET ~/commits?committer=committer@example.org&per_page=1&page=2 => 200; /*/sha = $root
- GET ~/commits?since=2024-01-01T00:00:00Z => 200; /*/sha = $last
- GET ~/commits?until=2024-01-01T00:00:00Z => 200; /*/sha = $code $root
- GET ~/commits?since=yesterday => 422
- GET ~/commits?sha=absent => 404
- GET ~/contributors => 200; /*/login = bob
- GET ~/contributors?anon=1 => 200; /*/type = Anonymous User; /*/contributions = 2 1
- GET ~/languages => 200; /Rust = 28
- GET /search/commits?q=repo:alice/project+letter => 200; /items/*/sha = $last; /items/0/repository/name = project
- GET /search/commits?q=repo:alice/project+-author:bob+merge:false&sort=author-date&order=asc => 200; /items/*/sha = $root $code
- GET /search/commits?q=repo:alice/project+parent:$root+author-date:2023-11-14 => 200; /items/*/sha = $code
- GET /search/commits?q=letter => 422
carol GET /search/code?q=repo:alice/project+launch => 200; /items/*/path = notes.txt src/main.rs;
  /items/1/text_matches/0/matches/0/indices = [4,10]
carol GET /search/code?q=repo:alice/project+launch+NOT+main => 200; /items/*/path = notes.txt
carol GET /search/code?q=repo:alice/project+launch+path:src+extension:rs => 200; /total_count = 1
carol GET /search/code?q=repo:alice/project+readme+in:path => 200; /items/*/path = README.md
carol GET /search/code?q=repo:alice/project+launch+size:5 => 422
alice PATCH ~ {"private":true} => 200
carol GET /search/code?q=repo:alice/project+launch => 422
carol GET /search/commits?q=repo:alice/project => 422
"#;
    fixture.run(requests).await;
}

#[tokio::test]
async fn commits_and_comparisons_have_files_and_patches() {
    let mut fixture = Fixture::new().await;
    fixture.set(
        "$one",
        fixture
            .project
            .commit("fix/a", &[("a", "1\n"), ("b", "gone\n")])
            .await,
    );
    fixture.project.git(&["mv", "README.md", "c"]).await;
    fixture.project.git(&["rm", "-q", "b"]).await;
    fixture.set(
        "$two",
        fixture
            .project
            .commit_here(&[("a", "2"), ("d", "\0")])
            .await,
    );
    fixture.project.push("fix/a").await;
    fixture.set(
        "$main",
        fixture.project.commit("main", &[("e", "e\n")]).await,
    );
    let requests = r#"
- GET ~/commits/fix/a => 200; /files/*/status = modified removed renamed added; /stats/total = 3;
  /files/0/patch = @@ -1 +1 @@\n-1\n+2\n\ No newline at end of file; /files/2/previous_filename = README.md;
  /files/3/patch = null; /files/1/contents_url as $removed
- GET $removed => 200
- GET ~/commits/$two?per_page=3&page=2 => 200; /files/*/filename = d; /stats/total = 3
-:sha GET ~/commits/heads/fix/a => 200; body = $two
-:diff GET ~/commits/$root => 200; body has +# Project
-:patch GET ~/commits/$one => 200; body has Subject: [PATCH] change a
- GET ~/commits/$two/comments => 200; body = []
bob POST ~/commits/$two/comments {"body":"x"} => 404
- GET ~/commits/absent => 422; /message = No commit found for SHA: absent
- GET ~/commits/$two/branches-where-head => 200; /*/name = fix/a
- GET ~/compare/main...fix/a => 200; /status = diverged; /behind_by = 1; /commits/*/sha = $one $two;
  /base_commit/sha = $main; /merge_base_commit/sha = $root; /files/*/filename = a c d
- GET ~/compare/$root...alice:fix%2Fa?per_page=1&page=2 => 200; /status = ahead; /commits/*/sha = $two; /files = []
- GET ~/compare/main...main => 200; /status = identical; /commits = []
- GET ~/compare/main...$root => 200; /status = behind
- GET ~/compare/main...absent => 404
-:diff GET ~/compare/main...fix/a => 200; body has rename to c
-:patch GET ~/compare/main...fix/a => 200; body has From $one; body has From $two
"#;
    fixture.run(requests).await;
    let comparison = fixture.alice().get("~/compare/main...fix/a").await;
    for field in ["html_url", "permalink_url", "diff_url", "patch_url"] {
        fixture.alice().assert_opens(&comparison[field]).await;
    }
}

#[tokio::test]
async fn branches_and_forks_are_merged() {
    let mut fixture = Fixture::new().await;
    fixture.project.fork("carol").await;
    fixture.project.commit("carol:idea", &[("idea", "x")]).await;
    fixture.project.commit("other", &[("a", "2")]).await;
    fixture.set(
        "$topic",
        fixture.project.commit("topic", &[("a", "1")]).await,
    );
    let requests = r#"
bob POST ~/merges {"base":"main","head":"topic","commit_message":"Land"}
  => 201; /commit/message = Land; /parents/*/sha = $root $topic
bob POST ~/merges {"base":"main","head":"topic"} => 204
bob POST ~/merges {"base":"main","head":"other"} => 409
bob POST ~/merges {"base":"main","head":"absent"} => 404; /message = Head does not exist
- GET ~/compare/main...carol:idea => 200; /ahead_by = 1; /behind_by = 2; /files/*/filename = idea
- GET /repos/carol/project/compare/alice:project:main...main => 200; /status = behind
carol POST /repos/carol/project/merge-upstream {"branch":"main"} => 200; /merge_type = fast-forward
carol POST /repos/carol/project/merge-upstream {"branch":"main"} => 200; /merge_type = none
carol POST /repos/carol/project/merge-upstream {"branch":"idea"} => 200; /merge_type = merge; /base_branch = alice:main
carol PATCH /repos/carol/project {"private":true} => 200
bob GET ~/compare/main...carol:idea => 404
"#;
    fixture.run(requests).await;
}
