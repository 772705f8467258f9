//! `pacman`, `pacman-key`, `makepkg`, `repo-add` and `vercmp`.

use registry_testkit::harness::checks::put;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::{Harness, expect};

use super::{BASE, ORDER, entries, info, package};
use crate::registry_management::set_up::follow_pages;

/// Makes the programs work below `$HOME`, for root and for other users.
const PROFILE: &str = r#"
trap 'gpgconf --homedir $HOME/keys --kill all' EXIT
if [ $(id -u) = 0 ]; then user="setpriv --reuid=65534 --regid=65534 --clear-groups"; else root=fakeroot; fi
sudo() {
    program=$1; shift
    case $program in
        pacman) $root pacman --config $HOME/pacman.conf --noconfirm "$@" ;;
        pacman-key) $root pacman-key --config $HOME/pacman.conf "$@" ;;
        tee) tee -a $HOME/pacman.conf ;;
    esac
}
"#;

/// Creates an empty system whose keyring cannot reach a key server.
const SYSTEM: &str = r#"
mkdir -p root db cache keys
printf '[options]\nArchitecture = x86_64\n' >pacman.conf
for it in RootDir=root DBPath=db CacheDir=cache GPGDir=keys LogFile=log HookDir=hooks; do
    echo "${it%=*} = $HOME/${it#*=}" >>pacman.conf
done
echo disable-dirmngr >keys/gpg.conf
touch keys/pubring.gpg
gpg --homedir keys --batch --passphrase '' --quick-generate-key pacman@localhost ed25519 sign never
sudo pacman-key --init
"#;

/// Builds `demo` in all compressions. makepkg refuses to run as root.
const BUILD: &str = r#"
build=$(mktemp -d); chmod 777 $build; cd $build
cat >PKGBUILD <<'END'
pkgname=demo epoch=1 pkgver=$NUMBER pkgrel=1 pkgdesc='A  demo' url=https://example.org
arch=(any) license=(MIT 0BSD) groups=(tools) depends=('base>=1') optdepends=('git: history')
provides=(tool=1) conflicts=(rival) replaces=(old) makedepends=(make) checkdepends=(check) options=(!strip)
package() { install -D /dev/null "$pkgdir/opt/demo $pkgver"; ln -s /etc/hosts "$pkgdir/opt/link"; }
END
for it in 1.gz 2.xz 3.zst; do
    HOME=$build NUMBER=${it%.*} PKGEXT=.pkg.tar.${it#*.} $user makepkg --nodeps
done
cp *.pkg.tar.* $HOME; cd; rm -r $build
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: builds packages and a keyring"]
async fn pacman_verifies_and_installs_what_repo_add_would_list() {
    let programs = ["pacman", "makepkg", "fakeroot", "zstd", "xz", "gpg", "curl"];
    let Some(mut shell) = Shell::with(&programs) else {
        return;
    };
    let (h, upstream) = (
        Harness::start(crate::registry_systems::ALL).await,
        Harness::start(crate::registry_systems::ALL).await,
    );
    shell.set("DEVFLOW_TOKEN", &h.token);
    let run = async |script: &str| shell.run(&format!("{PROFILE}{script}")).await;
    let step = |base, name, title| h.step(("arch", base), true, (name, ""), title);
    run(&format!("{SYSTEM}{BUILD}")).await;
    let file = "demo-1:3-1-any.pkg.tar.zst";
    for file in [
        "demo-1:1-1-any.pkg.tar.gz",
        "demo-1:2-1-any.pkg.tar.xz",
        file,
    ] {
        run(&step(BASE, "", "Publish").replace("PACKAGE.pkg.tar.zst", file)).await;
    }
    let get =
        async |file: &str| expect(200, h.get(&format!("{BASE}/main/x86_64/{file}")).await).body;
    shell.write(&format!("{file}.sig"), get(&format!("{file}.sig")).await);
    run(&format!("repo-add own.db.tar.gz {file}")).await;
    for name in ["own.db", "own.files"] {
        let mut theirs = entries(&shell.read(name));
        theirs.retain(|path, _| !path.ends_with('/'));
        assert_eq!(entries(&get(name).await), theirs);
    }

    let install = step(BASE, "demo", "Install") + " --assume-installed base=1";
    let set_up = step(BASE, "", "Set up");
    let without_key = format!(
        "{PROFILE}{}\n{install}",
        &set_up[set_up.find("sudo tee").unwrap()..]
    );
    shell
        .fails(
            &without_key,
            "invalid or corrupted database (PGP signature)",
        )
        .await;
    let reset = "rm -rf root/* db/* cache/*; sed -i '/^.devflow/,$d' pacman.conf";
    run(&[reset, &set_up, &install, "test -f 'root/opt/demo 3'"].join("\n")).await;
    assert!(
        run("sudo pacman -Qi demo")
            .await
            .contains("Validated By    : Signature")
    );
    assert!(run("sudo pacman -Fy link").await.contains("opt/link"));

    upstream.publish_publicly().await;
    let base = package(&info("base", "1-1", "x86_64"), "");
    expect(201, upstream.send(put(&format!("{BASE}/main"), base)).await);
    let key = upstream.get(&format!("{BASE}/repository.key")).await.text();
    let all = h
        .virtual_registry_with_key("arch", &upstream.url(BASE), &key, Default::default())
        .await;
    // The remote's set-up adds the upstream's key, with which the upstream's package is signed.
    for (base, name) in [("/api/registries/alice/remote", "base"), (&all, "demo")] {
        run(&[
            reset,
            &step(base, "", "Set up"),
            &step(base, name, "Install"),
        ]
        .join("\n"))
        .await;
    }
    assert_eq!(run("sudo pacman -Q").await, "base 1-1\ndemo 1:3-1\n");
}

#[tokio::test]
async fn versions_are_ordered_as_by_vercmp() {
    let Some(shell) = Shell::with(&["vercmp"]) else {
        return;
    };
    let mut versions = Vec::from_iter(ORDER.split_whitespace().map(str::to_owned));
    for separator in ["", ".", "_", "+", "~", ".."] {
        for part in ["0", "01", "2", "10", "a", "B", "rc1", "a.1", "1a"] {
            versions.extend(["1", "1a", "0:1"].map(|start| format!("{start}{separator}{part}-1")));
        }
    }
    let h = Harness::start(crate::registry_systems::ALL).await;
    let format = h.server.format("arch").unwrap();
    versions.sort_by(|a, b| format.compare_versions(a, b));
    let pairs = versions
        .windows(2)
        .map(|it| format!("echo {0} {1} $(vercmp {0} {1})\n", it[0], it[1]));
    let output = shell.run(&String::from_iter(pairs)).await;
    let is_ordered = |line: &&str| line.ends_with(" -1") || line.ends_with(" 0");
    assert_eq!(
        output.lines().filter(is_ordered).count(),
        versions.len() - 1,
        "{output}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts pacman in several new home directories"]
async fn pacman_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("arch", &["pacman", "fakeroot", "gpg"])).await;
}
