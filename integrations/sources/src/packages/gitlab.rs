//! GitLab's packages and container images, which belong to a project.

use serde_json::Value;

use super::{Package, Packages, linked_list, maven_directory, path, segment};
use crate::Source;
use crate::error::Result;
use crate::json::Fields;

pub(super) async fn list(source: &Source, packages: &mut Packages) -> Result<()> {
    let (client, base) = (&source.client, source.base());
    let (project, _) = client.get(&base).await?;
    let level = project.word("/package_registry_access_level");
    if level != "disabled" && project["packages_enabled"] != false {
        let all = linked_list(format!("{base}/packages"), "&order_by=created_at&sort=asc");
        let all = packages.list(client, all).await?;
        // An entry without a version holds Maven's metadata.
        let versions = all.iter().filter(|json| json["version"].is_string());
        packages.versions.extend(versions.map(|json| Package {
            is_private: level == "private",
            ..version(&base, json)
        }));
    }
    let level = project.word("/container_registry_access_level");
    if level == "disabled" {
        return Ok(());
    }
    let url = format!("{base}/registry/repositories");
    let scheme = base.split(':').next().unwrap_or_default();
    for image in packages.list(client, linked_list(url.clone(), "")).await? {
        let (host, name) = image.word("/location").split_once('/').unwrap_or_default();
        let own = format!("{}/{}", project.word("/path"), image.word("/name"));
        let tags = linked_list(format!("{url}/{}/tags", image.count("/id")), "");
        for tag in packages.list(client, tags).await? {
            packages.versions.push(Package {
                kind: "container".to_owned(),
                name: own.trim_end_matches('/').to_owned(),
                version: tag.text("/name"),
                is_linked: true,
                is_private: level == "private",
                registry: format!("{scheme}://{host}/v2/{}", path(name)),
                ..Package::default()
            });
        }
    }
    Ok(())
}

fn version(base: &str, json: &Value) -> Package {
    let mut package = Package {
        kind: json.text("/package_type"),
        name: json.text("/name"),
        version: json.text("/version"),
        created: json.time("/created_at"),
        is_linked: true,
        listing: format!("{base}/packages/{}/package_files", json.count("/id")),
        ..Package::default()
    };
    let registry = format!("{base}/packages/{}", segment(&package.kind));
    let [name, version] = [&package.name, &package.version].map(|it| segment(it));
    package.registry = match package.kind.as_str() {
        "npm" => registry,
        "generic" => format!("{registry}/{name}/{version}"),
        "pypi" => format!("{registry}/files"),
        "nuget" => format!("{registry}/download/{name}/{version}"),
        "maven" => {
            let (group, artifact) = json.word("/name").rsplit_once('/').unwrap_or_default();
            package.name = format!("{}:{artifact}", group.replace('/', "."));
            format!("{registry}/{}", maven_directory(&package))
        }
        _ => String::new(),
    };
    package
}
