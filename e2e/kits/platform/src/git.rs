//! Runs the real git client.

use std::path::Path;
use std::process::Output;

use tokio::process::Command;

/// Runs git in a directory, without any configuration but this.
#[boxed::future]
pub async fn run(directory: &Path, args: &[&str]) -> Output {
    Command::new("git")
        .current_dir(directory)
        .args([
            "-c",
            "init.defaultBranch=main",
            "-c",
            "gc.auto=0",
            "-c",
            "protocol.version=2",
        ])
        .args(args)
        .env("GIT_CONFIG_GLOBAL", "/dev/null")
        .env("GIT_CONFIG_NOSYSTEM", "1")
        .env("GIT_TERMINAL_PROMPT", "0")
        .env("GIT_AUTHOR_NAME", "A U Thor")
        .env("GIT_AUTHOR_EMAIL", "author@example.org")
        .env("GIT_AUTHOR_DATE", "1700000000 +0100")
        .env("GIT_COMMITTER_NAME", "C O Mitter")
        .env("GIT_COMMITTER_EMAIL", "committer@example.org")
        .env("GIT_COMMITTER_DATE", "1700000000 +0100")
        .output()
        .await
        .unwrap()
}

/// Runs git and returns its standard output; panics if it fails.
#[boxed::future]
pub async fn git(directory: &Path, args: &[&str]) -> String {
    let output = run(directory, args).await;
    let stdout = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "git {args:?}: {stdout}\n{stderr}");
    stdout
}

/// Runs git, which must fail, and returns its standard error.
#[boxed::future]
pub async fn fails(directory: &Path, args: &[&str]) -> String {
    let output = run(directory, args).await;
    assert!(!output.status.success(), "git {args:?} succeeded");
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// Creates a repository with a few commits, files and an annotated tag.
#[boxed::future]
pub async fn sample(directory: &Path) {
    std::fs::create_dir_all(directory.join("docs")).unwrap();
    git(directory, &["init", "-q"]).await;
    for number in 0..5 {
        commit(directory, "counter.txt", &format!("{number}\n").repeat(200)).await;
    }
    std::fs::write(directory.join("docs/guide.md"), "# Guide\n").unwrap();
    commit(
        directory,
        "README.md",
        "# Sample\n\nSee [the guide](docs/guide.md). <script>x</script>\n",
    )
    .await;
    git(directory, &["tag", "-a", "v1", "-m", "first release"]).await;
    git(directory, &["tag", "light"]).await;
    git(directory, &["branch", "feature/x", "HEAD~2"]).await;
}

/// Writes a file and commits everything.
#[boxed::future]
pub async fn commit(directory: &Path, file: &str, content: &str) {
    std::fs::write(directory.join(file), content).unwrap();
    git(directory, &["add", "-A"]).await;
    git(
        directory,
        &["commit", "-q", "-m", &format!("change {file}")],
    )
    .await;
}

/// Lists a repository's refs and all objects reachable from them.
#[boxed::future]
pub async fn inventory(directory: &Path) -> (String, String) {
    let refs = git(
        directory,
        &[
            "for-each-ref",
            "--format=%(objectname) %(refname)",
            "refs/heads",
            "refs/tags",
        ],
    )
    .await;
    let mut objects: Vec<String> = git(
        directory,
        &["rev-list", "--objects", "--no-object-names", "--all"],
    )
    .await
    .lines()
    .map(str::to_owned)
    .collect();
    objects.sort_unstable();
    (refs, objects.join("\n"))
}

/// Creates a branch whose tree expands to 100 million files, in a repository with SHA-1 ids.
#[boxed::future]
pub async fn oversized_branch(directory: &Path, name: &str) {
    let (mut mode, mut kind, mut content) = ("100644", "blob", b"x".to_vec());
    let mut id = String::new();
    for _ in 0..=4 {
        std::fs::write(directory.join(".git/object"), &content).unwrap();
        id = git(directory, &["hash-object", "-w", "-t", kind, ".git/object"]).await;
        let byte = |at: usize| u8::from_str_radix(&id[2 * at..][..2], 16).unwrap();
        content.clear();
        for entry in 0..100 {
            content.extend(format!("{mode} {entry:02}\0").bytes());
            content.extend((0..20).map(byte));
        }
        (mode, kind) = ("40000", "tree");
    }
    let commit = git(directory, &["commit-tree", &id, "-m", "expand"]).await;
    git(directory, &["branch", name, &commit]).await;
}
