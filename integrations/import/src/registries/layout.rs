//! Maps the path of a source's file to the requests that publish it here.

use integrations_sources::registries::File;
use registry_protocol::encode_segment;

use crate::limits::FILE_PLACES;
use crate::upload::encode_path;

/// A way to publish a file. Paths are encoded, and below the address of the owner's registry.
pub(super) enum Route {
    /// The file is the body of a request with this method and path.
    Body(&'static str, String),
    /// The file is a field of a form that is posted to a path.
    Form {
        path: &'static str,
        field: &'static str,
        texts: Vec<(&'static str, String)>,
    },
    Npm {
        name: String,
        version: String,
    },
    Crate {
        name: String,
        version: String,
    },
}

/// Returns a number that is higher for a file than for those that must be published before it.
pub(super) fn rank(file: &File) -> u32 {
    let (path, name) = (file.path.as_str(), file.name());
    match file.repository.kind.as_str() {
        "conan" => {
            let is_binary = path.contains("/package/") || path.contains("/packages/");
            3 * u32::from(is_binary)
                + 2 * u32::from(path.contains("/metadata/"))
                + u32::from(name == "conanmanifest.txt")
        }
        "maven" => file.is_snapshot_metadata().into(),
        "pypi" => (name.ends_with(".asc") || name.ends_with(".provenance")).into(),
        _ => (name.ends_with(".prov") || is_symbols(name)).into(),
    }
}

/// The property with the directory of a package's `repodata`, if [`guess_rpm_root`] is wrong.
pub(super) const RPM_ROOT: &str = "rpm.root";

/// Returns the directory of the index of an RPM file by convention.
pub(super) fn guess_rpm_root(file: &File) -> String {
    let directories = file.path.rsplit_once('/').unwrap_or_default().0.split('/');
    Vec::from_iter(directories.take_while(|it| !matches!(*it, "Packages" | "RPMS"))).join("/")
}

/// Returns the package of a file, for the types whose paths name it.
pub(super) fn package_name(file: &File) -> Option<String> {
    match routes(file).ok()?.pop()? {
        Route::Npm { name, .. } => Some(name),
        Route::Crate { name, .. } => Some(name.to_lowercase()),
        Route::Form { texts, .. } => Some(texts.into_iter().next()?.1),
        Route::Body(..) => None,
    }
}

fn is_symbols(name: &str) -> bool {
    name.ends_with(".snupkg") || name.ends_with(".symbols.nupkg")
}

fn put(parts: &[&str]) -> Route {
    Route::Body("PUT", encode_path(&parts.join("/")))
}

fn post(path: &str) -> Route {
    Route::Body("POST", path.to_owned())
}

/// Returns the values of a property, of which there is at least one.
fn property<'a>(file: &'a File, name: &str) -> Result<&'a [String], String> {
    match file.properties.get(name).map_or(&[][..], Vec::as_slice) {
        [] => Err(format!("it lacks the property {name}")),
        values if values.len() > FILE_PLACES => {
            Err(format!("{name} has more than {FILE_PLACES} values"))
        }
        values => Ok(values),
    }
}

/// Returns a route for each place of a file, or why it has none.
pub(super) fn routes(file: &File) -> Result<Vec<Route>, String> {
    let (kind, repository) = (file.repository.kind.as_str(), file.repository.name.as_str());
    let (parts, name) = (Vec::from_iter(file.path.split('/')), file.name());
    if parts.iter().any(|it| matches!(*it, "" | "." | "..")) {
        return Err("its path has an empty part, '.' or '..'".to_owned());
    }
    let unknown = || format!("its path is not that of a {kind} package");
    let extension = name.rsplit('.').next().unwrap_or_default();
    let route = match (kind, extension, &parts[..]) {
        ("maven", ..) => put(&parts),
        ("generic", ..) | ("conda", "conda" | "bz2", _) => put(&[repository, &file.path]),
        ("npm", "tgz", _) => npm(file).ok_or_else(unknown)?,
        ("pypi", ..) => pypi(name).ok_or("only .whl, .tar.gz and .zip files can be published")?,
        ("cargo", ..) => cargo(&parts).ok_or_else(unknown)?,
        ("conan", ..) => conan(&parts).ok_or_else(unknown)?,
        ("nuget", ..) if is_symbols(name) => put(&["symbolpackage"]),
        // Nexus names a package `ID/VERSION`.
        ("nuget", "nupkg", _) | ("nuget", _, [_, _]) => put(&[]),
        ("rubygems", "gem", _) => post("api/v1/gems"),
        ("helm", "tgz", _) => post("api/charts"),
        ("helm", "prov", _) => post("api/prov"),
        ("hex", "tar", _) => post("api/publish"),
        ("go", "zip", _) => put(&["upload"]),
        ("pub", "gz", _) => Route::Form {
            path: "api/packages/versions/new/upload",
            field: "file",
            texts: Vec::new(),
        },
        ("composer", "zip", _) => composer(file, &parts),
        ("cran", "zip" | "tgz", ["bin", platform @ .., "contrib", version, _]) => {
            let (platform, version) =
                (encode_segment(&platform.join("/")), encode_segment(version));
            Route::Body("PUT", format!("bin?platform={platform}&rversion={version}"))
        }
        ("cran", "gz", _) => put(&["src"]),
        ("debian", "deb" | "udeb" | "ddeb", _) => return debian(file),
        ("debian", ..) => return Err("only binary packages are imported".to_owned()),
        ("rpm", "rpm", _) => {
            let root =
                property(file, RPM_ROOT).map_or_else(|_| guess_rpm_root(file), |it| it[0].clone());
            put(&[
                format!("{repository}/{root}").trim_end_matches('/'),
                "upload",
            ])
        }
        ("alpine", "apk", [branch, section, _, _]) => put(&[branch, section]),
        ("terraform", "zip", [namespace, provider, version, _])
            if name.starts_with("terraform-provider-") =>
        {
            put(&["providers", namespace, provider, version, name])
        }
        ("terraform", "zip", [namespace, module, system, _]) => put(&[
            "modules",
            namespace,
            module,
            system,
            name.trim_end_matches(".zip"),
        ]),
        ("vagrant", "box", _) => {
            let [name, version, provider] =
                ["box_name", "box_version", "box_provider"].map(|it| property(file, it));
            put(&[&name?[0], &version?[0], &format!("{}.box", provider?[0])])
        }
        _ => return Err(unknown()),
    };
    Ok(vec![route])
}

