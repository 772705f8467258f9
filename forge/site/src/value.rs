//! Converts between the text of forms and the JSON values that are stored.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::catalog::{Kind, Setting};

const MAX_LINE_BYTES: usize = 4096;
const MAX_ANNOUNCEMENT_BYTES: usize = 2000;

/// SAML metadata is the longest value.
pub(crate) const MAX_TEXT_BYTES: usize = 256 << 10;

/// Returns a value as a form shows it.
pub(crate) fn to_text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) => Vec::from_iter(items.iter().map(to_text)).join("\n"),
        Value::Object(groups) => Vec::from_iter(
            groups
                .iter()
                .map(|(group, teams)| format!("{group} = {}", to_text(teams).replace('\n', ", "))),
        )
        .join("\n"),
        other => other.to_string(),
    }
}

/// Validates a value from a form or from REST. `None` leaves the setting at its default.
pub(crate) fn parse(setting: &Setting, value: &Value) -> Result<Option<Value>, String> {
    let raw = to_text(value).replace("\r\n", "\n");
    let (name, text) = (setting.name(), raw.trim_start_matches('\u{feff}').trim());
    let is_line = matches!(setting.kind, Kind::Text | Kind::Secret);
    let limit = match name {
        "announcement" => MAX_ANNOUNCEMENT_BYTES,
        _ if is_line => MAX_LINE_BYTES,
        _ => MAX_TEXT_BYTES,
    };
    if raw.len() > limit || raw.contains('\0') || (is_line && text.contains(char::is_control)) {
        return Err(format!(
            "`{name}` has at most {limit} bytes and no control characters"
        ));
    }
    let (word, lines) = (
        text.to_lowercase(),
        text.lines().map(str::trim).filter(|it| !it.is_empty()),
    );
    Ok(Some(match setting.kind {
        _ if text.is_empty() => return Ok(None),
        Kind::Secret => raw.trim_matches('\n').into(),
        Kind::Text | Kind::LongText | Kind::SecretText => text.into(),
        Kind::Number => text
            .parse::<u16>()
            .map_err(|_| format!("`{name}` must be a number from 0 to 65535"))?
            .into(),
        Kind::Flag => match &*word {
            "true" | "on" => true.into(),
            "false" => return Ok(None),
            _ => return Err(format!("`{name}` must be true or false")),
        },
        Kind::Choice(_)
            if matches!(
                (name, &*word),
                ("passwords", "on") | ("encryption", "starttls")
            ) =>
        {
            return Ok(None);
        }
        Kind::Choice(choices) if choices.iter().any(|it| it.0 == word) => word
            .parse::<bool>()
            .map_or_else(|_| json!(word), Value::from),
        Kind::Choice(choices) => {
            let words = Vec::from_iter(choices.iter().map(|it| format!("{:?}", it.0)));
            return Err(format!("`{name}` must be one of {}", words.join(", ")));
        }
        // Group names may contain commas, but domains and scopes cannot.
        Kind::List if name.ends_with("groups") => lines.collect(),
        Kind::List => lines
            .flat_map(|it| it.split([',', ' ']))
            .filter(|it| !it.is_empty())
            .collect(),
        Kind::Teams => {
            let mut groups = BTreeMap::<_, Vec<_>>::new();
            for line in lines {
                let (group, teams) = line
                    .rsplit_once('=')
                    .ok_or("write each line of `teams` as GROUP = ORGANISATION/TEAM")?;
                groups
                    .entry(group.trim())
                    .or_default()
                    .extend(teams.split(',').map(str::trim));
            }
            json!(groups)
        }
    }))
}
