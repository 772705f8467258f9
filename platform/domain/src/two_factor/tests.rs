use std::time::Duration;

use platform_db::sql;
use runtime::ManualClock;

use crate::accounts::SignInError;
use crate::limits::{RECOVERY_CODES, TWO_FACTOR_FAILURES, TWO_FACTOR_WINDOW};
use crate::secrets::{EncryptionKey, Keyring};
use crate::testing::{PASSWORD, forge_and_clock, user};
use crate::two_factor::{TotpSeed, TwoFactorError};
use crate::{Forge, User};

const STEP: Duration = Duration::from_secs(30);

async fn enrolled() -> (Forge, ManualClock, User, TotpSeed, Vec<String>) {
    let (forge, clock) = forge_and_clock().await;
    clock.advance(TWO_FACTOR_WINDOW);
    let forge = forge.with_keyring(Keyring::new(vec![EncryptionKey::from_bytes([1; 32])]));
    let alice = user(&forge, "alice").await;
    let seed = TotpSeed::generate(&*forge.db.runtime().random);
    let code = seed.code_at(forge.db.now());
    let enable = |code| forge.two_factor.enable(&alice, &seed, code, None);
    assert!(matches!(
        enable(&code).await,
        Err(TwoFactorError::Unavailable(_))
    ));
    forge.secrets.initialize().await.unwrap();
    assert_eq!(enable("abcdef").await, Err(TwoFactorError::WrongCode));
    let codes = enable(&code).await.unwrap();
    assert_eq!(enable(&code).await, Err(TwoFactorError::AlreadyEnabled));
    (forge, clock, alice, seed, codes)
}

#[tokio::test]
async fn a_code_works_once_and_wrong_ones_are_throttled() {
    let (forge, clock, alice, seed, recovery) = enrolled().await;
    let verify = async |code: &str| forge.two_factor.verify(&alice, code).await;
    let current = || seed.code_at(forge.db.now());
    assert_eq!(verify(&current()).await, Err(TwoFactorError::CodeUsed));
    clock.advance(STEP);
    let spaced = format!(" {} {}\n", &current()[..3], &current()[3..]);
    let (first, second) = tokio::join!(verify(&spaced), verify(&spaced));
    assert!(first.is_ok() != second.is_ok());

    clock.advance(STEP);
    for _ in 0..TWO_FACTOR_FAILURES {
        assert_eq!(verify("\0").await, Err(TwoFactorError::WrongCode));
    }
    assert_eq!(verify(&current()).await, Err(TwoFactorError::Throttled));
    assert_eq!(verify(&recovery[0]).await, Ok(()));
    clock.advance(TWO_FACTOR_WINDOW);
    assert_eq!(verify(&current()).await, Ok(()));
}

#[tokio::test]
async fn recovery_codes_work_once_and_nothing_secret_is_stored() {
    let (forge, _, alice, seed, codes) = enrolled().await;
    let two_factor = &forge.two_factor;
    let stored = sql!("SELECT f.seed, r.hash FROM two_factor f, recovery_codes r");
    let stored: Vec<(String, String)> = forge.db.fetch_all(stored).await.unwrap();
    assert_eq!(
        (stored.len(), codes.len()),
        (RECOVERY_CODES, RECOVERY_CODES)
    );
    for secret in [seed.to_base32(), codes[0].replace('-', "")] {
        assert!(!format!("{stored:?}").contains(&secret));
    }
    let wrong = Err(TwoFactorError::WrongCode);
    let retyped = codes[0].to_uppercase().replace('-', " ");
    assert_eq!(two_factor.verify(&alice, &retyped).await, Ok(()));
    assert_eq!(two_factor.verify(&alice, &codes[0]).await, wrong);
    assert_eq!(
        two_factor
            .verify(&user(&forge, "bob").await, &codes[1])
            .await,
        wrong
    );
    let status = two_factor.status(alice.id).await.unwrap().unwrap();
    assert_eq!(status.recovery_codes, RECOVERY_CODES as u64 - 1);
    let fresh = two_factor.regenerate_recovery_codes(&alice).await.unwrap();
    assert_eq!(two_factor.verify(&alice, &codes[1]).await, wrong);
    assert_eq!(two_factor.verify(&alice, &fresh[0]).await, Ok(()));

    // A sign-in that checked the password before the enrolment opens no session.
    let late = forge.tokens.open_session(&alice).await;
    assert_eq!(late, Err(SignInError::Wrong));
    let signed_in = forge.accounts.sign_in("alice", PASSWORD).await;
    assert!(matches!(
        signed_in,
        Err(SignInError::SecondFactorRequired(_))
    ));
    assert_eq!(two_factor.disable(&alice).await, Ok(true));
    assert_eq!(two_factor.disable(&alice).await, Ok(false));
    assert_eq!(two_factor.verify(&alice, &fresh[1]).await, wrong);
    assert!(forge.accounts.sign_in("alice", PASSWORD).await.is_ok());
}
