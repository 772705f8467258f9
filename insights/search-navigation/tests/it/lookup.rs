use platform_testkit::api::send;
use platform_testkit::pulls::Project;
use serde_json::json;

use crate::search_navigation::{page, start, targets};

async fn look_up(project: &Project, rest: &str) -> String {
    page(project, &format!("symbols/search/branch/main/{rest}"), 200).await
}

#[tokio::test]
async fn definitions_and_references_are_ranked_by_distance() {
    let (project, _) = start(&[
        ("a/vendor/lib.js", "function launch() {}\n"),
        ("b/far.ts", "export const launch = () => {};\n"),
        (
            "c/near.js",
            "// launch\nfunction launch() {}\nlaunch('launch', '<b>', launch);\n",
        ),
        (
            "c/other.js",
            "function f(launch) { return launch; }\nrelaunch();\n",
        ),
        ("c/start.js", "launch();\nclass A { launch() {} }\n"),
        ("c/start.py", "def launch(): launch()\n"),
    ])
    .await;
    let found = look_up(&project, "c/start.js?name=launch&line=1&column=0").await;
    assert_eq!(
        targets(&found, "definitions"),
        [
            "c/start.js#L2",
            "c/near.js#L2",
            "b/far.ts#L1",
            "a/vendor/lib.js#L1"
        ]
    );
    assert_eq!(
        targets(&found, "references"),
        ["c/start.js#L1", "c/near.js#L3"]
    );
    assert!(found.contains("&lt;b&gt;") && !found.contains("more matches"));
}

#[tokio::test]
async fn a_local_variable_hides_other_definitions() {
    let text = "<?php\nfunction fill($level) {\n    $this->level = $level;\n}\nfunction drain($level) {}\nclass Tank { public $level; }\n";
    let (project, _) = start(&[("tank.php", text)]).await;
    let local = look_up(&project, "tank.php?name=%24level&line=3&column=19").await;
    assert_eq!(targets(&local, "definitions"), ["tank.php#L2"]);
    assert_eq!(targets(&local, "references"), ["tank.php#L3"]);
    let property = look_up(&project, "tank.php?name=level&line=3&column=11").await;
    assert_eq!(targets(&property, "definitions"), ["tank.php#L6"]);
    assert_eq!(targets(&property, "references"), ["tank.php#L3"]);
}

#[tokio::test]
async fn each_commit_has_its_own_definitions() {
    let (project, _) = start(&[
        ("main.go", "package p\nvar x = Fuel()\n"),
        ("old.go", "package p\nfunc Fuel() {}\n"),
    ])
    .await;
    let head = project
        .commit(
            "topic",
            &[
                ("old.go", "package p\n"),
                ("new.go", "package p\n\nfunc Fuel() {}\n"),
            ],
        )
        .await;
    let at_head = page(
        &project,
        &format!("symbols/search/commit/{head}/main.go?name=Fuel"),
        200,
    )
    .await;
    assert_eq!(targets(&at_head, "definitions"), ["new.go#L3"]);
    assert!(at_head.contains(&format!("/src/commit/{head}/new.go#L3")));
    let at_base = look_up(&project, "main.go?name=Fuel").await;
    assert_eq!(targets(&at_base, "definitions"), ["old.go#L2"]);
}

#[tokio::test]
async fn files_in_other_encodings_are_searched() {
    let (project, _) = start(&[("A.cs", "\u{feff}class A : Größe, IEngine {}\r\n")]).await;
    let text = "\u{feff}class Größe {}\r\ninterface IEngine {}\r\n".encode_utf16();
    let bytes: Vec<u8> = text.flat_map(u16::to_le_bytes).collect();
    std::fs::write(project.work.join("B.cs"), bytes).unwrap();
    project.commit_here(&[]).await;
    project.push("main").await;
    for (name, target) in [("Gr%C3%B6%C3%9Fe", "B.cs#L1"), ("IEngine", "B.cs#L2")] {
        let found = look_up(&project, &format!("A.cs?name={name}")).await;
        assert_eq!(targets(&found, "definitions"), [target]);
        assert_eq!(targets(&found, "references"), ["A.cs#L1"]);
    }
}

#[tokio::test]
async fn a_cut_list_says_so_and_keeps_far_definitions() {
    let (calls, minified) = (
        "def go(): pass\n".to_owned() + &"go()\n".repeat(400),
        "go();".repeat(2000),
    );
    let (project, _) = start(&[
        ("a.py", &calls),
        ("b.py", "go()\n"),
        ("min.py", &format!("class go: pass;{minified}")),
        ("z/z.py", "def go(): pass\n"),
    ])
    .await;
    let found = look_up(&project, "a.py?name=go").await;
    assert_eq!(targets(&found, "definitions"), ["a.py#L1", "z/z.py#L1"]);
    assert_eq!(targets(&found, "references").len(), 300);
    assert!(found.contains("more matches than are shown"));
    assert!(found.contains("1 file was too large or minified"));
}

#[tokio::test]
async fn bad_parameters_are_explained() {
    let (project, _) = start(&[("a.py", "x = 1\n")]).await;
    let long = format!("a.py?name={}", "x".repeat(201));
    for (rest, reason) in [
        ("a.py", "Enter one name"),
        ("a.py?name=.*", "Enter one name"),
        ("a.py?name=x+repo:y", "Enter one name"),
        (long.as_str(), "at most 200 bytes"),
        ("a.py?name=x&line=-1", "line must be a number"),
        ("README.md?name=x", "only in C#, Go"),
    ] {
        let path = format!("symbols/search/branch/main/{rest}");
        assert!(page(&project, &path, 422).await.contains(reason), "{rest}");
    }
    let beyond = look_up(&project, "a.py?name=x&line=99&column=4000000000").await;
    assert_eq!(targets(&beyond, "definitions"), ["a.py#L1"]);
}

#[tokio::test]
async fn a_missing_definition_is_found_in_other_readable_repositories() {
    let (project, search) = start(&[("main.py", "ignite()\n")]).await;
    for (name, is_private) in [("engine", false), ("secret", true)] {
        let new = json!({"name": name, "private": is_private});
        send(&project.forge, "alice", "POST /user/repos", new, 201).await;
        project
            .commit_here(&[
                ("spark.py", "def ignite(): pass\n"),
                ("spark.rs", "fn ignite() {}\n"),
            ])
            .await;
        let url = project.url("alice").replace("project", name);
        project
            .git(&["push", "-q", &url, "HEAD:refs/heads/main"])
            .await;
    }
    project.forge.run_jobs().await;
    search.update().await.unwrap();
    let found = look_up(&project, "main.py?name=ignite").await;
    assert!(targets(&found, "definitions").is_empty());
    assert_eq!(targets(&found, "foreign"), ["spark.py#L1"]);
    assert!(found.contains("/alice/engine/src/commit/") && !found.contains("alice/secret"));
}
