//! The global ids that REST and GraphQL share.
//!
//! An id is a prefix for its kind, an underscore, and its fields in URL-safe Base64. Clients store
//! ids, so this form must not change. Anyone can forge one: authorise its repository, and look its
//! row up within that repository.

use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use domain::accounts::Owner;
use domain::{AccountId, RepositoryKey, TeamId};
use serde::{Serialize, Serializer};

use crate::models::AccountType;

/// A field of a node id. Its text has no colon, which git also forbids in the names of refs.
trait Field: Sized {
    fn read(text: &str) -> Option<Self>;

    fn repository(&self) -> Option<RepositoryKey> {
        None
    }
}

impl Field for RepositoryKey {
    fn read(text: &str) -> Option<Self> {
        text.parse().ok().map(Self)
    }

    fn repository(&self) -> Option<RepositoryKey> {
        Some(*self)
    }
}

macro_rules! fields {
    ($($type:ty: $wrap:expr),*) => {$(
        impl Field for $type {
            fn read(text: &str) -> Option<Self> {
                text.parse().ok().map($wrap)
            }
        }
    )*};
}

fields!(AccountId: AccountId, TeamId: TeamId, i64: |id: i64| id, u64: |number: u64| number, String: |text: String| text);

macro_rules! node_ids {
    ($($prefix:literal $kind:ident($($field:ident: $type:ty),+);)*) => {
        /// The id of an object, with what is needed to authorise and load it.
        #[derive(Clone, Debug, PartialEq, Eq, Hash)]
        pub enum NodeId {
            $(
                #[doc = concat!("Has the prefix `", $prefix, "` and the fields `", stringify!($($field),+), "`.")]
                $kind($($type),+),
            )*
        }

        impl NodeId {
            fn from_fields(prefix: &str, fields: &str) -> Option<Self> {
                let mut fields = fields.split(':');
                let id = match prefix {
                    $($prefix => Self::$kind($(<$type as Field>::read(fields.next()?)?),+),)*
                    _ => return None,
                };
                fields.next().is_none().then_some(id)
            }

            fn to_fields(&self) -> (&'static str, String) {
                match self {
                    $(Self::$kind($($field),+) => ($prefix, [$($field.to_string()),+].join(":")),)*
                }
            }

            /// Returns the repository that the object belongs to.
            pub fn repository(&self) -> Option<RepositoryKey> {
                match self {
                    $(Self::$kind($($field),+) => None$(.or(Field::repository($field)))+,)*
                }
            }
        }
    };
}

node_ids! {
    "U" User(id: AccountId);
    "BOT" Bot(id: AccountId);
    "O" Organization(id: AccountId);
    "T" Team(organization: AccountId, id: TeamId);
    "A" App(id: i64);
    "IN" Installation(id: AccountId);
    "L" License(spdx_id: String);
    "R" Repository(repository: RepositoryKey);
    "I" Issue(repository: RepositoryKey, number: u64);
    "PR" PullRequest(repository: RepositoryKey, number: u64);
    "PURC" PullRequestCommit(repository: RepositoryKey, number: u64, oid: String);
    "IC" IssueComment(repository: RepositoryKey, id: i64);
    "IE" IssueEvent(repository: RepositoryKey, id: i64);
    "LA" Label(repository: RepositoryKey, id: i64);
    "MI" Milestone(repository: RepositoryKey, id: i64);
    "REA" Reaction(repository: RepositoryKey, id: i64);
    "PRR" Review(repository: RepositoryKey, id: i64);
    "PRRC" ReviewComment(repository: RepositoryKey, id: i64);
    "PRRT" ReviewThread(repository: RepositoryKey, id: i64);
    "RR" ReviewRequest(repository: RepositoryKey, id: i64);
    "RE" Release(repository: RepositoryKey, id: i64);
    "RA" ReleaseAsset(repository: RepositoryKey, id: i64);
    "SC" Status(repository: RepositoryKey, id: i64);
    "CR" CheckRun(repository: RepositoryKey, id: i64);
    "CS" CheckSuite(repository: RepositoryKey, id: i64);
    "W" Workflow(repository: RepositoryKey, id: i64);
    "WFR" WorkflowRun(repository: RepositoryKey, id: i64);
    "AR" Artifact(repository: RepositoryKey, id: i64);
    "EN" Environment(repository: RepositoryKey, id: i64);
    "DE" Deployment(repository: RepositoryKey, id: i64);
    "DES" DeploymentStatus(repository: RepositoryKey, id: i64);
    "BPR" BranchProtectionRule(repository: RepositoryKey, id: i64);
    "DK" DeployKey(repository: RepositoryKey, id: i64);
    "RVA" VulnerabilityAlert(repository: RepositoryKey, number: u64);
    "RRS" Ruleset(holder: String, id: i64);
    "P" Package(holder: String, kind: String, encoded_name: String);
    "PV" PackageVersion(package: String, id: i64);
    "PVT" Project(holder: String, number: u64);
    "PVTI" ProjectItem(project: String, id: i64);
    "PVTF" ProjectField(project: String, key: String);
    "PVTV" ProjectView(project: String, id: i64);
    "PWF" ProjectWorkflow(project: String, id: i64);
    "C" Commit(repository: RepositoryKey, oid: String);
    "TREE" Tree(repository: RepositoryKey, oid: String);
    "B" Blob(repository: RepositoryKey, oid: String);
    "TA" Tag(repository: RepositoryKey, oid: String);
    "SCR" StatusCheckRollup(repository: RepositoryKey, oid: String);
    "MQ" MergeQueue(repository: RepositoryKey, branch: String);
    "REF" Ref(repository: RepositoryKey, name: String);
}

impl NodeId {
    /// Returns the id of a user, a bot or an organisation.
    pub fn account(account: &Owner) -> Self {
        match AccountType::of(account) {
            AccountType::User => Self::User(account.id),
            AccountType::Bot => Self::Bot(account.id),
            AccountType::Organization => Self::Organization(account.id),
        }
    }

    /// Returns the field that names the object within its repository.
    pub fn last_field(&self) -> String {
        self.to_fields()
            .1
            .rsplit(':')
            .next()
            .unwrap_or_default()
            .to_owned()
    }

    /// Parses an id.
    pub fn parse(text: &str) -> Option<Self> {
        let (prefix, encoded) = text.split_once('_')?;
        let fields = String::from_utf8(URL_SAFE_NO_PAD.decode(encoded).ok()?).ok()?;
        Self::from_fields(prefix, &fields).filter(|_| !fields.contains('\0'))
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (prefix, fields) = self.to_fields();
        write!(f, "{prefix}_{}", URL_SAFE_NO_PAD.encode(fields))
    }
}

impl Serialize for NodeId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}
