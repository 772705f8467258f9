//! `/search/code` on the index. The tests of commits cover it without one.

use platform_testkit::{TestForge, manual_clock};

use crate::github_repositories::fixture::{Fixture, modules_with_index};

#[tokio::test]
async fn code_is_searched_across_repositories() {
    let forge = TestForge::builder().runtime(manual_clock().0);
    let forge = forge.modules(|state| modules_with_index(state, true));
    let mut fixture = Fixture::on(forge.start().await).await;
    let files = [
        ("notes.txt", "Launch \"a.b\" \\ soon"),
        ("src/main.rs", "fn main() {}\npub fn launch() {}"),
        ("lib/src/a.rs", "launch();"),
    ];
    fixture.project.commit("main", &files).await;
    fixture.project.fork("bob").await;
    let requests = r#"
carol GET /search/code?q=launch+user:alice => 200; /items/*/path = src/main.rs lib/src/a.rs notes.txt;
  /items/0/text_matches/0/matches/0/indices = [7,13]; /incomplete_results = false
carol GET /search/code?q=symbol:launch => 200; /items/*/repository/full_name = alice/project bob/project
bob GET /search/code?q=launch+user:@me+language:rust&per_page=1&page=2 => 200; /items/*/path = lib/src/a.rs;
  /total_count = 2
carol GET /search/code?q=repo:alice/project+launch+NOT+main+-extension:rs => 200; /items/*/path = notes.txt
carol GET /search/code?q=repo:alice/project+launch+path:src => 200; /items/*/path = src/main.rs
carol GET /search/code?q=-repo:bob/project+launch+path:/ => 200; /items/*/path = notes.txt
carol GET /search/code?q=org:alice+%22%5C%22a.b%5C%22+%5C%5C%22 => 200; /items/*/path = notes.txt
carol GET /search/code?q=org:alice+readme => 200; /total_count = 0
carol GET /search/code?q=org:alice+readme+in:path => 200; /items/*/path = README.md
carol GET /search/code?q=launch+language:klingon => 422; body has klingon
- GET /search/code?q=launch => 401
alice PATCH ~ {"private":true} => 200
carol GET /search/code?q=launch+user:alice => 200; /total_count = 0
carol GET /search/code?q=launch+repo:alice/project => 422
"#;
    fixture.run(requests).await;
}