/// Takes the version from Artifactory's property or Nexus's path, or else leaves it to the archive.
fn composer(file: &File, parts: &[&str]) -> Route {
    let version = match (property(file, "composer.version"), parts) {
        (Ok([version, ..]), _) => version.as_str(),
        (_, [_, _, version, _]) => *version,
        _ => return put(&[]),
    };
    Route::Body("PUT", format!("?version={}", encode_segment(version)))
}

fn debian(file: &File) -> Result<Vec<Route>, String> {
    let (suites, components) = (
        property(file, "deb.distribution")?,
        property(file, "deb.component")?,
    );
    let places = suites.iter().flat_map(|suite| {
        components
            .iter()
            .map(move |it| put(&["pool", suite, it, "upload"]))
    });
    Ok(places.collect())
}

/// Reads `NAME/-/UNSCOPED-VERSION.tgz`. Artifactory repeats the scope before the file's name.
fn npm(file: &File) -> Option<Route> {
    let (name, _) = file.path.split_once("/-/")?;
    let version = match property(file, "npm.version") {
        Ok(stated) => stated[0].as_str(),
        Err(_) => file
            .name()
            .strip_prefix(name.rsplit('/').next()?)?
            .strip_prefix('-')?
            .strip_suffix(".tgz")?,
    };
    Some(Route::Npm {
        name: name.to_owned(),
        version: version.to_owned(),
    })
}

fn pypi(file: &str) -> Option<Route> {
    let (name, version) = if file.ends_with(".whl") {
        let mut parts = file.split('-');
        (parts.next()?, parts.next()?)
    } else {
        let stem = file.strip_suffix(".tar.gz").or(file.strip_suffix(".zip"))?;
        let mut splits = stem
            .rmatch_indices('-')
            .map(|(at, _)| (&stem[..at], &stem[at + 1..]));
        splits.find(|(_, version)| version.starts_with(|it: char| it.is_ascii_digit()))?
    };
    let texts = vec![("name", name.to_owned()), ("version", version.to_owned())];
    Some(Route::Form {
        path: "",
        field: "content",
        texts,
    })
}

fn cargo(parts: &[&str]) -> Option<Route> {
    let (name, version) = match *parts {
        ["crates", name, version, _] => (name, version),
        [.., name, file] => (
            name,
            file.strip_prefix(name)?
                .strip_prefix('-')?
                .strip_suffix(".crate")?,
        ),
        _ => return None,
    };
    Some(Route::Crate {
        name: name.to_owned(),
        version: version.to_owned(),
    })
}

/// Nexus stores the paths of Conan's API. Artifactory has a layout of its own, with the user first.
fn conan(parts: &[&str]) -> Option<Route> {
    let path = match parts {
        ["v2", "conans", rest @ ..] | ["conans", rest @ ..]
            if rest.get(4) == Some(&"revisions") =>
        {
            rest.join("/")
        }
        [user, name, version, channel, revision, rest @ ..] => {
            let file = match rest {
                ["export", file @ ..] => format!("files/{}", file.join("/")),
                ["package", id, build, file @ ..] => {
                    format!("packages/{id}/revisions/{build}/files/{}", file.join("/"))
                }
                _ => return None,
            };
            format!("{name}/{version}/{user}/{channel}/revisions/{revision}/{file}")
        }
        _ => return None,
    };
    Some(put(&["v2/conans", &path]))
}
