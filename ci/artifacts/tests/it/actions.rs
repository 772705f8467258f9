//! The built-in actions against the services.

use std::fs::{self, Permissions};
use std::io::{Cursor, Write};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;

use ci_artifacts::Artifacts;
use ci_testkit::context;
use serde_json::json;

use crate::ci_artifacts::runner::{Runner, create, files};
use crate::ci_artifacts::support::{DAY, Job, rest, rows, start};

#[tokio::test]
async fn uploads_have_the_layout_of_the_real_action() {
    let h = start(|_| {}).await;
    let a = Runner::new(Job::start(&h).await);
    let b = Runner::new(Job::take(&h, &a.job.run, "b").await);
    create(&a.workspace, "out/a out/a.map out/.env out/lib/b");
    create(&a.workspace, "docs/x/c ../temp/t");
    symlink(a.workspace.join("docs"), a.workspace.join("out/docs")).unwrap();
    symlink("missing", a.workspace.join("out/broken")).unwrap();
    for (inputs, expected) in [
        ("path=out", "a a.map docs/x/c lib/b"),
        ("path=out/\r\n!**/*.map\r\n!out/docs", "a lib/b"),
        ("path=out/.*;include-hidden-files=true", ".env"),
        ("path=./out/lib/b;compression-level=0", "b"),
        ("path=out/**/b\ndocs/x", "docs/x/c out/lib/b"),
        ("path=../temp/*;retention-days=1", "t"),
    ] {
        let inputs = format!("{inputs};overwrite=true");
        let outputs = a.run("upload-artifact", &inputs).await.clean();
        let id = &outputs["artifact-id"];
        let page = format!("/alice/app/actions/artifacts/{id}");
        assert!(outputs["artifact-url"].ends_with(&page));
        let download = format!("name=artifact;path={id}");
        let outputs = b.run("download-artifact", &download).await.clean();
        let path = Path::new(&outputs["download-path"]);
        assert_eq!(files(path), expected, "{inputs}");
    }
    let error = a.run("upload-artifact", "path=docs").await.error;
    assert!(error.contains("already exists"), "{error}");
    let listed = Artifacts::new(&h.engine).of_run(&a.job.run).await.unwrap();
    assert_eq!(listed[0].expires, h.engine.db.now().plus(DAY));
}

#[tokio::test]
async fn downloads_select_and_place_artifacts() {
    let h = start(|_| {}).await;
    let mut a = Runner::new(Job::start(&h).await);
    create(&a.workspace, "a b c");
    let mut ids = Vec::new();
    for inputs in ["name=n1;path=a", "name=n2;path=b", "path=c;archive=false"] {
        ids.push(a.run("upload-artifact", inputs).await.clean()["artifact-id"].clone());
    }
    let by_ids = format!("artifact-ids={}, {}", ids[0], ids[2]);
    for (version, inputs, expected) in [
        ("v8", "", "c/c n1/a n2/b"),
        ("v8", "pattern=n{1,2}", "n1/a n2/b"),
        ("v8", "pattern=n[12];merge-multiple=true", "a b"),
        ("v8", "pattern=!n*", "c"),
        ("v8", "pattern=@(n1|x)", "a"),
        ("v8", "pattern=n!(1)", "b"),
        ("v8", "pattern=+(n|1|2)?(x)", "n1/a n2/b"),
        ("v4.3.0", "pattern=*2", "n2/b"),
        ("v8", &by_ids, "c/c n1/a"),
        ("v8", "name=n2;skip-decompress=true", "n2.zip"),
    ] {
        a.version = version;
        fs::remove_dir_all(&a.workspace).unwrap();
        a.run("download-artifact", inputs).await.clean();
        assert_eq!(files(&a.workspace), expected, "{inputs}");
    }
    let later = Runner::new(Job::start(&h).await);
    let inputs = format!("name=n1;run-id={}", a.job.run.id);
    let outcome = later.run("download-artifact", &inputs).await;
    assert!(
        outcome.error.contains("has no artifact") && outcome.warnings.contains("github-token"),
        "{outcome:?}"
    );
    let token = context(&later.job.task, "token");
    let inputs = format!("{inputs};github-token={token}");
    later.run("download-artifact", &inputs).await.clean();
    assert_eq!(fs::read(later.workspace.join("a")).unwrap(), b"a");
}

