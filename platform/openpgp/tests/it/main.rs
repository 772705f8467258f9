//! Keys and signatures that the real GnuPG made.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

// Included by path, so that these tests do not build a whole forge.
#[path = "../../../../e2e/kits/platform/src/gpg.rs"]
pub mod gpg;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use pgp::composed::{ArmorOptions, Deserializable, SignedPublicKey};
use platform_openpgp::{ImportError, KEY_TEXT_BYTES, PublicKey, Signature, VerifyError, import};

use crate::gpg::Gpg;

const TEXT: &str = "tree 4b825dc6\n\nmessage\n";
const ALICE: &str = "Alice (work) <Alice@Example.org>";
const IN_2020: &str = "--faked-system-time=20200101T000000!";
const IN_2021: &str = "--faked-system-time=20210601T000000!";
const IN_2022: &str = "--faked-system-time=20220601T000000!";
const IN_2023: &str = "--faked-system-time=20230601T000000!";
/// A time after all signatures.
const NOW: u64 = 4_000_000_000;

/// Returns the fingerprint of the key or subkey that signed [`TEXT`].
fn verify(key: &PublicKey, signature: &str) -> Result<String, VerifyError> {
    let signature = Signature::parse(signature.as_bytes()).unwrap();
    let signer = signature.verify(key, TEXT.as_bytes(), NOW)?;
    Ok(signer.fingerprint.clone())
}

fn edit(gpg: &Gpg, time: &str, key: &str, commands: &str) -> PublicKey {
    gpg.run(&[time, "--command-fd=0", "--edit-key", key], commands);
    import(&gpg.export(key)).unwrap()
}

#[test]
fn signatures_of_common_algorithms_verify_and_weak_ones_do_not() {
    let Some(gpg) = Gpg::new() else { return };
    let other = gpg.generate("bob@example.org", "ed25519");
    for algorithm in ["ed25519", "nistp256", "rsa2048"] {
        let id = gpg.generate(ALICE, algorithm);
        let key = import(&gpg.export(&id)).unwrap();
        assert_eq!(key.emails(), ["alice@example.org"]);
        assert!(id.ends_with(&key.primary().key_id) && key.primary().can_certify);
        assert_eq!(verify(&key, &gpg.sign(&id, TEXT, &[])), Ok(id.clone()));
        for (signer, text, options, error) in [
            (&id, "other text", &[][..], VerifyError::Mismatch),
            (&other, TEXT, &[], VerifyError::OtherKey),
            (
                &id,
                TEXT,
                &["--default-sig-expire=1d"],
                VerifyError::Expired,
            ),
        ] {
            assert_eq!(verify(&key, &gpg.sign(signer, text, options)), Err(error));
        }
        if algorithm == "rsa2048" {
            let sha1 = gpg.sign(&id, TEXT, &["--digest-algo=SHA1"]);
            assert_eq!(verify(&key, &sha1), Err(VerifyError::Unfit));
        }
    }
    let small = gpg.export(&gpg.generate(ALICE, "rsa1024"));
    assert_eq!(import(&small), Err(ImportError::Weak));
}

#[test]
fn pasted_text_is_read_and_anything_but_one_public_key_is_refused() {
    let Some(gpg) = Gpg::new() else { return };
    let (id, other) = (
        gpg.generate(ALICE, "ed25519"),
        gpg.generate("b@x", "ed25519"),
    );
    let armored = gpg.export(&id);
    let key = import(&armored).unwrap();
    gpg.run(&["--local-user", &other, "--quick-sign-key", &id], "");
    for text in [
        format!("\u{feff}My key:\r\n{}", armored.replace('\n', "\r\n")),
        armored.replace('\n', "  \n    "),
        armored.replace('\n', " "),
        armored.replace("\n\n", "\nComment: https://example.org/ü\n"),
        key.armored().to_owned(),
        // The other key's certification is dropped.
        gpg.export(&id),
    ] {
        assert_eq!(import(&text).as_ref(), Ok(&key), "{text}");
    }
    let private = gpg.run(&["--armor", "--export-secret-keys", &id], "");
    for (text, error) in [
        (format!("{armored}{private}"), ImportError::Private),
        (private.replace("PRIVATE", "PUBLIC"), ImportError::Malformed),
        (gpg.run(&["--armor", "--export"], ""), ImportError::Several),
        (armored.repeat(2), ImportError::Several),
        (armored[..200].to_owned(), ImportError::Malformed),
        ("ssh-ed25519 AAAA".to_owned(), ImportError::Malformed),
        ("x".repeat(KEY_TEXT_BYTES + 1), ImportError::TooLarge),
    ] {
        assert_eq!(import(&text), Err(error), "{text:.300}");
    }
    // No damaged byte causes a panic or adds an address.
    let lines = armored.lines().filter(|line| !line.starts_with(['-', '=']));
    let bytes = STANDARD.decode(lines.collect::<String>()).unwrap();
    for at in 0..bytes.len() {
        let mut damaged = bytes.clone();
        damaged[at] ^= 0x41;
        let [begin, end] =
            ["BEGIN", "END"].map(|it| format!("-----{it} PGP PUBLIC KEY BLOCK-----"));
        if let Ok(read) = import(&format!("{begin}{}{end}", STANDARD.encode(damaged))) {
            assert_eq!(read.emails(), key.emails());
        }
    }
}

