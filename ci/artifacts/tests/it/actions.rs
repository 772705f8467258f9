//! The built-in actions against the services.

use std::fs::{self, Permissions};
use std::io::{Cursor, Write};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;

use ci_testkit::context;
use platform_testkit::api::call;
use serde_json::json;

use crate::runner::{Runner, create, files};
use crate::support::{API, Job, rows, start};

#[tokio::test]
async fn artifacts_have_the_layout_of_the_real_actions() {
    let h = start(|_| {}).await;
    let a = Runner::new(Job::start(&h).await);
    let mut b = Runner::new(Job::take(&h, &a.job.run, "b").await);
    create(
        &a.workspace,
        "dist/a.js dist/a.map dist/.env dist/lib/b.js docs/x/c.md ../temp/t.txt",
    );
    symlink(a.workspace.join("docs"), a.workspace.join("dist/docs")).unwrap();
    symlink("missing", a.workspace.join("dist/broken")).unwrap();
    let mut ids = Vec::new();
    for (index, (inputs, expected)) in [
        ("path=dist", "a.js a.map docs/x/c.md lib/b.js"),
        (
            "path=dist/\r\n!**/*.map\r\n!dist/docs;include-hidden-files=true",
            ".env a.js lib/b.js",
        ),
        ("path=./dist/lib/b.js;compression-level=0", "b.js"),
        (
            "path=dist/**/b.js\ndocs/x;retention-days=1",
            "dist/lib/b.js docs/x/c.md",
        ),
        ("path=../temp/*.txt", "t.txt"),
    ]
    .into_iter()
    .enumerate()
    {
        let outputs = a
            .run("upload-artifact", &format!("name=n{index};{inputs}"))
            .await
            .clean();
        assert!(outputs["artifact-url"].ends_with(&format!(
            "/alice/app/actions/artifacts/{}",
            outputs["artifact-id"]
        )));
        ids.push(outputs["artifact-id"].clone());
        let outputs = b
            .run("download-artifact", &format!("name=n{index};path={index}"))
            .await
            .clean();
        assert_eq!(
            files(Path::new(&outputs["download-path"])),
            expected,
            "{inputs}"
        );
    }
    assert_eq!(
        fs::read_to_string(b.workspace.join("0/docs/x/c.md")).unwrap(),
        "docs/x/c.md"
    );
    assert!(
        a.run("upload-artifact", "name=n0;path=docs")
            .await
            .error
            .contains("already exists")
    );
    a.run("upload-artifact", "name=n0;path=docs;overwrite=true")
        .await
        .clean();
    a.run(
        "upload-artifact",
        "path=dist/a.js;archive=false;overwrite=true",
    )
    .await
    .clean();
    for (version, inputs, expected) in [
        ("v8", "pattern=n{0,2}".to_owned(), "n0/x/c.md n2/b.js"),
        (
            "v8",
            "pattern=n[24];merge-multiple=true".to_owned(),
            "b.js t.txt",
        ),
        ("v8", "pattern=!n*".to_owned(), "a.js"),
        ("v4.3.0", "pattern=*2".to_owned(), "n2/b.js"),
        (
            "v8",
            format!("artifact-ids={}, {}", ids[2], ids[4]),
            "n2/b.js n4/t.txt",
        ),
        ("v8", "name=n2;skip-decompress=true".to_owned(), "n2.zip"),
    ] {
        b.version = version;
        fs::remove_dir_all(&b.workspace).unwrap();
        b.run("download-artifact", &inputs).await.clean();
        assert_eq!(files(&b.workspace), expected, "{inputs}");
    }
    let later = Runner::new(Job::start(&h).await);
    let of_run = format!("name=n4;run-id={}", a.job.run.id);
    assert!(
        later
            .run("download-artifact", &of_run)
            .await
            .error
            .contains("github-token")
    );
    let token = context(&later.job.task, "token");
    later
        .run(
            "download-artifact",
            &format!("{of_run};github-token={token}"),
        )
        .await
        .clean();
    assert_eq!(files(&later.workspace), "t.txt");
}

