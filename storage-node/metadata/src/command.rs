use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use storage_node_api::limits::MAX_STATEMENTS;
use storage_node_api::map::{DEADLINE_VERSION, MACHINE_VERSION};
use storage_node_api::metadata::{Batch, ExecuteError, Migration, ModuleMigration, Statement};
use storage_node_api::{RequestId, Timestamp};

use crate::rules::Rules;

/// What a log entry of the metadata group asks for.
///
/// Persisted as [`Command::VERSION`] and postcard: variants are only ever added
/// at the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Runs statements in one transaction.
    Execute {
        /// The same in every retry.
        id: RequestId,
        /// In order.
        statements: Vec<Statement>,
    },
    /// Applies one step of the schema, unless its number was applied.
    Migrate(Migration),
    /// Applies one step of a module's schema, unless its number was applied.
    MigrateModule(ModuleMigration),
}

/// An entry that cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CommandError {
    /// It is of another version than this program writes and reads.
    #[error(
        "the metadata command has version {found}, this program knows {}",
        Command::VERSION
    )]
    Version {
        /// The entry's.
        found: u8,
    },
    /// It is to be judged by rules that this program does not have.
    #[error(
        "the metadata command has machine version {found}, this program knows {MACHINE_VERSION}"
    )]
    MachineVersion {
        /// The entry's.
        found: u32,
    },
    /// Its bytes are not a command.
    #[error("the bytes are not a metadata command")]
    Malformed,
}

/// A decoded log entry.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    /// The rules of the machine version under which it was proposed.
    pub(crate) rules: &'static Rules,
    /// `None` below [`DEADLINE_VERSION`].
    pub(crate) timing: Option<Timing>,
    pub(crate) topics: Vec<String>,
    pub(crate) command: Command,
}

/// The times in an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Timing {
    /// The wall clock of the leader that proposed it.
    pub(crate) proposed: Timestamp,
    pub(crate) deadline: Option<Timestamp>,
}

impl Command {
    /// The first byte of an entry since machine version 14. The machine version, the topics and
    /// the command follow, and since version 18 the leader's time and the deadline.
    pub const VERSION: u8 = 2;

    /// The first byte of an entry up to machine version 13. Only the command follows.
    const VERSION_1: u8 = 1;

    /// Encodes a batch for a cluster at this release's machine version, with a clock that stands still.
    pub fn encode(batch: Batch) -> Result<Bytes, ExecuteError> {
        Self::encode_at(batch, MACHINE_VERSION, Timestamp(0))
    }

    /// Encodes a batch for a cluster at `machine_version`, whose leader's clock shows `now`. Refuses what is
    /// invalid or over that version's limits.
    pub fn encode_at(
        batch: Batch,
        machine_version: u32,
        now: Timestamp,
    ) -> Result<Bytes, ExecuteError> {
        batch.validate()?;
        // A node of a later version has to take this batch.
        let rules = Rules::of(machine_version).ok_or(ExecuteError::NoLeader)?;
        let command = match (batch.migration, batch.module) {
            (Some(migration), Some(module)) => {
                Self::MigrateModule(ModuleMigration { module, migration })
            }
            (Some(migration), None) => Self::Migrate(migration),
            _ if batch.statements.len() > MAX_STATEMENTS => return Err(ExecuteError::TooLarge),
            _ => Self::Execute {
                id: batch.id,
                statements: batch.statements,
            },
        };
        let entry = (machine_version, batch.topics, command);
        let timing = Timing {
            proposed: now,
            deadline: batch.deadline,
        };
        let bytes = match machine_version {
            ..DEADLINE_VERSION => postcard::serialize_with_flavor(&entry, vec![Self::VERSION]),
            _ => postcard::serialize_with_flavor(&(entry, timing), vec![Self::VERSION]),
        };
        let bytes = bytes.expect("a command has no type that postcard cannot write");
        if bytes.len() > rules.entry_bytes {
            return Err(ExecuteError::TooLarge);
        }
        Ok(bytes.into())
    }
}

impl Entry {
    /// Decodes the result of [`Command::encode_at`].
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, CommandError> {
        let (rules, (topics, command), timing) = match bytes.split_first() {
            Some((&Command::VERSION_1, body)) => match decode_all(body)? {
                Command::MigrateModule(_) => return Err(CommandError::Malformed),
                command => (&Rules::V13, (Vec::new(), command), None),
            },
            Some((&Command::VERSION, body)) => {
                let (found, rest) =
                    postcard::take_from_bytes(body).map_err(|_| CommandError::Malformed)?;
                let rules = Rules::of(found).ok_or(CommandError::MachineVersion { found })?;
                if found < DEADLINE_VERSION {
                    (rules, decode_all(rest)?, None)
                } else {
                    let (body, timing) = decode_all(rest)?;
                    (rules, body, Some(timing))
                }
            }
            Some((&found, _)) => return Err(CommandError::Version { found }),
            None => return Err(CommandError::Malformed),
        };
        Ok(Self {
            rules,
            timing,
            topics,
            command,
        })
    }
}

