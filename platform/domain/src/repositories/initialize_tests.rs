use super::{CreateRepositoryError, NewRepository};
use crate::limits::INITIALIZE_TIMEOUT;
use crate::testing::{forge, forge_and_clock, user};

fn new() -> NewRepository<'static> {
    NewRepository {
        name: "app",
        ..NewRepository::default()
    }
}

#[tokio::test]
async fn an_interrupted_initialization_is_never_visible_and_is_erased() {
    let (forge, clock) = forge_and_clock().await;
    let (alice, repositories) = (user(&forge, "alice").await, &forge.repositories);
    let hidden = repositories
        .begin_initializing((&alice).into(), new())
        .await
        .unwrap();
    for undone in [0, 1] {
        clock.advance(INITIALIZE_TIMEOUT / 2);
        assert_eq!(repositories.reconcile().await.unwrap().undone, undone);
        assert_eq!(repositories.find("alice", "app").await, Ok(None));
        assert_eq!(repositories.by_key(hidden.key).await, Ok(None));
    }
    assert_eq!(repositories.by_storage(hidden.storage).await, Ok(None));
    assert!(repositories.record(&hidden).await.is_err());
}

#[tokio::test]
async fn a_retry_replaces_an_unfinished_initialization_but_no_finished_one() {
    let forge = forge().await;
    let (alice, repositories) = (user(&forge, "alice").await, &forge.repositories);
    let begin = || repositories.begin_initializing((&alice).into(), new());
    let (first, second) = (begin().await.unwrap(), begin().await.unwrap());
    let taken = Err(CreateRepositoryError::NameTaken("app".to_owned()));
    assert_eq!(repositories.finish_initializing(&first).await, taken);
    repositories.finish_initializing(&second).await.unwrap();
    assert_eq!(begin().await.map(drop), taken);
    assert_eq!(repositories.abandon_initializing(&second).await, taken);
    let found = repositories.find("alice", "app").await.unwrap().unwrap();
    assert_eq!(found.key, second.key);
    assert!(repositories.record(&found).await.is_ok());
}
