//! The results of test binaries that passed, keyed by the content of what they ran and read.

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::Duration;

use super::binaries::TestBinary;
use crate::files;
use crate::outcome::Outcome;

/// The age at which a result expires, so that a lucky pass or an input that the key misses cannot hide a failure for long.
const MAX_AGE: Duration = Duration::from_secs(3 * 24 * 3600);

/// The stored result of one binary.
pub(super) struct Entry {
    file: PathBuf,
    key: String,
}

impl Entry {
    /// Returns the entry for the binary's present inputs, or `None` if the binary must always run.
    pub(super) fn new(binary: &TestBinary, file: PathBuf) -> Option<Self> {
        // These hold the tests of released data and of real clusters.
        if binary.starts_server {
            return None;
        }
        let mut hasher = DefaultHasher::new();
        MACHINE.hash(&mut hasher);
        for program in binary.crate_programs.iter().chain([&binary.program]) {
            build_id(program)?.hash(&mut hasher);
        }
        hash_files(&binary.directory, &mut hasher)?;
        let key = format!("{:x}", hasher.finish());
        Some(Self { file, key })
    }

    /// Returns the stored outcome, in which passed tests count as cached and skipped ones as skipped.
    pub(super) fn load(&self, name: &str) -> Option<Outcome> {
        let written = fs::metadata(&self.file).and_then(|it| it.modified()).ok()?;
        written.elapsed().ok().filter(|age| *age < MAX_AGE)?;
        let stored = fs::read_to_string(&self.file).ok()?;
        let (_, output) = stored
            .split_once('\n')
            .filter(|(key, _)| *key == self.key)?;
        let mut outcome = Outcome::parse(name, output)?;
        outcome.cached = std::mem::take(&mut outcome.passed);
        Some(outcome)
    }

    /// Stores the output of a run without failures. A failure deletes the earlier result.
    pub(super) fn store(&self, outcome: &Outcome, output: &str) -> std::io::Result<()> {
        match outcome.failed.is_empty() {
            true => fs::write(&self.file, format!("{}\n{output}", self.key)),
            false => fs::write(&self.file, ""),
        }
    }
}

/// A hash of the kernel's version, the system's packages, the programs on the `PATH` and the variables that tests read.
static MACHINE: LazyLock<u64> = LazyLock::new(|| {
    let mut hasher = DefaultHasher::new();
    for file in ["/proc/version", "/var/lib/dpkg/status"] {
        fs::read(file).ok().hash(&mut hasher);
    }
    for (name, value) in std::collections::BTreeMap::from_iter(std::env::vars_os()) {
        let name = name.to_string_lossy();
        if ["DEVFLOW_", "FUZZ_", "PROPTEST_", "TEST_"]
            .iter()
            .any(|it| name.starts_with(it))
        {
            (name, value).hash(&mut hasher);
        }
    }
    let mut programs = std::collections::BTreeMap::new();
    let path = std::env::var_os("PATH").unwrap_or_default();
    for entry in std::env::split_paths(&path)
        .flat_map(fs::read_dir)
        .flatten()
        .flatten()
    {
        let size = || fs::metadata(entry.path()).map(|it| it.len()).ok();
        programs.entry(entry.file_name()).or_insert_with(size);
    }
    programs.hash(&mut hasher);
    hasher.finish()
});

/// Returns the hash of its content that the linker wrote into a program's header.
fn build_id(program: &Path) -> Option<Vec<u8>> {
    // The type and the name of the ELF note, between the size of the id and the id.
    const NOTE: &[u8] = b"\x03\0\0\0GNU\0";
    let mut header = Vec::new();
    File::open(program)
        .ok()?
        .take(4096)
        .read_to_end(&mut header)
        .ok()?;
    let at = header.windows(NOTE.len()).position(|it| it == NOTE)?;
    let size = usize::from(header[at.checked_sub(4)?]);
    Some(header[at + NOTE.len()..].get(..size)?.to_vec())
}

