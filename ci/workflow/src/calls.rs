//! Checks the calls of reusable workflows.

use std::collections::HashSet;

use crate::parse::{Faults, quote};
use crate::{Call, Error, Errors, JobBody, MAX_JOBS, Node, Permissions, Secrets, Workflow};

/// The most levels of workflows, counting the first caller.
pub const MAX_CALL_DEPTH: usize = 10;
/// The most different workflows that one run calls.
pub const MAX_CALLED_WORKFLOWS: usize = 50;

impl Workflow {
    /// Checks the call of this workflow by `caller`: that it has `workflow_call`, and that the call
    /// gives the required inputs and secrets and no others. Positions are in the caller's file.
    pub fn check_call(&self, caller: &Call) -> Result<(), Errors> {
        let Some(trigger) = self.trigger("workflow_call") else {
            let target = quote(&caller.uses.to_string());
            let message =
                format!("{target} cannot be called, because it lacks `on: workflow_call`");
            return Err(Error::new(caller.position, message).into());
        };
        let mut faults = Faults::default();
        let is_named = |key: &Node, name: &str| key.as_str().eq_ignore_ascii_case(name);
        let mut require = |given: &Node, kind: &str, name: &str| {
            if !given.entries().iter().any(|(key, _)| is_named(key, name)) {
                let message = format!("the called workflow requires the {kind} {}", quote(name));
                faults.add(caller.position, message);
            }
        };
        for input in trigger.inputs.iter().filter(|input| input.is_required) {
            require(&caller.with, "input", &input.name);
        }
        if let Secrets::Listed(given) = &caller.secrets {
            for (name, _) in trigger
                .secrets
                .iter()
                .filter(|(_, is_required)| *is_required)
            {
                require(given, "secret", name);
            }
            for (key, _) in given.entries() {
                if !trigger.secrets.iter().any(|(name, _)| is_named(key, name)) {
                    let message = format!("the workflow has no secret {}", quote(key.as_str()));
                    faults.add(key.position, message);
                }
            }
        }
        for (key, value) in caller.with.entries() {
            let input = faults.keep(key, trigger.input(key.as_str()));
            if let Some(input) = input.filter(|_| !value.has_expression()) {
                faults.keep(value, input.convert(&value.to_value()));
            }
        }
        faults.finish(())
    }
}

/// A function that finds the target of a call in the named file. It returns the target with a name
/// that is the same for all calls of that file, or the reason why it cannot be called.
pub type Lookup<'a, 'w> = &'a dyn Fn(&str, &Call) -> Result<(String, &'w Workflow), String>;

/// Checks every call that `root` makes, directly or not: its inputs and secrets, the limits, that no
/// workflow calls itself, and that permissions only narrow. `default` holds the permissions of a job
/// that states none. An error comes with the name of the file that its positions refer to.
pub fn check_calls<'w>(
    file: &str,
    root: &'w Workflow,
    default: &Permissions,
    lookup: Lookup<'_, 'w>,
) -> Result<(), (String, Errors)> {
    let mut walk = Walk {
        lookup,
        called: HashSet::new(),
        jobs: root.jobs.len(),
    };
    walk.visit(&[file], root, default)
}

struct Walk<'a, 'w> {
    lookup: Lookup<'a, 'w>,
    called: HashSet<String>,
    jobs: usize,
}

impl Walk<'_, '_> {
    /// Checks the calls of the workflow at the end of `chain`.
    fn visit(
        &mut self,
        chain: &[&str],
        workflow: &Workflow,
        inherited: &Permissions,
    ) -> Result<(), (String, Errors)> {
        let file = chain.last().copied().unwrap_or_default();
        let fail =
            |position, message| (file.to_owned(), Errors::from(Error::new(position, message)));
        for job in &workflow.jobs {
            let JobBody::Call(call) = &job.body else {
                continue;
            };
            let (name, called) =
                (self.lookup)(file, call).map_err(|why| fail(call.position, why))?;
            self.count(chain, &name, called)
                .map_err(|why| fail(call.position, why))?;
            called
                .check_call(call)
                .map_err(|errors| (file.to_owned(), errors))?;
            let stated = job.permissions.as_ref().or(workflow.permissions.as_ref());
            let allowed = stated.unwrap_or(inherited);
            check_permissions(&name, called, allowed).map_err(|why| fail(job.position, why))?;
            self.visit(&[chain, &[name.as_str()]].concat(), called, allowed)?;
        }
        Ok(())
    }

    fn count(&mut self, chain: &[&str], name: &str, called: &Workflow) -> Result<(), String> {
        self.called.insert(name.to_owned());
        self.jobs += called.jobs.len();
        Err(if chain.contains(&name) {
            format!("the workflow {} calls itself", quote(name))
        } else if chain.len() >= MAX_CALL_DEPTH {
            format!("workflows may be nested at most {MAX_CALL_DEPTH} levels deep")
        } else if self.called.len() > MAX_CALLED_WORKFLOWS {
            format!("a run may call at most {MAX_CALLED_WORKFLOWS} different workflows")
        } else if self.jobs > MAX_JOBS {
            format!("a workflow and those that it calls may have at most {MAX_JOBS} jobs")
        } else {
            return Ok(());
        })
    }
}

fn check_permissions(name: &str, called: &Workflow, allowed: &Permissions) -> Result<(), String> {
    let of_jobs = called.jobs.iter().flat_map(|job| &job.permissions);
    let requested = called.permissions.iter().chain(of_jobs);
    let mut levels = requested.flat_map(|permissions| &permissions.0);
    match levels.find(|(scope, level)| **level > allowed.level(scope)) {
        Some((scope, level)) => Err(format!(
            "{} requests `{scope}: {}`, but this job has only `{scope}: {}`; raise its `permissions`",
            quote(name),
            level.as_str(),
            allowed.level(scope).as_str(),
        )),
        None => Ok(()),
    }
}
