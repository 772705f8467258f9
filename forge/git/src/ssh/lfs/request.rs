//! Requests of the SSH transfer.

use git_serve::{Packets, ServeError};
use git_wire::pkt::Packet;
use tokio::io::AsyncRead;

use crate::limits::LFS_ARGUMENTS;

/// The head of a request: everything before its body.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Request {
    /// The command.
    pub(super) command: String,
    /// The words after the command.
    pub(super) operands: Vec<String>,
    arguments: Vec<(String, String)>,
    /// Whether a body follows, up to a flush packet.
    pub(super) has_body: bool,
}

/// An invalid request head.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum RequestError {
    /// Not text, or too much of it.
    #[error("a request begins with a command and at most {LFS_ARGUMENTS} arguments, in UTF-8")]
    Malformed,
}

impl Request {
    /// Reads the next head, or returns `None` if the client has left. An invalid head is read to
    /// its end too, so that the session can continue.
    pub(super) async fn read<R: AsyncRead + Unpin>(
        packets: &mut Packets<R>,
    ) -> Result<Option<(Self, Result<(), RequestError>)>, ServeError> {
        let mut request = Self::default();
        let (mut lines, mut validity) = (0, Ok(()));
        loop {
            let Some(packet) = packets.next().await? else {
                return Ok(None);
            };
            match &packet {
                Packet::Flush | Packet::ResponseEnd => return Ok(Some((request, validity))),
                Packet::Delimiter => {
                    request.has_body = true;
                    return Ok(Some((request, validity)));
                }
                Packet::Data(_) => {}
            }
            let line = packet.line().and_then(|line| str::from_utf8(line).ok());
            lines += 1;
            match line {
                Some(line) if lines <= LFS_ARGUMENTS => request.add_line(line),
                _ => validity = Err(RequestError::Malformed),
            }
        }
    }

    fn add_line(&mut self, line: &str) {
        if self.command.is_empty() {
            let mut words = line.split(' ').map(str::to_owned);
            self.command = words.next().unwrap_or_default();
            self.operands = words.collect();
        } else if let Some((key, value)) = line.split_once('=') {
            self.arguments.push((key.to_owned(), value.to_owned()));
        }
    }

    /// Returns an argument's value.
    pub(super) fn argument(&self, key: &str) -> Option<&str> {
        let found = self.arguments.iter().find(|(known, _)| known == key);
        found.map(|(_, value)| value.as_str())
    }
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;
    use git_serve::Packets;
    use git_wire::pkt::{put_delimiter, put_flush, put_line};

    use super::{Request, RequestError};

    async fn read(lines: &[&str], delimiter: bool) -> (Request, Result<(), RequestError>) {
        let mut bytes = BytesMut::new();
        for line in lines {
            put_line(&mut bytes, format_args!("{line}"));
        }
        if delimiter {
            put_delimiter(&mut bytes);
        }
        put_flush(&mut bytes);
        let mut packets = Packets::new(&bytes[..]);
        Request::read(&mut packets).await.unwrap().unwrap()
    }

    #[tokio::test]
    async fn a_request_is_a_command_with_operands_and_arguments() {
        let (request, validity) = read(&["put-object abc", "size=5", "odd"], true).await;
        assert_eq!(validity, Ok(()));
        assert_eq!(
            (request.command.as_str(), request.has_body),
            ("put-object", true)
        );
        assert_eq!(request.operands, ["abc"]);
        assert_eq!(
            (request.argument("size"), request.argument("id")),
            (Some("5"), None)
        );
        let (request, _) = read(&["quit"], false).await;
        assert_eq!(
            (request.command.as_str(), request.has_body),
            ("quit", false)
        );
        let many: Vec<String> = (0..100).map(|n| format!("a{n}=b")).collect();
        let many: Vec<&str> = many.iter().map(String::as_str).collect();
        assert_eq!(read(&many, false).await.1, Err(RequestError::Malformed));
    }
}
