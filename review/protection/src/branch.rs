//! Editing the protection of one branch, for clients that know no patterns.

use domain::{DbError, Repository};
use frontend_core::AppState;
use frontend_core::permission::{Administer, Repo};

use crate::edit::{Editor, set_pattern};
use crate::limits::LIST_ITEMS;
use crate::people::ListChange;
use crate::rule::Rules;
use crate::scope::Scope;
use crate::store::RuleStore;
use crate::{Allowlist, BranchRule, BranchSettings, EffectiveRules, ProtectionError};

/// The repository's own rule for a branch. Saving never changes a pattern that other branches share:
/// the branch then gets a rule of its own name, which applies in addition.
pub struct BranchEditor {
    /// The settings to save. They start as those of the branch's own rule, or else of a pattern that matches it.
    pub settings: BranchSettings,
    branch: String,
    repository: Repository,
    editor: Editor,
}

impl BranchEditor {
    /// Loads the rules of a repository for one of its branches.
    #[boxed::future]
    pub async fn load(
        state: &AppState,
        viewer: &domain::Viewer,
        repo: &Repo<Administer>,
        branch: &str,
    ) -> Result<Self, DbError> {
        let store = RuleStore::new(&state.forge);
        let rules = store.own(repo).await?;
        let matching = matching(&rules, branch);
        Ok(Self {
            settings: matching
                .principal()
                .map(|rule| rule.settings.clone())
                .unwrap_or_default(),
            branch: branch.to_owned(),
            repository: Repository::clone(repo),
            editor: Editor {
                scope: Scope::of(repo),
                viewer: viewer.clone(),
                rules,
                store,
            },
        })
    }

    /// Loads a rule by its id, or starts a new one. The viewer must administer the repository.
    #[boxed::future]
    pub async fn of_rule(
        state: &AppState,
        viewer: &domain::Viewer,
        repository: &Repository,
        id: Option<crate::RuleId>,
    ) -> Result<Self, ProtectionError> {
        let store = RuleStore::new(&state.forge);
        let rules = store.own(repository).await?;
        let rule = id
            .map(|id| crate::edit::by_id(&rules.branches, id))
            .transpose()?;
        Ok(Self {
            settings: rule.map(|it| it.settings.clone()).unwrap_or_default(),
            branch: rule.map(|it| it.pattern.clone()).unwrap_or_default(),
            repository: repository.clone(),
            editor: Editor {
                scope: Scope::of(repository),
                viewer: viewer.clone(),
                rules,
                store,
            },
        })
    }

    /// Stores the rule of [`Self::of_rule`].
    #[boxed::future]
    pub async fn save_rule(
        mut self,
        pattern: Option<String>,
    ) -> Result<BranchRule, ProtectionError> {
        self.editor.check_writable()?;
        self.settings.normalize()?;
        let rules = &self.editor.rules.branches;
        let old = rules.iter().find(|it| it.pattern == self.branch);
        let mut rule = old.cloned().unwrap_or_else(|| self.editor.blank());
        set_pattern(&mut rule, pattern)?;
        rule.settings = self.settings;
        self.editor.save(old, rule).await
    }

    /// Deletes the rule of [`Self::of_rule`].
    #[boxed::future]
    pub async fn delete_rule(self) -> Result<(), ProtectionError> {
        self.editor
            .delete(
                self.editor
                    .rules
                    .branches
                    .iter()
                    .find(|it| it.pattern == self.branch)
                    .ok_or(ProtectionError::NotFound)?,
            )
            .await
    }

    /// Returns whether a rule of the repository applies to the branch.
    pub fn is_protected(&self) -> bool {
        self.combined().is_some()
    }

    /// Describes the repository's stored rules for the branch as one.
    pub fn combined(&self) -> Option<BranchSettings> {
        matching(&self.editor.rules, &self.branch).combined()
    }

    /// Returns the names of the accounts as which some apps act for the repository's owner.
    #[boxed::future]
    pub async fn app_logins(&self, slugs: &[String]) -> Result<Vec<String>, ProtectionError> {
        if slugs.is_empty() {
            return Ok(Vec::new());
        }
        let select = "SELECT p.slug, u.name FROM app_installations i JOIN apps p ON p.id = i.app_id \
             JOIN users u ON u.id = i.id WHERE i.owner_id = $1 AND i.is_removed = 0";
        let installed: Vec<(String, String)> = self
            .editor
            .store
            .db
            .fetch_all(platform_db::sql!(select, self.repository.owner.id))
            .await?;
        let login = |slug: &String| {
            Some(
                installed
                    .iter()
                    .find(|it| it.0.eq_ignore_ascii_case(slug))?
                    .1
                    .clone(),
            )
        };
        slugs
            .iter()
            .map(login)
            .collect::<Option<_>>()
            .ok_or_else(|| ProtectionError::invalid("apps", "name only installed apps"))
    }

    /// Returns the accounts of all apps that the repository's owner has installed.
    #[boxed::future]
    pub async fn app_accounts(&self) -> Result<Vec<domain::AccountId>, DbError> {
        self.editor
            .store
            .db
            .fetch_all(platform_db::sql!(
                "SELECT id FROM app_installations WHERE owner_id = $1",
                self.repository.owner.id
            ))
            .await
    }

    /// Returns a list with its users or teams replaced by those of these names.
    #[boxed::future]
    pub async fn resolve(
        &self,
        present: &Allowlist,
        users: Option<Vec<String>>,
        teams: Option<Vec<String>>,
    ) -> Result<Allowlist, ProtectionError> {
        let mut list = present.clone();
        let change = ListChange {
            list: &mut list,
            users: ("users", users),
            teams: ("teams", teams),
        };
        self.editor
            .store
            .change_list(&self.editor.viewer, &self.editor.scope, change)
            .await?;
        Ok(list)
    }

    /// Stores the settings in the rule of the branch's name.
    #[boxed::future]
    pub async fn save(&mut self) -> Result<(), ProtectionError> {
        self.editor.check_writable()?;
        self.settings.normalize()?;
        if self
            .settings
            .lists()
            .iter()
            .any(|list| list.users.len().max(list.teams.len()) > LIST_ITEMS)
        {
            return Err(ProtectionError::invalid(
                "restrictions",
                format!("at most {LIST_ITEMS} names are allowed"),
            ));
        }
        let old = self.named();
        let mut rule = old.cloned().unwrap_or_else(|| self.editor.blank());
        set_pattern(&mut rule, Some(self.branch.clone()))?;
        if !rule.is_for_one_branch() {
            return Err(ProtectionError::invalid(
                "branch",
                "its name reads as a pattern",
            ));
        }
        rule.settings = self.settings.clone();
        self.editor.save(old, rule).await?;
        self.editor.rules = self.editor.store.own(&self.repository).await?;
        Ok(())
    }

    /// Deletes the rule of the branch's name.
    #[boxed::future]
    pub async fn delete(&self) -> Result<(), ProtectionError> {
        let message = "a pattern protects it; change that rule in the repository's settings";
        let rule = self
            .named()
            .ok_or_else(|| ProtectionError::invalid("branch", message))?;
        self.editor.delete(rule).await
    }

    fn named(&self) -> Option<&BranchRule> {
        let mut rules = self.editor.rules.branches.iter();
        rules.find(|rule| rule.is_for_one_branch() && rule.covers(&self.branch, None))
    }
}

fn matching(rules: &Rules, branch: &str) -> EffectiveRules {
    let all = rules.branches.iter();
    EffectiveRules(
        all.filter(|it| it.covers(branch, None)).cloned().collect(),
        Vec::new(),
    )
}
