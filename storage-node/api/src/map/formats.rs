//! The machine versions at which stored formats changed.
//!
//! Those up to [`OLDEST_PEER_VERSION`](super::OLDEST_PEER_VERSION) serve only to read maps and backups, and to replay a
//! log as the release that wrote it did. Other code assumes them.

/// A map has policies by region and nodes that are drained.
pub const POLICIES_VERSION: u32 = 2;

/// The collector's clock advances, and removed manifests stay listed until their group's next barrier.
pub const COLLECTION_VERSION: u32 = 3;

/// A map has [`Members`](super::Members), and receipts of nodes that are drained do not count.
pub const MEMBERS_VERSION: u32 = 3;

/// Slots move between groups. A refusal because another group owns the slot is not remembered.
pub const SLOTS_VERSION: u32 = 4;

/// A group records how far it has forgotten the manifests that were removed before its last barrier.
pub const FORGOTTEN_VERSION: u32 = 8;

/// A group stores its replies in pages.
pub const ANSWERS_VERSION: u32 = 9;

/// The stored reply to a push of many refs says only which of them moved.
pub const SHORT_ANSWERS_VERSION: u32 = 11;

/// A map has [`DomainOrder`](super::DomainOrder)s.
pub const DOMAIN_ORDERS_VERSION: u32 = 13;

/// SQL entries name their rules and carry topics, and modules have their own migrations.
pub const MODULES_VERSION: u32 = 14;

/// A map has a [`TrustList`](super::TrustList) and [`ResidencyRules`](super::ResidencyRules).
pub const ACCESS_VERSION: u32 = 17;

/// SQL entries carry the leader's time and a deadline, and other commands a [`Window`](crate::order::Window).
pub const DEADLINE_VERSION: u32 = 18;
