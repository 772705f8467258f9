//! The real apt and dpkg, confined to `$HOME/root`.

use registry_protocol::{KeyKind, RotationStep};
use registry_testkit::harness::Harness;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::public::PublicRegistry;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::suite::remote::connect;
use registry_upstream::VirtualSettings;

use super::{BASE, Debian, index, paragraphs};
use crate::registry_management::set_up::follow_pages;
use crate::registry_systems::distro::{
    ALL, Commands, REAL_PACKAGES, REMOTE, in_front_of, rotate, upload_all,
};

/// `APT_CONFIG` is read before the machine's own configuration, which `Dir` then hides.
const PROFILE: &str = r#"
export APT_CONFIG=$HOME/apt.conf PATH=$PATH:/usr/sbin:/sbin
cat > $APT_CONFIG <<END
Dir "$HOME/root";
Dir::State::status "$HOME/root/var/lib/dpkg/status";
DPkg::Options { "--root=$HOME/root"; "--log=$HOME/dpkg.log"; "--force-not-root"; };
APT::Architecture "amd64";
APT::Architectures { "amd64"; };
APT::Get::Assume-Yes "true";
APT::Sandbox::User "root";
APT::Update::Error-Mode "any";
END
build() {
    mkdir -p build/$1-$2/DEBIAN build/$1-$2/usr/share debs
    echo "$2" > build/$1-$2/usr/share/$1
    printf 'Package: %s\nVersion: %s\nArchitecture: %s\nMaintainer: Alice <alice@example.org>
Depends: %s\nDescription: A demo\n More.\n .\n The end.\n' "$1" "$2" "$3" "$5" > build/$1-$2/DEBIAN/control
    dpkg-deb --root-owner-group -Z$4 --build build/$1-$2 debs
}
"#;

const ROOT: &str = "mkdir -p root; cd root
mkdir -p etc/apt/sources.list.d etc/apt/auth.conf.d etc/apt/apt.conf.d etc/apt/preferences.d
mkdir -p var/lib/apt/lists/partial var/cache/apt/archives/partial var/log/apt var/lib/dpkg/updates
touch var/lib/dpkg/status";

/// Builds the source package `demo-app` 1:2.0-1 in `source/`, and publishes it to `$URL`.
const SOURCE: &str = r"mkdir -p source/demo-app-2.0; cd source; echo code > demo-app-2.0/main.c
tar czf demo-app_2.0.orig.tar.gz demo-app-2.0; mkdir -p demo-app-2.0/debian/source; cd demo-app-2.0/debian
echo '3.0 (quilt)' > source/format
printf 'Source: demo-app\nMaintainer: Alice <alice@example.org>\nBuild-Depends: make\n\nPackage: demo-app
Architecture: any\nDescription: A demo\n' > control
printf 'demo-app (1:2.0-1) stable; urgency=low\n\n  * First.\n
 -- Alice <alice@example.org>  Mon, 01 Jan 2024 00:00:00 +0000\n' > changelog
cd ../..; dpkg-source -b demo-app-2.0
curl --fail-with-body -X PUT --user token:$TOKEN -F file=@demo-app_2.0-1.dsc \
    -F file=@demo-app_2.0.orig.tar.gz -F file=@demo-app_2.0-1.debian.tar.xz $URL/pool/stable/main/upload";

const UPLOAD: &str = "/api/packages/alice/debian/pool/stable/main/upload";

async fn start_shell() -> Option<Shell> {
    let shell = Shell::with(&["apt-get", "apt-ftparchive", "dpkg-source", "curl", "gpgv"])?;
    shell.write("profile", PROFILE);
    shell.run(ROOT).await;
    Some(shell)
}

async fn run(shell: &Shell, script: &str) -> String {
    shell.run(&format!(". ./profile\n{script}")).await
}

