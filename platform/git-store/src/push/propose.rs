use git_id::ObjectId;
use git_serve::{RefOutcome, RefRejection};
use storage_node_api::limits::PUSH_PART_COMMANDS;
use storage_node_api::order::{Command, ProposeError, Reply, Staged};
use storage_node_api::refs::{RefCommand, RefOutcome as Outcome};
use storage_node_api::repository::{Actor, Commands, NewPack, Push, Pushed};
use storage_node_api::{RequestId, UploadId};

use super::session::PushContext;
use crate::limits::COMMAND_PART_BYTES;
use crate::pack_store::DurablePack;
use crate::stage::stage;

/// A push in the storage tier's form.
#[derive(Clone, Debug)]
pub(super) struct Proposal {
    pub(super) commands: Vec<RefCommand>,
    pub(super) atomic: bool,
    pub(super) options: Vec<String>,
    /// The pack's checksum and object count.
    pub(super) pack: Option<(ObjectId, u32)>,
}

impl PushContext {
    /// Stages whatever does not fit into one Raft entry, then commits the push under `request`.
    /// `checked` is the version at which its objects passed the connectivity check.
    pub(super) async fn propose(
        &self,
        request: RequestId,
        proposal: &Proposal,
        stored: Option<DurablePack>,
        checked: u64,
    ) -> Result<Pushed, domain::CommitError> {
        let random = &*self.cache.runtime.random;
        let (blobs, commands) = (UploadId::random(random), UploadId::random(random));
        let (pack, mut staged) = new_pack(proposal, stored, blobs);
        let (commands, parts) = split_commands(proposal.commands.clone(), commands);
        staged.extend(parts);
        let slot = self.entry.id.slot();
        let uploads: Vec<UploadId> = staged.iter().filter_map(upload_of).collect();
        let push = Push {
            repository: self.entry.id,
            pack,
            commands,
            atomic: proposal.atomic,
            actor: Actor(self.pusher.authorization.actor()),
            options: proposal.options.clone(),
        };
        let commits = &self.pusher.commits;
        let committed = async {
            stage(commits, slot, staged).await?;
            let command = Command::CheckedPush { push, checked };
            commits.commit_as(request, slot, command).await
        };
        let committed = match committed.await {
            Ok(committed) => committed,
            Err(error) => {
                self.unstage(uploads, &error).await;
                return Err(error);
            }
        };
        match committed.reply {
            Reply::Pushed(pushed) => Ok(pushed),
            Reply::Refused(refusal) => Err(refusal.into()),
            // Any other reply comes from a different software version, so the outcome of the push
            // is unknown.
            _ => Err(ProposeError::Interrupted {
                group: committed.token.group,
            }
            .into()),
        }
    }

    /// Discards the staged parts of a refused push. If the push may still be applied, they are left
    /// for the group to expire.
    async fn unstage(&self, mut uploads: Vec<UploadId>, error: &domain::CommitError) {
        if !matches!(error, domain::CommitError::Refused(_)) {
            return;
        }
        uploads.dedup();
        for upload in uploads {
            let command = Command::Unstage(upload);
            if let Err(error) = self
                .pusher
                .commits
                .commit(self.entry.id.slot(), command)
                .await
            {
                tracing::debug!(%error, "cannot unstage the parts of a refused push");
            }
        }
    }
}

fn upload_of(command: &Command) -> Option<UploadId> {
    match command {
        Command::Stage { upload, .. } => Some(*upload),
        _ => None,
    }
}

fn new_pack(
    proposal: &Proposal,
    stored: Option<DurablePack>,
    upload: UploadId,
) -> (Option<NewPack>, Vec<Command>) {
    let (Some(stored), Some((checksum, objects))) = (stored, proposal.pack) else {
        return (None, Vec::new());
    };
    let (pack, staged) = stored.into_new_pack(checksum, objects, upload);
    (Some(pack), staged)
}