fn decode_all<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, CommandError> {
    match postcard::take_from_bytes(bytes) {
        Ok((value, [])) => Ok(value),
        _ => Err(CommandError::Malformed),
    }
}

#[cfg(test)]
mod tests {
    use super::{Command, CommandError, Entry, ModuleMigration, Rules, Timing};
    use storage_node_api::metadata::{Batch, ExecuteError, Guard, Migration, Statement, Value};
    use storage_node_api::{RequestId, Timestamp};

    const NOW: Timestamp = Timestamp(300);

    fn batch() -> Batch {
        let params = [
            Value::Null,
            Value::Integer(-2),
            "t".into(),
            vec![7_u8].into(),
        ];
        let statement = Statement::new("S", params).guarded(Guard::AtLeast(3));
        Batch::new(RequestId([9; 16]), vec![statement])
    }

    #[test]
    fn the_bytes_of_released_commands_do_not_change() {
        let mut golden = vec![1, 0];
        golden.extend([9; 16]);
        golden.extend(b"\x01\x01S\x04\x00\x01\x03\x02\x01t\x03\x01\x07\x01\x01\x03");
        let with_topic = batch().with_topics(["q"]);
        let Batch { id, statements, .. } = batch();
        let first = Entry::decode(&golden).unwrap();
        assert_eq!(first.rules, &Rules::V13);
        assert_eq!(first.command, Command::Execute { id, statements });
        golden.splice(..1, *b"\x02\x0e\x01\x01q");
        assert_eq!(Command::encode_at(with_topic, 14, NOW).unwrap(), golden);
        let entry = Entry::decode(&golden).unwrap();
        assert_eq!(
            (Some(entry.rules), entry.topics),
            (Rules::of(14), vec!["q".to_owned()])
        );
        let migration = Migration {
            number: 2,
            name: "n".to_owned(),
            sql: "M".to_owned(),
        };
        let first = Entry::decode(b"\x01\x01\x02\x01n\x01M").unwrap();
        assert_eq!(first.command, Command::Migrate(migration.clone()));
        let module = "m".to_owned();
        let batch = ModuleMigration { module, migration }.into_batch();
        let bytes = Command::encode_at(batch, 14, NOW).unwrap();
        assert_eq!(bytes.as_ref(), b"\x02\x0e\x00\x02\x01m\x02\x01n\x01M");
    }

    #[test]
    fn entries_have_times_from_version_18_on() {
        let deadline = Timestamp(7);
        let batch = Batch::new(RequestId([9; 16]), Vec::new()).with_deadline(deadline);
        let timing = Timing {
            proposed: NOW,
            deadline: Some(deadline),
        };
        for (version, times, timing) in [
            (17, &[][..], None),
            (18, &[0xac, 2, 1, 7][..], Some(timing)),
        ] {
            let golden = [&[2, version, 0, 0][..], &[9; 16], &[0], times].concat();
            let bytes = Command::encode_at(batch.clone(), version.into(), NOW);
            assert_eq!(bytes.unwrap(), golden);
            assert_eq!(Entry::decode(&golden).unwrap().timing, timing);
        }
    }

    #[test]
    fn commands_read_back_and_other_bytes_are_errors() {
        let bytes = Command::encode(batch()).unwrap();
        let Command::Execute { id, statements } = Entry::decode(&bytes).unwrap().command else {
            panic!("another command");
        };
        assert_eq!(Batch::new(id, statements), batch());
        for end in 1..bytes.len() {
            assert_eq!(Entry::decode(&bytes[..end]), Err(CommandError::Malformed));
        }
        let longer = [&bytes[..], b"x"].concat();
        assert_eq!(Entry::decode(&longer), Err(CommandError::Malformed));
        assert_eq!(
            Entry::decode(b"\x03"),
            Err(CommandError::Version { found: 3 })
        );
        assert_eq!(
            Entry::decode(b"\x02\x7f"),
            Err(CommandError::MachineVersion { found: 127 })
        );
        assert_eq!(Entry::decode(b""), Err(CommandError::Malformed));
    }

    #[test]
    fn a_command_over_a_limit_is_refused_before_it_is_proposed() {
        let many = vec![Statement::new("S", []); 257];
        let large = vec![Statement::new("S", [vec![0_u8; 1 << 16].into()])];
        for statements in [many, large] {
            let batch = Batch::new(RequestId([0; 16]), statements);
            assert_eq!(
                Command::encode_at(batch, 13, NOW),
                Err(ExecuteError::TooLarge)
            );
        }
        let of = |bytes| {
            let statement = Statement::new("S", [vec![0_u8; bytes].into()]);
            Command::encode_at(Batch::new(RequestId([0; 16]), vec![statement]), 14, NOW)
        };
        assert_eq!(of((1 << 20) - 29).unwrap().len(), 1 << 20);
        assert_eq!(of((1 << 20) - 28), Err(ExecuteError::TooLarge));
    }
}
