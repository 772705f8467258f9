use anyhow::Context;
use rand::rngs::StdRng;

use super::{Field, Nemesis};

/// A crash of the PostgreSQL server, which recovers from its log when it starts again.
pub(super) struct Database;

impl Nemesis for Database {
    fn start(&mut self, field: &mut Field, _: &mut StdRng) -> anyhow::Result<String> {
        field.postgres.as_mut().context("no server")?.crash()?;
        Ok("PostgreSQL crashes".to_owned())
    }

    fn heal(&mut self, field: &mut Field) -> anyhow::Result<()> {
        field.postgres.as_mut().context("no server")?.restart()
    }
}
