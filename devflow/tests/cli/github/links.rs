//! Reads inputs back, and follows the URLs in responses.

use std::collections::BTreeSet;

use serde_json::Value;

use super::Site;

impl Site {
    /// Compares each plain field of a change with the field of that name in the changed resource.
    pub(super) async fn read_back(
        &mut self,
        method: &str,
        path: &str,
        input: &str,
        response: &Value,
    ) {
        let Ok(Value::Object(input)) = serde_json::from_str(input) else {
            return;
        };
        let Some(url) = response["url"]
            .as_str()
            .or((method != "POST").then_some(path))
        else {
            return;
        };
        // Some actions leave nothing to read at their path.
        let (200, stored) = self.send("token", "GET", url, "").await else {
            return;
        };
        for (name, given) in input
            .iter()
            .filter(|it| !it.1.is_object() && !it.1.is_array())
        {
            if let Some(found) = stored.get(name).map(|it| it.get("enabled").unwrap_or(it))
                && !found.is_object()
                && super::text(found).replace('\n', "") != super::text(given)
            {
                self.faults.push(format!(
                    "{method} {path}: {name} was {given}, and reads {found}"
                ));
            }
        }
    }

    pub(super) fn collect_links(&mut self, value: &Value) {
        match value {
            Value::Array(items) => items.iter().for_each(|it| self.collect_links(it)),
            Value::Object(fields) => fields.values().for_each(|it| self.collect_links(it)),
            Value::String(url) if url.starts_with(&format!("{}/api/", super::ORIGIN)) => {
                let filled = ["{sha}", "{base}", "{head}"]
                    .iter()
                    .fold(url.replace("{archive_format}", "zipball"), |url, name| {
                        url.replace(name, "main")
                    });
                self.links
                    .insert(filled.split('{').next().unwrap().to_owned());
            }
            _ => {}
        }
    }

    /// Follows the collected URLs, and those in their responses. Only URLs with one of the `exempt` endings may fail.
    pub(super) async fn follow_links(&mut self, exempt: &str) {
        let mut seen = BTreeSet::new();
        while let Some(url) = self.links.pop_first() {
            if seen.insert(url.clone()) {
                let (status, body) = self.send("token", "GET", &url, "").await;
                self.collect_links(&body);
                if status >= 400 && !exempt.split(' ').any(|it| url.ends_with(it)) {
                    self.faults
                        .push(format!("{url} is advertised, and gives {status}"));
                }
            }
        }
        assert!(seen.len() > 100, "{seen:#?} {:#?}", self.faults);
    }
}
