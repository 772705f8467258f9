//! Bringing a schema up to date, alike on every backend.
//!
//! Each migration is one [`Batch`] of its own, so that it travels like every
//! other write and commits whole or not at all. The backend keeps the number
//! and the hash of the text of what it has applied and answers them to
//! [`APPLIED`]; it refuses a number that does not follow the last, and does
//! nothing for one that it has applied with the same text. That makes a
//! migration idempotent by its number: several programs may bring the same
//! schema up to date at once.
//!
//! The base schema and each module are numbered separately. A program checks and applies the
//! migrations that it knows and ignores all others, so migrations must be additive.

use std::collections::BTreeMap;

use crate::metadata::{
    Batch, ExecuteError, Metadata, MigrateError, Migration, ModuleMigration, QueryError, Statement,
    Value,
};
use crate::{ReadPoint, RequestId};

/// The query that every backend answers: the number and
/// [`text_hash`](Migration::text_hash) of each applied migration, in order.
pub const APPLIED: &str = "SELECT number, text_hash FROM _devflow_migrations ORDER BY number";

/// Like [`APPLIED`], for the module `$1`. A backend recognises this exact text; one without
/// modules refuses it as a bad statement.
pub const APPLIED_IN_MODULE: &str =
    "SELECT number, text_hash FROM _devflow_module_migrations WHERE module = $1 ORDER BY number";

impl Migration {
    /// The BLAKE3 hash of the SQL text, by which an edit is found out.
    pub fn text_hash(&self) -> [u8; 32] {
        *blake3::hash(self.sql.as_bytes()).as_bytes()
    }

    /// The batch that applies it. Its id follows from the text: backends do not
    /// remember ids of migrations, the number takes their place.
    pub fn into_batch(self) -> Batch {
        let mut id = [0; 16];
        id.copy_from_slice(&self.text_hash()[..16]);
        Batch {
            migration: Some(self),
            ..Batch::new(RequestId(id), Vec::new())
        }
    }
}

impl ModuleMigration {
    /// The batch that applies it.
    pub fn into_batch(self) -> Batch {
        Batch {
            module: Some(self.module),
            ..self.migration.into_batch()
        }
    }
}

/// Applies those of `migrations` that are missing, in order. Implements
/// [`Metadata::migrate`] and, with a module, [`Metadata::migrate_module`].
pub async fn bring_up_to_date<M: Metadata + ?Sized>(
    metadata: &M,
    module: Option<&str>,
    migrations: &[Migration],
) -> Result<(), MigrateError> {
    if migrations.is_empty() {
        return Ok(());
    }
    for (migration, number) in migrations.iter().zip(1..) {
        if migration.number != number {
            return Err(MigrateError::Failed {
                number: migration.number,
                source: ExecuteError::BadStatement {
                    statement: 0,
                    message: format!("the {number}th migration has another number"),
                },
            });
        }
    }
    let applied = applied(metadata, module).await?;
    for migration in migrations {
        if !is_applied(&applied, migration)? {
            apply(metadata, module, migration).await?;
        }
    }
    Ok(())
}

async fn apply<M: Metadata + ?Sized>(
    metadata: &M,
    module: Option<&str>,
    migration: &Migration,
) -> Result<(), MigrateError> {
    let batch = Batch {
        module: module.map(str::to_owned),
        ..migration.clone().into_batch()
    };
    let source = match metadata.execute(batch).await {
        Ok(_) => return Ok(()),
        Err(source) => source,
    };
    // Another program may have been faster.
    if is_applied(&applied(metadata, module).await?, migration)? {
        return Ok(());
    }
    Err(MigrateError::Failed {
        number: migration.number,
        source,
    })
}

async fn applied<M: Metadata + ?Sized>(
    metadata: &M,
    module: Option<&str>,
) -> Result<BTreeMap<u32, Vec<u8>>, MigrateError> {
    let statement = match module {
        None => Statement::new(APPLIED, []),
        Some(module) => Statement::new(APPLIED_IN_MODULE, [module.into()]),
    };
    let rows = metadata.query(ReadPoint::Linearizable, statement).await?;
    let mut applied = BTreeMap::new();
    for row in rows.rows {
        let [Value::Integer(number), Value::Blob(hash)] = row.as_slice() else {
            return Err(unreadable());
        };
        let number = u32::try_from(*number).map_err(|_| unreadable())?;
        applied.insert(number, hash.clone());
    }
    Ok(applied)
}

fn unreadable() -> MigrateError {
    MigrateError::Read(QueryError::BadStatement {
        message: "the record of migrations holds something unexpected".to_owned(),
    })
}

fn is_applied(
    applied: &BTreeMap<u32, Vec<u8>>,
    migration: &Migration,
) -> Result<bool, MigrateError> {
    match applied.get(&migration.number) {
        None => Ok(false),
        Some(hash) if *hash == migration.text_hash() => Ok(true),
        Some(_) => Err(MigrateError::Changed {
            number: migration.number,
        }),
    }
}
