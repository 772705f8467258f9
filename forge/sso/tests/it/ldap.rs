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
    let world = World::start(slapd.settings(json!({ "trust_email": true }))).await;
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

/// Starts a forge at which alice and bob have signed in. Only users with a title match its filter.
async fn start_with_titles(slapd: &mut Slapd, changes: Value) -> World {
    let settings = json!({ "user_filter": "(&(uid={login})(title=staff))", "teams": {} });
    let world = World::start(slapd.settings(merged(settings, &changes))).await;
    for name in ["alice", "bob"] {
        set_title(slapd, name, "staff").await;
        let password = format!("{name}-secret");
        sign_in(&world, name, &password).await.unwrap();
    }
    world
}

async fn set_title(slapd: &mut Slapd, name: &str, title: &str) {
    let dn = format!("uid={name},dc=example");
    let change = vec![Mod::Replace("title", HashSet::from([title]))];
    let result = slapd.manager.modify(&dn, change).await;
    result.unwrap().success().unwrap();
}

/// Runs the hourly job, and returns whether alice and bob are active.
async fn active_after_sync(world: &World) -> [bool; 2] {
    world.clock.advance(Duration::from_secs(3600));
    world.forge.run_jobs().await;
    let (alice, bob) = (world.account("alice").await, world.account("bob").await);
    [alice.unwrap().is_active, bob.unwrap().is_active]
}

#[tokio::test]
async fn a_leaver_is_locked_out_until_they_return() {
    let Some(mut slapd) = Slapd::start().await else {
        return;
    };
    let world = start_with_titles(&mut slapd, json!({})).await;
    let (forge, alice) = (&world.forge.forge, world.account("alice").await.unwrap());
    let new = domain::tokens::NewToken {
        name: "laptop",
        scopes: domain::Scopes::all(),
        expires: None,
    };
    let (_, token) = forge.tokens.create(alice.id, new).await.unwrap();
    let session = forge.tokens.open_session(&alice).await.unwrap();

    set_title(&mut slapd, "alice", "former").await;
    assert_eq!(active_after_sync(&world).await, [false, true]);
    assert!(forge.tokens.authenticate(&token).await.is_err());
    set_title(&mut slapd, "alice", "staff").await;
    assert_eq!(active_after_sync(&world).await, [true, true]);
    assert!(forge.tokens.authenticate(&token).await.is_ok());
    assert!(forge.tokens.resume_session(&session).await.is_err());

    set_title(&mut slapd, "alice", "former").await;
    assert_eq!(active_after_sync(&world).await, [false, true]);
    set_title(&mut slapd, "alice", "staff").await;
    sign_in(&world, "alice", "alice-secret").await.unwrap();

    // The directory does not undo an administrator's decision.
    let alice = world.account("alice").await.unwrap();
    let edit = domain::accounts::AccountEdit {
        is_active: Some(false),
        ..Default::default()
    };
    forge.accounts.edit(&alice, edit).await.unwrap();
    assert_eq!(active_after_sync(&world).await, [false, true]);
    assert_refused(sign_in(&world, "alice", "alice-secret").await, "disabled");
}

#[tokio::test]
async fn a_filter_that_matches_nobody_locks_nobody_out() {
    let Some(mut slapd) = Slapd::start().await else {
        return;
    };
    let world = start_with_titles(&mut slapd, json!({})).await;
    for name in ["alice", "bob"] {
        set_title(&mut slapd, name, "employee").await;
    }
    assert_eq!(active_after_sync(&world).await, [true, true]);
    assert!(world.reports().await.contains("2 of 2 checked accounts"));

    set_title(&mut slapd, "bob", "staff").await;
    assert_eq!(active_after_sync(&world).await, [false, true]);
    set_title(&mut slapd, "bob", "employee").await;
    assert_eq!(active_after_sync(&world).await, [false, true]);
}

#[tokio::test]
async fn an_administrator_can_keep_the_accounts_of_leavers() {
    let Some(mut slapd) = Slapd::start().await else {
        return;
    };
    let world = start_with_titles(&mut slapd, json!({ "disable_missing": false })).await;
    set_title(&mut slapd, "alice", "former").await;
    assert_eq!(active_after_sync(&world).await, [true, true]);
}