/// Hashes the files of a crate, and those outside it that its code names by a relative path.
fn hash_files(directory: &Path, hasher: &mut DefaultHasher) -> Option<()> {
    let mut inputs = files::list(directory).ok()?;
    for entry in fs::read_dir(directory).ok()?.flatten() {
        // A crate inside this one's directory counts through the binary, if at all.
        let nested = entry.path();
        if nested.join("Cargo.toml").exists() {
            inputs.retain(|file| !file.starts_with(&nested));
        }
    }
    let sources = inputs
        .iter()
        .filter(|it| it.extension().is_some_and(|end| end == "rs"));
    let sources: String = sources.flat_map(fs::read_to_string).collect();
    for rest in sources.split("\"../").skip(1) {
        let path = Path::new("..").join(rest.split(['"', '{']).next()?);
        let depth = path.iter().filter(|part| *part == "..").count();
        // Any other path is a test's bad input: no crate is more than two levels deep.
        if path.is_relative() && path.file_name().is_some() && depth <= 2 {
            inputs.extend(files::list(&directory.join(path)).ok()?);
        }
    }
    for file in inputs {
        (file.strip_prefix(directory).ok()?, fs::read(&file).ok()?).hash(hasher);
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::Scratch;

    const OUTPUT: &str = "---- s3 stdout ----\nSKIPPED: no server\n\
                          test result: ok. 3 passed; 0 failed; 0 ignored;";

    fn program(id: &str) -> String {
        format!("\x02\0\0\0\x03\0\0\0GNU\0{id}")
    }

    fn binary(scratch: &Scratch, checkout: &str) -> TestBinary {
        scratch.write(&format!("{checkout}/kv/main.rs"), "read(\"../corpus\")");
        scratch.write(&format!("{checkout}/corpus/input"), "one");
        TestBinary {
            name: "kv".to_owned(),
            directory: scratch.0.join(checkout).join("kv"),
            program: scratch.write("harness", program("aa")),
            crate_programs: vec![scratch.write("tool", program("bb"))],
            ..TestBinary::default()
        }
    }

    #[test]
    fn a_result_is_reused_in_another_checkout_until_an_input_changes() {
        let scratch = Scratch::new("results");
        let entry = |binary: &TestBinary| Entry::new(binary, scratch.0.join("result")).unwrap();
        entry(&binary(&scratch, "a"))
            .store(&Outcome::default(), OUTPUT)
            .unwrap();
        scratch.write("b/kv/nested/Cargo.toml", "");
        for changed in ["harness", "tool", "b/corpus/input", "b/kv/fixture"] {
            let binary = binary(&scratch, "b");
            let outcome = entry(&binary).load("kv").unwrap();
            assert_eq!((outcome.passed, outcome.cached), (0, 2));
            assert_eq!(outcome.skipped, ["kv s3: no server"]);
            scratch.write(changed, program("cc"));
            assert_eq!(entry(&binary).load("kv"), None, "{changed}");
        }
    }

    #[test]
    fn an_old_result_expires() {
        let scratch = Scratch::new("expiry");
        let entry = Entry::new(&binary(&scratch, "a"), scratch.0.join("result")).unwrap();
        entry.store(&Outcome::default(), OUTPUT).unwrap();
        assert!(entry.load("kv").is_some());
        let long_ago = std::time::SystemTime::now() - MAX_AGE;
        File::open(&entry.file)
            .unwrap()
            .set_modified(long_ago)
            .unwrap();
        assert_eq!(entry.load("kv"), None);
    }

    #[test]
    fn failures_real_servers_and_programs_without_an_id_are_not_cached() {
        let scratch = Scratch::new("uncached");
        let entry = |binary: &TestBinary| Entry::new(binary, scratch.0.join("result"));
        let mut binary = binary(&scratch, "a");
        let (stored, mut outcome) = (entry(&binary).unwrap(), Outcome::default());
        stored.store(&outcome, OUTPUT).unwrap();
        outcome.failed.push("kv: hung".to_owned());
        stored.store(&outcome, OUTPUT).unwrap();
        assert_eq!(stored.load("kv"), None);

        binary.starts_server = true;
        assert!(entry(&binary).is_none());
        binary.starts_server = false;
        scratch.write("harness", "no note");
        assert!(entry(&binary).is_none());
    }
}
