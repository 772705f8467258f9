//! `npm search`: local packages, followed by those of the upstreams.

use axum::response::Response;
use registry_protocol::{Context, Document, OrInvalid, Result, encode_segment};
use serde::Deserialize;
use serde_json::{Value, json};

use super::json::{add_notice, format_time};
use super::packument;

/// The results of a search that names no size.
const DEFAULT_RESULTS: u32 = 20;

/// The results that are read from each upstream, which is the public registry's largest page.
const UPSTREAM_RESULTS: u32 = 250;

/// The largest response of an upstream, once it is decompressed.
const MAX_RESPONSE_BYTES: u64 = 4 << 20;

#[derive(Deserialize)]
struct UpstreamResults {
    objects: Vec<Value>,
}

pub(super) async fn search(context: &Context) -> Result<Response> {
    let number = |name: &str, default: u32| match context.query(name) {
        Some(text) => (text.parse::<u32>()).or_invalid(&format!("{name} must be a number")),
        None => Ok(default),
    };
    let (offset, size) = (
        u64::from(number("from", 0)?),
        number("size", DEFAULT_RESULTS)?,
    );
    let text = context.query("text").unwrap_or_default();
    let local = context.search(&text, offset, size).await?;
    let encoded = encode_segment(&text);
    let location = format!("-/v1/search?text={encoded}&size={UPSTREAM_RESULTS}");
    let (upstream, failures) =
        Box::pin(context.search_upstreams((&text, &location), parse)).await?;

    let total = local.total + upstream.len() as u64;
    let [start, end] =
        [offset, offset + u64::from(size)].map(|it| it.saturating_sub(local.total) as usize);
    let mut objects = packument::search_entries(&local);
    objects.extend(upstream.into_iter().take(end).skip(start));
    let page = json!({"objects": objects, "total": total, "time": format_time(context.now())});
    let mut response = context.respond(Document::json(&page)?).await?;
    if failures > 0 {
        let notice =
            format!("results may be missing: {failures} of the upstreams were not searched");
        add_notice(&mut response, &notice);
    }
    Ok(response)
}

fn parse(bytes: &[u8]) -> Result<Vec<(String, Value)>> {
    let bytes =
        registry_common::parse::decompress_to_vec("the search result", bytes, MAX_RESPONSE_BYTES)?;
    let results: UpstreamResults = registry_common::parse::json("the search result", &bytes)?;
    let named = |mut entry: Value| {
        let package = entry.get_mut("package")?.as_object_mut()?;
        // npm fails on an entry without this list.
        package.entry("maintainers").or_insert(json!([]));
        let name = package.get("name")?.as_str()?.to_owned();
        Some((name, entry))
    };
    Ok(results.objects.into_iter().filter_map(named).collect())
}
