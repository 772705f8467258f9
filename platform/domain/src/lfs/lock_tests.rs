use super::tests::create;
use super::{LockError, LockFilter, NewLock, UnlockError};
use crate::accounts::User;
use crate::limits::{LFS_INDEXED_PATH, LFS_PATH};
use crate::testing::{forge, user};

#[tokio::test]
async fn a_path_is_locked_once_and_unlocked_by_whoever_may() {
    let forge = forge().await;
    let alice = user(&forge, "alice").await;
    let bob = user(&forge, "bob").await;
    let one = create(&forge, &alice, "one").await;
    let new = |path, owner: &User| NewLock {
        repository: one.key,
        path,
        owner: owner.id,
    };
    let lock = forge.lfs.lock(new("a/b.bin", &alice)).await.unwrap();
    assert_eq!(
        (lock.path.as_str(), lock.owner_name.as_str()),
        ("a/b.bin", "alice")
    );
    let taken = forge.lfs.lock(new("a/b.bin", &bob)).await;
    assert_eq!(taken, Err(LockError::Taken(Box::new(lock.clone()))));
    for path in ["", "/a", "a\nb"] {
        let bad = forge.lfs.lock(new(path, &bob)).await;
        assert_eq!(bad, Err(LockError::Path), "{path:?}");
    }
    let more = forge.lfs.lock(new("c", &bob)).await.unwrap();
    let all = LockFilter::default();
    let mut ids = [lock.id, more.id];
    ids.sort();
    let first = forge.lfs.locks(one.key, &all, 1).await.unwrap();
    assert_eq!(first[0].id, ids[0]);
    let after = LockFilter {
        after: Some(ids[0]),
        ..LockFilter::default()
    };
    let rest = forge.lfs.locks(one.key, &after, 9).await.unwrap();
    assert_eq!(
        rest.iter().map(|lock| lock.id).collect::<Vec<_>>(),
        ids[1..]
    );
    let foreign = forge.lfs.unlock(&one, lock.id, bob.id, false).await;
    assert_eq!(foreign, Err(UnlockError::Foreign("alice".to_owned())));
    forge.lfs.unlock(&one, lock.id, bob.id, true).await.unwrap();
    let again = forge.lfs.unlock(&one, lock.id, bob.id, true).await;
    assert_eq!(again, Err(UnlockError::NotFound));
    let query =
        platform_db::sql!("SELECT details FROM audit_events WHERE action = 'lfs_lock.override'");
    let events: Vec<String> = forge.db.fetch_all(query).await.unwrap();
    assert!(
        matches!(&events[..], [only] if only.contains("alice")),
        "{events:?}"
    );
}

#[tokio::test]
async fn a_long_incompressible_path_is_locked_or_refused_as_too_long_for_the_database() {
    let forge = forge().await;
    let alice = user(&forge, "alice").await;
    let one = create(&forge, &alice, "one").await;
    let text: String = (0..400)
        .map(|_| format!("{:x}", forge.db.new_id()))
        .collect();
    let lock = |length: usize| {
        forge.lfs.lock(NewLock {
            repository: one.key,
            path: &text[..length],
            owner: alice.id,
        })
    };
    lock(LFS_INDEXED_PATH).await.unwrap();
    let longest = lock(LFS_PATH).await;
    assert!(
        matches!(longest, Ok(_) | Err(LockError::PathNotIndexable)),
        "{longest:?}"
    );
}
