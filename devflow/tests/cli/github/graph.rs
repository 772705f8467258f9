//! Reads every field of GraphQL that needs no argument, through all objects that it finds.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde_json::{Value, json};

use super::{Site, text};

const INTROSPECTION: &str = "{__schema{types{name kind fields{name args{defaultValue type{kind}} type{name ofType{name ofType{name ofType{name}}}}}}}}";
/// The paths by which one type is visited.
const VISITS: usize = 2;

fn base_name(ty: &Value) -> String {
    ty["name"]
        .as_str()
        .map_or_else(|| base_name(&ty["ofType"]), str::to_owned)
}

/// Returns the objects at a path, through lists.
fn objects<'a>(value: &'a Value, path: &[(String, String)]) -> Vec<&'a Value> {
    match (value, path) {
        (Value::Array(items), _) => items.iter().flat_map(|it| objects(it, path)).collect(),
        (Value::Object(_), []) => vec![value],
        (Value::Object(_), [(field, _), rest @ ..]) => {
            objects(&value[field.split('(').next().unwrap()], rest)
        }
        _ => Vec::new(),
    }
}

/// Leaves out fields that need an optional argument, have no value for a generic package, or only some lists have.
fn callable(ty: &Value) -> Vec<&Value> {
    let is_optional =
        |it: &&Value| it["type"]["kind"] != "NON_NULL" || !it["defaultValue"].is_null();
    let mut fields = objects(&ty["fields"], &[]);
    fields.retain(|it| {
        objects(&it["args"], &[]).iter().all(is_optional)
            && !["isRequired", "object", "packageType", "totalDiskUsage"]
                .contains(&text(&it["name"]).as_str())
    });
    fields
}

fn call(field: &Value) -> String {
    let is_paged = base_name(&field["type"]).ends_with("Connection");
    text(&field["name"]) + if is_paged { "(first:12)" } else { "" }
}

fn selection(field: &Value, types: &BTreeMap<String, &Value>) -> String {
    let kind = &types[&base_name(&field["type"])]["kind"];
    let is_leaf = kind == "SCALAR" || kind == "ENUM";
    call(field) + if is_leaf { " " } else { "{__typename}" }
}

impl Site {
    async fn query(&self, user: &str, query: &str) -> Value {
        self.send(
            user,
            "POST",
            "/api/graphql",
            &json!({ "query": query }).to_string(),
        )
        .await
        .1
    }

    /// Runs `ID:TYPE … reaching TYPE … except TEXT …`. The token `$carol` must load none of the private nodes.
    pub(super) async fn walk_graph(&mut self, line: &str) {
        let (starts, rest) = line.split_once(" reaching ").unwrap();
        let (wanted, exempt) = rest.split_once(" except ").unwrap();
        let schema = self.query("token", INTROSPECTION).await;
        let types = BTreeMap::from_iter(
            objects(&schema["data"]["__schema"]["types"], &[])
                .into_iter()
                .map(|it| (text(&it["name"]), it)),
        );
        let starts = starts.split(' ').map(|it| it.split_once(':').unwrap());
        let mut queue = VecDeque::from_iter(
            starts.map(|(id, ty)| vec![(format!("node(id:\"{id}\")"), ty.to_owned())]),
        );
        let mut visits = BTreeMap::<String, usize>::new();
        let (mut ids, mut errors) = (BTreeSet::new(), BTreeSet::new());
        while let Some(path) = queue.pop_front() {
            let ty = &path.last().unwrap().1;
            let fields = callable(types[ty]);
            let select = |it: &&Value| selection(it, &types);
            let query = path.iter().rev().fold(
                String::from_iter(fields.iter().map(select)),
                |inner, (field, ty)| format!("{field}{{...on {ty}{{{inner}}}}}"),
            );
            let response = self.query("token", &format!("{{{query}}}")).await;
            errors.extend(objects(&response["errors"], &[]).iter().map(|it| {
                format!(
                    "{ty}.{}: {}",
                    text(&json!(it["path"].as_array().and_then(|it| it.last()))),
                    it["message"]
                )
            }));
            let found = objects(&response["data"], &path);
            ids.extend(found.iter().filter_map(|it| it.get("id")).map(text));
            for field in fields {
                for next in BTreeSet::from_iter(
                    found
                        .iter()
                        .flat_map(|it| objects(&it[text(&field["name"])], &[]))
                        .map(|it| text(&it["__typename"])),
                ) {
                    let count = visits.entry(next.clone()).or_default();
                    *count += 1;
                    if *count <= VISITS && path.len() < 10 {
                        queue.push_back([&path[..], &[(call(field), next)]].concat());
                    }
                }
            }
        }
        self.faults.extend(
            errors
                .into_iter()
                .filter(|it| !exempt.split(' ').any(|text| it.contains(text))),
        );
        self.faults.extend(
            wanted
                .split(' ')
                .filter(|it| !visits.contains_key(*it))
                .map(|it| format!("the walk found no {it}")),
        );
        self.check_hidden(&ids).await;
    }

    async fn check_hidden(&mut self, ids: &BTreeSet<String>) {
        for id in ids
            .iter()
            .filter(|id| !["U_", "O_", "BOT_"].iter().any(|it| id.starts_with(it)))
        {
            let seen = self
                .query("carol", &format!("{{node(id:\"{id}\"){{__typename}}}}"))
                .await;
            if !seen["data"]["node"].is_null() {
                self.faults.push(format!("an outsider loads {id}: {seen}"));
            }
        }
    }
}
