//! What a site with the default settings refuses, each kind in all its instances.

use platform_testkit::TestForge;
use serde::Deserialize;

use super::script::Interpreter;
use super::site::Site;
use super::{assert_none, table};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Kinds {
    setup: String,
    kind: Vec<Kind>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Kind {
    name: String,
    setup: String,
    /// Runs once for each instance, with that as `$instance` and its position as `$n`.
    check: String,
    instances: Vec<String>,
}

#[tokio::test(flavor = "multi_thread")]
async fn the_default_settings_protect_every_instance_of_each_kind() {
    let table: Kinds = table::read("defaults.toml");
    let mut faults = Vec::new();
    for kind in &table.kind {
        let mut interpreter = Interpreter::new(Box::pin(Site::start(TestForge::builder())).await);
        for name in ["owner", "member", "outsider"] {
            interpreter.site.forge.user(name).await;
        }
        interpreter.run(&table.setup).await.unwrap();
        let mut results = vec![interpreter.run(&kind.setup).await];
        for (index, instance) in kind.instances.iter().enumerate() {
            interpreter.set("n", &index.to_string());
            let script = kind.check.replace("$instance", instance.trim_end());
            results.push(interpreter.run(&script).await);
        }
        let mut found = Vec::from_iter(results.into_iter().filter_map(Result::err));
        found.append(&mut interpreter.errors);
        found.extend(interpreter.site.job_errors().await);
        faults.extend(found.iter().map(|it| format!("{}: {it}", kind.name)));
        interpreter.site.forge.stop().await;
    }
    assert_none(faults);
}
