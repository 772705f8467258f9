//! Confined directories and path patterns.

use std::io::{ErrorKind, Write, read_to_string};
use std::path::Path;
use std::process::Command;

use ci_builtins::confined::{Dir, Kind};
use ci_builtins::glob::{Patterns, Search};

#[test]
fn a_confined_directory_follows_links_only_inside() {
    let scratch = tempfile::tempdir().unwrap();
    let top = Dir::new(scratch.path().canonicalize().unwrap()).unwrap();
    for (path, text) in [("secret", b"secret"), ("job/a/b/file", b"inside")] {
        top.create(path, 0o644).unwrap().write_all(text).unwrap();
    }
    let (dir, secret) = (top.subdirectory("job").unwrap(), top.path().join("secret"));
    for (link, target) in [
        ("a/relative", Path::new("../a/b")),
        ("absolute", &dir.path().join("a/relative/file")),
        ("inner", &dir.path().join("a")),
        ("up", Path::new("..")),
        ("out", &secret),
        ("loop", Path::new("loop")),
    ] {
        dir.symlink(target, link).unwrap();
    }
    let read = |path: &str| {
        dir.open(path)
            .and_then(read_to_string)
            .map_err(|it| it.kind())
    };
    for path in ["a/relative/file", "absolute", "inner/relative/../b/file"] {
        assert_eq!(read(path).unwrap(), "inside", "{path}");
    }
    let outside = "../secret a/../../secret up/secret up/job/absolute inner/../.. out";
    for path in outside.split(' ').chain(secret.to_str()) {
        assert_eq!(read(path), Err(ErrorKind::PermissionDenied), "{path}");
    }
    assert_eq!(read("a/none/file"), Err(ErrorKind::NotFound));
    let fifo = Command::new("mkfifo").arg(dir.path().join("fifo")).status();
    assert!(fifo.unwrap().success());
    for path in ["fifo", "fifo/a", "loop", "a"] {
        assert!(dir.open(path).is_err(), "{path}");
    }
    assert!(dir.create("up/new", 0o644).is_err() && dir.create_dir_all("up/new/a").is_err());
    for path in ["out", "fifo", "inner/new/file"] {
        dir.create(path, 0o755).unwrap();
        let entry = dir.metadata(path, false).unwrap();
        assert_eq!((entry.kind, entry.mode), (Kind::File, 0o755), "{path}");
    }
    assert_eq!(top.read_dir("").unwrap(), ["job", "secret"]);
    assert_eq!(std::fs::read(secret).unwrap(), b"secret");
}

#[test]
fn patterns_select_files() {
    let scratch = tempfile::tempdir().unwrap();
    let dir = Dir::new(scratch.path().canonicalize().unwrap()).unwrap();
    for path in "a.js b.txt {c}.txt home/.rc src/a.js src/.b.js src/deep/c.js".split(' ') {
        dir.create(path, 0o644).unwrap();
    }
    dir.symlink("src/deep", "link").unwrap();
    dir.symlink("..", "src/cycle").unwrap();
    let search = |text: &str, options: &Search| {
        let patterns = Patterns::parse(text, dir.path(), &dir.path().join("home")).unwrap();
        let mut paths = Vec::new();
        let result = patterns.search(&dir, options, |path, entry| {
            let path = path.strip_prefix(dir.path()).unwrap().display().to_string();
            paths.extend((entry.kind == Kind::File).then_some(path));
            Ok(())
        });
        result.map(|()| paths.join(" "))
    };
    for (text, expected) in [
        ("*.js", "a.js"),
        ("**/*.js", "a.js src/.b.js src/a.js src/deep/c.js"),
        ("# note\r\n\r\n  src \r\n!src/deep\r\n!**/.*", "src/a.js"),
        ("src\n!src\nsrc/*/c.js", "src/deep/c.js"),
        ("s?c/*/", "src/deep/c.js"),
        ("b.txt\n[a-b].js\nnone\nb.txt/x", "a.js b.txt"),
        ("{c}.*", "{c}.txt"),
        ("~\nsrc/../b.txt", "home/.rc b.txt"),
        ("link/*", "link/c.js"),
        ("link", ""),
    ] {
        assert_eq!(
            search(text, &Search::default()).unwrap(),
            expected,
            "{text}"
        );
    }
    let options = Search {
        follow_links: true,
        ..Search::default()
    };
    assert_eq!(
        search("**/c.js", &options).unwrap(),
        "link/c.js src/deep/c.js"
    );
    assert_eq!(
        search("../*", &options).unwrap_err().kind(),
        ErrorKind::PermissionDenied
    );
    options.stop.cancel();
    assert!(
        search("*", &options)
            .unwrap_err()
            .to_string()
            .contains("cancelled")
    );
}