#[test]
fn subkeys_expiry_and_revocation_decide_by_the_time_of_signing() {
    let Some(gpg) = Gpg::new() else { return };
    let id = gpg.create(&[
        IN_2020,
        "--quick-generate-key",
        ALICE,
        "ed25519",
        "cert",
        "never",
    ]);
    let add = |algorithm, usage| gpg.create(&[IN_2020, "--quick-add-key", &id, algorithm, usage]);
    let (signing, _) = (add("ed25519", "sign"), add("cv25519", "encr"));
    let [early, late] = [IN_2021, IN_2023].map(|time| gpg.sign(&signing, TEXT, &[time]));
    let results = |key: PublicKey| [&early, &late].map(|signature| verify(&key, signature).err());
    let key = import(&gpg.export(&id)).unwrap();
    let usage = key
        .subkeys()
        .map(|it| (it.can_sign, it.can_encrypt_storage));
    assert!(usage.eq([(true, false), (false, true)]) && !key.primary().can_sign);
    assert_eq!(verify(&key, &late), Ok(signing.clone()));

    // Another key cannot claim the subkey.
    let parse = |text: String| SignedPublicKey::from_string(&text).unwrap().0;
    let mut other = parse(gpg.export(&gpg.generate("b@x", "ed25519")));
    other.public_subkeys = parse(gpg.export(&id)).public_subkeys;
    let other = import(&other.to_armored_string(ArmorOptions::default()).unwrap());
    assert_eq!(verify(&other.unwrap(), &late), Err(VerifyError::OtherKey));

    let expired = edit(&gpg, IN_2021, &id, "expire\n1y\nsave\n");
    assert_eq!(results(expired), [None, Some(VerifyError::Expired)]);
    assert_eq!(
        results(edit(&gpg, IN_2022, &id, "expire\n0\nsave\n")),
        [None; 2]
    );
    let revoked = Some(VerifyError::Revoked);
    let superseded = edit(&gpg, IN_2022, &id, "key 1\nrevkey\ny\n2\n\ny\nsave\n");
    assert_eq!(results(superseded), [None, revoked]);
    let compromised = edit(&gpg, IN_2023, &id, "revkey\ny\n1\n\ny\nsave\n");
    assert_eq!(results(compromised), [revoked; 2]);
}

#[test]
fn revoked_user_ids_and_withdrawn_usage_do_not_count() {
    let Some(gpg) = Gpg::new() else { return };
    let id = gpg.create(&[
        IN_2020,
        "--quick-generate-key",
        ALICE,
        "ed25519",
        "sign",
        "never",
    ]);
    let signature = gpg.sign(&id, TEXT, &[IN_2021]);
    gpg.run(&[IN_2021, "--quick-add-uid", &id, "new@example.org"], "");
    gpg.run(&[IN_2022, "--quick-revoke-uid", &id, ALICE], "");
    let key = import(&gpg.export(&id)).unwrap();
    assert_eq!(key.emails(), ["new@example.org"]);
    assert!(verify(&key, &signature).is_ok());
    let key = edit(&gpg, IN_2023, &id, "change-usage\nS\nQ\nsave\n");
    assert_eq!(verify(&key, &signature), Err(VerifyError::Unfit));
}
