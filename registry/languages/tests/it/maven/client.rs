//! Maven and Gradle, set up with the registry's own instructions.

use std::path::{Path, PathBuf};

use registry_protocol::{Release, Setup};
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::public::PublicRegistry;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;

use super::{BASE, put, texts};
use crate::registry_management::set_up::follow_pages;

/// The plugins of `mvn deploy`, whose default versions differ between releases of Maven.
const PLUGINS: [(&str, &str); 6] = [
    ("resources", "3.3.1"),
    ("compiler", "3.13.0"),
    ("surefire", "3.2.5"),
    ("jar", "3.4.1"),
    ("install", "3.1.2"),
    ("deploy", "3.1.2"),
];

const LIBRARY: &str =
    "package demo; public class Library { public static int one() { return 1; } }";
const USER: &str = "package app; public class App { int one = demo.Library.one(); }";

/// Returns the text of an instruction for the registry at `url` and the package `org.example:lib`.
fn instruction(title: &str, url: &str, version: &str) -> String {
    let release = Release {
        version: version.to_owned(),
        ..Release::default()
    };
    let setup = Setup {
        url,
        label: "forge",
        is_private: true,
        package: Some(("org.example:lib", &release)),
    };
    let format = crate::registry_languages::ALL
        .iter()
        .find(|it| it.name() == "maven")
        .unwrap();
    format
        .instructions(&setup)
        .into_iter()
        .find(|it| it.title == title)
        .unwrap()
        .text
}

fn write_project(shell: &Shell, artifact: &str, version: &str, rest: &str) {
    let plugins = PLUGINS.map(|(name, version)| format!("<plugin><artifactId>maven-{name}-plugin</artifactId><version>{version}</version></plugin>"));
    let pom = format!(
        "<project><modelVersion>4.0.0</modelVersion><groupId>org.example</groupId><artifactId>{artifact}</artifactId>
        <version>{version}</version><build><plugins>{}</plugins></build>{rest}</project>",
        plugins.concat()
    );
    shell.write(&format!("{artifact}/pom.xml"), pom);
    match artifact {
        "lib" => shell.write("lib/src/main/java/demo/Library.java", LIBRARY),
        _ => shell.write(&format!("{artifact}/src/main/java/app/App.java"), USER),
    }
}

/// Fetches the plugins from Maven Central, once for each Maven, and returns their repository.
async fn cached_plugins(shell: &Shell) -> Option<PathBuf> {
    let cache = Path::new(&std::env::var_os("HOME").unwrap()).join(".cache/devflow/maven-plugins");
    write_project(shell, "lib", "1", "");
    let script = format!(
        r#"cache='{}'; mkdir -p "$cache"; exec 9>"$cache/.lock"; flock 9
        marker="$cache/.fetched-$(cat lib/pom.xml "$(command -v mvn)" | cksum | cut -d' ' -f1)"
        if [ ! -e "$marker" ]; then
            # Only the system's Java has the system's certificates.
            mvn="$(command -v mvn)"; PATH="/usr/bin:$PATH"
            "$mvn" -B -q -f lib "-Dmaven.repo.local=$cache" -Dmaven.install.skip -Dmaven.deploy.skip deploy
            touch "$marker"
        fi"#,
        cache.display()
    );
    shell
        .download(PublicRegistry::MAVEN, &script)
        .await
        .then_some(cache)
}

/// Makes `central` the only source of plugins, and gives Maven alice's token for the registry `forge`.
fn configure(shell: &mut Shell, h: &Harness, central: &str) {
    let mirror = format!(
        "<mirrors><mirror><id>plugins</id><mirrorOf>central</mirrorOf><url>{central}</url></mirror></mirrors>"
    );
    shell.write(
        ".m2/settings.xml",
        format!(
            "<settings>{}{mirror}</settings>",
            instruction("Set up", "", "1")
        ),
    );
    let options = format!(
        "-Duser.home={} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
        shell.path("").display()
    );
    shell.set("MAVEN_OPTS", &options);
    shell.set("DEVFLOW_TOKEN", &h.token);
}

async fn start() -> Option<(Shell, Harness)> {
    let mut shell = Shell::with(&["mvn", "javac"])?;
    let (cache, h) = (
        cached_plugins(&shell).await?,
        Harness::start(crate::registry_languages::ALL).await,
    );
    configure(&mut shell, &h, &format!("file://{}", cache.display()));
    Some((shell, h))
}

/// Deploys `org.example:lib` with strict checksums, and removes it from the local repository.
async fn deploy(shell: &Shell, url: &str, version: &str) {
    write_project(
        shell,
        "lib",
        version,
        &instruction("Set up publishing", url, version),
    );
    shell
        .run(&format!(
            "cd lib; {} -B -C; rm -r ~/.m2/repository/org/example",
            instruction("Publish", url, version)
        ))
        .await;
}

