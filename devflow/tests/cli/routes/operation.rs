//! Builds a plausible request from an operation's description.

use platform_testkit::Request;
use serde_json::{Value, json};

pub(super) struct Operation<'a> {
    pub(super) method: &'a str,
    pub(super) path: &'a str,
    definition: &'a Value,
    description: &'a Value,
}

impl<'a> Operation<'a> {
    pub(super) fn all(description: &'a Value) -> Vec<Self> {
        let mut operations = Vec::new();
        for (path, item) in description["paths"].as_object().unwrap() {
            for (method, definition) in item.as_object().unwrap() {
                operations.push(Self {
                    method,
                    path,
                    definition,
                    description,
                });
            }
        }
        operations
    }

    pub(super) fn tag(&self) -> &str {
        self.definition["tags"][0].as_str().unwrap()
    }

    pub(super) fn is_change(&self) -> bool {
        !matches!(self.method, "get" | "head")
    }

    /// Returns the address with its path parameters and required query parameters. `value` knows
    /// some of them by name.
    pub(super) fn url(&self, value: impl Fn(&str) -> Option<String>) -> String {
        let mut url = format!("/api/v1{}?", self.path);
        for parameter in self.definition["parameters"]
            .as_array()
            .into_iter()
            .flatten()
        {
            let name = parameter["name"].as_str().unwrap();
            let made_up = || {
                self.example(&parameter["schema"])
                    .to_string()
                    .replace('"', "")
            };
            if parameter["in"] == "path" {
                url = url.replace(&format!("{{{name}}}"), &value(name).unwrap_or_else(made_up));
            } else if parameter["in"] == "query" && parameter["required"] == true {
                url.push_str(&format!("{name}={}&", made_up()));
            }
        }
        assert!(!url.contains('{'), "{url} has an undeclared parameter");
        url
    }

    pub(super) fn request(&self, url: &str) -> Request {
        let request = Request::new(&self.method.to_uppercase(), url);
        match self.definition["requestBody"]["content"].get("application/json") {
            Some(content) => request.json(&self.example(&content["schema"])),
            None => request,
        }
    }

    /// Returns a value of a schema, with only its required properties.
    fn example(&self, schema: &Value) -> Value {
        if let Some(reference) = schema["$ref"].as_str() {
            return self.example(self.description.pointer(&reference[1..]).unwrap());
        }
        if let Some(first) = schema["enum"].get(0) {
            return first.clone();
        }
        if let Some(first) = schema["oneOf"].get(0) {
            return self.example(first);
        }
        if let Some(parts) = schema["allOf"].as_array() {
            let fields = |part| self.example(part).as_object().cloned().unwrap_or_default();
            return parts.iter().flat_map(fields).collect();
        }
        match schema["type"].as_str().or(schema["type"][0].as_str()) {
            Some("object") => {
                let names = schema["required"].as_array().into_iter().flatten();
                let names = names.filter_map(Value::as_str);
                names
                    .map(|name| (name, self.example(&schema["properties"][name])))
                    .collect()
            }
            Some("array") => json!([self.example(&schema["items"])]),
            Some("integer" | "number") => json!(1),
            Some("boolean") => json!(false),
            _ => json!("main"),
        }
    }
}
