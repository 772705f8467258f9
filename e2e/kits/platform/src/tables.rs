//! The tables of a module that a test does not mount.

use frontend::Module;
use platform_db::Schema;

/// A module that only creates another module's tables, for code that reads them.
#[derive(Debug)]
pub struct Tables(pub Schema);

impl Module for Tables {
    fn schema(&self) -> Option<Schema> {
        Some(self.0)
    }
}