#[tokio::test]
async fn merges_combine_artifacts_and_delete_them_only_after_success() {
    let h = start(|_| {}).await;
    let a = Runner::new(Job::start(&h).await);
    create(&a.workspace, "a b .c");
    for inputs in [
        "name=n1;path=a",
        "name=n2;path=b\n.c;include-hidden-files=true",
    ] {
        a.run("upload-artifact", inputs).await.clean();
    }
    let merge = "upload-artifact/merge";
    let error = a.run(merge, "name=x/y;delete-merged=true").await.error;
    assert!(error.contains("must be a file name"), "{error}");
    for (inputs, expected) in [
        ("", "a b"),
        ("name=x;pattern=n1;separate-directories=true", "n1/a"),
        (
            "name=y;pattern=n*;include-hidden-files=true;delete-merged=true",
            ".c a b",
        ),
    ] {
        let id = a.run(merge, inputs).await.clean()["artifact-id"].clone();
        let download = format!("artifact-ids={id};path={id};merge-multiple=true");
        a.run("download-artifact", &download).await.clean();
        assert_eq!(files(&a.workspace.join(id)), expected, "{inputs}");
    }
    let error = a.run(merge, "pattern=n*").await.error;
    assert!(error.contains("no artifacts that match"), "{error}");
}

#[tokio::test]
async fn bad_artifact_inputs_and_archives_fail_clearly() {
    let h = start(|_| {}).await;
    let a = Runner::new(Job::start(&h).await);
    create(&a.workspace, "a b linked/c ../../outside/secret");
    symlink("../../../outside", a.workspace.join("linked/out")).unwrap();
    for (action, inputs, message) in [
        ("upload", "", "`path` is required"),
        ("upload", "path=../../outside", "it leads outside"),
        ("upload", "path=a\n/etc/passwd", "it leads outside"),
        ("upload", "path=linked", "linked/out: it leads outside"),
        ("upload", "path=linked/out/secret", "it leads outside"),
        ("upload", "path=c;if-no-files-found=error", "No files"),
        ("upload", "path=a;if-no-files-found=x", "one of warn"),
        ("upload", "path=a;compression-level=10", "must be 0 to 9"),
        ("upload", "path=a;name=x/y", "must be a file name"),
        ("upload", "path=?;archive=false", "takes one file"),
        ("download", "name=none", "has no artifact"),
        ("download", "path=../..", "it leads outside"),
        ("download", "artifact-ids=1,x", "must be numbers"),
        ("download", "github-token=t;repository=../..", "OWNER/NAME"),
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
        let (zip, fields) = (zip.finish().unwrap(), json!({"name": index.to_string()}));
        a.job.upload(fields, zip.get_ref()).await;
        let inputs = format!("name={index}");
        let error = a.run("download-artifact", &inputs).await.error;
        assert!(
            error.contains("would escape") || error.contains("leads outside"),
            "{name}: {error}"
        );
    }
    assert_eq!(
        (files(&outside).as_str(), a.directory.join("new").exists()),
        ("secret", false)
    );
}

