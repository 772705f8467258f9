//! Telling libraries from applications.

use scan_core::TextFile;
use scan_quality::Project;

#[test]
#[rustfmt::skip]
fn only_published_libraries_have_a_public_interface() {
    let packages = [("npm", "@acme/ui"), ("cargo", "sdk"), ("maven", "acme:sdk")];
    let packages = packages.map(|(kind, name)| (kind.to_owned(), name.to_owned()));
    let described = "[package]\nname = 'a'\ndescription = 'A'";
    let parent = "<parent><artifactId>sdk</artifactId></parent><artifactId>a</artifactId>";
    // The source file comes first, and then its manifest.
    for (paths, manifest, expected) in [
        ("a.js package.json", r#"{"name": "a", "version": "1", "main": "a.js"}"#, false),
        ("ui/a.ts ui/package.json package.json", r#"{"name": "@acme/ui"}"#, true),
        ("a.js package.json", r#"{"version": "1", "exports": {}}"#, true),
        ("a.js package.json", r#"{"version": "1", "exports": {}, "private": true}"#, false),
        ("src/lib.rs Cargo.toml xtask/src/main.rs", described, true),
        ("src/lib.rs Cargo.toml cli/src/main.rs", described, false),
        ("src/lib.rs Cargo.toml cli/src/main.rs", "package.name = 'sdk'", true),
        ("src/a.rs Cargo.toml", "package.name = 'sdk'", false),
        ("a/a.go go.mod examples/main.go", "module a", true),
        ("a/a.go go.mod cmd/a/a.go", "module a", false),
        ("a/a.py pyproject.toml a/py.typed", "project.name = 'a'", true),
        ("a/a.py pyproject.toml", "project.name = 'sdk'", false),
        ("A.java pom.xml", "<artifactId>sdk</artifactId>", true),
        ("A.java pom.xml", parent, false),
    ] {
        let named = Vec::from_iter(paths.split(' '));
        let mut sorted = Vec::from_iter(paths.split(' ').map(str::to_owned));
        sorted.sort();
        let project = Project { paths: &sorted, packages: &packages };
        assert_eq!(project.manifests_of(named[0]), [named[1]]);
        assert_eq!(project.is_library(&TextFile::new(named[1], manifest)), expected, "{paths}: {manifest}");
    }
}
