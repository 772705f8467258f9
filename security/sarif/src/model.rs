//! The parts of a SARIF 2.1.0 log that are read. Snippets are left out, because they may hold secrets.

use std::collections::BTreeMap;

use serde::Deserialize;

/// Defines JSON objects whose fields are all optional.
macro_rules! objects {
    ($($name:ident { $($(#[$meta:meta])* $field:ident: $type:ty),* })*) => {$(
        #[derive(Default, Deserialize)]
        #[serde(default, rename_all = "camelCase")]
        pub(crate) struct $name {
            $($(#[$meta])* pub(crate) $field: $type),*
        }
    )*};
}

objects! {
    Log { version: String, runs: Vec<Run> }
    Run {
        tool: Tool, results: Option<Vec<Item>>, automation_details: Reference, artifacts: Vec<Artifact>,
        original_uri_base_ids: BTreeMap<String, ArtifactLocation>, invocations: Vec<Invocation>
    }
    Invocation { execution_successful: Option<bool> }
    Tool { driver: Component, extensions: Vec<Component> }
    Component { name: String, rules: Vec<Rule>, global_message_strings: BTreeMap<String, Text> }
    Rule {
        id: String, short_description: Text, full_description: Text, help: Text, help_uri: Option<String>,
        default_configuration: Configuration, message_strings: BTreeMap<String, Text>, properties: Properties
    }
    Configuration { level: Option<String> }
    Properties { tags: Vec<String>, #[serde(rename = "security-severity")] score: Option<Score> }
    Text { text: String }
    Item {
        rule_id: Option<String>, rule_index: Option<i64>, rule: Reference, kind: Option<String>,
        level: Option<String>, message: Message, locations: Vec<Location>, suppressions: Vec<Suppression>,
        baseline_state: String, partial_fingerprints: Fingerprints, properties: Properties
    }
    Reference { id: Option<String>, index: Option<i64>, tool_component: ComponentReference }
    ComponentReference { name: Option<String>, index: Option<i64> }
    Message { text: Option<String>, id: String, arguments: Vec<String> }
    Suppression { status: Option<String> }
    Fingerprints { commit_sha: String }
    Location { physical_location: PhysicalLocation }
    PhysicalLocation { artifact_location: ArtifactLocation, region: Region }
    Artifact { location: ArtifactLocation }
    ArtifactLocation { uri: String, uri_base_id: String, index: Option<i64> }
    Region { start_line: u32, end_line: u32, start_column: u32 }
}

/// A CVSS score. GitHub asks for a string, and some tools write a number.
#[derive(Deserialize)]
#[serde(untagged)]
pub(crate) enum Score {
    Number(f64),
    Text(String),
}
