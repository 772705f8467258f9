//! The real pip, twine and uv.

use registry_protocol::Setup;
use registry_testkit::harness::Harness;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::public::PublicRegistry;
use registry_upstream::VirtualSettings;

use super::{BASE, Distribution, json_index, sdist, wheel};
use crate::registry_management::set_up::follow_pages;

/// Returns a shell whose clients know no index but the one at `base`. Pip installs into `site`.
fn shell(programs: &[&str], h: &Harness, base: &str) -> Option<Shell> {
    let (mut shell, index) = (Shell::with(programs)?, h.url(&format!("{base}/simple/")));
    let site = shell.path("site").display().to_string();
    for (name, value) in [
        ("DEVFLOW_TOKEN", h.token.as_str()),
        ("PIP_DISABLE_PIP_VERSION_CHECK", "1"),
        ("PIP_INDEX_URL", &index),
        ("PIP_NO_INPUT", "1"),
        ("PIP_TARGET", &site),
        ("UV_DEFAULT_INDEX", &index),
        ("UV_PYTHON_DOWNLOADS", "never"),
        // Twine wraps its messages.
        ("COLUMNS", "1000"),
    ] {
        shell.set(name, value);
    }
    Some(shell)
}

/// Returns the command of one step of the instructions for a private registry.
fn step(h: &Harness, base: &str, title: &str, wanted: &str) -> String {
    let setup = Setup {
        url: &h.url(base),
        label: "alice",
        is_private: true,
        package: None,
    };
    let steps = h.server.format("pypi").unwrap().instructions(&setup);
    steps
        .iter()
        .find(|it| it.title == title)
        .unwrap()
        .text
        .replace("NAME", wanted)
}

/// Returns a project with an extra, and its dependencies.
fn distributions() -> [Distribution; 5] {
    let rest = "Requires-Dist: base\nProvides-Extra: fast\nRequires-Dist: speed; extra == 'fast'\n";
    [
        wheel("demo-lib", "1.0", rest),
        sdist("demo-lib", "1.0", rest),
        wheel("base", "1.0+local", ""),
        wheel("base", "2.0", "Requires-Python: >=4\n"),
        sdist("speed", "1.0", ""),
    ]
}

