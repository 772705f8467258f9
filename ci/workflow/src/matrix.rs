//! Expands a job's `strategy`.

use std::cmp::Ordering;

use crate::expression::{Budget, ExpressionError, MAX_RESULT_BYTES, MAX_WORK_BYTES};
use crate::{Contexts, Error, Node, Value};

/// The most jobs of one matrix.
pub const MAX_JOBS: usize = 256;

/// The most combinations of a matrix before `exclude` is applied.
pub const MAX_PRODUCT: usize = 16 * MAX_JOBS;

/// An evaluated `strategy`.
#[derive(Clone, Debug, PartialEq)]
pub struct Strategy {
    /// The `matrix` context of each job. A job without a matrix has one, which is null.
    pub combinations: Vec<Value>,
    /// For each combination, the text in parentheses in the job's default name. As on GitHub, it lacks
    /// the values that `include` added to an existing combination.
    pub descriptions: Vec<String>,
    /// `fail-fast`.
    pub fail_fast: bool,
    /// `max-parallel`.
    pub max_parallel: Option<usize>,
}

impl Strategy {
    /// Evaluates a `strategy`, which may be null. No combination or more than [`MAX_JOBS`] is an error.
    pub fn evaluate(strategy: &Node, contexts: &Contexts) -> Result<Self, Error> {
        let settings = strategy.evaluate(contexts)?;
        if !strategy.is_null() && !matches!(settings, Value::Object(_)) {
            return Err(strategy.error(settings.mismatch("a mapping as the strategy")));
        }
        let mut result = Self {
            combinations: vec![Value::Null],
            descriptions: vec![String::new()],
            fail_fast: true,
            max_parallel: None,
        };
        for (key, value) in settings.entries() {
            let node = closest(strategy, key);
            match (key.as_str(), value) {
                ("matrix", _) => {
                    (result.combinations, result.descriptions) =
                        Matrix::read(value, node)?.expand()?
                }
                ("fail-fast" | "max-parallel", Value::Null) => {}
                ("fail-fast", Value::Bool(value)) => result.fail_fast = *value,
                ("fail-fast", _) => return Err(node.error(value.mismatch("a boolean"))),
                ("max-parallel", Value::Number(_) | Value::String(_))
                    if value.to_number() >= 1.0 =>
                {
                    result.max_parallel = Some((value.to_number() as usize).min(MAX_JOBS));
                }
                ("max-parallel", _) => {
                    return Err(node.error("`max-parallel` must be a number of at least 1"));
                }
                _ => return Err(node.error(format!("unknown key `{key:.100}` in the strategy"))),
            }
        }
        Ok(result)
    }
}

/// Returns the values of a combination as they appear in a job's name, such as `linux, 20`.
pub fn describe(combination: &Value) -> String {
    let mut parts: Vec<String> = match combination {
        Value::Array(items) => items.iter().map(describe).collect(),
        Value::Object(object) => object.values().map(describe).collect(),
        scalar => return scalar.to_text(),
    };
    parts.retain(|part| !part.is_empty());
    parts.join(", ")
}

/// Returns the node of a key, or its parent if the key comes from an expression.
fn closest<'a>(parent: &'a Node, key: &str) -> &'a Node {
    Some(parent.get(key))
        .filter(|node| !node.is_null())
        .unwrap_or(parent)
}

/// An entry of `include` or `exclude`.
struct Rule<'a> {
    /// The values that it requires, each with the index of its variable.
    required: Vec<(usize, &'a Value)>,
    /// Its keys that are not variables of the matrix.
    extra: Vec<(&'a str, &'a Value)>,
}

/// A matrix before it is expanded. A combination is identified by its index in the product.
struct Matrix<'a> {
    node: &'a Node,
    source: &'a Value,
    variables: Vec<Variable<'a>>,
    /// The index of each variable by its name, which rules may write in any letter case.
    indexes: Value,
    work: Budget,
}

struct Variable<'a> {
    name: &'a str,
    values: &'a [Value],
    /// The number of consecutive combinations that have the same value.
    stride: usize,
}

impl<'a> Variable<'a> {
    fn value(&self, combination: usize) -> &'a Value {
        &self.values[combination / self.stride % self.values.len()]
    }
}

impl<'a> Matrix<'a> {
    fn read(source: &'a Value, node: &'a Node) -> Result<Self, Error> {
        let Value::Object(object) = source else {
            return Err(node.error(source.mismatch("a mapping as the matrix")));
        };
        let (mut variables, mut stride) = (Vec::new(), 1_usize);
        for (name, values) in object.iter().rev() {
            let fail = |cause: &str| {
                Err(closest(node, name).error(format!("`{name:.100}` in the matrix: {cause}")))
            };
            match values {
                Value::Array(_) | Value::Null if name == "include" || name == "exclude" => {}
                Value::Array(values) if values.is_empty() => return fail("it has no values"),
                Value::Array(values) => {
                    variables.push(Variable {
                        name,
                        values,
                        stride,
                    });
                    stride = stride.saturating_mul(values.len());
                }
                _ => return fail(&values.mismatch("a sequence")),
            }
        }
        variables.reverse();
        let indexes = Value::object(
            variables
                .iter()
                .enumerate()
                .map(|(index, v)| (v.name, index as f64)),
        );
        Ok(Self {
            node,
            source,
            variables,
            indexes,
            work: Budget::new(MAX_WORK_BYTES),
        })
    }

