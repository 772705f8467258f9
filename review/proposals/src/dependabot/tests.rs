use serde_json::json;

use super::translate;
use crate::config::parse;

const FILE: &str = r#"version: 2
registries:
  own: {type: npm-registry, url: "https://npm.example.org", token: "${{ secrets.npm_token }}"}
updates:
  - package-ecosystem: npm
    directory: /
    registries: "*"
    schedule: {interval: weekly, day: friday, time: "09:30", timezone: Europe/Berlin}
    reviewers: [team]
    ignore:
      - {dependency-name: "@types/*", versions: [">= 5"]}
      - {dependency-name: odd, versions: ["~> 2"]}
  - {package-ecosystem: npm, directory: /docs, schedule: {interval: daily}, open-pull-requests-limit: 0}
  - {package-ecosystem: github-actions, directory: /, schedule: {interval: daily}}
  - {package-ecosystem: cargo, directory: /}
"#;

#[test]
fn every_key_is_translated_or_reported_in_any_encoding() {
    let windows = format!("\u{feff}{}", FILE.replace('\n', "\r\n"));
    for bytes in [
        FILE.into(),
        windows.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        windows.into_bytes(),
    ] {
        let file = translate(parse(&bytes).unwrap());
        let [entry] = &file.entries[..] else {
            panic!("{file:?}")
        };
        assert_eq!(
            (&*entry.schedule.expression, &*entry.secrets[0]),
            ("30 09 * * FRI", "NPM_TOKEN")
        );
        assert_eq!(entry.config["ignorePaths"][1], "docs/**");
        assert_eq!(
            entry.config["packageRules"][2],
            json!({ "matchDepNames": [r"/^@types\/.*$/i"], "allowedVersions": "<5" })
        );
        assert_eq!(entry.config["packageRules"][3]["enabled"], false);
        assert_eq!(file.warnings.len(), 4);
        for (warning, text) in
            file.warnings
                .iter()
                .zip(["~> 2", "workflows", "`schedule`", "`updates[0].reviewers`"])
        {
            assert!(warning.contains(text), "{warning}");
        }
    }
}

#[test]
fn values_of_the_wrong_shape_are_reported() {
    for wrong in [json!(1), json!("text"), json!([1]), json!({ "a": 1 })] {
        let entry = json!({
            "package-ecosystem": "npm", "directory": "/", "schedule": { "interval": "daily" },
            "ignore": wrong, "allow": wrong, "groups": wrong, "cooldown": wrong,
        });
        for file in [
            json!({ "version": 2, "updates": [entry] }),
            json!({ "version": 2, "updates": wrong, "registries": wrong }),
            wrong,
        ] {
            assert!(!translate(file).warnings.is_empty());
        }
    }
}