#[tokio::test]
async fn bad_artifact_inputs_and_archives_fail_clearly() {
    let h = start(|config| config.max_artifact_bytes = 10 << 20).await;
    let a = Runner::new(Job::start(&h).await);
    create(&a.workspace, "a b linked/c ../../outside/secret");
    symlink("../../../outside", a.workspace.join("linked/out")).unwrap();
    for (action, inputs, message) in [
        ("upload", "", "`path` is required"),
        ("upload", "path=../../outside", "is outside the workspace"),
        ("upload", "path=a\n~/x", "is outside the workspace"),
        ("upload", "path=linked", "linked/out: it leads outside"),
        ("upload", "path=linked/out/secret", "it leads outside"),
        (
            "upload",
            "path=none;if-no-files-found=error",
            "No files were found at none",
        ),
        (
            "upload",
            "path=a;if-no-files-found=maybe",
            "must be one of warn, error, ignore",
        ),
        ("upload", "path=a;compression-level=10", "must be 0 to 9"),
        ("upload", "path=a;name=x/y", "must be a file name"),
        ("upload", "path=?;archive=false", "takes one file"),
        ("download", "name=none", "has no artifact"),
        ("download", "path=../..", "is outside the workspace"),
        ("download", "artifact-ids=1,x", "must be numbers"),
        (
            "download",
            "github-token=t;repository=../..",
            "must be OWNER/NAME",
        ),
    ] {
        let outcome = a.run(&format!("{action}-artifact"), inputs).await;
        assert!(outcome.error.contains(message), "{inputs}: {outcome:?}");
    }
    assert!(
        a.run("upload-artifact", "path=none")
            .await
            .warnings
            .contains("No files")
    );
    assert_eq!(rows(&h).await, [0, 0, 0]);

    let outside = a.workspace.join("../../outside").canonicalize().unwrap();
    let absolute = format!("{}/new", outside.display());
    for (index, name) in ["../new", &absolute, "linked/out/new"]
        .into_iter()
        .enumerate()
    {
        let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
        zip.start_file(name, zip::write::SimpleFileOptions::default())
            .unwrap();
        a.job
            .upload(
                json!({"name": index.to_string()}),
                zip.finish().unwrap().get_ref(),
            )
            .await;
        let error = a
            .run("download-artifact", &format!("name={index}"))
            .await
            .error;
        assert!(
            error.contains("would escape") || error.contains("leads outside"),
            "{name}: {error}"
        );
    }
    assert_eq!(
        (files(&outside).as_str(), a.directory.join("new").exists()),
        ("secret", false)
    );

    // This takes two blocks.
    let large = [b"start", &vec![7; 9 << 20][..], b"end"].concat();
    fs::write(a.workspace.join("large"), &large).unwrap();
    a.run("upload-artifact", "path=large;archive=false")
        .await
        .clean();
    a.run("download-artifact", "name=large;path=copy")
        .await
        .clean();
    assert!(fs::read(a.workspace.join("copy/large")).unwrap() == large);
    let error = a
        .run("upload-artifact", "path=**/large;compression-level=0")
        .await
        .error;
    assert!(
        error.contains("larger than the limit of 10.0 MiB"),
        "{error}"
    );
}

