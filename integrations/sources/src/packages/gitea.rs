//! Gitea's packages, which belong to an owner and may be linked to a repository.

use super::{Package, Packages, link_of, maven_directory, path, segment};
use crate::Source;
use crate::error::Result;
use crate::json::Fields;

pub(super) async fn list(source: &Source, packages: &mut Packages) -> Result<()> {
    let (root, names) = (source.address.root(2), source.address.names(2));
    let owner = names.first().map_or("", String::as_str);
    let url = format!("{root}/api/v1/packages/{owner}");
    let endpoint = crate::gitea::list(url.clone(), "");
    for json in packages.list(&source.client, endpoint).await? {
        let Some(is_linked) = link_of(&json, names) else {
            continue;
        };
        let mut package = Package {
            kind: json.text("/type"),
            name: json.text("/name"),
            version: json.text("/version"),
            created: json.time("/created_at"),
            is_linked,
            ..Package::default()
        };
        let [kind, name, version] =
            [&package.kind, &package.name, &package.version].map(|it| segment(it));
        let registry = format!("{root}/api/packages/{owner}/{kind}");
        package.listing = format!("{url}/{kind}/{name}/{version}/files");
        package.registry = match kind.as_str() {
            "container" => {
                let (origin, image) = (&source.address.origin, path(&package.name));
                format!("{origin}/v2/{}/{image}", owner.to_lowercase())
            }
            "npm" | "helm" => registry,
            // Before Gitea 1.23, a name did not show where its group ends.
            "maven" if package.name.contains(':') => {
                format!("{registry}/{}", maven_directory(&package))
            }
            "generic" => format!("{registry}/{name}/{version}"),
            "pypi" => format!("{registry}/files/{name}/{version}"),
            "nuget" => format!("{registry}/package/{name}/{version}"),
            "rubygems" => format!("{registry}/gems"),
            _ => String::new(),
        };
        packages.versions.push(package);
    }
    Ok(())
}
