//! The bodies that collectors accept.

use domain::audit::Entry;
use platform_db::text_enum;
use serde::Serialize;

use crate::audit::model::AuditEvent;

/// The size after which a body takes no further event. Splunk accepts 1 MB by default.
const BODY_BYTES: usize = 512 << 10;

text_enum! {
    /// The encoding of a batch of events.
    #[derive(Default)]
    pub(super) enum Format {
        #[default]
        Ndjson = "ndjson",
        Json = "json",
        Splunk = "splunk",
    }
}

/// An event for Splunk's HTTP Event Collector.
#[derive(Serialize)]
struct SplunkEnvelope {
    /// Seconds since the Unix epoch.
    time: f64,
    source: &'static str,
    sourcetype: &'static str,
    event: AuditEvent,
}

impl Format {
    pub(super) fn media_type(self) -> &'static str {
        match self {
            Self::Ndjson => "application/x-ndjson",
            Self::Json | Self::Splunk => "application/json",
        }
    }

    /// Encodes the first entries, as many as fit. Returns the body and their ids.
    pub(super) fn encode(self, entries: Vec<Entry>) -> serde_json::Result<(Vec<u8>, Vec<i64>)> {
        let (start, separator, end) = match self {
            Self::Json => ("[", b',', "]"),
            Self::Ndjson | Self::Splunk => ("", b'\n', "\n"),
        };
        let (mut body, mut ids) = (start.as_bytes().to_vec(), Vec::new());
        for entry in entries {
            if body.len() >= BODY_BYTES {
                break;
            }
            if !ids.is_empty() {
                body.push(separator);
            }
            ids.push(entry.id);
            let time = entry.created.millis() as f64 / 1000.0;
            let event = AuditEvent::from(entry);
            if self == Self::Splunk {
                let envelope = SplunkEnvelope {
                    time,
                    source: "devflow",
                    sourcetype: "devflow:audit",
                    event,
                };
                serde_json::to_writer(&mut body, &envelope)?;
            } else {
                serde_json::to_writer(&mut body, &event)?;
            }
        }
        body.extend_from_slice(end.as_bytes());
        Ok((body, ids))
    }
}
