//! The work that issues avoid: rendering a text again.

use tracker_core::IssueEdit;

use crate::tracker_core::{Client, World};

#[tokio::test]
async fn a_cached_text_links_what_each_reader_may_see_now() {
    let world = World::start().await;
    let private = world.client("alice", "private").await;
    let secret = private.open("old title", "").await;
    let alice = world.client("alice", "public").await;
    let bob = world.client("bob", "public").await;
    let render = async |client: &Client| {
        let texts = ["@carol, see alice/private#1"];
        let html = (client.tracker).render(&client.viewer, &client.repository, &texts);
        html.await.unwrap().remove(0).0
    };
    for _ in 0..2 {
        assert!(render(&alice).await.contains("old title"));
        assert!(render(&alice).await.contains("old title"));
        let hidden = render(&bob).await;
        assert!(hidden.contains("href=\"/carol\"") && !hidden.contains("title"));
    }
    assert!(render(&alice).await.contains("old title"));
    let edit = IssueEdit {
        title: Some("new title".to_owned()),
        ..IssueEdit::default()
    };
    private.edit(&secret, edit).await.unwrap();
    assert!(render(&alice).await.contains("new title"));
}
