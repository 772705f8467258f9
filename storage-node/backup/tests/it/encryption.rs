//! Encrypted destinations.

use std::fs;
use std::sync::Arc;

use backup::{Destination, Keep, Pruning, Silent, Taken, UnlockError};

use crate::world::{Place, World, migrations};

const PASSPHRASE: Option<&str> = Some("correct horse battery");

async fn take(world: &World, destination: &Destination) -> Taken {
    let (storage, runtime) = (Arc::clone(&world.storage), world.runtime.clone());
    let taken = backup::take(storage, runtime, destination.clone(), world.rate(), &Silent);
    taken.await.unwrap()
}

#[tokio::test]
async fn an_encrypted_backup_is_incremental_and_can_be_pruned_and_restored() {
    let (world, place) = (World::full().await, Place::new());
    let destination = place.open().unlock(PASSPHRASE, true).await.unwrap();
    destination.put_secret("one", "hidden").await.unwrap();
    take(&world, &destination).await;
    assert!(take(&world, &destination).await.written < 4096);
    assert!(place.ids().await.is_empty());

    let source = place.open().unlock(PASSPHRASE, false).await.unwrap();
    let keep = Keep {
        last: 1,
        ..Keep::default()
    };
    let pruning = Pruning {
        keep,
        ..Pruning::default()
    };
    let pruned = backup::prune(&source, &world.runtime, &pruning, &Silent).await;
    assert_eq!(pruned.unwrap().removed.len(), 1);
    let other = World::empty();
    let (storage, runtime) = (Arc::clone(&other.storage), other.runtime.clone());
    let (rate, schema) = (other.rate(), migrations());
    let restored = backup::restore(storage, runtime, &source, rate, None, &schema, &Silent);
    restored.await.unwrap();
    assert_eq!(other.everything().await, world.everything().await);
    assert_eq!(source.secrets().await.unwrap(), ["hidden"]);
}

#[tokio::test]
async fn plain_and_encrypted_backups_are_never_mixed() {
    let (world, place) = (World::full().await, Place::new());
    let refusal = async |place: &Place, passphrase, create| {
        place.open().unlock(passphrase, create).await.unwrap_err()
    };
    let error = refusal(&place, PASSPHRASE, false).await;
    assert!(matches!(error, UnlockError::Empty), "{error}");
    let error = refusal(&place, Some("short"), true).await;
    assert!(matches!(error, UnlockError::ShortPassphrase), "{error}");
    place.open().unlock(PASSPHRASE, true).await.unwrap();
    let error = refusal(&place, None, true).await;
    assert!(matches!(error, UnlockError::PassphraseNeeded), "{error}");
    let error = refusal(&place, Some("another passphrase"), true).await;
    assert!(matches!(error, UnlockError::WrongPassphrase), "{error}");

    let plain = Place::in_a_directory();
    world.take(&plain).await;
    let error = refusal(&plain, PASSPHRASE, true).await;
    assert!(matches!(error, UnlockError::NotEncrypted), "{error}");
    // An interrupted backup leaves packs without a manifest.
    fs::remove_dir_all(plain.path().join("backups")).unwrap();
    let error = refusal(&plain, PASSPHRASE, true).await;
    assert!(matches!(error, UnlockError::NotEncrypted), "{error}");
}

#[tokio::test]
async fn damage_is_found_and_the_next_backup_repairs_it() {
    let (world, place) = (World::full().await, Place::in_a_directory());
    let unlock = async |create| place.open().unlock(PASSPHRASE, create).await;
    let first = take(&world, &unlock(true).await.unwrap()).await;
    let root = place.path().join("encrypted");
    let mut packs = fs::read_dir(root.join("packs")).unwrap();
    for file in [packs.next().unwrap().unwrap().path(), root.join("key")] {
        let mut bytes = fs::read(&file).unwrap();
        bytes[20] ^= 1;
        fs::write(file, bytes).unwrap();
    }
    let source = unlock(false).await.unwrap();
    let verify = async || backup::verify(&source, world.rate(), Some(first.id), &Silent).await;
    let error = verify().await.unwrap_err().to_string();
    assert!(error.contains("object packs/"), "{error}");
    take(&world, &unlock(true).await.unwrap()).await;
    verify().await.unwrap();

    let [key, copy] = ["key", "key.copy"].map(|name| root.join(name));
    assert_eq!(fs::read(&key).unwrap(), fs::read(&copy).unwrap());
    fs::remove_file(key).unwrap();
    fs::remove_file(copy).unwrap();
    let error = unlock(true).await.unwrap_err().to_string();
    assert_eq!(error, "object key: it is missing");
}
