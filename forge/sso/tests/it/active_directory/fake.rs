//! A domain controller's LDAP server, with the habits that `docs/sso/active-directory.md` lists.

use std::sync::{Arc, Mutex};

use ldap3::asn1::{PL, StructureTag, parse_tag};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::{DOMAIN, PASSWORD, READER};

const MAX_PAGE_SIZE: usize = 1000;
const MAX_VALUE_RANGE: usize = 1500;
const PAGING: &[u8] = b"1.2.840.113556.1.4.319";

#[derive(Clone)]
pub(super) struct Entry {
    pub(super) dn: String,
    attributes: Vec<(String, Vec<Vec<u8>>)>,
}

impl Entry {
    /// Creates an entry from `name=value` pairs, which semicolons separate.
    pub(super) fn new(dn: &str, pairs: &str) -> Self {
        let (dn, attributes) = (dn.to_owned(), Vec::new());
        let mut entry = Self { dn, attributes };
        entry.set("distinguishedName", [entry.dn.clone()]);
        for (name, value) in pairs.split(';').filter_map(|pair| pair.split_once('=')) {
            entry.set(name, [value]);
        }
        entry
    }

    pub(super) fn set(&mut self, name: &str, values: impl IntoIterator<Item: Into<Vec<u8>>>) {
        self.attributes.retain(|(own, _)| own != name);
        let values = values.into_iter().map(Into::into).collect();
        self.attributes.push((name.to_owned(), values));
    }

    fn get(&self, name: &str) -> &[Vec<u8>] {
        let found = self
            .attributes
            .iter()
            .find(|(own, _)| own.eq_ignore_ascii_case(name));
        found.map_or(&[], |(_, values)| values)
    }

    fn number(&self, name: &str) -> u64 {
        let text = self.get(name).first().map(|it| str::from_utf8(it).unwrap());
        text.map_or(0, |text| text.parse().unwrap())
    }

    fn matches(&self, filter: &StructureTag) -> bool {
        match filter.id {
            0 => parts(filter).iter().all(|it| self.matches(it)),
            1 => parts(filter).iter().any(|it| self.matches(it)),
            2 => !self.matches(&parts(filter)[0]),
            3 => {
                let (name, wanted) = (text(&parts(filter)[0]), bytes(&parts(filter)[1]));
                let is_binary = ["objectGUID", "objectSid"].contains(&name);
                let equals =
                    |it: &Vec<u8>| it == wanted || (!is_binary && it.eq_ignore_ascii_case(wanted));
                self.get(name).iter().any(equals)
            }
            7 => text(filter) == "objectClass" || !self.get(text(filter)).is_empty(),
            // The rule that tests bits.
            9 => {
                self.number(text(&parts(filter)[1]))
                    & text(&parts(filter)[2]).parse::<u64>().unwrap()
                    != 0
            }
            other => panic!("filter {other}"),
        }
    }

    /// Encodes the requested attributes, with long ones in ranges.
    fn encode(&self, requested: &[StructureTag]) -> Vec<u8> {
        let attributes = requested.iter().filter_map(|request| {
            let (name, range) = text(request)
                .split_once(";range=")
                .unwrap_or((text(request), ""));
            let start: usize = range.trim_end_matches("-*").parse().unwrap_or(0);
            let all = self.get(name);
            let values = all[start..].chunks(MAX_VALUE_RANGE).next()?;
            let name = match start + values.len() {
                end if end < all.len() => format!("{name};range={start}-{}", end - 1),
                _ if !range.is_empty() => format!("{name};range={start}-*"),
                _ => name.to_owned(),
            };
            let values = Vec::from_iter(values.iter().map(|it| ber(4, &[it])));
            Some(ber(0x30, &[ber(4, &[name]), ber(0x31, &values)]))
        });
        ber(
            0x64,
            &[ber(4, &[&self.dn]), ber(0x30, &Vec::from_iter(attributes))],
        )
    }
}

pub(super) struct Controller {
    pub(super) url: String,
    pub(super) entries: Mutex<Vec<Entry>>,
    /// Searches that request this attribute fail as if the server were busy.
    pub(super) failing: Mutex<Option<&'static str>>,
}

