//! LDAP against a real slapd, which `./dev clients sso` needs too.

use std::collections::HashSet;
use std::process::Stdio;
use std::time::Duration;

use frontend_sso::ProviderConfig;
use ldap3::{Ldap, LdapConnAsync, Mod};
use platform_testkit::{Browser, api};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

use crate::frontend_sso::{World, assert_refused, merged, outcome, provider};

const SLAPD: &str = "/usr/sbin/slapd";
const ALICE: &str = "uid=alice,dc=example";
const GROUP: &str = "cn=dev,dc=example";

struct Slapd {
    process: Child,
    url: String,
    certificate: String,
    manager: Ldap,
    _directory: tempfile::TempDir,
}

impl Slapd {
    /// Starts a directory with `alice` in the group `dev`, and `bob`.
    async fn start() -> Option<Self> {
        if !std::path::Path::new(SLAPD).exists() {
            eprintln!("SKIPPED: slapd is not installed");
            return None;
        }
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().display();
        let pair = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        let config = format!(
            "include /etc/ldap/schema/core.schema\ninclude /etc/ldap/schema/cosine.schema\n\
             include /etc/ldap/schema/inetorgperson.schema\nmoduleload /usr/lib/ldap/back_mdb\n\
             allow bind_anon_dn\nTLSCertificateFile {path}/certificate\nTLSCertificateKeyFile {path}/key\n\
             database mdb\ndbnosync\nsuffix dc=example\nrootdn cn=manager,dc=example\nrootpw secret\n\
             directory {path}\n"
        );
        let certificate = pair.cert.pem();
        let key = pair.signing_key.serialize_pem();
        for (name, text) in [
            ("config", &config),
            ("certificate", &certificate),
            ("key", &key),
        ] {
            std::fs::write(directory.path().join(name), text).unwrap();
        }
        let (process, port) = listen(&format!("{path}/config")).await;
        let (connection, mut manager) = LdapConnAsync::new(&format!("ldap://127.0.0.1:{port}"))
            .await
            .unwrap();
        tokio::spawn(connection.drive());
        manager
            .simple_bind("cn=manager,dc=example", "secret")
            .await
            .unwrap();
        let mut slapd = Self {
            process,
            url: format!("ldap://localhost:{port}"),
            certificate,
            manager,
            _directory: directory,
        };
        slapd
            .add("dc=example", "objectClass:domain dc:example")
            .await;
        for name in ["alice", "bob"] {
            let entry = format!(
                "objectClass:inetOrgPerson uid:{name} cn:{name} sn:{name} mail:{name}@example.org userPassword:{name}-secret"
            );
            slapd.add(&format!("uid={name},dc=example"), &entry).await;
        }
        slapd
            .add(
                GROUP,
                &format!("objectClass:groupOfNames cn:dev member:{ALICE}"),
            )
            .await;
        Some(slapd)
    }

    async fn add(&mut self, dn: &str, attributes: &str) {
        let pairs = attributes
            .split(' ')
            .map(|pair| pair.split_once(':').unwrap());
        let attributes = pairs.map(|(name, value)| (name, HashSet::from([value])));
        self.manager
            .add(dn, attributes.collect())
            .await
            .unwrap()
            .success()
            .unwrap();
    }

    fn settings(&self, changes: Value) -> ProviderConfig {
        let base = json!({
            "type": "ldap", "url": self.url, "bind_dn": "cn=manager,dc=example", "bind_password": "secret",
            "user_base": "dc=example", "group_base": "dc=example", "teams": { "CN=dev, DC=example": ["acme/developers"] },
        });
        ProviderConfig {
            ca: Some(self.certificate.clone()),
            ..provider(merged(base, &changes))
        }
    }
}

