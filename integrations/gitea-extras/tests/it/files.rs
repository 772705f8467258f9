use serde_json::json;

use crate::integrations_gitea::{run, start, token};

#[tokio::test]
async fn contents_have_the_chosen_details() {
    let project = start().await;
    let oid = "ab".repeat(32);
    let pointer = format!("version https://git-lfs.github.com/spec/v1\noid sha256:{oid}\nsize 7\n");
    let files = [("docs/a.txt", "a\n"), ("docs/big.bin", &pointer)];
    let commit = project.commit("topic", &files).await;
    let script = r#"
        - GET ~/contents-ext => 200 {"dir_contents":[{"name":"README.md"}],"file_contents":null}
        - GET ~/contents-ext/.?ref=topic => 200 {"dir_contents":[{"type":"file"},{"type":"dir"}]}
        - GET ~/contents-ext/docs/a.txt?ref=topic => 200 {"file_contents":{"size":2,"content":null,"last_commit_sha":null,"last_commit_message":null}}
        - GET ~/contents-ext/docs/a.txt?ref=topic&includes=file_content,commit_metadata,commit_message => 200 {"file_contents":{"content":"YQo=","last_commit_sha":"$commit","last_commit_message":"change docs/a.txt\n"}}
        - GET ~/contents-ext/docs?ref=topic&includes=lfs_metadata,file_content => 200 {"dir_contents":[{"lfs_oid":null,"content":null},{"lfs_oid":"$oid","lfs_size":7}]}
        - GET ~/contents-ext/docs?ref=topic => 200 !lfs_oid
        - GET ~/contents-ext/docs => 404
        - GET ~/contents-ext?includes=all => 400 `includes`"#;
    run(project, &[("commit", &commit), ("oid", &oid)], script).await;
}

#[tokio::test]
async fn several_files_are_read_at_once() {
    let project = start().await;
    project.commit("topic", &[("docs/a.txt", "a\n")]).await;
    let reading = token(&project, &["read:repository"]).await;
    let script = r#"
        carol POST ~/file-contents?ref=topic {"files":["docs/a.txt","missing","docs","","README.md"]} => 200 /content=YQo=,null,null,null,IyBQcm9qZWN0Cg==
        $reading GET ~/file-contents?body=%7B%22files%22:%5B%22README.md%22%5D%7D => 200 /path=README.md
        $reading POST ~/file-contents {"files":["README.md"]} => 403 write:repository
        carol POST ~/file-contents {"files":[]} => 200 []
        carol POST ~/file-contents?ref=missing {"files":[]} => 404
        - GET ~/file-contents => 400 `body`"#;
    let project = run(project, &[("reading", &reading)], script).await;
    let many = json!({ "files": vec!["README.md"; 31] });
    let response = project
        .send("carol", "POST /file-contents", many, 200)
        .await;
    assert_eq!(response.json().as_array().unwrap().len(), 30);
}

#[tokio::test]
async fn notes_are_found_with_and_without_directories() {
    let project = start().await;
    project.call("carol", "GET /git/notes/main", 404).await;
    let commit = project.commit("topic", &[("a.txt", "a")]).await;
    project
        .git(&["notes", "add", "-m", "Tested", &commit])
        .await;
    let notes = project.git(&["rev-parse", "refs/notes/commits"]).await;
    project.git(&["notes", "add", "-m", "First", "HEAD~"]).await;
    let url = project.url("alice");
    project
        .git(&["push", "-q", &url, "refs/notes/commits"])
        .await;
    let note = project.get("/git/notes/topic").await;
    assert_eq!(note["message"], "Tested\n");
    assert_eq!(note["commit"]["sha"], notes);

    let path = format!("{}/{}/{}", &commit[..2], &commit[2..4], &commit[4..]);
    project.commit_here(&[(&path, "Nested")]).await;
    project
        .git(&["push", "-q", &url, "+HEAD:refs/notes/commits"])
        .await;
    let note = project
        .get(&format!("/git/notes/{commit}?files=false"))
        .await;
    assert_eq!(note["message"], "Nested");
    project.call("carol", "GET /git/notes/main", 404).await;
}

#[tokio::test]
async fn editorconfig_files_combine_from_the_nearest() {
    let project = start().await;
    let top = "\u{feff}# A comment\r\n[*]\r\nCharset = UTF-8\r\n; x = y\r\nOwn = Kept\r\n[*.c]\r\nindent_size=4\r\n";
    let files = [
        (".editorconfig", top),
        ("lib/.editorconfig", "[/*.c]\nindent_size = 2\n"),
        ("vendor/.editorconfig", "root = True\n[*.h]\ntab_width = 8"),
        ("large/.editorconfig", &"#".repeat(65 << 10)),
    ];
    project.commit("topic", &files).await;
    let script = r#"
        - GET ~/editorconfig/a.c => 404 no .editorconfig
        - GET ~/editorconfig/a.c?ref=topic => 200 {"charset":"utf-8","own":"Kept","indent_size":"4","; x":null}
        - GET ~/editorconfig/lib/a.c?ref=topic => 200 {"charset":"utf-8","indent_size":"2"}
        - GET ~/editorconfig/lib/x/a.c?ref=topic => 200 {"indent_size":"4"}
        - GET ~/editorconfig/vendor/a.h?ref=topic => 200 {"charset":null,"tab_width":"8"}
        - GET ~/editorconfig/large/a.c?ref=topic => 422 64 KiB"#;
    run(project, &[], script).await;
}

#[tokio::test]
async fn editorconfig_sections_match_as_specified() {
    // A section, a path that it matches, and one that it does not.
    let cases = [
        ("Makefile", "a/b/Makefile", "xMakefile"),
        ("*.{c,h}", "x/a.h", "a.ch"),
        ("{a,{b,c}d}.txt", "cd.txt", "c.txt"),
        ("lib/**.js", "lib/x/a.js", "x/lib/a.js"),
        ("src/*.js", "src/a.js", "src/x/a.js"),
        ("a/**/z", "a/z", "az"),
        ("**/t/*", "t/a", "xt/a"),
        ("f{1..12}.md", "f12.md", "f13.md"),
        ("[a-c]?.go", "b1.go", "d1.go"),
        ("[!a].rs", "b.rs", "a.rs"),
        ("{one}.py", "%7Bone%7D.py", "one.py"),
        (r"\*.sh", "*.sh", "a.sh"),
        ("é{", "%C3%A9%7B", "e"),
    ];
    let project = start().await;
    let sections = cases.iter().enumerate();
    let text: Vec<_> = sections
        .map(|(n, case)| format!("[{}]\np{n} = 1\n", case.0))
        .collect();
    project
        .commit("main", &[(".editorconfig", &text.concat())])
        .await;
    for (n, (section, matching, other)) in cases.into_iter().enumerate() {
        for (path, expected) in [(matching, true), (other, false)] {
            let properties = project.get(&format!("/editorconfig/{path}")).await;
            let applies = properties.get(format!("p{n}")).is_some();
            assert_eq!(applies, expected, "{section} on {path}");
        }
    }
}