    /// Returns the combinations and their descriptions.
    fn expand(mut self) -> Result<(Vec<Value>, Vec<String>), Error> {
        let (excludes, includes) = (self.rules("exclude")?, self.rules("include")?);
        let jobs = self.jobs(&excludes, &includes);
        Ok(jobs
            .map_err(|error| self.node.error(error.0))?
            .into_iter()
            .unzip())
    }

    fn rules(&mut self, key: &str) -> Result<Vec<Rule<'a>>, Error> {
        let node = closest(self.node, key);
        let list = self.source.entries().find(|(name, _)| *name == key);
        let mut rules = Vec::new();
        for entry in list.map_or(&[][..], |(_, list)| list.items()) {
            if entry.entries().next().is_none() {
                return Err(node.error(format!(
                    "each entry of `{key}` must be a mapping with at least one key"
                )));
            }
            let (mut required, mut extra) = (Vec::new(), Vec::new());
            for (name, value) in entry.entries() {
                let index = self.work.property(&self.indexes, name);
                match index.map_err(|error| node.error(error.0))? {
                    Some(index) => required.push((index.to_number() as usize, value)),
                    None if key == "include" => extra.push((name.as_str(), value)),
                    None => {
                        return Err(node.error(format!(
                            "`{name:.100}` in `exclude` is not a variable of the matrix"
                        )));
                    }
                }
            }
            rules.push(Rule { required, extra });
        }
        Ok(rules)
    }

    /// Applies `exclude` and then `include` to the product. An entry of `include` extends every remaining
    /// combination that it matches, and otherwise becomes a new one that later entries do not extend.
    fn jobs(
        &mut self,
        excludes: &[Rule<'a>],
        includes: &[Rule<'a>],
    ) -> Result<Vec<(Value, String)>, ExpressionError> {
        let remaining = self.remaining(excludes)?;
        let mut size = Budget::new(MAX_RESULT_BYTES);
        let mut is_used = vec![false; includes.len()];
        let mut jobs = Vec::new();
        for &combination in &remaining {
            let values = self
                .variables
                .iter()
                .map(|v| (v.name, v.value(combination).clone()));
            let mut job = Value::object(values);
            let description = describe(&job);
            for (rule, is_used) in includes.iter().zip(&mut is_used) {
                if self.applies(rule, combination)? {
                    *is_used = true;
                    for &(name, value) in &rule.extra {
                        self.work.property(&job, name)?;
                        job.set(name, value.clone());
                    }
                }
            }
            size.spend_on(&job, 0)?;
            jobs.push((job, description));
        }
        for (rule, _) in includes.iter().zip(is_used).filter(|(_, is_used)| !is_used) {
            if jobs.len() == MAX_JOBS {
                return Err(too_many_jobs());
            }
            let required = rule
                .required
                .iter()
                .map(|&(index, value)| (self.variables[index].name, value));
            let values = required.chain(rule.extra.iter().copied());
            let job = Value::object(values.map(|(name, value)| (name, value.clone())));
            jobs.push((job.clone(), describe(&job)));
        }
        if jobs.is_empty() {
            return Err(ExpressionError("the matrix has no combinations".to_owned()));
        }
        Ok(jobs)
    }

    /// Returns the combinations that are not excluded.
    fn remaining(&mut self, excludes: &[Rule<'a>]) -> Result<Vec<usize>, ExpressionError> {
        let product = self
            .variables
            .first()
            .map_or(0, |v| v.stride.saturating_mul(v.values.len()));
        if product > MAX_PRODUCT && !excludes.is_empty() {
            return Err(ExpressionError(format!(
                "the matrix has more than {MAX_PRODUCT} combinations before `exclude`; \
                 at most {MAX_JOBS} jobs are allowed"
            )));
        }
        let mut remaining = Vec::new();
        'product: for combination in 0..product {
            for rule in excludes {
                if self.applies(rule, combination)? {
                    continue 'product;
                }
            }
            if remaining.len() == MAX_JOBS {
                return Err(too_many_jobs());
            }
            remaining.push(combination);
        }
        Ok(remaining)
    }

    fn applies(&mut self, rule: &Rule<'a>, combination: usize) -> Result<bool, ExpressionError> {
        for &(index, pattern) in &rule.required {
            if !matches(
                pattern,
                self.variables[index].value(combination),
                &mut self.work,
            )? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

fn too_many_jobs() -> ExpressionError {
    ExpressionError(format!("the matrix has more than {MAX_JOBS} jobs"))
}

/// Returns whether every scalar in `pattern` is `==` to what `value` has in the same place.
fn matches(pattern: &Value, value: &Value, work: &mut Budget) -> Result<bool, ExpressionError> {
    let order = work.compare(pattern, value)?;
    if pattern.is_scalar() {
        return Ok(order == Some(Ordering::Equal));
    }
    if let Value::Array(patterns) = pattern {
        let items = if let Value::Array(items) = value {
            &items[..]
        } else {
            &[]
        };
        for (index, pattern) in patterns.iter().enumerate() {
            if !matches(pattern, items.get(index).unwrap_or(&Value::Null), work)? {
                return Ok(false);
            }
        }
    }
    for (name, pattern) in pattern.entries() {
        let property = work.property(value, name)?;
        if !matches(pattern, property.unwrap_or(&Value::Null), work)? {
            return Ok(false);
        }
    }
    Ok(true)
}