#[tokio::test]
async fn a_large_artifact_is_sent_in_blocks_up_to_the_limit() {
    let h = start(|config| config.max_artifact_bytes = 10 << 20).await;
    let a = Runner::new(Job::start(&h).await);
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
async fn a_cache_is_saved_after_a_successful_job_without_an_exact_hit() {
    let h = start(|_| {}).await;
    let mut a = Runner::new(Job::start(&h).await);
    let miss = a.run("cache", "key=deps-1;path=deps").await;
    assert!(miss.outputs.is_empty() && miss.error.is_empty(), "{miss:?}");
    let post = "key=changed;path=deps";
    let warnings = a.invoke("cache", post, Some(&miss)).await.warnings;
    assert!(warnings.contains("none of its paths"), "{warnings}");
    create(&a.workspace, "deps/a");
    for has_succeeded in [false, true] {
        a.has_succeeded = has_succeeded;
        a.invoke("cache", post, Some(&miss)).await.clean();
        assert_eq!(rows(&h).await[0], u64::from(has_succeeded));
    }
    let log = a.run("cache/save", "key=deps-1;path=deps").await.log;
    assert!(log.contains("already exists"), "{log}");

    fs::remove_dir_all(&a.workspace).unwrap();
    let lookup = "key=deps-2;restore-keys=x\ndeps-;path=deps;lookup-only=true";
    let outputs = Vec::from_iter(a.run("cache/restore", lookup).await.clean().into_values());
    assert_eq!(outputs, ["false", "deps-1", "deps-2"]);
    assert_eq!(files(&a.workspace), "");
    let hit = a.run("cache", "key=deps-1;path=deps").await;
    let log = a.invoke("cache", post, Some(&hit)).await.log;
    assert!(log.contains("not saved again"), "{log}");
    assert_eq!(hit.clean()["cache-hit"], "true");
    let other_path = "key=deps-1;path=other;fail-on-cache-miss=true";
    let error = a.run("cache/restore", other_path).await.error;
    assert!(error.contains("fail-on-cache-miss"), "{error}");
}

#[tokio::test]
async fn a_cache_is_restored_in_a_job_with_other_paths() {
    let h = start(|_| {}).await;
    let a = Runner::new(Job::start(&h).await);
    let mut b = Runner::new(Job::start(&h).await);
    (b.is_on_host, b.home) = (true, b.directory.with_file_name("real-home"));
    let [from, to] = [&a, &b].map(|it| it.workspace.join("target"));
    let inputs = |at: &Path| format!("key=k;path=~/.npm\n{}\n!**/*.log\n../temp/t*", at.display());
    let set_mode = |path, mode| fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
    let long = format!(".npm/{}", "n".repeat(150));
    create(&a.home, &long);
    create(&from, "tool a.log fixed/b ../other ../../temp/t");
    symlink("tool", from.join("relative")).unwrap();
    symlink(a.home.join(&long), from.join("absolute")).unwrap();
    set_mode(from.join("tool"), 0o751);
    set_mode(from.join("fixed"), 0o555);
    a.run("cache/save", &inputs(&from)).await.clean();

    for _over_existing_files in 0..2 {
        b.run("cache/restore", &inputs(&to)).await.clean();
    }
    assert_eq!(files(&to), "absolute fixed/b relative tool");
    assert!(!b.workspace.join("other").exists());
    for path in ["", "tool", "fixed", "relative", "../../temp/t"] {
        let [saved, restored] = [&from, &to].map(|it| it.join(path).symlink_metadata().unwrap());
        assert_eq!(saved.permissions(), restored.permissions(), "{path}");
        assert_eq!(saved.modified().ok(), restored.modified().ok(), "{path}");
    }
    let links = ["relative", "absolute"].map(|it| fs::read_link(to.join(it)).unwrap());
    assert_eq!(links, ["tool".into(), b.home.join(&long)]);
    assert_eq!(fs::read_to_string(&links[1]).unwrap(), long);
    for target in [from, to] {
        set_mode(target.join("fixed"), 0o755);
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
    a.is_on_host = true;
    a.run("cache/save", "key=k;path=../../outside")
        .await
        .clean();
    a.is_on_host = false;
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
    a.run("cache/save", "key=deps;path=deps").await.clean();
    let list = rest(&h, "GET /caches", 200).await.json();
    let mut caches = list["actions_caches"].as_array().unwrap().iter();
    let version = caches.find(|it| it["key"] == "deps").unwrap()["version"]
        .as_str()
        .unwrap();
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
