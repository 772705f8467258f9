//! `gem` and Bundler.

use registry_protocol::{Release, Setup};
use registry_testkit::harness::Harness;
use registry_testkit::harness::client::Shell;
use registry_upstream::VirtualSettings;

use super::index::ORDERED;
use super::{BASE, gem, push};
use crate::registry_management::set_up::follow_pages;

/// Starts a shell whose clients know no registry but alice's.
fn start_shell(h: &Harness) -> Option<Shell> {
    let mut shell = Shell::with(&["ruby", "gem", "bundle"])?;
    let (url, gems) = (h.url(BASE), shell.path("gems").display().to_string());
    let settings = format!(":sources:\n- {url}/\ngemhome: {gems}\ninstall: --no-document\n");
    shell.write(".gemrc", settings);
    for (name, value) in [
        ("GEM_HOME", gems.as_str()),
        ("URL", &url),
        ("RUBYGEMS_HOST", &url),
        ("RUBYGEMS_PREVENT_UPDATE_SUGGESTION", "1"),
        ("BUNDLE_SILENCE_ROOT_WARNING", "1"),
        ("DEVFLOW_TOKEN", &h.token),
    ] {
        shell.set(name, value);
    }
    Some(shell)
}

/// Returns one step of the instructions for a gem of a private registry.
fn step(h: &Harness, base: &str, title: &str, (name, version): (&str, &str)) -> String {
    let release = Release {
        version: version.to_owned(),
        ..Release::default()
    };
    let setup = Setup {
        url: &h.url(base),
        label: "alice",
        is_private: true,
        package: Some((name, &release)),
    };
    let steps = h.server.format("rubygems").unwrap().instructions(&setup);
    steps.into_iter().find(|it| it.title == title).unwrap().text + "\n"
}

/// Builds and pushes a gem that prints its name and version. `rest` is Ruby code for the gemspec.
async fn publish(shell: &Shell, h: &Harness, (name, version): (&str, &str), rest: &str) {
    let (number, platform) = version.split_once('-').unwrap_or((version, "ruby"));
    shell.write(
        &format!("src/lib/{name}.rb"),
        format!("puts 'loaded {name} {version}'"),
    );
    let gemspec = format!(
        "Gem::Specification.new('{name}', '{number}') do |s|\ns.summary = 'Caf\u{e9}'\ns.author = 'alice'\n\
         s.files = ['lib/{name}.rb']\ns.platform = '{platform}'\n{rest}\nend\n"
    );
    shell.write(&format!("src/{name}.gemspec"), gemspec);
    let commands = step(h, BASE, "Publish", (name, version));
    shell
        .run(&format!("cd src\nDEVFLOW_TOKEN={}\n{commands}", h.token))
        .await;
}

