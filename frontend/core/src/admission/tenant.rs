use domain::permissions::Means;
use domain::{AccountId, Viewer};
use http::{HeaderMap, header};

use crate::request::Peer;

/// Whose share a request counts on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Tenant {
    pub(super) rank: Rank,
    who: Who,
}

/// Who goes first. It follows from what was shown to prove who it is, since
/// whatever else a client says of itself it may say to get ahead.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    /// Someone who waits for the answer: signed in with a password, on the pages,
    /// or with a key or certificate of their own.
    Person,
    /// Builds and other programs: access tokens, deploy keys, and strangers, of
    /// whom nothing is known.
    Program,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Who {
    /// Someone with an account, wherever they come from.
    User(AccountId),
    /// Strangers from one [site](Peer::site).
    AppState(Peer),
}

/// Words in the name of a client by which it says that nobody waits for it, such
/// as `git/2.54.0 (github-actions-checkout)` and `gitlab-runner 18.2.0`.
const PROGRAMS: [&str; 5] = ["actions", "bot", "ci", "jenkins", "runner"];

impl Tenant {
    pub fn of(viewer: &Viewer, peer: Peer) -> Self {
        let rank = match viewer {
            Viewer::SignedIn(signed_in) => match signed_in.means {
                Means::Token(_) => Rank::Program,
                Means::Password | Means::Session(_) | Means::Key(_) | Means::Certificate { .. } => {
                    Rank::Person
                }
            },
            Viewer::DeployKey(_) | Viewer::Anonymous => Rank::Program,
        };
        let who = match viewer.user() {
            Some(user) => Who::User(user.id),
            None => Who::AppState(peer.state()),
        };
        Self { rank, who }
    }

    /// The same, behind people if its client says that it is a program. To say
    /// so, or not to, puts nobody ahead.
    pub fn named(mut self, headers: &HeaderMap) -> Self {
        let name = headers.get(header::USER_AGENT);
        let name = name.and_then(|name| name.to_str().ok()).unwrap_or_default();
        let mut words = name.split(|letter: char| !letter.is_ascii_alphanumeric());
        if words.any(|word| {
            PROGRAMS
                .iter()
                .any(|known| word.eq_ignore_ascii_case(known))
        }) {
            self.rank = Rank::Program;
        }
        self
    }

    /// Someone of whom only a number is known.
    #[cfg(test)]
    pub fn numbered(number: u8) -> Self {
        let address = std::net::Ipv4Addr::new(192, 0, 2, number);
        Self::of(&Viewer::Anonymous, Peer(address.into()))
    }

    /// The same as a person.
    #[cfg(test)]
    pub(super) fn in_person(self) -> Self {
        Self {
            rank: Rank::Person,
            ..self
        }
    }
}

#[cfg(test)]
mod tests {
    use domain::Viewer;
    use http::{HeaderMap, HeaderValue, header};

    use super::{Rank, Tenant};
    use crate::request::Peer;

    #[test]
    fn strangers_are_told_apart_by_what_they_cannot_choose() {
        let tenant = |address: &str| Tenant::of(&Viewer::Anonymous, Peer(address.parse().unwrap()));
        assert_eq!(tenant("192.0.2.1"), tenant("::ffff:192.0.2.1"));
        assert_ne!(tenant("192.0.2.1"), tenant("192.0.2.2"));
        assert_eq!(tenant("2001:db8::1"), tenant("2001:db8::ffff:2"));
        assert_ne!(tenant("2001:db8::1"), tenant("2001:db8:0:1::1"));
    }

    #[test]
    fn a_name_can_only_put_its_client_back() {
        let rank = |tenant: Tenant, name: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(header::USER_AGENT, HeaderValue::from_str(name).unwrap());
            tenant.named(&headers).rank
        };
        let person = Tenant::numbered(1).in_person();
        for (name, expected) in [
            ("git/2.54.0", Rank::Person),
            ("git/2.54.0 (github-actions-checkout)", Rank::Program),
            ("gitlab-runner 18.2.0 linux/amd64", Rank::Program),
            ("git/2.54.0 CI", Rank::Program),
            ("cinema/1", Rank::Person),
        ] {
            assert_eq!(rank(person, name), expected, "{name}");
            assert_eq!(rank(Tenant::numbered(1), name), Rank::Program, "{name}");
        }
        assert_eq!(person.named(&HeaderMap::new()).rank, Rank::Person);
    }
}
