use rand::rngs::StdRng;

use super::{Field, Nemesis};

/// `kill -9` to a frontend.
#[derive(Default)]
pub(super) struct Frontend {
    killed: Option<usize>,
}

impl Nemesis for Frontend {
    fn start(&mut self, field: &mut Field, random: &mut StdRng) -> anyhow::Result<String> {
        let index = field.choose_frontend(random);
        self.killed = Some(index);
        field.cluster.frontends[index].kill()?;
        Ok(format!("frontend{}", index + 1))
    }

    fn heal(&mut self, field: &mut Field) -> anyhow::Result<()> {
        match self.killed.take() {
            Some(index) => field.cluster.frontends[index].restart(),
            None => Ok(()),
        }
    }
}
