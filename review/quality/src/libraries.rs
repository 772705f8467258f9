//! Telling the files of published libraries from those of applications.

use scan_core::{TextFile, is_test_path, is_vendored_path};
use serde_json::Value;

/// The type of a package in the registry, the extensions of its sources, and the names of its manifests.
type Ecosystem = (
    &'static str,
    &'static [&'static str],
    &'static [&'static str],
);

#[rustfmt::skip]
const ECOSYSTEMS: [Ecosystem; 5] = [
    ("npm", &["js", "jsx", "mjs", "cjs", "ts", "tsx", "mts", "cts"], &["package.json"]),
    ("pypi", &["py", "pyi"], &["pyproject.toml", "setup.cfg", "setup.py"]),
    ("cargo", &["rs"], &["Cargo.toml"]),
    ("go", &["go"], &["go.mod"]),
    ("maven", &["java"], &["pom.xml", "build.gradle", "build.gradle.kts"]),
];

/// Directories whose programs only support the development of a project.
const TOOLING: [&str; 8] = [
    "_examples",
    "docs",
    "fuzz",
    "hack",
    "internal",
    "scripts",
    "tools",
    "xtask",
];

/// The files of a repository, and the packages that are published from it.
#[derive(Debug)]
pub struct Project<'a> {
    /// All paths, sorted.
    pub paths: &'a [String],
    /// The type and the name of each package in the registry.
    pub packages: &'a [(String, String)],
}

fn split(path: &str) -> (&str, &str) {
    path.split_at(path.rfind('/').map_or(0, |at| at + 1))
}

impl Project<'_> {
    fn has(&self, path: &String) -> bool {
        self.paths.binary_search(path).is_ok()
    }

    /// Returns the manifests of the package that a source file belongs to.
    pub fn manifests_of(&self, path: &str) -> Vec<String> {
        let extension = path.rsplit('.').next().unwrap_or_default();
        let ecosystem = ECOSYSTEMS.iter().find(|it| it.1.contains(&extension));
        let ends = path.rmatch_indices('/').map(|(at, _)| at + 1).chain([0]);
        let mut levels = ends.map(|end| {
            let names = ecosystem.iter().flat_map(|it| it.2);
            let paths = names.map(|name| format!("{}{name}", &path[..end]));
            Vec::from_iter(paths.filter(|it| self.has(it)))
        });
        levels.find(|it| !it.is_empty()).unwrap_or_default()
    }

    /// Returns whether a directory has a file of this name at any depth, outside tests and tooling.
    fn ships(&self, directory: &str, name: &str) -> bool {
        let mut below = self
            .paths
            .iter()
            .filter_map(|it| it.strip_prefix(directory));
        below.any(|path| {
            path.ends_with(name)
                && split(path).1 == name
                && !is_test_path(path)
                && !is_vendored_path(path)
                && !path.split('/').any(|part| TOOLING.contains(&part))
        })
    }

    /// Returns whether a manifest describes a library that the registry has, or that is prepared for
    /// publication elsewhere.
    pub fn is_library(&self, manifest: &TextFile) -> bool {
        let ((directory, file), text) = (split(&manifest.path), manifest.text());
        let Some((kind, ..)) = ECOSYSTEMS.iter().find(|it| it.2.contains(&file)) else {
            return false;
        };
        let fields: Value = match file {
            "package.json" => serde_json::from_str(text).unwrap_or_default(),
            "Cargo.toml" | "pyproject.toml" => toml::from_str(text).unwrap_or_default(),
            _ => Value::Null,
        };
        let normalize = |name: &str| name.to_lowercase().replace(['_', '.'], "-");
        // A build script computes its name, so any package of its type may be its own.
        let name = declared_name(file, text, &fields).map(normalize);
        let is_published = self.packages.iter().any(|(own_kind, own)| {
            let own = own.rsplit(':').next().map(normalize);
            own_kind == kind && (own == name || name.is_none() && fields.is_null())
        });
        let has = |keys: &[&str]| keys.iter().any(|key| fields.pointer(key).is_some());
        let mentions = |words: &[&str]| words.iter().any(|word| text.contains(word));
        let (is_importable, is_prepared) = match *kind {
            "npm" => (
                fields["private"] != true && (!has(&["/bin"]) || has(&["/main", "/exports"])),
                has(&["/version"])
                    && (has(&["/exports", "/types", "/typings"])
                        || has(&["/files"]) && !has(&["/bin"])),
            ),
            "cargo" => (
                fields["package"]["publish"] != false
                    && (has(&["/lib"]) || self.has(&format!("{directory}src/lib.rs"))),
                // The crates of a program are published only so that it can be installed.
                has(&["/package/description"]) && !self.ships("", "main.rs"),
            ),
            "pypi" => (
                true,
                !mentions(&["Private ::"])
                    && (mentions(&[":: Libraries"])
                        || !mentions(&["scripts]", "console_scripts"])
                            && (mentions(&["Audience :: Developers"])
                                || self.ships(directory, "py.typed"))),
            ),
            "go" => (true, !self.has_go_program(directory)),
            _ => (
                !mentions(&[
                    "<packaging>war",
                    "spring-boot-maven-plugin",
                    "mainClass",
                    "bootJar",
                ]),
                mentions(&[
                    "<distributionManagement>",
                    "central-publishing",
                    "maven-publish",
                    "maven.publish",
                ]),
            ),
        };
        is_importable && (is_published || is_prepared)
    }

    fn has_go_program(&self, directory: &str) -> bool {
        let commands = format!("{directory}cmd/");
        self.ships(directory, "main.go")
            || self.ships(directory, "Dockerfile")
            || self.paths.iter().any(|it| it.starts_with(&commands))
    }
}

/// Returns the name of a manifest's package. That of a Maven artifact lacks its group.
fn declared_name<'a>(file: &str, text: &'a str, fields: &'a Value) -> Option<&'a str> {
    match file {
        "go.mod" => text
            .lines()
            .find_map(|it| it.strip_prefix("module ")?.split_whitespace().next()),
        "pom.xml" => {
            let outside_parent = [
                text.split("<parent>").next()?,
                text.rsplit("</parent>").next()?,
            ];
            outside_parent
                .into_iter()
                .find_map(|it| it.split_once("<artifactId>")?.1.split('<').next())
        }
        _ => [
            "/name",
            "/package/name",
            "/project/name",
            "/tool/poetry/name",
        ]
        .into_iter()
        .find_map(|key| fields.pointer(key)?.as_str()),
    }
}
