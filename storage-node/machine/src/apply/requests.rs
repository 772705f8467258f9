//! Which answers are [remembered](crate::answers).

use storage_node_api::map::{ClusterMap, SLOTS_VERSION};
use storage_node_api::order::{Command, Refusal, Reply, Window};

use crate::txn::Txn;

/// Whether the answer is remembered. What changes nothing when it is applied
/// again is not, so that the thousands of parts of one upload do not displace
/// the answers of pushes.
pub(super) fn remembers(command: &Command) -> bool {
    match command {
        Command::Stamped { command, .. } | Command::Windowed { command, .. } => remembers(command),
        Command::Stage { .. }
        | Command::Unstage(_)
        | Command::AdoptMap(_)
        | Command::TruncateEvents { .. }
        | Command::Barrier(_)
        | Command::RaiseMachineVersion(_)
        | Command::BarrierPassed { .. }
        | Command::Hold { .. }
        | Command::Release(_)
        | Command::Restore(_)
        | Command::ChangeSlots { .. }
        | Command::Import(_)
        | Command::ForgetSlots => false,
        Command::Join(_)
        | Command::Started { .. }
        | Command::Found(_)
        | Command::CreateRepository { .. }
        | Command::ForkRepository { .. }
        | Command::SealRepository(_)
        | Command::DeleteRepository(_)
        | Command::SetHead { .. }
        | Command::Push(_)
        | Command::CheckedPush { .. }
        | Command::ReplacePacks(_)
        | Command::PutArtefacts(_)
        | Command::PutBlob { .. }
        | Command::RemoveOwner { .. }
        | Command::SetPolicies { .. }
        | Command::Advance { .. }
        | Command::ChangeMembers { .. } => true,
    }
}

/// Refuses a request that is not remembered, if an earlier attempt may have been forgotten.
pub(super) fn outside(txn: &Txn<'_>, window: Window) -> Option<Reply> {
    let (first, next) = (txn.head.first_request, txn.head.next_request);
    let is_inside = window.group == txn.group && (first..=next).contains(&window.first);
    (!is_inside).then_some(Reply::Refused(Refusal::OutsideWindow { next }))
}

/// Whether the group only says that another has the slot: that one may yet do what was asked, under
/// the same id, and what is remembered here may go there later.
pub(super) fn is_elsewhere(txn: &Txn<'_>, reply: &Reply) -> bool {
    let moves = |map: &ClusterMap| map.machine_version >= SLOTS_VERSION;
    let refused = matches!(reply, Reply::Refused(Refusal::WrongGroup | Refusal::Moving));
    refused && txn.map.as_deref().is_some_and(moves)
}