/// Starts slapd on a free port, and tries another if someone takes it first.
async fn listen(config: &str) -> (Child, u16) {
    let mut log = String::new();
    for _ in 0..5 {
        let free = std::net::TcpListener::bind("127.0.0.1:0")
            .unwrap()
            .local_addr();
        let port = free.unwrap().port();
        let mut command = Command::new(SLAPD);
        command.args([
            "-d",
            "none",
            "-f",
            config,
            "-h",
            &format!("ldap://127.0.0.1:{port}"),
        ]);
        let mut process = command
            .stderr(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(process.stderr.as_mut().unwrap()).lines();
        while let Some(line) = lines.next_line().await.unwrap() {
            log.push_str(&line);
            if line.contains("slapd starting") {
                while tokio::net::TcpStream::connect(("127.0.0.1", port))
                    .await
                    .is_err()
                {
                    tokio::time::sleep(Duration::from_millis(20)).await;
                }
                return (process, port);
            }
        }
    }
    panic!("slapd does not start: {log}");
}

pub(crate) async fn sign_in(world: &World, name: &str, password: &str) -> Result<String, String> {
    let browser = Browser::new(&world.forge);
    let response = browser
        .submit(
            "/login",
            "/login",
            &[("name", name), ("password", password)],
        )
        .await;
    outcome(&browser, &response).await
}

#[tokio::test]
async fn a_directorys_password_signs_in_to_pages_and_the_api() {
    let Some(mut slapd) = Slapd::start().await else {
        return;
    };
    let world = World::start(slapd.settings(json!({}))).await;
    for (name, password) in [
        ("alice", ""),
        ("alice", "bob-secret"),
        ("al*", "alice-secret"),
        ("x)(uid=alice", "alice-secret"),
    ] {
        assert_refused(sign_in(&world, name, password).await, "password is wrong");
    }
    assert_eq!(
        sign_in(&world, "ALICE@example.org", "alice-secret")
            .await
            .unwrap(),
        "alice"
    );
    assert_eq!(world.rights("alice").await, ["acme", "developers"]);
    let request = api::request("", "GET /user").basic("alice", "alice-secret");
    assert_eq!(world.forge.send(request).await.json()["login"], "alice");

    slapd
        .manager
        .modifydn(ALICE, "uid=renamed", true, None)
        .await
        .unwrap();
    assert_eq!(
        sign_in(&world, "renamed", "alice-secret").await.unwrap(),
        "alice"
    );
    world.forge.user("bob").await;
    assert_refused(
        sign_in(&world, "bob", "bob-secret").await,
        "nother account uses",
    );

    slapd.process.kill().await.unwrap();
    world.clock.advance(Duration::from_secs(61));
    assert_refused(
        sign_in(&world, "renamed", "alice-secret").await,
        "directory cannot be reached",
    );
    Browser::sign_in(&world.forge, "root").await;
}

#[tokio::test]
async fn the_connection_test_names_a_wrong_setting() {
    let Some(slapd) = Slapd::start().await else {
        return;
    };
    let other = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    let untrusted = ProviderConfig {
        ca: Some(other.cert.pem()),
        ..slapd.settings(json!({}))
    };
    for (settings, message) in [
        (slapd.settings(json!({})), "corp responds"),
        (
            slapd.settings(json!({ "bind_password": "wrong" })),
            "bind_dn: ",
        ),
        (
            slapd.settings(json!({ "user_base": "dc=other" })),
            "user_base: ",
        ),
        (untrusted, "certificate"),
    ] {
        let world = World::start(settings).await;
        let root = Browser::sign_in(&world.forge, "root").await;
        let checked = root
            .submit("/-/admin/sso", "/-/admin/sso/corp/check", &[])
            .await;
        let page = root.follow(&checked).await;
        assert!(page.contains(message), "{message}: {page}");
    }
}

#[tokio::test]
async fn accounts_follow_the_directory_every_hour_but_not_while_it_is_down() {
    let Some(mut slapd) = Slapd::start().await else {
        return;
    };
    let world =
        World::start(slapd.settings(json!({ "disable_missing": true, "trust_email": true }))).await;
    world.forge.user("bob").await;
    for name in ["alice", "bob"] {
        assert_eq!(
            sign_in(&world, name, &format!("{name}-secret"))
                .await
                .unwrap(),
            name
        );
    }
    let members = vec![Mod::Replace(
        "member",
        HashSet::from(["uid=bob,dc=example"]),
    )];
    slapd.manager.modify(GROUP, members).await.unwrap();
    slapd.manager.delete(ALICE).await.unwrap();
    let an_hour_later = async || {
        world.clock.advance(Duration::from_secs(3600));
        world.forge.run_jobs().await;
        assert_eq!(world.rights("bob").await, ["acme", "developers"]);
        assert!(world.account("bob").await.unwrap().is_active);
    };
    an_hour_later().await;
    assert!(world.rights("alice").await.is_empty());
    assert!(!world.account("alice").await.unwrap().is_active);
    slapd.process.kill().await.unwrap();
    an_hour_later().await;
}