/// Compiles a project that depends on `requirement`, and returns the name of the jar that it got.
async fn install(shell: &Shell, url: &str, requirement: &str) -> String {
    write_project(
        shell,
        "app",
        "1",
        &instruction("Install", url, "VERSION").replace("VERSION", requirement),
    );
    let output = shell.run("mvn -B -C -f app compile").await;
    let jar = output
        .split_whitespace()
        .find(|word| word.starts_with(url) && word.ends_with(".jar"));
    jar.unwrap_or_else(|| panic!("{output}"))
        .rsplit('/')
        .next()
        .unwrap()
        .to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn mvn_deploys_and_installs_a_private_release() {
    let Some((shell, h)) = start().await else {
        return;
    };
    let url = h.url(BASE);
    deploy(&shell, &url, "1.0").await;
    shell.write("lib/src/main/resources/changed.txt", "changed");
    shell
        .fails(
            "mvn -B -f lib deploy -Dmaven.install.skip",
            "lib-1.0.jar already exists",
        )
        .await;

    super::deploy(&h, "lib/1.1/lib-1.1.jar", "broken").await;
    h.yank(("maven", "org.example:lib"), "1.1", "broken").await;
    assert_eq!(install(&shell, &url, "[1,2)").await, "lib-1.0.jar");
    shell
        .fails(
            "rm -r .m2/repository/org/example; DEVFLOW_TOKEN=wrong mvn -B -f app compile",
            "No versions available",
        )
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: Maven starts slowly"]
async fn mvn_installs_the_last_snapshot_through_a_virtual_registry() {
    let Some((mut shell, upstream)) = start().await else {
        return;
    };
    upstream.publish_publicly().await;
    for _ in 0..2 {
        deploy(&shell, &upstream.url(BASE), "2.0-SNAPSHOT").await;
    }
    let h = Harness::start(crate::registry_languages::ALL).await;
    let all = h
        .virtual_registry("maven", &upstream.url(BASE), VirtualSettings::default())
        .await;
    shell.set("DEVFLOW_TOKEN", &h.token);
    let jar = install(&shell, &h.url(&all), "2.0-SNAPSHOT").await;
    assert!(
        jar.starts_with("lib-2.0-20") && jar.ends_with("-2.jar"),
        "{jar}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: publishes Maven's own plugins with all their dependencies"]
async fn real_plugins_are_published_and_run_through_a_virtual_registry() {
    let Some(mut shell) = Shell::with(&["mvn", "javac"]) else {
        return;
    };
    let Some(cache) = cached_plugins(&shell).await else {
        return;
    };
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        Harness::start(crate::registry_languages::ALL).await,
    );
    upstream.publish_publicly().await;
    let files = shell
        .run(&format!(
            "cd '{}'; find * -name '*.pom' -o -name '*.jar'",
            cache.display()
        ))
        .await;
    for file in files.lines() {
        let response = upstream
            .send(put(
                &format!("{BASE}/{file}"),
                std::fs::read(cache.join(file)).unwrap(),
            ))
            .await;
        assert_eq!(response.status, 201, "{file}: {}", response.text());
    }
    assert!(upstream.count("registry_packages").await > 50);
    let all = h
        .virtual_registry("maven", &upstream.url(BASE), VirtualSettings::default())
        .await;
    configure(&mut shell, &h, &h.url(&all));
    shell.run("mvn -B -C -f lib package").await;
    // Outside a project, Maven finds a plugin by its prefix in the metadata of its group.
    assert!(
        shell
            .run("mvn -B -C jar:help")
            .await
            .contains("jar:test-jar")
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: Gradle starts slowly"]
async fn gradle_publishes_and_installs_releases_and_snapshots() {
    let Some(mut shell) = Shell::with(&["gradle", "javac"]) else {
        return;
    };
    let h = Harness::start(crate::registry_languages::ALL).await;
    let url = h.url(BASE);
    shell.set("DEVFLOW_TOKEN", &h.token);
    shell.set(
        "GRADLE_USER_HOME",
        &shell.path(".gradle").display().to_string(),
    );
    shell.write(".gradle/gradle.properties", "org.gradle.daemon=false\n");
    let write = |project: &str, version: &str, rest: String| {
        shell.write(&format!("{project}/settings.gradle"), "");
        let script = format!(
            "apply plugin: 'java-library'\ngroup = 'org.example'\nversion = '{version}'\n{rest}"
        );
        shell.write(&format!("{project}/build.gradle"), script);
    };
    shell.write("lib/src/main/java/demo/Library.java", LIBRARY);
    shell.write("app/src/main/java/app/App.java", USER);
    let publish = format!("cd lib; {}", instruction("Publish with Gradle", &url, "1"));
    for version in ["2.0-SNAPSHOT", "2.0-SNAPSHOT", "1.0"] {
        write(
            "lib",
            version,
            instruction("Set up publishing with Gradle", &url, version),
        );
        shell.run(&publish).await;
    }
    shell.write("lib/src/main/resources/changed.txt", "changed");
    shell.fails(&publish, "already exists").await;
    let snapshot = expect(
        200,
        h.get(&format!(
            "{BASE}/org/example/lib/2.0-SNAPSHOT/maven-metadata.xml"
        ))
        .await,
    );
    assert_eq!(texts(&snapshot, "buildNumber"), ["2"]);
    assert_eq!(texts(&snapshot, "extension"), ["jar", "module", "pom"]);
    for (requirement, module) in [("1.+", "lib-1.0.module"), ("2.0-SNAPSHOT", "-2.module")] {
        write(
            "app",
            "1",
            instruction("Install with Gradle", &url, "VERSION").replace("VERSION", requirement),
        );
        let output = shell.run("cd app; gradle --info compileJava").await;
        assert!(output.contains(module), "{output}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts mvn in several new home directories"]
async fn mvn_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("maven", &["mvn"])).await;
}
