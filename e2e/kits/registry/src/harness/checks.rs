//! Requests and assertions for the tests of any package type.

use platform_testkit::Request;
use registry_protocol::{Details, Format, Release, Setup};

use super::Harness;

/// Builds a `PUT` of a file.
pub fn put(path: &str, body: impl Into<Vec<u8>>) -> Request {
    Request::new("PUT", path).body("application/octet-stream", body)
}

/// Asserts that each of the versions, which spaces separate, comes before all later ones.
pub fn assert_ascending(format: &dyn Format, versions: &str) {
    let versions = Vec::from_iter(versions.split_whitespace());
    for (at, a) in versions.iter().enumerate() {
        for (other, b) in versions.iter().enumerate() {
            assert_eq!(format.compare_versions(a, b), at.cmp(&other), "{a} {b}");
        }
    }
}

impl Harness {
    /// Returns one step of a type's instructions for a name and version in the registry at `base`.
    pub fn step(
        &self,
        (package_type, base): (&str, &str),
        is_private: bool,
        (name, version): (&str, &str),
        title: &str,
    ) -> String {
        let release = Release {
            version: version.to_owned(),
            ..Release::default()
        };
        let setup = Setup {
            url: &self.url(base),
            label: "alice",
            is_private,
            package: Some((name, &release)),
        };
        let steps = self
            .server
            .format(package_type)
            .unwrap()
            .instructions(&setup);
        steps.into_iter().find(|it| it.title == title).unwrap().text
    }

    /// Returns the details of the only version, and its dependencies as `KIND NAME REQUIREMENT`.
    #[boxed::future]
    pub async fn only_details(&self) -> (Details, Vec<String>) {
        let db = &self.forge.forge.db;
        let details = platform_db::sql!("SELECT details FROM registry_details");
        let details: String = db.fetch_one(details).await.unwrap();
        let dependencies = platform_db::sql!(
            "SELECT trim(kind || ' ' || name || ' ' || requirement) FROM registry_dependencies \
             ORDER BY position"
        );
        let dependencies = db.fetch_all(dependencies).await.unwrap();
        (serde_json::from_str(&details).unwrap(), dependencies)
    }
}