impl Controller {
    pub(super) async fn start(mut entries: Vec<Entry>) -> Arc<Self> {
        let configuration = format!("CN=Configuration,{DOMAIN}");
        let root = format!(
            "supportedCapabilities=1.2.840.113556.1.4.800;configurationNamingContext={configuration}"
        );
        let partition = format!("CN=ACME,CN=Partitions,{configuration}");
        let names = format!("nETBIOSName=ACME;nCName={DOMAIN}");
        entries.extend([
            Entry::new("", &root),
            Entry::new(DOMAIN, ""),
            Entry::new(&partition, &names),
        ]);
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let controller = Arc::new(Self {
            url: format!("ldap://{}", listener.local_addr().unwrap()),
            entries: Mutex::new(entries),
            failing: Mutex::default(),
        });
        let shared = Arc::clone(&controller);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(Arc::clone(&shared).serve(stream));
            }
        });
        controller
    }

    pub(super) fn change(&self, dn: &str, change: impl FnOnce(&mut Entry)) {
        let mut entries = self.entries.lock().unwrap();
        change(entries.iter_mut().find(|entry| entry.dn == dn).unwrap());
    }

    async fn serve(self: Arc<Self>, mut stream: TcpStream) {
        let mut input = Vec::new();
        while stream
            .read_buf(&mut input)
            .await
            .is_ok_and(|count| count > 0)
        {
            let Ok((rest, message)) = parse_tag(&input) else {
                continue;
            };
            input = rest.to_vec();
            let message = parts(&message);
            let responses = match message[1].id {
                0 => vec![self.bind(parts(&message[1]))],
                3 => self.search(parts(&message[1]), message.get(2)),
                _ => return,
            };
            let id = ber(2, &[bytes(&message[0])]);
            let output = Vec::from_iter(responses.iter().flat_map(|it| ber(0x30, &[&id, it])));
            if stream.write_all(&output).await.is_err() {
                return;
            }
        }
    }

    fn bind(&self, request: &[StructureTag]) -> Vec<u8> {
        let (name, password) = (text(&request[1]), text(&request[2]));
        let entries = self.entries.lock().unwrap();
        let code = match entries.iter().find(|entry| entry.dn == name) {
            // A bind without a password is anonymous.
            _ if password.is_empty() || (name, password) == (READER, PASSWORD) => {
                return result(0x61, 0, "");
            }
            Some(user) if password == PASSWORD && user.number("userAccountControl") & 2 != 0 => {
                "533"
            }
            Some(user) if password == PASSWORD && user.number("pwdLastSet") == 0 => "773",
            Some(_) if password == PASSWORD => return result(0x61, 0, ""),
            _ => "52e",
        };
        let message = format!(
            "80090308: LdapErr: DSID-0C09044E, comment: AcceptSecurityContext error, data {code}, v4563"
        );
        result(0x61, 49, &message)
    }

    fn search(&self, request: &[StructureTag], controls: Option<&StructureTag>) -> Vec<Vec<u8>> {
        let (base, is_subtree) = (text(&request[0]).to_lowercase(), number(&request[1]) == 2);
        let (attributes, failing) = (parts(&request[7]), *self.failing.lock().unwrap());
        if attributes.iter().any(|it| Some(text(it)) == failing) {
            return vec![result(0x65, 51, "busy")];
        }
        if base.contains("dc=child") {
            return vec![result(0x65, 10, "0000202B: RefErr")];
        }
        let entries = self.entries.lock().unwrap();
        let is_in_scope = |entry: &&Entry| match is_subtree {
            true => entry.dn.to_lowercase().ends_with(&base),
            false => entry.dn.eq_ignore_ascii_case(&base),
        };
        let found = entries
            .iter()
            .filter(is_in_scope)
            .filter(|it| it.matches(&request[6]));
        let found = Vec::from_iter(found);
        let paging = controls.map(|controls| {
            let (_, value) = parse_tag(bytes(parts(&parts(controls)[0]).last().unwrap())).unwrap();
            (
                number(&parts(&value)[0]),
                text(&parts(&value)[1]).parse().unwrap_or(0),
            )
        });
        let (size, start) = paging.unwrap_or((number(&request[3]), 0));
        let size = if size == 0 {
            MAX_PAGE_SIZE
        } else {
            size.min(MAX_PAGE_SIZE)
        };
        let page = found.iter().skip(start).take(size);
        let mut responses = Vec::from_iter(page.map(|entry| entry.encode(attributes)));
        if is_subtree && base.eq_ignore_ascii_case(DOMAIN) {
            let zones = format!("ldap://DomainDnsZones.corp.example/DC=DomainDnsZones,{DOMAIN}");
            responses.push(ber(0x73, &[ber(4, &[zones])]));
        }
        let next = (start + size < found.len()).then(|| (start + size).to_string());
        responses.push(match paging {
            None => result(0x65, if next.is_some() { 4 } else { 0 }, ""),
            Some(_) => {
                let value = ber(
                    0x30,
                    &[ber(2, &[[0_u8]]), ber(4, &[next.unwrap_or_default()])],
                );
                let control = ber(0x30, &[ber(4, &[PAGING]), ber(4, &[value])]);
                [result(0x65, 0, ""), ber(0xa0, &[control])].concat()
            }
        });
        responses
    }
}

/// Encodes an element. Like Windows, this always writes four bytes of length.
fn ber(tag: u8, content: &[impl AsRef<[u8]>]) -> Vec<u8> {
    let content = Vec::from_iter(content.iter().map(AsRef::<[u8]>::as_ref)).concat();
    let length = (content.len() as u32).to_be_bytes();
    [&[tag, 0x84][..], &length, &content].concat()
}

fn result(tag: u8, code: u8, message: &str) -> Vec<u8> {
    ber(
        tag,
        &[ber(10, &[[code]]), ber(4, &[""]), ber(4, &[message])],
    )
}

fn parts(tag: &StructureTag) -> &[StructureTag] {
    match &tag.payload {
        PL::C(parts) => parts,
        PL::P(_) => &[],
    }
}

fn bytes(tag: &StructureTag) -> &[u8] {
    match &tag.payload {
        PL::P(bytes) => bytes,
        PL::C(_) => &[],
    }
}

fn text(tag: &StructureTag) -> &str {
    str::from_utf8(bytes(tag)).unwrap()
}

fn number(tag: &StructureTag) -> usize {
    bytes(tag)
        .iter()
        .fold(0, |number, byte| (number << 8) | usize::from(*byte))
}
