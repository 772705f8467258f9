//! Push rules: what new commits, their files and the names of new refs must be like.
//!
//! A [`PushRule`] is compiled once for its parameters. [`scan`] applies any number of them in one pass over new commits.
//! `refs` finds those commits for ref updates, and `pulls` for pull requests.

mod offence;
mod parse;
mod pulls;
mod refs;
mod scan;
mod signatures;
mod text;

use std::sync::Arc;

use git_id::RefName;
use regex::Regex;

use self::offence::{Offence, Problem};
pub use self::pulls::PullViolation;
pub(crate) use self::refs::{Findings, Scans};
use self::text::TextPattern;
use crate::ruleset::RulesetRule;
use crate::{Ruleset, Target};

/// A compiled rule.
#[derive(Debug)]
pub(crate) struct PushRule {
    /// GitHub's name for its type.
    pub(crate) name: &'static str,
    test: Test,
}

#[derive(Debug)]
enum Test {
    /// The most bytes of a file.
    FileSize(u64),
    FilePaths {
        paths: Regex,
        allows_deletions: bool,
    },
    /// Endings in lower case, each with its dot.
    Extensions(Vec<String>),
    /// The most characters of a path.
    PathLength(usize),
    Message(TextPattern),
    Author(TextPattern),
    Committer(TextPattern),
    /// The names of branches or of tags.
    RefName(Target, TextPattern),
    Signatures,
    LinearHistory,
}

impl PushRule {
    /// Returns the targets of the rulesets that may have it.
    pub(crate) fn targets(&self) -> &'static [Target] {
        match self.test {
            Test::RefName(Target::Branch, _) => &[Target::Branch, Target::Push],
            Test::RefName(..) => &[Target::Tag, Target::Push],
            _ => &[Target::Branch, Target::Tag, Target::Push],
        }
    }

    fn is_for_names(&self) -> bool {
        matches!(self.test, Test::RefName(..))
    }

    fn is_for_files(&self) -> bool {
        matches!(
            self.test,
            Test::FileSize(_) | Test::FilePaths { .. } | Test::Extensions(_) | Test::PathLength(_)
        )
    }

    /// Returns the offence of a ref with this name.
    fn check_name(&self, name: &RefName) -> Option<Offence> {
        let Test::RefName(target, pattern) = &self.test else {
            return None;
        };
        let short = name.as_str().strip_prefix(target.prefix())?;
        (!pattern.allows(short)).then(|| Offence {
            commit: None,
            problem: Problem::Text(short.to_owned()),
        })
    }
}

impl Ruleset {
    /// Returns its rules for commits and files, including those among the settings of a branch rule.
    fn commit_rules(&self) -> Vec<Arc<PushRule>> {
        let (mut rules, it) = (Vec::new(), &self.settings);
        for rule in &self.rules {
            if let RulesetRule::Push(rule) = rule
                && !rule.is_for_names()
            {
                rules.push(Arc::clone(rule));
            }
        }
        for (is_on, rule, test) in [
            (
                it.require_signed_commits,
                RulesetRule::RequiredSignatures,
                Test::Signatures,
            ),
            (
                it.require_linear_history,
                RulesetRule::RequiredLinearHistory,
                Test::LinearHistory,
            ),
        ] {
            let name = rule.name();
            rules.extend(is_on.then(|| Arc::new(PushRule { name, test })));
        }
        rules
    }

    /// Returns whether it has a rule for commits or their files, other than a branch rule's protected files.
    pub fn checks_commits(&self) -> bool {
        !self.commit_rules().is_empty()
    }
}