async fn publish_source(h: &Harness, shell: &Shell) {
    let variables = format!("TOKEN={} URL={}", h.token, h.url(BASE));
    shell.run(&format!("{variables}\n{SOURCE}")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn apt_installs_private_packages_and_their_sources() {
    let Some(shell) = start_shell().await else {
        return;
    };
    let h = Harness::start(crate::registry_systems::ALL).await;
    let commands = Commands::new(&h, ("debian", BASE), true, Some(("demo-app", "1:2.0-1")));
    let output = shell.run(&commands.set_up).await;
    assert!(!output.contains("W:"), "an empty suite: {output}");
    let builds = "build demo-lib 1.0~rc1 all gzip ''; build demo-lib 1.0+b1 all zstd ''
        build demo-lib 2.0 all none ''; build demo-app 1:2.0-1 amd64 xz 'demo-lib (>= 1.0~)'";
    run(&shell, builds).await;
    let publish = commands.publish.replace("PACKAGE.deb", "$file");
    let publish = format!("for file in debs/*; do\n{publish}\ndone");
    shell.run(&publish).await;
    shell.fails(&publish, "already exists").await;
    h.yank(("debian", "demo-lib"), "2.0", "broken").await;
    publish_source(&h, &shell).await;

    let update = "list=root/etc/apt/sources.list.d; sed s/^deb/deb-src/ $list/*.list > source.list
        mv source.list $list; apt-get update -o APT::Architectures::=s390x";
    let output = run(&shell, update).await;
    assert!(!output.contains("W:"), "a missing architecture: {output}");
    shell.run(&commands.install).await;
    assert_eq!(shell.read("root/usr/share/demo-app"), b"1:2.0-1\n");
    assert_eq!(shell.read("root/usr/share/demo-lib"), b"1.0+b1\n");
    run(&shell, "apt-get source demo-app").await;
    assert_eq!(shell.read("demo-app-2.0/main.c"), b"code\n");

    for file in ["Release", "Release.gpg"] {
        shell.write(
            file,
            h.get(&format!("{BASE}/dists/stable/{file}")).await.body,
        );
    }
    let verify = "gpg --dearmor < root/etc/apt/keyrings/devflow-alice.asc > key.gpg
        gpgv --keyring ./key.gpg Release.gpg Release";
    shell.run(verify).await;
    let anonymous = ". ./profile; rm root/etc/apt/auth.conf.d/*; apt-get update";
    shell.fails(anonymous, "401  Unauthorized").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn apt_installs_through_a_remote_and_a_virtual_registry() {
    for (path, library) in [(REMOTE, "9.0\n"), (ALL, "1.0\n")] {
        let Some(shell) = start_shell().await else {
            return;
        };
        let (h, upstream) = (
            Harness::start(crate::registry_systems::ALL).await,
            Harness::start(crate::registry_systems::ALL).await,
        );
        upstream.publish_publicly().await;
        h.publish_publicly().await;
        let builds = "build demo-lib 1.0 all xz ''; build demo-lib 9.0 all xz ''
            build demo-app 1:2.0-1 amd64 xz demo-lib";
        run(&shell, builds).await;
        upload_all(&upstream, &shell, "debs/*_9.0_* debs/demo-app*", UPLOAD).await;
        upload_all(&h, &shell, "debs/*_1.0_*", UPLOAD).await;
        publish_source(&upstream, &shell).await;
        connect::<Debian>(&h, &upstream, VirtualSettings::default()).await;

        let commands = Commands::new(&h, ("debian", path), false, Some(("demo-app", "1:2.0-1")));
        shell
            .run(&format!("{}\n{}", commands.set_up, commands.install))
            .await;
        assert_eq!(shell.read("root/usr/share/demo-lib"), library.as_bytes());
        let sources = "sed -i 's/^deb/deb-src/; s,/all ,/all/arch/source ,' root/etc/apt/*.d/*.list
            apt-get update; apt-get source demo-app";
        run(&shell, sources).await;
        assert_eq!(shell.read("demo-app-2.0/main.c"), b"code\n");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn apt_prints_why_an_upstream_is_refused() {
    let Some(shell) = start_shell().await else {
        return;
    };
    let h = in_front_of("debian", &StaticUpstream::start().await, "").await;
    let commands = Commands::new(&h, ("debian", ALL), false, None);
    shell
        .fails(&commands.set_up, "give the remote a signing key")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn apt_keeps_working_while_the_key_is_rotated() {
    let Some(shell) = start_shell().await else {
        return;
    };
    let h = Harness::start(crate::registry_systems::ALL).await;
    run(&shell, "build demo 1.0 all gzip ''").await;
    upload_all(&h, &shell, "debs/*", UPLOAD).await;
    let commands = Commands::new(&h, ("debian", BASE), true, Some(("demo", "1.0")));
    let key = "root/etc/apt/keyrings/devflow-alice.asc";
    shell.run(&commands.set_up).await;
    let old_key = shell.read(key);

    rotate(&h, KeyKind::OpenPgp, RotationStep::Start).await;
    let mut output = run(&shell, "apt-get update").await;
    output += &shell.run(&commands.set_up).await;
    rotate(&h, KeyKind::OpenPgp, RotationStep::Finish).await;
    output += &run(&shell, "apt-get update").await;
    assert!(!output.contains("W:"), "{output}");
    shell.run(&commands.install).await;
    assert_eq!(shell.read("root/usr/share/demo"), b"1.0\n");

    shell.write(key, old_key);
    shell
        .fails(". ./profile; apt-get update", "signature")
        .await;
}

/// Asserts that our indexes say what apt-ftparchive says of the files in a directory.
async fn assert_like_ftparchive(h: &Harness, shell: &Shell, command: &str, indexes: &[&str]) {
    let script = format!("apt-ftparchive {command} 2>/dev/null");
    let (mut theirs, mut ours) = (paragraphs(&run(shell, &script).await), Vec::new());
    for path in indexes {
        ours.extend(index(h, BASE, &format!("stable/main/{path}")).await);
    }
    for list in [&mut ours, &mut theirs] {
        for fields in list.iter_mut() {
            let is_place = |name: &str| matches!(name, "filename" | "directory");
            fields.retain(|name, value| !is_place(name) && !value.is_empty());
        }
        list.sort();
    }
    assert!(!ours.is_empty());
    assert_eq!(ours, theirs);
}

const BINARY_INDEXES: &[&str] = &["binary-all/Packages", "binary-amd64/Packages"];

#[tokio::test(flavor = "multi_thread")]
async fn indexes_equal_those_of_apt_ftparchive() {
    let Some(shell) = start_shell().await else {
        return;
    };
    let h = Harness::start(crate::registry_systems::ALL).await;
    run(
        &shell,
        "build a 1:1~b amd64 xz 'b | c (>> 1)'; build b 2 all gzip c",
    )
    .await;
    upload_all(&h, &shell, "debs/*", UPLOAD).await;
    publish_source(&h, &shell).await;
    assert_like_ftparchive(&h, &shell, "packages debs", BINARY_INDEXES).await;
    assert_like_ftparchive(&h, &shell, "sources source", &["source/Sources"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: downloads real packages"]
async fn real_packages_are_installed_with_their_dependencies() {
    let Some(shell) = start_shell().await else {
        return;
    };
    if !shell
        .download(
            PublicRegistry::DEBIAN,
            &format!("mkdir debs; cd debs; apt-get download {REAL_PACKAGES}"),
        )
        .await
    {
        return;
    }
    let h = Harness::start(crate::registry_systems::ALL).await;
    // The real libc6 has maintainer scripts, which need a whole system.
    run(&shell, "build libc6 99 amd64 xz ''").await;
    upload_all(&h, &shell, "debs/*", UPLOAD).await;
    assert_like_ftparchive(&h, &shell, "packages debs", BINARY_INDEXES).await;
    shell
        .run(&Commands::new(&h, ("debian", BASE), true, None).set_up)
        .await;
    let script = "apt-get install jq hello tree lz4 xxhash zlib1g libjs-underscore media-types
        dpkg-query --admindir=root/var/lib/dpkg -W | wc -l
        LD_LIBRARY_PATH=root/usr/lib/x86_64-linux-gnu root/usr/bin/jq -n '6 * 7'";
    let output = run(&shell, script).await;
    assert!(output.ends_with("\n13\n42\n"), "{output}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts apt-get in several new home directories"]
async fn apt_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("debian", &["apt-get", "dpkg-deb", "gpgv"])).await;
}
