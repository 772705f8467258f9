//! Files, READMEs, licences and archives.

use crate::github_repositories::fixture::Fixture;

#[tokio::test]
async fn paths_are_read_in_each_media_type() {
    let mut fixture = Fixture::new().await;
    let project = &fixture.project;
    std::os::unix::fs::symlink("README.md", project.work.join("link")).unwrap();
    std::os::unix::fs::symlink("absent", project.work.join("dangling")).unwrap();
    let tip = project
        .commit(
            "a/b",
            &[
                ("docs/readme.txt", "<b>"),
                ("docs/a #1.rs", "fn main() {}\n"),
            ],
        )
        .await;
    let requests = r#"
- GET ~/contents => 200; /*/name = README.md; /0/content = null
- GET ~/contents/?ref=a/b => 200; /*/type = file symlink dir symlink
- GET ~/contents/README.md => 200; /content = IyBQcm9qZWN0Cg==\n; /size = 10; /git_url as $blob
-:raw GET $blob => 200; body = # Project\n
-:raw GET ~/contents/.%2Fdocs%2Freadme.txt?ref=refs/heads/a/b => 200; body = <b>
-:object GET ~/contents/docs?ref=a/b => 200; /entries/*/name = a #1.rs readme.txt; /entries/0/url as $url
- GET ~/contents/link?ref=a/b => 200; /type = file; /size = 10
- GET ~/contents/dangling?ref=a/b => 200; /target = absent
- GET ~/contents/docs => 404; /message = Not Found
- GET ~/contents/README.md?ref=absent => 404; /message = No commit found for the ref absent
- GET ~/readme => 200; /path = README.md
-:html GET ~/readme => 200; body has <h1
-:html GET ~/readme/docs?ref=a/b => 200; body has <pre>&lt;b&gt;
- GET ~/readme/docs => 404
- GET ~/license => 404
- GET ~/tarball/absent => 404
- GET /licenses => 200; /*/key has apache-2.0
- GET /licenses/mit => 200; /body has Permission is hereby granted
- GET /gitignore/templates => 200; body has Rust
- GET /gitignore/templates/Rust => 200; /source has target
"#;
    fixture.run(requests).await;
    let alice = fixture.alice();
    let file = alice.get(&fixture.expand("$url")).await;
    alice.assert_opens(&file["html_url"]).await;
    alice.assert_opens(&file["download_url"]).await;
    let download = async |line: &str| {
        let redirect = alice.call(line, 302).await;
        alice
            .call(
                &format!("GET {}", redirect.header("location").unwrap()),
                200,
            )
            .await
            .body
    };
    assert!(download("GET ~/tarball").await.starts_with(b"\x1f\x8b"));
    let zip = download("GET ~/zipball/a/b").await;
    assert!(String::from_utf8_lossy(&zip).contains(&format!("alice-project-{}/docs/", &tip[..7])));
}

#[tokio::test]
async fn a_file_that_lfs_tracks_is_stored_there() {
    let mut fixture = Fixture::new().await;
    let requests = r#"
bob PUT ~/contents/.gitattributes {"message":"Track","content":"KiBmaWx0ZXI9bGZz"} => 201
bob PUT ~/contents/a.bin {"message":"Add","content":"YQ=="} => 201; /content/download_url as $url
-:raw GET ~/contents/a.bin => 200; body has oid sha256:ca978112
-:raw GET ~/contents/.gitattributes => 200; body = * filter=lfs
"#;
    fixture.run(requests).await;
    let line = format!("GET {}", fixture.expand("$url"));
    assert_eq!(fixture.alice().call(&line, 200).await.body, b"a");
}

#[tokio::test]
async fn a_file_changes_only_from_the_version_that_the_client_knows() {
    let mut fixture = Fixture::new().await;
    let requests = r#"
carol PUT ~/contents/a/b {"message":"Add","content":"YQ=="} => 403
bob PUT ~/contents/a/b {"content":"YQ=="} => 422
bob PUT ~/contents/a/b {"message":"Add","content":"YQ==","branch":"x"} => 404; /message = Branch x not found
bob PUT ~/contents/a/b {"message":"Add","content":"YQ=="}
  => 201; /commit/message = Add; /commit/parents/*/sha = $root; /content/sha as $old
bob PUT ~/contents/a/b {"message":"Add","content":"Yg=="} => 422; /message has "sha" wasn't supplied
bob PUT ~/contents/a%2Fb {"message":"Edit","content":"Yg==","sha":"$old","branch":"main",
  "committer":{"name":"Bot","email":"bot@example.org"}} => 200; /commit/author/name = Bot; /content/sha as $new
bob DELETE ~/contents/a/b {"message":"Remove","sha":"$old"} => 409; /message = a/b does not match $old
bob DELETE ~/contents/a/b {"message":"Remove"} => 422
bob DELETE ~/contents/a/b {"message":"Remove","sha":"$new"} => 200; /content = null
bob GET ~/contents/a => 404
bob POST /user/repos {"name":"empty"} => 201; /url as $empty
bob GET $empty/contents => 404; /message = This repository is empty.
bob GET $empty/commits => 409
bob GET $empty/contributors => 204
bob GET $empty/languages => 200; body = {}
bob GET $empty/branches => 200; body = []
bob PUT $empty/contents/a {"message":"First","content":""} => 201; /commit/parents = []
"#;
    fixture.run(requests).await;
}

#[tokio::test]
async fn a_history_crosses_renames_on_request_and_archives_expand_placeholders() {
    let fixture = Fixture::new().await;
    let project = &fixture.project;
    let work = &project.work;
    std::fs::rename(work.join("README.md"), work.join("INDEX.md")).unwrap();
    let files = [
        (".gitattributes", "VERSION export-subst\n"),
        ("VERSION", "$Format:%H%d$"),
    ];
    let tip = project.commit_here(&files).await;
    project.push("main").await;
    let alice = fixture.alice();
    for (query, count) in [("", 1), ("&follow=true", 2)] {
        let path = fixture.expand(&format!("~/commits?path=INDEX.md{query}"));
        assert_eq!(alice.get(&path).await.as_array().unwrap().len(), count);
    }
    let redirect = alice.call("GET ~/tarball", 302).await;
    let location = redirect.header("location").unwrap();
    let archive = work.join("archive.tar.gz");
    let response = alice.call(&format!("GET {location}"), 200).await;
    std::fs::write(&archive, response.body).unwrap();
    let mut tar = std::process::Command::new("tar");
    tar.arg("-xzOf").arg(&archive);
    let version = tar
        .args(["--wildcards", "*VERSION"])
        .output()
        .unwrap()
        .stdout;
    assert_eq!(version, format!("{tip} (HEAD -> main)").into_bytes());
}