#[tokio::test]
async fn a_cache_is_restored_in_a_job_with_other_paths() {
    let h = start(|_| {}).await;
    let (mut a, mut b) = (
        Runner::new(Job::start(&h).await),
        Runner::new(Job::start(&h).await),
    );
    (b.is_on_host, b.home) = (true, b.directory.with_file_name("real-home"));
    let inputs = |runner: &Runner<'_>, key: &str| {
        format!(
            "key={key};restore-keys=x\ndeps-;path=~/.npm\n{}/target\n!**/*.log\n../temp/t*",
            runner.workspace.display()
        )
    };
    let miss = a.run("cache", &inputs(&a, "deps-1")).await;
    assert!(miss.outputs.is_empty() && miss.error.is_empty(), "{miss:?}");
    assert!(
        a.invoke("cache", &inputs(&a, ""), Some(&miss))
            .await
            .warnings
            .contains("none of its paths exists")
    );
    let long = "n".repeat(150);
    create(&a.home, &format!(".npm/{long}"));
    create(
        &a.workspace,
        "target/tool target/a.log target/fixed/b other ../temp/t",
    );
    symlink("tool", a.workspace.join("target/relative")).unwrap();
    symlink(
        a.home.join(".npm").join(&long),
        a.workspace.join("target/absolute"),
    )
    .unwrap();
    fs::set_permissions(
        a.workspace.join("target/tool"),
        Permissions::from_mode(0o751),
    )
    .unwrap();
    fs::set_permissions(
        a.workspace.join("target/fixed"),
        Permissions::from_mode(0o555),
    )
    .unwrap();
    a.has_succeeded = false;
    a.invoke("cache", &inputs(&a, ""), Some(&miss))
        .await
        .clean();
    assert_eq!(rows(&h).await, [0, 0, 0]);
    a.has_succeeded = true;
    a.invoke("cache", &inputs(&a, "changed"), Some(&miss))
        .await
        .clean();

    let outputs = b
        .run(
            "cache/restore",
            &(inputs(&b, "deps-2") + ";lookup-only=true"),
        )
        .await
        .clean();
    assert_eq!(
        Vec::from_iter(outputs.values()),
        ["false", "deps-1", "deps-2"]
    );
    assert_eq!(files(&b.workspace), "");
    for _over_existing_files in 0..2 {
        let hit = b.run("cache", &inputs(&b, "deps-1")).await;
        assert!(
            b.invoke("cache", &inputs(&b, ""), Some(&hit))
                .await
                .log
                .contains("not saved again")
        );
        assert_eq!(hit.clean()["cache-hit"], "true");
    }
    assert_eq!(
        files(&b.workspace),
        "target/absolute target/fixed/b target/relative target/tool"
    );
    for path in [
        "target",
        "target/tool",
        "target/fixed",
        "target/relative",
        "../temp/t",
    ] {
        let [saved, restored] =
            [&a, &b].map(|it| it.workspace.join(path).symlink_metadata().unwrap());
        assert_eq!(saved.permissions(), restored.permissions(), "{path}");
        assert_eq!(
            saved.modified().unwrap(),
            restored.modified().unwrap(),
            "{path}"
        );
    }
    let link = |name: &str| fs::read_link(b.workspace.join("target").join(name)).unwrap();
    assert_eq!(
        [link("relative"), link("absolute")],
        ["tool".into(), b.home.join(".npm").join(&long)]
    );
    assert_eq!(
        fs::read_to_string(link("absolute")).unwrap(),
        format!(".npm/{long}")
    );
    assert!(
        b.run("cache/save", &inputs(&b, "deps-1"))
            .await
            .log
            .contains("already exists")
    );
    let outcome = b
        .run(
            "cache/restore",
            "key=deps-1;path=other;fail-on-cache-miss=true",
        )
        .await;
    assert!(outcome.error.contains("fail-on-cache-miss"), "{outcome:?}");
    for runner in [a, b] {
        fs::set_permissions(
            runner.workspace.join("target/fixed"),
            Permissions::from_mode(0o755),
        )
        .unwrap();
    }
}

/// Returns a cache with these entries. One with a target is a link.
fn tarball(entries: &[(&str, &str)]) -> Vec<u8> {
    let mut tar = tar::Builder::new(Vec::new());
    for (name, target) in entries {
        let mut header = tar::Header::new_gnu();
        header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
        header.set_mode(0o644);
        header.set_size(0);
        if !target.is_empty() {
            header.set_entry_type(tar::EntryType::Symlink);
            header.set_link_name(target).unwrap();
        }
        header.set_cksum();
        tar.append(&header, std::io::empty()).unwrap();
    }
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(&tar.into_inner().unwrap()).unwrap();
    gzip.finish().unwrap()
}

#[tokio::test]
async fn a_cache_that_cannot_be_saved_or_restored_is_a_warning() {
    let h = start(|_| {}).await;
    let mut a = Runner::new(Job::start(&h).await);
    create(&a.workspace, "deps/a ../../outside/b");
    for action in ["cache/save", "cache/restore"] {
        let outcome = a.run(action, "key=k;path=../../outside").await;
        assert!(
            outcome.error.is_empty() && outcome.warnings.contains("outside the job's directory"),
            "{outcome:?}"
        );
    }
    let reader = Runner::new(Job::start_with(&h, |new| new.event = "issues".into()).await);
    create(&reader.workspace, "deps/a");
    assert!(
        reader
            .run("cache/save", "key=k;path=deps")
            .await
            .warnings
            .contains("only reads")
    );

    a.is_on_host = true;
    a.run("cache/save", "key=k;path=deps").await.clean();
    let list = call(&h.forge, "alice", &format!("GET {API}/caches"), 200)
        .await
        .json();
    let version = list["actions_caches"][0]["version"].as_str().unwrap();
    for (index, (content, message)) in [
        (b"not an archive at all".to_vec(), "gzip"),
        (tarball(&[("workspace/deps/../new", "")]), "would escape"),
        (tarball(&[("workspace/new", "")]), "would escape"),
        (
            tarball(&[("workspace/deps/up", ".."), ("workspace/deps/up/new", "")]),
            "would escape",
        ),
    ]
    .into_iter()
    .enumerate()
    {
        a.job.save(&index.to_string(), version, &content).await;
        let outcome = a.run("cache", &format!("key={index};path=deps")).await;
        assert!(
            outcome.error.is_empty()
                && outcome.outputs.is_empty()
                && outcome.warnings.contains(message),
            "{outcome:?}"
        );
    }
    assert_eq!(files(&a.workspace), "deps/a deps/up");
}