#[track_caller]
fn assert_has(output: &str, expected: &str) {
    assert!(
        output.contains(expected),
        "{expected:?} is not in:\n{output}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn gem_pushes_searches_installs_and_yanks() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let Some(shell) = start_shell(&h) else { return };
    let platform = shell.run("ruby -e 'print Gem::Platform.local'").await;
    let native = format!("1.0.0-{platform}");
    for version in ["1.0.0", &native] {
        publish(&shell, &h, ("demo-base", version), "").await;
    }
    publish(
        &shell,
        &h,
        ("demo-app", "1.0.0"),
        "s.add_dependency 'demo-base', '~> 1.0'",
    )
    .await;
    let again = "GEM_HOST_API_KEY=$DEVFLOW_TOKEN gem push --host $URL src/demo-app-1.0.0.gem";
    shell.fails(again, "already exists").await;
    shell.fails("gem install demo-app", "401").await;

    let install = step(&h, BASE, "Install", ("demo-app", "1.0.0"));
    let output = shell
        .run(&format!("{install}ruby -r demo-app -r demo-base -e ''"))
        .await;
    assert_has(&output, &format!("loaded demo-base {native}"));
    let source = h.url(BASE).replace("://", "://alice:$DEVFLOW_TOKEN@");
    let search = format!("gem search demo --details --clear-sources --source {source}");
    let output = shell.run(&search).await;
    for expected in ["demo-app (1.0.0)", "Author: alice", "Caf\u{e9}", &platform] {
        assert_has(&output, expected);
    }

    let yank = "GEM_HOST_API_KEY=$DEVFLOW_TOKEN gem yank --host $URL demo-base -v 1.0.0";
    assert_has(
        &shell.run(&format!("{yank} --platform {platform}")).await,
        &format!("Yanked demo-base {native}"),
    );
    let output = shell
        .run(&format!("rm -r gems\n{install}ruby -r demo-base -e ''"))
        .await;
    assert_has(&output, "loaded demo-base 1.0.0\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn bundler_keeps_its_cache_equal_to_the_index() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let Some(shell) = start_shell(&h) else { return };
    publish(&shell, &h, ("demo-lib", "1.0.0"), "").await;
    shell.write(
        "Gemfile",
        format!("source '{}'\ngem 'demo-lib'\n", h.url(BASE)),
    );
    shell
        .fails("bundle install", "Authentication is required")
        .await;
    shell
        .run(&step(&h, BASE, "Set up", ("demo-lib", "1.0.0")))
        .await;
    assert_has(
        &shell.run("bundle install").await,
        "Installing demo-lib 1.0.0",
    );

    let update = async |expected: &str, response: &str| {
        // Bundler would not go below the version in the lock file.
        let output = shell.run("rm Gemfile.lock\nbundle lock --verbose").await;
        assert_has(&output, response);
        assert_has(
            &String::from_utf8(shell.read("Gemfile.lock")).unwrap(),
            expected,
        );
        for path in ["versions", "info/demo-lib"] {
            let cached = shell
                .run(&format!("cat .bundle/cache/compact_index/*/{path}"))
                .await;
            assert_eq!(cached, super::text(&h, BASE, path).await);
        }
    };
    // An appended line, a line removed from the middle of a file that grows, and a shorter file.
    push(&h, gem("demo-lib", "2.0.0", "")).await;
    update("demo-lib (2.0.0)", "HTTP 206").await;
    h.yank(("rubygems", "demo-lib"), "2.0.0", "").await;
    for version in ["1.1.0", "1.2.0"] {
        push(&h, gem("demo-lib", version, "")).await;
    }
    update("demo-lib (1.2.0)", "HTTP 200").await;
    h.yank(("rubygems", "demo-lib"), "1.2.0", "").await;
    update("demo-lib (1.1.0)", "HTTP 416").await;
    update("demo-lib (1.1.0)", "HTTP 304").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn both_clients_install_through_a_virtual_registry() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        Harness::start(crate::registry_languages::ALL).await,
    );
    let Some(shell) = start_shell(&h) else { return };
    upstream.publish_publicly().await;
    publish(&shell, &upstream, ("demo-base", "1.0.0"), "").await;
    push(&upstream, gem("demo-app", "99.0.0", "")).await;
    publish(
        &shell,
        &h,
        ("demo-app", "1.0.0"),
        "s.add_dependency 'demo-base'",
    )
    .await;
    let all = h
        .virtual_registry("rubygems", &upstream.url(BASE), VirtualSettings::default())
        .await;
    let step = |title| step(&h, &all, title, ("demo-app", "1.0.0"));
    shell.write("Gemfile", step("Install with Bundler"));
    let load = "ruby -e 'require \"demo-app\"; require \"demo-base\"'";
    for script in [
        format!("{}{load}", step("Install")),
        format!(
            "rm -r gems\n{}bundle install\nbundle exec {load}",
            step("Set up")
        ),
        format!("rm -r gems Gemfile.lock\nbundle install --full-index\nbundle exec {load}"),
    ] {
        assert_has(
            &shell.run(&script).await,
            "loaded demo-app 1.0.0\nloaded demo-base 1.0.0",
        );
    }
    let source = h.url(&all).replace("://", "://alice:$DEVFLOW_TOKEN@");
    let found = shell
        .run(&format!(
            "gem search demo --all --clear-sources --source {source}"
        ))
        .await;
    assert_has(&found, "demo-app (1.0.0)\ndemo-base (1.0.0)");
}

/// Compares the specification that the registry serves for each gem file with the one in the file.
const COMPARE: &str = "require 'rubygems/package'
require 'rubygems/remote_fetcher'
require 'rubygems/source'
ARGV.each do |file|
  own = Gem::Package.new(file).spec
  served = Gem::Source.new(ENV['URL']).fetch_spec(own.name_tuple)
  %i[full_name platform date summary description authors homepage metadata dependencies
     required_ruby_version required_rubygems_version].each do |field|
    abort \"#{file}: #{field}\" unless own.send(field) == served.send(field)
  end
end
";

#[tokio::test(flavor = "multi_thread")]
async fn ruby_agrees_with_the_marshal_writer_and_the_order_of_versions() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let Some(shell) = start_shell(&h) else { return };
    h.publish_publicly().await;
    // The lengths need one, two and three bytes.
    let rest = "s.homepage = 'https://example.org/' + 'a' * 150\ns.description = '\u{e9}' * 300\n\
        s.required_ruby_version = ['>= 2.7', '< 9']\ns.add_development_dependency 'rake', '~> 13.0', '!= 13.1'\n\
        70.times { |n| s.metadata[\"key#{n}\"] = 'v' * 1000 }";
    for version in ["1.0.0.rc1-universal-darwin-20", "1.0.0-java"] {
        publish(&shell, &h, ("demo", version), rest).await;
    }
    shell.write("compare.rb", COMPARE);
    shell.run("ruby compare.rb src/*.gem").await;
    let sort = "print ARGV.reverse.sort_by { |it| Gem::Version.new(it) }.join(' ')";
    assert_eq!(
        shell.run(&format!("ruby -e \"{sort}\" {ORDERED}")).await,
        ORDERED
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: publishes the gems from rubygems.org that come with Ruby"]
async fn real_gems_are_published_and_installed() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let Some(mut shell) = start_shell(&h) else {
        return;
    };
    let files = shell
        .run("ruby -e 'puts Dir[File.join(Gem.default_dir, \"cache/*.gem\")]'")
        .await;
    if !files.contains("/csv-") {
        return println!(
            "SKIPPED: this Ruby has no bundled .gem files; `./dev clients rubygems` installs one"
        );
    }
    h.publish_publicly().await;
    for file in files.lines() {
        push(&h, std::fs::read(file).unwrap()).await;
    }
    shell.write("compare.rb", COMPARE);
    shell
        .run(&format!("ruby compare.rb {}", files.replace('\n', " ")))
        .await;

    let names =
        "abbrev base64 csv drb getoptlong logger matrix observer ostruct rake rss test-unit";
    let gems = String::from_iter(names.split(' ').map(|name| format!("gem '{name}'\n")));
    shell.write("Gemfile", format!("source '{}'\n{gems}", h.url(BASE)));
    // Otherwise the clients would use Ruby's own copies.
    shell.set("GEM_PATH", &shell.path("gems").display().to_string());
    let load = "ruby -e 'require \"rss\"; puts Gem.loaded_specs[\"rexml\"].full_gem_path'";
    for script in [
        format!("gem install {names}\n{load}"),
        format!("bundle config set path vendor\nbundle install\nbundle exec {load}"),
    ] {
        let output = shell.run(&script).await;
        assert_has(&output, "power_assert");
        assert_has(
            output.lines().last().unwrap(),
            &shell.path("").display().to_string(),
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts gem in several new home directories"]
async fn gem_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("rubygems", &["gem", "bundle"])).await;
}
