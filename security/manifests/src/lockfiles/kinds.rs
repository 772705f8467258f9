//! The names of the files that declare dependencies.

use super::files::split;
use super::{format_of, requirements};

/// The way in which a manifest is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ManifestKind {
    /// A file that lists all its packages by itself.
    Lockfile,
    /// A file of version ranges that a lockfile should pin.
    Ranges,
    /// A requirements file of pip.
    Requirements,
    /// A POM.
    Maven,
    /// A Gradle script or version catalogue.
    Gradle,
    /// A .NET project, or a file that one imports.
    MsBuild,
    /// A file that is not read.
    Unsupported,
}

/// The files that are not read, by ecosystem. A pattern has at most one `*`.
#[rustfmt::skip]
const UNSUPPORTED: &[(&str, &str)] = &[
    ("npm", "bun.lockb shrinkwrap.yaml package.yaml package.json5"),
    ("PyPI", "setup.py setup.cfg buildout.cfg *.py.lock"),
    ("Maven", "*.sbt build.sbt.lock build.sc build.mill ivy.xml project.clj deps.edn bb.edn shadow-cljs.edn build.boot *maven_install.json *.gradle.dcl"),
    ("NuGet", "paket.dependencies paket.lock paket.references *.nuspec *.deps.json dotnet-tools.json global.json project.assets.json *.cake"),
    ("Go", "Gopkg.toml Gopkg.lock glide.yaml glide.lock Godeps.json vendor.conf"),
    ("Deno", "deno.json deno.jsonc deno.lock import_map.json jsr.json"),
    ("Bower", "bower.json"),
    ("LibMan", "libman.json"),
    ("conda", "environment*.yml environment*.yaml conda.yml conda.yaml *conda-lock.yml pixi.toml pixi.lock"),
    ("Pub", "pubspec.yaml pubspec.lock"),
    ("Hex", "mix.exs mix.lock rebar.config rebar.lock gleam.toml"),
    ("Swift", "Package.swift Package@*.swift Package.resolved Mintfile"),
    ("CocoaPods", "Podfile Podfile.lock *.podspec *.podspec.json"),
    ("Carthage", "Cartfile Cartfile.*"),
    ("Conan", "conanfile.txt conanfile.py conan.lock"),
    ("vcpkg", "vcpkg.json"),
    ("Meson", "*.wrap"),
    ("PlatformIO", "platformio.ini"),
    ("Bazel", "MODULE.bazel MODULE.bazel.lock WORKSPACE WORKSPACE.bazel"),
    ("Hackage", "*.cabal cabal.project.freeze stack.yaml stack.yaml.lock"),
    ("CRAN", "DESCRIPTION renv.lock packrat.lock"),
    ("Julia", "Project.toml Manifest.toml JuliaProject.toml"),
    ("opam", "*.opam *.opam.locked dune-project"),
    ("CPAN", "cpanfile cpanfile.snapshot Makefile.PL Build.PL"),
    ("LuaRocks", "*.rockspec"),
    ("Elm", "elm.json elm-package.json"),
    ("PureScript", "spago.dhall spago.yaml spago.lock"),
    ("Crystal", "shard.yml shard.lock"),
    ("Nimble", "*.nimble nimble.lock"),
    ("Dub", "dub.json dub.sdl dub.selections.json"),
    ("Zig", "build.zig.zon"),
    ("Nix", "flake.nix flake.lock"),
    ("Homebrew", "Brewfile Brewfile.lock.json"),
    ("Terraform", ".terraform.lock.hcl"),
    ("Helm", "Chart.yaml Chart.lock"),
    ("Ansible or Helm", "requirements.yml requirements.yaml galaxy.yml"),
    ("Chef", "Berksfile Berksfile.lock"),
    ("Puppet", "Puppetfile"),
    ("Unity", "packages-lock.json"),
    ("git submodule", ".gitmodules"),
];

pub(super) fn matches(pattern: &str, name: &str) -> bool {
    match pattern.split_once('*') {
        Some((start, end)) => name.strip_prefix(start).is_some_and(|it| it.ends_with(end)),
        None => pattern == name,
    }
}

/// Returns the kind and the ecosystem of a file that declares dependencies.
pub fn classify_manifest(path: &str) -> Option<(ManifestKind, &'static str)> {
    use ManifestKind::{Gradle, Lockfile, Maven, MsBuild, Ranges, Requirements, Unsupported};
    let (directory, name) = split(path);
    let (stem, extension) = name.rsplit_once('.').unwrap_or((name, ""));
    Some(match (stem, extension) {
        ("package", "json") => (Ranges, "npm"),
        ("composer", "json") => (Ranges, "Packagist"),
        ("Cargo", "toml") => (Ranges, "crates.io"),
        ("pyproject", "toml") | ("Pipfile", "") => (Ranges, "PyPI"),
        ("Gemfile", "") | ("gems", "rb") | (_, "gemspec" | "gemfile") => (Ranges, "RubyGems"),
        ("pom", "xml") | (_, "pom") => (Maven, "Maven"),
        (_, "xml") if stem.starts_with("pom-") || stem.ends_with("-pom") => (Maven, "Maven"),
        ("extensions", "xml") if directory.ends_with(".mvn/") => (Unsupported, "Maven"),
        (_, "gradle") => (Gradle, "Maven"),
        (_, "kts") if stem.ends_with(".gradle") => (Gradle, "Maven"),
        (_, "toml") if stem.ends_with(".versions") || directory.ends_with("gradle/") => {
            (Gradle, "Maven")
        }
        (
            _,
            "csproj" | "fsproj" | "vbproj" | "vcxproj" | "sqlproj" | "proj" | "props" | "targets",
        ) => (MsBuild, "NuGet"),
        _ if requirements::has_usual_name(path) => (Requirements, "PyPI"),
        // Most files of a repository end here, without a search of the table.
        (
            _,
            "c" | "h" | "cpp" | "cs" | "go" | "java" | "js" | "kt" | "md" | "php" | "png" | "rs"
            | "ts" | "tsx",
        ) => return None,
        _ => match format_of(path) {
            Some((ecosystem, _)) => (Lockfile, ecosystem),
            None => {
                let mut rows = UNSUPPORTED.iter();
                (
                    Unsupported,
                    rows.find(|row| row.1.split(' ').any(|it| matches(it, name)))?
                        .0,
                )
            }
        },
    })
}

/// Returns the words of which a general settings file has one if it declares dependencies.
pub(super) fn declaring_words(name: &str) -> Option<&'static [&'static str]> {
    match name {
        "setup.py" => Some(&["setuptools", "distutils", "_require"]),
        "setup.cfg" => Some(&["_require", "requires"]),
        "global.json" => Some(&["msbuild-sdks"]),
        "Chart.yaml" => Some(&["dependencies"]),
        "DESCRIPTION" => Some(&["Package:"]),
        _ => None,
    }
}
