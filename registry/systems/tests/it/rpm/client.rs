//! The real rpmbuild, createrepo_c and dnf, confined to `$HOME`.

use std::collections::BTreeSet;

use registry_testkit::harness::Harness;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::public::PublicRegistry;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::suite::remote::connect;
use registry_upstream::VirtualSettings;
use roxmltree::{Document, Node};

use super::{BASE, Rpm, list, upload};
use crate::registry_management::set_up::follow_pages;
use crate::registry_systems::distro::{
    ALL, Commands, REAL_PACKAGES, REMOTE, in_front_of, upload_all,
};

const PROFILE: &str = r#"
mkdir -p root/etc/yum.repos.d rpms
echo '[main]' > dnf.conf
dnf() {
    # dnf installs only as root.
    $([ $(id -u) = 0 ] || echo fakeroot) env dnf -y --noplugins --config=$HOME/dnf.conf --releasever=1 \
        --installroot=$HOME/root --setopt=reposdir=$HOME/root/etc/yum.repos.d "$@"
}
pack() {
    rpmbuild --quiet -D "_topdir $HOME/build" -D "_tmppath $HOME" -D "_rpmdir $HOME/rpms" \
        -D "_srcrpmdir $HOME/rpms" -D '_rpmfilename %%{NAME}-%%{VERSION}.%%{ARCH}.rpm' \
        -D '__os_install_post %nil' -D '_build_id_links none' "$@"
}
build() {
    cat > $1.spec <<END
Name: $1
Version: $2
Release: 1
Summary: A <demo> & more
License: MIT
URL: https://example.org/?a=1&b=2
BuildArch: noarch
$(printf '%b' "$3")
%description
Two
lines, für alle.
%install
mkdir -p %{buildroot}/usr/share/$1 %{buildroot}/usr/bin
echo '$2' | tee %{buildroot}/usr/share/$1/version > %{buildroot}/usr/bin/$1
%files
/usr/bin/$1
/usr/share/$1
%ghost /etc/$1.log
%changelog
* Tue Jan 02 2024 Alice <alice@example.org> - 1.0-1
- Second
* Mon Jan 01 2024 Alice <alice@example.org> - 0.9-1
- First
END
    pack -b${4:-b} $1.spec
}
"#;

/// Builds an application and its source RPM. It needs a file that only `filelists.xml` has.
const APP: &str = r"build demo-app 2.0^git1 'Epoch: 1\nRequires: /usr/share/demo-lib/version
Requires(pre): demo-lib >= 1.0~\nRequires: /usr/bin/demo-app, (demo-lib or other)\nProvides: demo = 2
Conflicts: old < 1:2-3\nObsoletes: older <= 1\nRecommends: extra\nSuggests: more\nEnhances: a\nSupplements: b' a";

const INSTALLED: Option<(&str, &str)> = Some(("demo-app", "1:2.0^git1-1"));
const LIBRARY: &str = "root/usr/share/demo-lib/version";
const UPLOAD: &str = "/api/packages/alice/rpm/upload";

fn start_shell() -> Option<Shell> {
    let shell = Shell::with(&["dnf", "rpmbuild", "createrepo_c", "curl", "gpg", "fakeroot"])?;
    shell.write("profile", PROFILE);
    Some(shell)
}

async fn run(shell: &Shell, script: &str) -> String {
    shell.run(&format!(". ./profile\n{script}")).await
}

