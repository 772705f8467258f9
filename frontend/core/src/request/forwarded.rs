//! The headers in which reverse proxies describe the original request: `X-Forwarded-*` and
//! `Forwarded` (RFC 7239).

use std::net::{IpAddr, SocketAddr};

use http::HeaderMap;
use http::uri::Authority;

use crate::config::Proxies;
use crate::request::Scheme;
use crate::request::base_url::{parse_authority, parse_sub_path};

/// The original request, as far as a trusted proxy describes it. Malformed values are left out.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Forwarded {
    pub(super) client: Option<IpAddr>,
    pub(super) scheme: Option<Scheme>,
    pub(super) host: Option<Authority>,
    /// A port other than 80 and 443.
    pub(super) port: Option<u16>,
    pub(super) sub_path: Option<String>,
}

/// One proxy's record of the request that it received.
#[derive(Debug, Default)]
struct Hop {
    client: Option<IpAddr>,
    scheme: Option<Scheme>,
    host: Option<Authority>,
}

impl Forwarded {
    /// Reads the headers of a request from a trusted proxy.
    pub(super) fn parse(headers: &HeaderMap, proxies: &Proxies) -> Self {
        let lines = |name: &'static str| {
            let values = headers.get_all(name).into_iter().rev();
            values.map(|value| String::from_utf8_lossy(value.as_bytes()))
        };
        // A proxy that sets `X-Forwarded-For` passes on whatever `Forwarded` the client sent.
        let hops: Vec<Hop> = match headers.contains_key("x-forwarded-for") {
            true => lines("x-forwarded-for")
                .flat_map(|line| parse_addresses(&line))
                .collect(),
            false => lines("forwarded")
                .flat_map(|line| parse_elements(&line))
                .collect(),
        };
        // Each proxy appends a hop. Those before the first untrusted client may be forged.
        let mut outermost = Hop::default();
        for hop in hops {
            let is_proxy = hop.client.is_some_and(|client| proxies.includes(client));
            outermost = Hop {
                client: hop.client.or(outermost.client),
                scheme: hop.scheme.or(outermost.scheme),
                host: hop.host.or(outermost.host),
            };
            if !is_proxy {
                break;
            }
        }
        // In a list, the first value is that of the proxy nearest to the client.
        let first = |name: &str| {
            let list = headers.get(name)?.to_str().ok()?;
            list.split(',').next().map(str::trim)
        };
        let scheme = first("x-forwarded-proto").and_then(parse_scheme);
        let host = first("x-forwarded-host").and_then(parse_authority);
        let port = first("x-forwarded-port").and_then(|port| port.parse().ok());
        Self {
            client: outermost.client,
            scheme: scheme.or(outermost.scheme),
            host: host.or(outermost.host),
            port: port.filter(|port| !matches!(port, 0 | 80 | 443)),
            sub_path: first("x-forwarded-prefix").and_then(parse_sub_path),
        }
    }
}

/// Parses a line of `X-Forwarded-For`, last hop first.
fn parse_addresses(line: &str) -> Vec<Hop> {
    let hops = line.rsplit(',').map(|address| Hop {
        client: parse_address(address.trim()),
        ..Hop::default()
    });
    hops.collect()
}

/// Parses a line of `Forwarded`, last hop first.
fn parse_elements(line: &str) -> Vec<Hop> {
    // No valid address, scheme or host needs these escapes.
    let line = line.replace(r"\\", "?").replace("\\\"", "?");
    let hops = rsplit_unquoted(&line, ',').map(|element| {
        let mut hop = Hop::default();
        for (name, value) in rsplit_unquoted(element, ';').filter_map(|pair| pair.split_once('=')) {
            let value = value.trim().trim_matches('"');
            match name.trim().to_ascii_lowercase().as_str() {
                "for" => hop.client = parse_address(value),
                "proto" => hop.scheme = parse_scheme(value),
                "host" => hop.host = parse_authority(value),
                _ => {}
            }
        }
        hop
    });
    hops.collect()
}

/// Splits from the right, so that a client's unclosed quote cannot hide what a proxy appended.
fn rsplit_unquoted(text: &str, separator: char) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    text.rsplit(move |character| {
        is_quoted ^= character == '"';
        character == separator && !is_quoted
    })
}

/// Parses an IP address that may have brackets and a port.
fn parse_address(text: &str) -> Option<IpAddr> {
    let with_port = text.parse::<SocketAddr>().map(|socket| socket.ip());
    let address = with_port.or_else(|_| text.trim_matches(['[', ']']).parse());
    address.ok()
}

fn parse_scheme(text: &str) -> Option<Scheme> {
    let mut schemes = [Scheme::Http, Scheme::Https].into_iter();
    schemes.find(|scheme| text.eq_ignore_ascii_case(scheme.as_str()))
}
