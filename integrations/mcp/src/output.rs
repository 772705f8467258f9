//! Turning a REST response into a compact result.

use axum::body::{Body, Bytes, to_bytes};
use axum::response::Response;
use futures_util::StreamExt;
use serde_json::{Map, Value, json};

use crate::arguments::Arguments;
use crate::limits::{DEFAULT_ITEMS, DEFAULT_LINES, DOCUMENT_BYTES, RESULT_BYTES};
use crate::text::Excerpt;

/// The form of a tool's result.
///
/// Fields are separated by spaces. `user.login` replaces an object, or each object of a list, by one of its
/// fields, and `steps.name+status` by several.
#[derive(Clone, Copy)]
pub(crate) enum Output {
    /// Only that it succeeded.
    Done,
    /// These fields of an object.
    Object(&'static str),
    /// These fields of each item of a page.
    Page(&'static str),
    /// The same for a route that returns all items at once.
    WholeList(&'static str),
    /// The same for a search that has a limit, but no pages.
    Matches(&'static str),
    /// The same for a search of the index, with its warnings.
    Ranked(&'static str),
    /// Lines of a file in any encoding.
    File,
    /// Lines of a diff.
    Diff,
    /// Lines of a log, by default its last.
    Log,
}

impl Output {
    /// Returns whether an argument is applied here, and not sent to the route.
    pub(crate) fn consumes(self, argument: &str) -> bool {
        match self {
            Self::WholeList(_) => matches!(argument, "page" | "limit"),
            Self::File | Self::Diff | Self::Log => matches!(argument, "start_line" | "max_lines"),
            _ => false,
        }
    }
}

pub(crate) async fn render(
    output: Output,
    arguments: &Arguments<'_>,
    response: Response,
) -> Result<String, String> {
    let (parts, body) = response.into_parts();
    if !parts.status.is_success() {
        let error = read_json(body).await.unwrap_or_default();
        let message = error["message"].as_str().unwrap_or("the request failed");
        return Err(format!(
            "{}: {}",
            parts.status,
            shorten(message, RESULT_BYTES)
        ));
    }
    let (start, count) = (
        arguments.number("start_line"),
        arguments.number("max_lines").unwrap_or(DEFAULT_LINES),
    );
    let (page, limit) = (
        arguments.number("page").unwrap_or(1),
        arguments.number("limit").unwrap_or(DEFAULT_ITEMS),
    );
    let paged = |items: Value, total: u64| {
        let next_page = (page.saturating_mul(limit) < total).then_some(page + 1);
        json!({ "items": items, "total": total, "next_page": next_page })
    };
    Ok(match output {
        Output::Done => "Done.".to_owned(),
        Output::Object(fields) => fit(&select(&read_json(body).await?, fields)),
        Output::Page(fields) => {
            let total = parts
                .headers
                .get("x-total-count")
                .and_then(|it| it.to_str().ok()?.parse().ok());
            let items = select(items_of(&read_json(body).await?), fields);
            fit(&paged(items, total.unwrap_or(0)))
        }
        Output::WholeList(fields) => {
            let Value::Array(all) = read_json(body).await? else {
                return Err("this is a file, not a directory: use read_file".to_owned());
            };
            let items = all
                .iter()
                .skip((page - 1).saturating_mul(limit) as usize)
                .take(limit as usize);
            fit(&paged(
                items.map(|item| select(item, fields)).collect(),
                all.len() as u64,
            ))
        }
        Output::Matches(fields) => {
            let found = read_json(body).await?;
            fit(
                &json!({ "items": select(items_of(&found), fields), "truncated": found["truncated"] }),
            )
        }
        Output::Ranked(fields) => fit(&ranked(&read_json(body).await?, fields, paged)),
        Output::File => {
            let (bytes, mut excerpt) = (read(body).await?, Excerpt::new(start.or(Some(1)), count));
            let decoded = frontend_markup::text::decode(&bytes);
            let decoded =
                decoded.ok_or_else(|| format!("this is a binary file of {} bytes", bytes.len()))?;
            excerpt.push(decoded.text.as_bytes());
            excerpt.finish()?
        }
        Output::Diff => stream(body, Excerpt::new(start.or(Some(1)), count)).await?,
        Output::Log => stream(body, Excerpt::new(start, count).of_log()).await?,
    })
}

/// Returns a page of a search, with what the search says about its completeness.
fn ranked(found: &Value, fields: &str, paged: impl Fn(Value, u64) -> Value) -> Value {
    let total = found["total_count"].as_u64().unwrap_or(0);
    let mut page = paged(select(&found["items"], fields), total);
    for field in ["total_is_exact", "warnings"] {
        page[field] = found[field].clone();
    }
    page
}

async fn read(body: Body) -> Result<Bytes, String> {
    let bytes = to_bytes(body, DOCUMENT_BYTES).await;
    bytes.map_err(|error| {
        format!(
            "read at most {} MiB of content: {error}",
            DOCUMENT_BYTES >> 20
        )
    })
}

async fn read_json(body: Body) -> Result<Value, String> {
    serde_json::from_slice(&read(body).await?)
        .map_err(|error| format!("the response is not JSON: {error}"))
}

async fn stream(body: Body, mut excerpt: Excerpt) -> Result<String, String> {
    let mut chunks = body.into_data_stream();
    while let Some(chunk) = chunks.next().await {
        excerpt.push(&chunk.map_err(|error| format!("read the content: {error}"))?);
    }
    excerpt.finish()
}

/// Returns a list, which some routes wrap in an object.
fn items_of(response: &Value) -> &Value {
    let mut fields = response.as_object().into_iter().flat_map(Map::values);
    fields.find(|field| field.is_array()).unwrap_or(response)
}

/// Keeps some fields of an object, or of each object of a list, unless they are null or empty.
fn select(value: &Value, fields: &str) -> Value {
    if let Value::Array(items) = value {
        return items.iter().map(|item| select(item, fields)).collect();
    }
    let fields = fields.split([' ', '\n']).filter_map(|field| {
        let (name, inner) = field.split_once('.').unwrap_or((field, ""));
        let kept = match (value.get(name)?, inner) {
            (Value::Null, _) => return None,
            (whole, "") => whole.clone(),
            (whole, several) if several.contains('+') => select(whole, &several.replace('+', " ")),
            (Value::Array(items), one) => items.iter().map(|item| item[one].clone()).collect(),
            (whole, one) => whole[one].clone(),
        };
        (kept != "" && kept != json!([])).then_some((name, kept))
    });
    fields.collect()
}

/// Serializes a result. While it is too large, its longest texts and then its longest lists are cut further.
fn fit(result: &Value) -> String {
    let (mut text, mut most) = (result.to_string(), RESULT_BYTES * 9 / 10);
    while text.len() > RESULT_BYTES && most > 0 {
        text = cut(result, most).to_string();
        most /= 2;
    }
    text
}

/// Cuts texts to `most` bytes, but not to less than a name or an address needs, and lists to `most` items.
fn cut(value: &Value, most: usize) -> Value {
    const KEPT_BYTES: usize = 200;
    match value {
        Value::String(text) => shorten(text, most.max(KEPT_BYTES)).into(),
        Value::Object(fields) => fields
            .iter()
            .map(|(name, field)| (name, cut(field, most)))
            .collect(),
        Value::Array(items) => {
            let note = (items.len() > most)
                .then(|| format!("[{} more items left out]", items.len() - most).into());
            items
                .iter()
                .take(most)
                .map(|item| cut(item, most))
                .chain(note)
                .collect()
        }
        other => other.clone(),
    }
}

fn shorten(text: &str, most: usize) -> String {
    match text.split_at(text.floor_char_boundary(most)) {
        (whole, "") => whole.to_owned(),
        (start, rest) => format!("{start}[{} more bytes left out]", rest.len()),
    }
}