#[tokio::test(flavor = "multi_thread")]
async fn dnf_installs_private_packages() {
    let Some(shell) = start_shell() else {
        return;
    };
    let h = Harness::start(crate::registry_systems::ALL).await;
    let commands = Commands::new(&h, ("rpm", BASE), true, INSTALLED);
    shell
        .run(&format!("{}\ndnf makecache", commands.set_up))
        .await;
    run(
        &shell,
        &format!("for it in 1.0~rc1 1.0 2.0; do build demo-lib $it; done\n{APP}"),
    )
    .await;
    let publish = commands.publish.replace("PACKAGE.rpm", "$file");
    let publish = format!("for file in rpms/*; do\n{publish}\ndone");
    shell.run(&publish).await;
    shell.fails(&publish, "already exists").await;
    h.yank(("rpm", "demo-lib"), "2.0-1", "broken").await;

    let sources = run(&shell, "dnf --refresh repoquery --arch src").await;
    assert!(sources.contains("demo-app-1:2.0^git1-1.src"), "{sources}");
    shell.run(&commands.install).await;
    assert_eq!(shell.read(LIBRARY), b"1.0\n");
    let anonymous = ". ./profile; sed -i '/^username/d; /^password/d' root/etc/yum.repos.d/*
        dnf --refresh makecache";
    shell.fails(anonymous, "401").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn dnf_installs_through_a_remote_and_a_virtual_registry() {
    for (path, library) in [(REMOTE, "9.0\n"), (ALL, "1.0\n")] {
        let Some(shell) = start_shell() else {
            return;
        };
        let (h, upstream) = (
            Harness::start(crate::registry_systems::ALL).await,
            Harness::start(crate::registry_systems::ALL).await,
        );
        upstream.publish_publicly().await;
        h.publish_publicly().await;
        run(
            &shell,
            &format!("build demo-lib 1.0; build demo-lib 9.0\n{APP}"),
        )
        .await;
        upload_all(&upstream, &shell, "rpms/*-9.0.* rpms/demo-app*", UPLOAD).await;
        upload_all(&h, &shell, "rpms/*-1.0.*", UPLOAD).await;
        connect::<Rpm>(&h, &upstream, VirtualSettings::default()).await;
        let commands = Commands::new(&h, ("rpm", path), false, INSTALLED);
        shell
            .run(&format!("{}\n{}", commands.set_up, commands.install))
            .await;
        assert_eq!(shell.read(LIBRARY), library.as_bytes());
    }
}

/// Describes each element of a list with its package, apart from where and when files were stored.
fn elements(xml: &str) -> BTreeSet<String> {
    let describe = |node: Node<'_, '_>| {
        let attributes = node
            .attributes()
            .filter(|it| !matches!(it.name(), "href" | "file"));
        let attributes = BTreeSet::from_iter(attributes.map(|it| (it.name(), it.value())));
        let text = node.text().unwrap_or_default().trim();
        format!("{:?} {attributes:?} {text}", node.tag_name())
    };
    let (document, mut all) = (Document::parse(xml).unwrap(), BTreeSet::new());
    for package in document.root_element().children().filter(Node::is_element) {
        let checksum = package
            .children()
            .find(|it| it.tag_name().name() == "checksum");
        let id = package
            .attribute("pkgid")
            .or(checksum.and_then(|it| it.text()))
            .unwrap();
        for node in package.descendants().filter(Node::is_element) {
            let parent = node.parent().unwrap().tag_name().name();
            all.insert(format!("{id} {parent} {}", describe(node)));
        }
    }
    all
}

/// Asserts that lists say what those of createrepo_c in `rpms/` say.
async fn assert_like_createrepo(h: &Harness, shell: &Shell, repository: &str, kinds: &[&str]) {
    for kind in kinds {
        let theirs = elements(
            &shell
                .run(&format!("zcat rpms/repodata/*-{kind}.xml.gz"))
                .await,
        );
        let ours = elements(&list(h, repository, kind).await);
        // createrepo_c keeps only the highest symbol version of libc.
        let mut different = Vec::from_iter(ours.symmetric_difference(&theirs));
        different.retain(|it| !(it.contains("libc.so.6(") && ours.contains(*it)));
        assert!(!ours.is_empty() && different.is_empty(), "{different:#?}");
    }
}

const CREATEREPO: &str = "createrepo_c --general-compress-type=gz rpms";

#[tokio::test(flavor = "multi_thread")]
async fn lists_equal_those_of_createrepo_for_local_and_upstream_packages() {
    let Some(shell) = start_shell() else {
        return;
    };
    let h = Harness::start(crate::registry_systems::ALL).await;
    let sign = "gpg --batch --passphrase '' --quick-generate-key upstream@example.org rsa2048
        gpg --armor --export > key; gpg --armor --detach-sign rpms/repodata/repomd.xml; gpgconf --kill all";
    run(
        &shell,
        &format!("build demo-lib 1.0\n{APP}\n{CREATEREPO}\n{sign}"),
    )
    .await;
    upload_all(&h, &shell, "rpms/*.rpm", UPLOAD).await;
    assert_like_createrepo(&h, &shell, BASE, &["primary", "filelists", "other"]).await;

    let upstream = StaticUpstream::start().await;
    for file in shell.run("ls rpms/repodata/*").await.lines() {
        upstream.put(&format!("/{file}"), shell.read(file));
    }
    let h = in_front_of(
        "rpm",
        &upstream,
        &String::from_utf8(shell.read("key")).unwrap(),
    )
    .await;
    assert_like_createrepo(
        &h,
        &shell,
        &format!("{ALL}/rpms"),
        &["primary", "filelists"],
    )
    .await;
}

/// Packs each `.deb` file's content as an RPM, whose relations rpmbuild finds in the ELF files.
const CONVERT: &str = r#"
for deb in *.deb; do
    name=${deb%%_*}; dpkg-deb -x $deb $name; find $name -type f -name '*.so*' -exec chmod +x {} +
    version=$(dpkg-deb -f $deb Version | sed 's/.*://; s/-.*//')
    printf 'Name: %s\nVersion: %s\nRelease: 1\nSummary: From Debian\nLicense: Various\n%s\n%%description
%%install\ncp -a %s/. %%{buildroot}\n%%files\n/*\n' $name $version \
        "$([ $name != libc6 ] || echo 'Provides: rtld(GNU_HASH)')" $HOME/$name > $name.spec
    pack -bb $name.spec
done"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: downloads real programs and packs them"]
async fn real_programs_are_installed_with_their_libraries() {
    let Some(shell) = start_shell() else {
        return;
    };
    if !shell
        .download(
            PublicRegistry::DEBIAN,
            &format!("apt-get download libc6 {REAL_PACKAGES}"),
        )
        .await
    {
        return;
    }
    let h = Harness::start(crate::registry_systems::ALL).await;
    run(&shell, &format!("{CONVERT}\n{CREATEREPO}")).await;
    upload_all(&h, &shell, "rpms/*.rpm", UPLOAD).await;
    assert_like_createrepo(&h, &shell, BASE, &["primary", "filelists", "other"]).await;
    shell
        .run(&Commands::new(&h, ("rpm", BASE), true, None).set_up)
        .await;
    let script = "dnf install jq hello tree lz4 liblz4-1 xxhash libxxhash0 zlib1g libjs-underscore media-types
        dnf -q repoquery --installed | wc -l
        LD_LIBRARY_PATH=root/usr/lib/x86_64-linux-gnu root/usr/bin/jq -n '6 * 7'";
    let output = run(&shell, script).await;
    assert!(output.ends_with("\n13\n42\n"), "{output}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: reads the packages in the sources of the rpm crate"]
async fn signed_packages_and_the_v6_format_are_accepted() {
    let Some(shell) = start_shell() else {
        return;
    };
    let script =
        "set -- ${CARGO_HOME:-$HOME/.cargo}/registry/src/*/rpm-[0-9]*/tests/assets; cp -r $1 .";
    shell.run_with_user_settings(script).await;
    let (h, mut published) = (Harness::start(crate::registry_systems::ALL).await, 0);
    for file in shell.run("find assets -name '*.rpm'").await.lines() {
        // Several files are variants of one package, which is found out after they are read.
        let response = h.send(upload("", shell.read(file))).await;
        assert!(
            matches!(response.status, 201 | 409),
            "{file}: {}",
            response.text()
        );
        published += usize::from(response.status == 201);
    }
    shell
        .run(&Commands::new(&h, ("rpm", BASE), true, None).set_up)
        .await;
    let listed = run(&shell, "dnf -q repoquery 2>/dev/null").await;
    assert!(
        published >= 12 && listed.lines().count() == published,
        "{listed}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts dnf in several new home directories"]
async fn dnf_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("rpm", &["dnf", "rpmbuild", "fakeroot"])).await;
}
