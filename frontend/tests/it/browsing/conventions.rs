//! Git's conventions in pages and REST: `export-subst`, ignored revisions and renames.

use super::{API, PAGE, Project};

const LIST: &str = ".git-blame-ignore-revs";

#[tokio::test(flavor = "multi_thread")]
async fn archives_expand_placeholders_with_the_current_tags() {
    const READ: &str = "import shutil, sys; shutil.unpack_archive(*sys.argv[1:])";
    let project = Project::new().await;
    project.write(".gitattributes", "VERSION export-subst\n");
    project.write("VERSION", "$Format:%H|%(describe:tags=true)|%D$");
    let tip = project.publish("Record the version").await;
    let version = async |base: &str, extension: &str| {
        let url = format!("{base}/archive/{tip}.{extension}");
        let file = project.forge.path(&format!("archive.{extension}"));
        let directory = project.forge.path(&format!("unpacked-{extension}"));
        std::fs::write(&file, project.forge.get(&url).await.body).unwrap();
        let mut python = tokio::process::Command::new("python3");
        python.args(["-c", READ]).arg(&file).arg(&directory);
        assert!(python.status().await.unwrap().success(), "{url}");
        std::fs::read_to_string(directory.join("project/VERSION")).unwrap()
    };
    assert_eq!(version(PAGE, "zip").await, format!("{tip}||HEAD -> main"));
    project.git("tag v1.2.0").await;
    project.git("push -q origin v1.2.0").await;
    let expected = format!("{tip}|v1.2.0|HEAD -> main, tag: v1.2.0");
    for (base, extension) in [(PAGE, "zip"), (PAGE, "tar"), (API, "tar.gz")] {
        assert_eq!(version(base, extension).await, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn blame_skips_listed_commits_until_the_reader_asks_for_them() {
    const BLAME: &str = "/blame/branch/main/main.c";
    let project = Project::new().await;
    project.write("main.c", "int main(){return 0;}\n");
    project.publish("Write the program").await;
    project.write("main.c", "int main() {\n    return 0; }\n");
    let format = project.publish("Reformat").await;
    assert!(!project.shows(BLAME, &["Reformat"]).await.contains(LIST));

    project.write(LIST, format!("# Layout\r\n{format}\r\n"));
    project.publish("List it").await;
    let bypass = format!("{BLAME}?bypass-blame-ignore=true");
    let parts = ["Write the program", "Ignoring the commits", &bypass];
    let page = project.shows(BLAME, &parts).await;
    assert!(!page.contains("Reformat") && !page.contains("invalid line"));
    let parts = ["Reformat", "Ignore them", "main.c?bypass-blame-ignore=true"];
    project.shows(&bypass, &parts).await;

    project.write(LIST, format!("{format}\nabc1234\n"));
    project.publish("Add a short id").await;
    let parts = ["Write the program", "1 invalid line", "ignore-revs#L2"];
    project.shows(BLAME, &parts).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_files_history_continues_under_its_old_name() {
    let project = Project::new().await;
    let text: String = (0..20).map(|at| format!("line {at}\n")).collect();
    project.write("<old>", &text);
    let first = project.publish("Add the file").await;
    project.git("mv <old> new").await;
    project.write("new", text + "end\n");
    let second = project.publish("Move the file").await;

    let old = format!("/commit/{first}/%3Cold%3E");
    let parts = [
        "Add the file",
        "Renamed from <code>&lt;old&gt;</code> to <code>new</code>",
        &format!("/src{old}"),
        &format!("/src/commit/{second}/new"),
    ];
    project.shows("/commits/branch/main/new", &parts).await;
    assert_eq!(project.status(&format!("/src{old}")).await, 200);
    let parts = ["Add the file", &format!("/blame{old}")];
    project.shows("/blame/branch/main/new", &parts).await;

    for (query, total, last) in [
        ("", "1", &second),
        ("&follow=true&limit=1&page=2", "2", &first),
    ] {
        let url = format!("{API}/commits?path=new{query}");
        let response = project.forge.get(&url).await;
        assert_eq!(response.header("x-total-count"), Some(total));
        assert_eq!(response.json()[0]["sha"], **last);
    }
}