/// Returns the ref commands as the entry carries them, and the parts to stage first.
fn split_commands(commands: Vec<RefCommand>, upload: UploadId) -> (Commands, Vec<Command>) {
    let mut parts = vec![Vec::new()];
    let mut bytes = 0;
    for command in commands {
        // Three ids of at most 33 bytes and the name, each with its length.
        let size = command.name.as_str().len() + 128;
        let part = parts.last_mut().expect("there is a first part");
        if part.len() >= PUSH_PART_COMMANDS || bytes + size > COMMAND_PART_BYTES {
            parts.push(vec![command]);
            bytes = size;
        } else {
            part.push(command);
            bytes += size;
        }
    }
    if parts.len() == 1 {
        return (Commands::Inline(parts.remove(0)), Vec::new());
    }
    let count = u32::try_from(parts.len()).expect("a push has fewer than 2^32 commands");
    let stage = |(commands, part)| Command::Stage {
        upload,
        part,
        content: Staged::Commands(commands),
    };
    (
        Commands::Staged {
            upload,
            parts: count,
        },
        parts.into_iter().zip(0..).map(stage).collect(),
    )
}

/// Converts the storage tier's outcome of a ref command to git's.
pub(super) fn outcome(command: &RefCommand, outcome: Outcome) -> RefOutcome {
    match outcome {
        Outcome::Updated => Ok(()),
        Outcome::Stale { actual } => Err(match (command.old, actual) {
            (None, _) => RefRejection::Exists,
            (Some(_), None) => RefRejection::Missing,
            (Some(_), Some(_)) => RefRejection::StaleOldValue,
        }),
        Outcome::Conflict { with } => Err(RefRejection::NameConflict { existing: with }),
        Outcome::Aborted => Err(RefRejection::AtomicTransaction),
    }
}

#[cfg(test)]
mod tests {
    use git_id::{ObjectId, RefName};
    use storage_node_api::UploadId;
    use storage_node_api::limits::{MAX_COMMAND_BYTES, PUSH_PART_COMMANDS};
    use storage_node_api::order::{Command, Staged};
    use storage_node_api::refs::{RefCommand, Target};
    use storage_node_api::repository::Commands;

    use super::split_commands;

    fn commands(count: usize, name_bytes: usize) -> Vec<RefCommand> {
        let id = ObjectId::from_bytes(&[7; 32]).unwrap();
        let name = |number| RefName::branch(&format!("{number:0name_bytes$}")).unwrap();
        let target = Some(Target {
            id,
            peeled: Some(id),
        });
        let command = |number| RefCommand {
            name: name(number),
            old: Some(id),
            new: target,
        };
        (0..count).map(command).collect()
    }

    #[test]
    fn few_commands_are_inline_and_many_are_staged() {
        let upload = UploadId([1; 16]);
        for (count, name_bytes, parts) in [
            (0, 1, 0),
            (1, 1, 0),
            (PUSH_PART_COMMANDS, 10, 0),
            (PUSH_PART_COMMANDS + 1, 10, 2),
            (100, 1000, 5),
            (10_000, 20, 79),
        ] {
            let all = commands(count, name_bytes);
            let (carried, staged) = split_commands(all.clone(), upload);
            assert_eq!(staged.len(), parts, "{count} of {name_bytes}");
            let reassembled: Vec<RefCommand> = match carried {
                Commands::Inline(commands) => commands,
                Commands::Staged { parts: count, .. } => {
                    assert_eq!(usize::try_from(count).unwrap(), parts);
                    let content = staged.into_iter().map(|command| match command {
                        Command::Stage {
                            content: Staged::Commands(commands),
                            ..
                        } => commands,
                        other => panic!("{other:?}"),
                    });
                    content
                        .inspect(|part| assert!(bytes(part) < MAX_COMMAND_BYTES))
                        .flatten()
                        .collect()
                }
            };
            assert_eq!(reassembled, all);
        }
    }

    fn bytes(part: &[RefCommand]) -> usize {
        part.iter()
            .map(|command| command.name.as_str().len() + 128)
            .sum()
    }
}