fn write_distributions(shell: &Shell) {
    for it in distributions() {
        shell.write(&format!("dist/{}", it.file), it.content);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn pip_installs_private_packages_with_extras_and_obeys_yanks() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let Some(shell) = shell(&["pip"], &h, BASE) else {
        return;
    };
    for it in distributions()
        .into_iter()
        .chain([wheel("demo-lib", "2.0", "")])
    {
        it.publish(&h).await;
    }
    h.yank(("pypi", "demo-lib"), "2.0", "it loses data").await;
    let output = shell
        .run(&step(&h, BASE, "Install", "'demo-lib[fast]'"))
        .await;
    assert!(
        output.contains("installed base-1.0+local demo-lib-1.0 speed-1.0"),
        "{output}"
    );
    shell
        .fails("pip install demo-lib", "No matching distribution")
        .await;
    let pinned = step(&h, BASE, "Install", "--upgrade demo-lib==2.0");
    assert!(shell.run(&pinned).await.contains("it loses data"));
    assert_eq!(shell.read("site/demo_lib.py"), b"VERSION = '2.0'\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn pip_installs_through_a_virtual_registry() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        Harness::start(crate::registry_languages::ALL).await,
    );
    let url = upstream.url(&format!("{BASE}/simple"));
    let all = h
        .virtual_registry("pypi", &url, VirtualSettings::default())
        .await;
    let Some(shell) = shell(&["pip"], &h, &all) else {
        return;
    };
    upstream.publish_publicly().await;
    for it in [wheel("base", "1.0", ""), wheel("demo-lib", "99.0", "")] {
        it.publish(&upstream).await;
    }
    wheel("demo-lib", "1.0", "Requires-Dist: base\n")
        .publish(&h)
        .await;
    let output = shell.run(&step(&h, &all, "Install", "demo-lib")).await;
    assert!(
        output.contains("installed base-1.0 demo-lib-1.0"),
        "{output}"
    );
    let set_up = step(&h, &all, "Set up", "");
    shell
        .run(&format!(
            "{set_up}; unset PIP_INDEX_URL; pip install --upgrade base"
        ))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn twine_uploads_and_prints_errors() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let Some(shell) = shell(&["twine"], &h, BASE) else {
        return;
    };
    write_distributions(&shell);
    shell.run(&step(&h, BASE, "Publish", "")).await;
    assert_eq!(
        json_index(&h, BASE, "demo-lib").await["files"]
            .as_array()
            .unwrap()
            .len(),
        2
    );
    let legacy = step(&h, &format!("{BASE}/legacy/"), "Publish", "");
    shell.run(&legacy).await;
    change_wheel(&shell);
    shell.fails(&legacy, "already exists").await;
    shell
        .fails(&format!("DEVFLOW_TOKEN=wrong; {legacy}"), "401")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn uv_publishes_and_installs() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let Some(shell) = shell(&["uv", "python3"], &h, BASE) else {
        return;
    };
    write_distributions(&shell);
    let publish = step(&h, &format!("{BASE}/legacy/"), "Publish with uv", "");
    shell.run(&publish).await;
    shell.run(&publish).await;
    change_wheel(&shell);
    shell.fails(&publish, "already exists").await;
    wheel("demo-lib", "2.0", "").publish(&h).await;
    h.yank(("pypi", "demo-lib"), "2.0", "it loses data").await;

    shell.write(
        "app/pyproject.toml",
        "[project]\nname = 'app'\nversion = '1'\nrequires-python = '>=3.8,<4'\n",
    );
    let add = step(&h, BASE, "Install with uv", "'demo-lib[fast]' 'base<2'");
    let check = ".venv/bin/python -c 'import base, speed, demo_lib; print(demo_lib.VERSION)'";
    let output = shell.run(&format!("cd app; {add}; {check}")).await;
    assert_eq!(output.lines().last(), Some("1.0"), "{output}");
    for file in ["app/pyproject.toml", "app/uv.lock"] {
        assert!(
            !String::from_utf8(shell.read(file))
                .unwrap()
                .contains(&h.token),
            "{file}"
        );
    }
    let anonymous = "cd app; uv pip install --no-cache --reinstall demo-lib";
    shell.fails(anonymous, "401").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: downloads packages from PyPI"]
async fn real_packages_are_published_and_installed() {
    const WANTED: &str = "attrs flask httpx jinja2 numpy pydantic pytest python-dateutil pyyaml \
                          'requests[socks]' rich zope.interface";
    const IMPORT: &str =
        "import attrs, flask, httpx, numpy, pydantic, pytest, dateutil, yaml, socks, rich";
    let h = Harness::start(crate::registry_languages::ALL).await;
    let Some(shell) = shell(&["pip", "twine", "uv", "python3"], &h, BASE) else {
        return;
    };
    let download = format!(
        "pip download -d dist {WANTED}; pip download -d dist --no-deps --no-binary six,idna six idna"
    );
    if !shell.download(PublicRegistry::PYPI, &download).await {
        return;
    }
    shell.run(&step(&h, BASE, "Publish", "")).await;
    let install = step(&h, BASE, "Install", &format!("--no-compile {WANTED}"));
    shell
        .run(&format!(
            "{install}; PYTHONPATH=site python3 -S -c '{IMPORT}'"
        ))
        .await;
    let install = step(&h, BASE, "Install", WANTED);
    let install = install.lines().last().unwrap();
    shell
        .run(&format!(
            "uv venv; uv {install}; uv pip check; .venv/bin/python -c '{IMPORT}'"
        ))
        .await;
}

/// Gives the wheel in `dist` other content.
fn change_wheel(shell: &Shell) {
    let changed = wheel("demo-lib", "1.0", "Summary: changed\n");
    shell.write(&format!("dist/{}", changed.file), changed.content);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts pip in several new home directories"]
async fn pip_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("pypi", &["pip", "python3"])).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts uv in several new home directories"]
async fn uv_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("pypi", &["uv", "python3"])).await;
}
