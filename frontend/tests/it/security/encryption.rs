use domain::secrets::{EncryptionKey, Keyring};
use platform_db::sql;
use platform_testkit::Browser;

use crate::clone_and_push::filled;
use crate::git::{commit, git};
use crate::security::SECURITY;
use crate::security::two_factor::{ENROLL, current_code, enroll, sign_in_with};
use crate::site;
use crate::ssh::client::{KeyFile, url};

#[tokio::test(flavor = "multi_thread")]
async fn a_frontend_without_the_key_serves_git_and_pages_and_changes_no_secret() {
    let mut forge = filled().await;
    let (seed, codes) = enroll(&forge, &Browser::sign_in(&forge, "alice").await).await;
    forge.frontend().flush().await;
    let db = forge.forge.db.clone();
    let secrets = async || {
        let query = "SELECT private FROM host_keys WHERE kind NOT LIKE 'temporary/%' ORDER BY kind";
        db.fetch_all::<String>(sql!(query)).await.unwrap()
    };
    let before = secrets().await;
    assert!(before.len() > 1 && before.iter().all(|it| it.starts_with("enc1:")));

    let bob = forge.user("bob").await;
    let key = KeyFile::new(&forge, "key")
        .await
        .of_account(&forge, &bob)
        .await;
    let mut presented = Vec::new();
    let wrong = Keyring::new(vec![EncryptionKey::from_bytes([9; 32])]);
    for (keyring, recovery_code) in [Keyring::default(), wrong].into_iter().zip(&codes) {
        let storage = forge.storage.clone();
        let other = site::start_on(storage, |config| config.keyring = keyring).await;
        presented.push(other.host_keys.clone());
        let work = forge.path("work");
        commit(&work, "file", &presented.len().to_string()).await;
        git(
            &work,
            &["push", "-q", &other.url("bob", "bob/new.git"), "main"],
        )
        .await;
        let over_ssh = [
            "-c",
            &key.git(&other),
            "ls-remote",
            &url(&other, "bob/new.git"),
        ];
        assert!(git(&work, &over_ssh).await.contains("refs/heads/main"));

        let refused = sign_in_with(Browser::new(&other), &current_code(&forge, &seed)).await;
        assert!(refused.status == 401 && refused.text().contains("use a recovery code"));
        let recovered = sign_in_with(Browser::new(&other), recovery_code).await;
        assert_eq!(recovered.header("location"), Some(SECURITY));
        let browser = Browser::sign_in(&other, "bob").await;
        assert!(browser.page(SECURITY).await.contains("Unavailable"));
        let refused = browser.get(ENROLL).await;
        assert!(refused.status == 409 && refused.text().contains("encryption key"));
    }
    let original = forge.host_keys.clone();
    assert!(presented[0] == presented[1] && presented[0] != original);
    assert_eq!(secrets().await, before);
    forge.restart("again").await;
    assert_eq!(forge.host_keys, original);
}
