use platform_db::{DbError, sql};
use platform_secrets::{DecryptError, TotpSeed};

use crate::Forge;
use crate::secrets::{EncryptionKey, Keyring, RotateError, SecretError};
use crate::testing::{forge, user};
use crate::two_factor::TwoFactorError;

const OLD: EncryptionKey = EncryptionKey::from_bytes([1; 32]);
const NEW: EncryptionKey = EncryptionKey::from_bytes([2; 32]);

/// Returns another process on the same database.
fn holding(forge: &Forge, keys: &[EncryptionKey]) -> Forge {
    forge.clone().with_keyring(Keyring::new(keys.to_vec()))
}

async fn host_key(forge: &Forge, generated: &str) -> String {
    let generate = || Ok::<_, DbError>(generated.to_owned());
    let key = forge.secrets.host_key("ssh-ed25519", generate).await;
    key.unwrap()
}

async fn counts(forge: &Forge) -> Vec<(Option<String>, u64)> {
    Vec::from_iter(forge.secrets.count_by_key().await.unwrap())
}

#[tokio::test]
async fn the_first_process_chooses_the_key_and_the_host_key_for_all() {
    let forge = holding(&forge().await, &[OLD]);
    let other = holding(&forge, &[NEW]);
    forge.secrets.initialize().await.unwrap();
    other.secrets.initialize().await.unwrap();
    let missing = SecretError::Decrypt(DecryptError::MissingKey(OLD.id()));
    assert_eq!(other.secrets.encrypt("a", "b").await, Err(missing));

    let (first, second) = tokio::join!(host_key(&forge, "one"), host_key(&forge, "two"));
    assert_eq!(first, second);
    let never = || -> Result<String, DbError> { panic!("there is one") };
    let again = forge.secrets.host_key("ssh-ed25519", never).await;
    assert_eq!(again.unwrap(), first);
    let three = || Ok::<_, DbError>("three".to_owned());
    assert_eq!(
        forge.secrets.host_key("other", three).await.unwrap(),
        "three"
    );
    assert_eq!(counts(&forge).await, [(Some(OLD.id()), 2)]);
}

#[tokio::test]
async fn the_first_start_with_a_key_encrypts_a_host_key_that_is_stored_in_plain_text() {
    let without = forge().await;
    let stored = without.secrets.insert_host_key("ssh-ed25519", "released");
    without.db.execute(stored).await.unwrap();
    let with = holding(&without, &[OLD]);
    without.secrets.initialize().await.unwrap();
    assert_eq!(with.secrets.check().await, Err(SecretError::NoKey));
    assert_eq!(host_key(&with, "x").await, "released");
    assert_eq!(counts(&with).await, [(None, 1)]);
    assert_eq!(without.secrets.rotate(false).await, Err(RotateError::NoKey));

    with.secrets.initialize().await.unwrap();
    assert_eq!(host_key(&with, "x").await, "released");
    let stored = with
        .db
        .fetch_one::<String>(sql!("SELECT private FROM host_keys"));
    assert!(!stored.await.unwrap().contains("released"));
}

#[tokio::test]
async fn a_missing_key_loses_nothing_until_the_loss_is_accepted() {
    let old = holding(&forge().await, &[OLD]);
    old.secrets.initialize().await.unwrap();
    host_key(&old, "real").await;
    let (alice, now) = (user(&old, "alice").await, old.db.now());
    let seed = TotpSeed::generate(&*old.db.runtime().random);
    let code = seed.code_at(now);
    let recovery = old.two_factor.enable(&alice, &seed, &code, None).await;

    let new = holding(&old, &[NEW]);
    assert_eq!(host_key(&new, "temporary").await, "temporary");
    assert_eq!(host_key(&holding(&old, &[]), "x").await, "temporary");
    assert_eq!(host_key(&old, "x").await, "real");
    let refused = new.two_factor.verify(&alice, &code).await;
    assert!(matches!(refused, Err(TwoFactorError::Unreadable(_))));
    let recovered = new.two_factor.verify(&alice, &recovery.unwrap()[0]).await;
    assert_eq!(recovered, Ok(()));
    let missing = RotateError::Decrypt(DecryptError::MissingKey(OLD.id()));
    assert_eq!(new.secrets.rotate(false).await, Err(missing));

    // With both keys everything moves, and the temporary key goes.
    holding(&old, &[OLD, NEW])
        .secrets
        .rotate(false)
        .await
        .unwrap();
    assert_eq!(counts(&new).await, [(Some(NEW.id()), 2)]);
    assert_eq!(host_key(&new, "x").await, "real");
    let used = new.two_factor.verify(&alice, &code).await;
    assert_eq!(used, Err(TwoFactorError::CodeUsed));

    // Now the new key is lost.
    assert_eq!(host_key(&old, "replacement").await, "replacement");
    let loss = old.secrets.rotate(true).await.unwrap();
    assert_eq!((loss.replaced_host_keys, loss.unreadable_seeds), (1, 1));
    assert_eq!(host_key(&old, "x").await, "replacement");
    assert!(old.two_factor.is_enabled(alice.id).await.unwrap());
}

#[tokio::test]
async fn the_signing_key_is_shared_survives_a_rotation_and_is_replaced_after_a_loss() {
    let forge = holding(&forge().await, &[OLD]);
    forge.secrets.initialize().await.unwrap();
    let signer = async |key: EncryptionKey| {
        let key = holding(&forge, &[key]).secrets.signing_key().await.unwrap();
        key.map(|key| key.fingerprint())
    };
    let (first, second) = tokio::join!(signer(OLD), signer(OLD));
    assert!(first.is_some() && first == second);
    assert_eq!(signer(NEW).await, None);
    holding(&forge, &[OLD, NEW])
        .secrets
        .rotate(false)
        .await
        .unwrap();
    assert_eq!(signer(NEW).await, first);

    forge.secrets.rotate(true).await.unwrap();
    let replacement = signer(OLD).await;
    let keys = forge.secrets.public_signing_keys().await.unwrap();
    let served = Vec::from_iter(
        keys.iter()
            .map(|key| Some(key.primary().fingerprint.clone())),
    );
    assert_eq!(served, [replacement, first]);
}
