//! Sends mutated inputs to the parsers that only a whole server can run. Any refusal is right. A server error, a failed
//! job or a hang is a fault. By default there are few mutations, from a fixed seed; `./dev fuzz` sets `FUZZ_SECONDS`.

#[path = "../../../e2e/kits/registry/src/fuzz/mutate.rs"]
mod mutate;

use std::collections::BTreeMap;
use std::io::Write;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use flate2::{Compression, write::GzEncoder};
use platform_testkit::TestForge;
use runtime::{Runtime, SeededRandom};
use serde::Deserialize;

use super::script::Interpreter;
use super::site::Site;
use super::{assert_none, table};

const DEFAULT_MUTATIONS: usize = 10;
const HANG: Duration = Duration::from_secs(60);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Targets {
    setup: String,
    /// The samples of each parser: a script and a valid input for it.
    parsers: BTreeMap<String, Vec<(String, String)>>,
}

/// Runs a script with an input, and describes the first fault.
async fn send(interpreter: &mut Interpreter, script: &str, input: &[u8]) -> Option<String> {
    let (text, mut packed) = (
        String::from_utf8_lossy(input),
        GzEncoder::new(Vec::new(), Compression::fast()),
    );
    packed.write_all(input).unwrap();
    // A server closes the connection on a very long address.
    let short = &input[..input.len().min(8 << 10)];
    for (name, value) in [
        ("url", url::form_urlencoded::byte_serialize(short).collect()),
        // An arrow would end the command.
        (
            "json",
            serde_json::to_string(&text)
                .unwrap()
                .replace('>', "\\u003e"),
        ),
        ("packed", BASE64_STANDARD.encode(packed.finish().unwrap())),
        (
            "round",
            interpreter.site.forge.forge.db.new_id().to_string(),
        ),
    ] {
        interpreter.set(name, &value);
    }
    let result = tokio::time::timeout(HANG, interpreter.run(script)).await;
    let mut faults = std::mem::take(&mut interpreter.errors);
    faults.extend(
        result
            .unwrap_or_else(|_| Err(format!("`{script}` hangs")))
            .err(),
    );
    faults.extend(interpreter.site.job_errors().await);
    Some(format!("{} for {text:?}", faults.first()?))
}

#[tokio::test(flavor = "multi_thread")]
async fn mutated_requests_cause_no_server_error() {
    let (targets, real): (Targets, _) = (table::read("fuzz.toml"), Runtime::real());
    #[expect(clippy::disallowed_methods, reason = "`./dev fuzz` sets it")]
    let length = std::env::var("FUZZ_SECONDS")
        .ok()
        .map(|it| Duration::from_secs(it.parse().unwrap()));
    let random = SeededRandom::new(length.map_or(1, |_| real.random.u64()));
    let mut interpreter = Interpreter::new(Box::pin(Site::start(TestForge::builder())).await);
    interpreter.run(&targets.setup).await.unwrap();
    let mut faults = Vec::new();
    for (name, samples) in &targets.parsers {
        // GraphQL reports a server error with the status 200.
        interpreter.set("expected", "xxx !\"type\":\"INTERNAL\"");
        let (end, enough, mut sent) = (
            length.map(|it| real.clock.now().plus(it)),
            faults.len() + 5,
            0,
        );
        while faults.len() < enough
            && end.map_or(sent < DEFAULT_MUTATIONS, |end| real.clock.now() < end)
        {
            let (script, input) = &samples[sent % samples.len()];
            faults.extend(
                send(
                    &mut interpreter,
                    script,
                    &mutate::edit(input.as_bytes(), &random),
                )
                .await,
            );
            sent += 1;
        }
        // The valid inputs come last, to show that no limit or damage has kept the mutations from the parser.
        interpreter.set("expected", "2xx !\"errors\":[{");
        for (script, input) in samples {
            faults.extend(send(&mut interpreter, script, input.as_bytes()).await);
        }
        println!("{name}: {sent} mutations");
    }
    assert_none(faults);
}
