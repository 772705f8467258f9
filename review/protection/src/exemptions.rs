//! The restrictions that a ref update passes only through an exemption.

use std::collections::BTreeSet;

use git_serve::RefCommand;
use git_store::IncomingPush;

/// The unmet requirements of one update, their rules, and the reason for the exemption.
#[derive(Debug, Default)]
pub(crate) struct Exemptions {
    rules: BTreeSet<String>,
    unmet: BTreeSet<&'static str>,
    grounds: BTreeSet<&'static str>,
}

impl Exemptions {
    pub(crate) fn add(&mut self, rule: String, unmet: &'static str, exemption: &'static str) {
        self.rules.insert(rule);
        self.unmet.insert(unmet);
        self.grounds.insert(exemption);
    }

    /// Reports them for the audit log, if there are any.
    pub(crate) fn report(self, push: &IncomingPush<'_>, update: &RefCommand) {
        if self.unmet.is_empty() || update.old == update.new {
            return;
        }
        let action = match update.name.as_tag() {
            Some(_) => "tag_protection.override",
            None => "branch_protection.override",
        };
        let event = push
            .event(action)
            .detail("rules", Vec::from_iter(self.rules).join(", "))
            .detail("unmet", Vec::from_iter(self.unmet).join(", "))
            .detail("exemption", Vec::from_iter(self.grounds).join(", "));
        push.report_override(Some(update), event);
    }
}
