//! Replays the corpus of `platform/fuzz`.

#[path = "../../../fuzz/targets.rs"]
mod targets;

use std::fs;
use std::path::Path;

#[test]
fn seeds_are_accepted_and_former_crashes_are_survived() {
    let root = Path::new("../fuzz");
    let manifest = fs::read_to_string(root.join("Cargo.toml")).unwrap();
    for (name, target) in targets::ALL {
        assert!(manifest.contains(&format!("name = \"{name}\"\n")), "{name}");
        for file in fs::read_dir(root.join("corpus").join(name)).unwrap() {
            let file = file.unwrap();
            let is_accepted = target(&fs::read(file.path()).unwrap());
            let is_crash = file.file_name().to_string_lossy().starts_with("crash-");
            assert!(is_accepted || is_crash, "{}", file.path().display());
        }
    }
}
