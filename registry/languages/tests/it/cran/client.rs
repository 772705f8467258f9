//! R's `install.packages`, `remotes::install_version` and `tools::write_PACKAGES`.

use registry_testkit::harness::checks::put;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::{Harness, expect};

use super::{BASE, description, source};
use crate::registry_management::set_up::follow_pages;

/// Returns a shell in which R has a library of its own and knows no repository.
fn start_shell(h: &Harness) -> Option<Shell> {
    let mut shell = Shell::with(&["R", "curl"])?;
    shell.write("site.R", "options(repos = character(), warn = 1)\n");
    shell.write("library/.keep", "");
    for (name, path) in [("R_PROFILE", "site.R"), ("R_LIBS_USER", "library")] {
        shell.set(name, &shell.path(path).display().to_string());
    }
    shell.set("DEVFLOW_TOKEN", &h.token);
    shell.set("URL", &h.url(BASE));
    Some(shell)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: R builds and installs several packages"]
async fn r_installs_privately_and_through_a_virtual_registry() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        Harness::start(crate::registry_languages::ALL).await,
    );
    let Some(shell) = start_shell(&h) else {
        return;
    };
    let step = |base, title, version| h.step(("cran", base), true, ("demo", version), title);
    let send = async |to: &Harness, content| {
        expect(201, to.send(put(&format!("{BASE}/src"), content)).await)
    };
    let fields =
        "Title: Demo\nDescription: A demo.\nAuthor: alice\nMaintainer: alice <alice@example.org>\n";
    shell.write("demo/DESCRIPTION", description("demo", "1.9", fields));
    shell.run(&step(BASE, "Publish", "1.9")).await;
    shell
        .fails(&step(BASE, "Publish", "1.9"), "already exists")
        .await;
    send(&h, source("demo", "1.10", "", "")).await;
    send(&h, source("demo", "2.0", "Depends: R (>= 99.0)\n", "")).await;
    let install = async |base, title, version: &'static str| {
        let check = format!("Rscript -e 'stopifnot(packageVersion(\"demo\") == \"{version}\")'");
        let script = [
            step(base, "Set up", version),
            step(base, title, version),
            check,
        ];
        assert!(!shell.run(&script.join("\n")).await.contains(&h.token));
    };
    install(BASE, "Install", "1.10").await;
    install(BASE, "Install one version", "1.9").await;

    upstream.publish_publicly().await;
    send(&upstream, source("helper", "1.0", "", "answer <- 42")).await;
    send(&h, source("demo", "3.0", "Imports: helper\n", "")).await;
    let all = h
        .virtual_registry("cran", &upstream.url(BASE), Default::default())
        .await;
    install(&all, "Install", "3.0").await;
    assert!(
        shell
            .run("Rscript -e 'helper::answer'")
            .await
            .contains("42")
    );
    send(&upstream, source("helper", "1.1", "", "answer <- 43")).await;
    let set_up = h.step(
        ("cran", "/api/registries/alice/remote"),
        false,
        ("", ""),
        "Set up",
    );
    let update = "Rscript -e 'install.packages(\"helper\"); cat(\"is\", helper::answer)'";
    assert!(
        shell
            .run(&format!("rm .Rprofile\n{set_up}\n{update}"))
            .await
            .contains("is 43")
    );
}

/// Publishes installed packages as binaries, and compares the index with the one that R writes.
const COMPARISON: &str = r#"
for (name in c("remotes", "splines", "stats4", "parallel", "compiler")) {
  file <- sprintf("own/%s_%s.tgz", name, packageDescription(name)$Version)
  system2("tar", c("-czhf", file, "-C", dirname(find.package(name)), name))
  target <- shQuote(paste0(Sys.getenv("URL"), "/bin?platform=macosx&rversion=4.2"))
  stopifnot(system2("curl", c("-sS", "--fail-with-body", "-u", "token:$DEVFLOW_TOKEN", "-T", file, target)) == 0)
}
for (kind in list(c("mac.binary", "bin/macosx/contrib/4.2"), c("source", "src/contrib"))) {
  tools::write_PACKAGES("own", type = kind[1], latestOnly = FALSE)
  read <- function(url) {
    found <- available.packages(url, filters = list())
    # R drops a licence that it cannot standardise, and has no hashes of binaries.
    dropped <- c("Repository", "File", if (kind[1] != "source") c("License", "MD5sum"))
    gsub("\\s+", " ", found[order(found[, 1], found[, 2]), !colnames(found) %in% dropped])
  }
  directory <- file.path(Sys.getenv("URL"), kind[2])
  ours <- print(read(directory))
  stopifnot(nrow(ours) > 1, identical(ours, print(read(paste0("file://", getwd(), "/own")))))
  matrix <- readRDS(gzcon(url(file.path(directory, "PACKAGES.rds"), "rb")))
  stopifnot(identical(matrix, read.dcf(url(file.path(directory, "PACKAGES")), colnames(matrix))))
}
stopifnot(nrow(available.packages(file.path(Sys.getenv("URL"), "bin/windows/contrib/4.2"))) == 0)
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: packs R's own packages"]
async fn the_index_equals_that_of_write_packages() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let Some(shell) = start_shell(&h) else {
        return;
    };
    h.publish_publicly().await;
    let all = "Depends: R (>= 4.0),\n  stats\nImports: a1\nLinkingTo: b1\nSuggests: c1\nEnhances: d1\nOS_type: unix\n";
    for (version, rest) in [("1.0-1", all), ("1.1", "NeedsCompilation: yes\n")] {
        let content = source("demo", version, rest, "");
        shell.write(&format!("own/demo_{version}.tar.gz"), &content);
        expect(201, h.send(put(&format!("{BASE}/src"), content)).await);
    }
    shell.write("compare.R", COMPARISON);
    shell.run("Rscript compare.R").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts R in several new home directories"]
async fn r_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("cran", &["R"])).await;
}
