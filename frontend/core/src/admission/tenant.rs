use std::hash::{DefaultHasher, Hash, Hasher};

use domain::permissions::Means;
use domain::{AccountId, RepositoryKey, Viewer};
use http::{HeaderMap, header};
use platform_resources::{Class, TenantId, Work};

use crate::request::Peer;

/// The account or address whose share a request counts against.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Tenant {
    pub(super) rank: Rank,
    pub(crate) identity: Identity,
    is_fetching: bool,
}

/// Identifies the tenants that have one limit of running requests.
pub(super) type Share = (Rank, TenantId, bool);

/// Priority in the queue. It follows from the kind of credential, because a client could fake
/// anything else.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    /// A person: signed in with a password, a session, or their own key or certificate.
    Person,
    /// Automation: access tokens, deploy keys and anonymous clients.
    Program,
}

/// A client with a queue and a rate limit of its own. Several may share a [`TenantId`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Identity {
    /// An account, from any address.
    User(AccountId),
    /// The CI jobs or deploy keys of a repository, and the account that they are charged to.
    Repository(AccountId, RepositoryKey),
    /// Anonymous clients of one [network](Peer::network).
    Network(Peer),
    /// Clients of one network whose credentials are checked later.
    Unidentified(Peer),
    /// Clients of one network on the pages for signing in.
    SigningIn(Peer),
}

/// Words in a user agent that mark automation, as in `git/2.54.0 (github-actions-checkout)` and
/// `gitlab-runner 18.2.0`.
const PROGRAMS: [&str; 5] = ["actions", "bot", "ci", "jenkins", "runner"];

impl Tenant {
    /// Returns the tenant of a request.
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
        let identity = match viewer {
            Viewer::SignedIn(signed_in) => match signed_in.user.job {
                Some(job) => Identity::Repository(job.owner, job.repository),
                None => Identity::User(signed_in.user.id),
            },
            Viewer::DeployKey(key) => Identity::Repository(key.by, key.repository),
            Viewer::Anonymous => Identity::Network(peer.network()),
        };
        Self {
            rank,
            ..Self::program(identity)
        }
    }

    fn program(identity: Identity) -> Self {
        Self {
            rank: Rank::Program,
            identity,
            is_fetching: false,
        }
    }

    /// Marks a request of git or a package client. An anonymous one then does not wait behind a crawler's pages.
    pub fn fetching(self) -> Self {
        Self {
            is_fetching: self.id() == TenantId::ANONYMOUS,
            ..self
        }
    }

    /// Returns the tenant of a repository's CI jobs.
    pub fn of_jobs(repository: &domain::Repository) -> Self {
        Self::program(Identity::Repository(repository.owner.id, repository.key))
    }

    /// Returns the tenant of a client that is signing in. It does not wait behind crawlers.
    pub fn signing_in(peer: Peer) -> Self {
        Self::program(Identity::SigningIn(peer.network()))
    }

    /// Returns the tenant of a client whose credentials or signed link are checked later.
    pub fn unidentified(peer: Peer) -> Self {
        Self::program(Identity::Unidentified(peer.network()))
    }

    /// Returns the tenant of the running request or job.
    pub(super) fn current() -> Self {
        Self::with_id(Work::current_tenant())
    }

    pub(super) fn with_id(id: TenantId) -> Self {
        Self::program(Identity::User(AccountId(id.0)))
    }

    /// Returns the party that is charged.
    pub fn id(self) -> TenantId {
        match self.identity {
            Identity::User(account) | Identity::Repository(account, _) => TenantId(account.0),
            Identity::Network(_) => TenantId::ANONYMOUS,
            Identity::SigningIn(_) => TenantId::SIGNING_IN,
            Identity::Unidentified(_) => TenantId::UNIDENTIFIED,
        }
    }

    /// Returns the key of the share that it counts against.
    pub(super) fn share(self) -> Share {
        (self.rank, self.id(), self.is_fetching)
    }

    /// Charges work to it, and returns whether that changed anything.
    pub(super) fn assign(self, work: &Work, is_transfer: bool) -> bool {
        let class = match self.rank {
            _ if is_transfer || self.is_fetching => Class::Transfer,
            Rank::Person => Class::Interactive,
            Rank::Program => Class::Automated,
        };
        let mut source = DefaultHasher::new();
        self.identity.hash(&mut source);
        work.assign(self.id(), class, source.finish())
    }

    /// Lowers the priority if the user agent marks automation. It never raises it.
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

    /// Returns a program's tenant for tests.
    #[cfg(test)]
    pub fn numbered(number: u8) -> Self {
        Self::program(Identity::User(AccountId(number.into())))
    }

    /// Gives it a person's priority.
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
    fn anonymous_tenants_are_addresses_or_ipv6_networks() {
        let tenant = |address: &str| Tenant::of(&Viewer::Anonymous, Peer(address.parse().unwrap()));
        assert_eq!(tenant("192.0.2.1"), tenant("::ffff:192.0.2.1"));
        assert_ne!(tenant("192.0.2.1"), tenant("192.0.2.2"));
        assert_eq!(tenant("2001:db8::1"), tenant("2001:db8::ffff:2"));
        assert_ne!(tenant("2001:db8::1"), tenant("2001:db8:0:1::1"));
    }

    #[test]
    fn anonymous_fetches_queue_apart_from_pages_and_are_charged_with_them() {
        let pages = Tenant::of(&Viewer::Anonymous, Peer("192.0.2.1".parse().unwrap()));
        assert_ne!(pages.fetching().share(), pages.share());
        assert_eq!(pages.fetching().id(), pages.id());
        assert_eq!(Tenant::numbered(1).fetching(), Tenant::numbered(1));
    }

    #[test]
    fn a_user_agent_can_only_lower_priority() {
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
