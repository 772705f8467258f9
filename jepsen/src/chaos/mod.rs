//! Faults of a chosen mix, for a chosen time, against a cluster in use; then the verdict.
//!
//! Three storage nodes and two frontends run as real processes, each on a host
//! of a network of our own ([`crate::network`]) where this process may make
//! one. Clients compare and swap refs, move groups of refs atomically, make and
//! change repositories of one name, and push packs by real git, through all
//! frontends; what they saw is a [`crate::history`]. First nothing is broken, then the
//! faults come one after the other in an order that follows the seed, then
//! all is mended, and in the end:
//!
//! | verdict | the promise |
//! |---|---|
//! | `refs`, `groups`, `names` | each register is linearizable, the reads after the last fault included: so what was acknowledged is there |
//! | `atomicity` | nobody ever saw one ref of a group moved without the others |
//! | `pushes` | every acknowledged push is whole in a clone through every frontend, and none is there in part |
//! | `clones` | every clone that ended while things broke is whole, with what was acknowledged before it began |
//! | `churn` | repositories whose content others share that are purged, while collectors run, are whole |
//! | `images` | every acknowledged image that was not deleted is pulled whole through every frontend; deleted ones are absent |
//! | `manifests` | no manifest was ever visible with a missing or wrong blob |
//! | `collection` | unreferenced blobs (layers and parts of uploads) were removed, and the nodes completed a collection |
//! | `packages` | every acknowledged version is listed and has the right bytes through every frontend; others are whole or absent |
//! | `merges` | every acknowledged merge is on the base branch exactly once, and pull requests agree with the branch |
//! | `webhooks` | the opening and the merge of every pull request were delivered, and no merge that did not happen |
//! | `jobs` | every acknowledged commit has one run, whose jobs each ran once per attempt and have whole logs |
//! | `github`, `check-runs`, `deliveries` | in a soak: every acknowledged write through GitHub's API exists once, and reached a webhook |
//! | `search` | in a soak: every frontend finds the file of every acknowledged push |
//! | `memory`, `disk`, `queues` | in a long soak: they are level |
//! | `progress`, `survivors` | writes went on while a region was lost, and every call through a frontend elsewhere was answered |
//! | `liveness` | in the end every register is read, and new ones are written, through every frontend |
//! | `replicas` | all replicas of a group have one state hash at one index, and no node lacks a chunk |
//! | `content` | every node that placement names holds every chunk, intact |
//! | `faults` | every fault could be mended, and no process ended by itself |

mod background;
mod bug;
mod field;
mod foreign;
mod github;
mod images;
mod jobs;
mod load;
mod merges;
mod modules;
mod monitor;
mod nemesis;
mod options;
mod packages;
mod page;
mod regions;
mod report;
mod run;
mod runners;
mod schedule;
mod search;
mod sink;
mod trial;
mod whole;
mod workload;

pub mod failover;
pub mod upgrade;

pub use bug::Bug;
pub use options::Options;
pub use report::{Phase, Report};
pub use run::{judge, run};
