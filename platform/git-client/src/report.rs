//! The remote's report on a push (gitprotocol-pack(5), "Report Status").

use std::collections::BTreeSet;

use git_serve::RefCommand;
use git_wire::pkt::{Decoder, Packet};

use crate::ClientError;
use crate::advertisement::split;
use crate::error::shown;
use crate::limits::SHOWN_REFS;
use crate::transport::Connection;

/// Reads the report, and fails unless the remote confirms every command.
pub(crate) async fn read_report(
    connection: &mut Connection,
    commands: &[RefCommand],
    has_side_band: bool,
) -> Result<(), ClientError> {
    let names = commands.iter().map(|command| command.name.as_str());
    let mut report = Report {
        unconfirmed: names.map(str::as_bytes).collect(),
        rejections: Vec::new(),
        unpack_error: None,
    };
    if has_side_band {
        let mut decoder = Decoder::new();
        while let Some(data) = connection.band_data().await? {
            decoder.feed(&data);
            while let Some(packet) = decoder.next_packet()? {
                report.add(&packet);
            }
        }
    } else {
        while let packet @ Packet::Data(_) = connection.packet().await? {
            report.add(&packet);
        }
    }
    let Some(mut problem) = report.problem() else {
        return Ok(());
    };
    let messages = connection.messages.text();
    if !messages.is_empty() {
        problem = format!("{problem}; it wrote: {messages}");
    }
    Err(ClientError::Rejected(problem))
}

struct Report<'a> {
    unconfirmed: BTreeSet<&'a [u8]>,
    /// The first rejected refs, with the reasons.
    rejections: Vec<String>,
    unpack_error: Option<String>,
}

impl Report<'_> {
    fn add(&mut self, packet: &Packet) {
        match split(packet.line().unwrap_or_default(), b' ') {
            (b"unpack", result) if result != b"ok" => self.unpack_error = Some(shown(result)),
            (b"ok", name) => {
                self.unconfirmed.remove(name);
            }
            (b"ng", rest) if self.rejections.len() < SHOWN_REFS => {
                let (name, reason) = split(rest, b' ');
                let rejection = format!("{} ({})", shown(name), shown(reason));
                self.rejections.push(rejection);
            }
            _ => {}
        }
    }

    fn problem(&self) -> Option<String> {
        if let Some(error) = &self.unpack_error {
            return Some(format!("the pack ({error})"));
        }
        let (count, listed) = (self.unconfirmed.len(), self.rejections.join(", "));
        match count.saturating_sub(self.rejections.len()) {
            _ if count == 0 => None,
            0 => Some(listed),
            _ if listed.is_empty() => Some(format!("{count} refs without giving a reason")),
            more => Some(format!("{listed} and {more} more")),
        }
    }
}
