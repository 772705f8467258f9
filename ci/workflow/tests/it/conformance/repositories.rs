//! Parses and plans the workflows of real repositories.

use std::error::Error;
use std::path::Path;

use ci_workflow::action::Action;
use ci_workflow::matrix::Strategy;
use ci_workflow::{Contexts, JobBody, Uses, Workflow};

#[derive(Default)]
struct Counts {
    workflows: usize,
    actions: usize,
    planned_jobs: usize,
    dynamic_matrices: usize,
}

fn plan(path: &Path, counts: &mut Counts) -> Result<(), Box<dyn Error>> {
    let content = std::fs::read(path)?;
    if path.file_stem() == Some("action".as_ref()) {
        Action::parse(&content)?;
        counts.actions += 1;
        return Ok(());
    }
    for job in Workflow::parse(&content)?.jobs {
        if serde_json::to_string(&job.strategy.to_value())?.contains("${{") {
            counts.dynamic_matrices += 1;
        } else {
            let strategy = Strategy::evaluate(&job.strategy, &Contexts::default())?;
            counts.planned_jobs += strategy.combinations.len();
        }
        crate::parse::assert_reaches_runner(&job);
        if let JobBody::Call(call) = &job.body
            && let Uses::Local(called) = &call.uses
        {
            let called = path.with_file_name(called.rsplit('/').next().unwrap());
            Workflow::parse(&std::fs::read(called)?)?.check_call(call)?;
        }
    }
    counts.workflows += 1;
    Ok(())
}

#[test]
#[ignore = "needs test data: run ./dev conformance actions PATH WORKFLOWS"]
fn repositories() {
    let Some(directory) = std::env::var_os("ACTIONS_REAL_WORKFLOWS") else {
        println!("SKIPPED: ACTIONS_REAL_WORKFLOWS is not set");
        return;
    };
    let (mut counts, mut failures) = (Counts::default(), Vec::new());
    for path in super::files(Path::new(&directory)) {
        if let Err(error) = plan(&path, &mut counts) {
            failures.push(format!("{}: {error}", path.display()));
        }
    }
    println!(
        "repositories: {} workflows and {} actions parse, {} do not; {} jobs planned, \
         {} strategies with expressions left out",
        counts.workflows,
        counts.actions,
        failures.len(),
        counts.planned_jobs,
        counts.dynamic_matrices
    );
    assert!(
        counts.workflows > 0 && failures.is_empty(),
        "{}",
        failures.join("\n")
    );
}
