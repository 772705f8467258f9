//! The description of two branch rules as one.

use crate::{Allowlist, BranchSettings};

/// Makes a list name only those whom another names too. A list that is off restricts nobody.
fn restrict((is_on, list): (&mut bool, &mut Allowlist), (is_other_on, other): (bool, Allowlist)) {
    if *is_on && is_other_on {
        list.users.retain(|user| other.users.contains(user));
        list.teams.retain(|team| other.teams.contains(team));
    } else if is_other_on {
        (*is_on, *list) = (true, other);
    }
}

impl BranchSettings {
    /// Returns settings that allow what both allow, and require what either requires.
    ///
    /// It covers what GitHub's APIs and the models of branches show, and is never enforced: one list cannot say that a
    /// person must be in one team and in another.
    pub(crate) fn combine(mut self, other: Self) -> Self {
        self.combine_checks(&other);
        let binds_listed = self.binds_everyone() || other.binds_everyone();
        self.ignore_stale_approvals = self.drops_stale_approvals() || other.drops_stale_approvals();
        self.enable_push &= other.enable_push;
        self.enable_force_push &= other.enable_force_push;
        self.enable_deletion &= other.enable_deletion;
        self.required_approvals = self.required_approvals.max(other.required_approvals);
        self.block_admin_merge_override |= other.block_admin_merge_override;
        self.block_on_outdated_branch |= other.block_on_outdated_branch;
        self.block_on_rejected_reviews |= other.block_on_rejected_reviews;
        self.dismiss_stale_approvals |= other.dismiss_stale_approvals;
        self.require_code_owner_approval |= other.require_code_owner_approval;
        self.require_last_push_approval |= other.require_last_push_approval;
        self.require_linear_history |= other.require_linear_history;
        self.require_resolved_threads |= other.require_resolved_threads;
        self.require_signed_commits |= other.require_signed_commits;
        restrict(
            (&mut self.enable_push_whitelist, &mut self.pushers),
            (other.enable_push_whitelist, other.pushers),
        );
        restrict(
            (&mut self.enable_merge_whitelist, &mut self.mergers),
            (other.enable_merge_whitelist, other.mergers),
        );
        restrict(
            (
                &mut self.enable_force_push_allowlist,
                &mut self.force_pushers,
            ),
            (other.enable_force_push_allowlist, other.force_pushers),
        );
        restrict(
            (&mut self.enable_bypass_allowlist, &mut self.bypassers),
            (other.enable_bypass_allowlist, other.bypassers),
        );
        self.enable_bypass_allowlist &= !binds_listed;
        self
    }

    /// Returns whether it requires a pull request or an approval, and has no bypass list.
    fn binds_everyone(&self) -> bool {
        (!self.enable_push || self.required_approvals > 0) && !self.enable_bypass_allowlist
    }

    fn combine_checks(&mut self, other: &Self) {
        if !self.enable_status_check {
            self.enable_status_check = other.enable_status_check;
            self.status_check_contexts
                .clone_from(&other.status_check_contexts);
        } else if other.enable_status_check {
            let (mut all, added) = (self.check_patterns(), other.check_patterns());
            all.retain(|pattern| !added.contains(pattern));
            all.extend(added);
            self.status_check_contexts = all.into_iter().map(str::to_owned).collect();
        }
    }
}
