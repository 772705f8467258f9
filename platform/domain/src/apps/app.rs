//! Registering, finding, changing and deleting apps.

use platform_db::{ShortId, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;

use super::install::end_access;
use super::{AppPermissions, Apps, Result, invalid};
use crate::accounts::Owner;
use crate::accounts::{OWNER_COLUMNS, read_owner};
use crate::audit::Event;
use crate::limits::{APPS_PER_OWNER, ORGANIZATION_TEXT};
use crate::organizations::{Change, OrganizationError};
use crate::{AccountId, DbError};

const SELECT: &str = "SELECT id, owner_id, slug, description, permissions, is_public, created, updated FROM apps WHERE";
/// The bots that the site has, or that workflows trust by name.
const RESERVED: &str =
    "actions devflow gitea gitea-actions github github-actions dependabot review updates";
const SLUG_BYTES: usize = 34;

/// A registered app.
#[derive(Clone, Debug, Deserialize)]
pub struct App {
    /// Its id, which its JWTs name.
    pub id: i64,
    /// The account that manages it.
    pub owner_id: AccountId,
    /// Its name, which never changes.
    pub slug: String,
    /// Its description.
    pub description: String,
    /// The permissions that it requests.
    pub permissions: AppPermissions,
    /// Whether other accounts can install it.
    pub is_public: bool,
    /// When it was registered.
    pub created: Timestamp,
    /// When it last changed.
    pub updated: Timestamp,
}

/// The parts of an app that can change.
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "`App` describes them")]
pub struct AppSettings {
    pub description: String,
    pub permissions: AppPermissions,
    pub is_public: bool,
}

impl AppSettings {
    fn validate(&self) -> Result {
        let is_line = self.description.chars().count() <= ORGANIZATION_TEXT
            && !self.description.contains(char::is_control);
        is_line.then_some(()).ok_or(invalid(
            "description",
            "a description is one line of at most 255 characters",
        ))
    }
}

impl App {
    /// Returns an audit event about it.
    pub fn event(&self, action: &'static str) -> Event {
        Event::new(action, &self.slug).owner(self.owner_id)
    }

    /// Starts a change that fails if the app has changed since it was read.
    pub(super) fn change(&self) -> Change {
        let mut change = Change::new();
        change.require(
            sql!(
                "SELECT id FROM apps WHERE id = $1 AND updated = $2",
                self.id,
                self.updated
            ),
            OrganizationError::Refused("the app has just changed; try again"),
        );
        change
    }
}

fn is_slug(text: &str) -> bool {
    let is_word = |it: &str| !it.is_empty() && it.bytes().all(|byte| byte.is_ascii_alphanumeric());
    text.len() <= SLUG_BYTES && text.split('-').all(is_word)
}

impl Apps<'_> {
    /// Finds an app by its id.
    #[boxed::future]
    pub async fn by_id(&self, id: i64) -> Result<Option<App>, DbError> {
        self.db
            .fetch_optional(sql!(format!("{SELECT} id = $1"), id))
            .await
    }

    /// Finds an app by its name.
    #[boxed::future]
    pub async fn by_slug(&self, slug: &str) -> Result<Option<App>, DbError> {
        if !is_slug(slug) {
            return Ok(None);
        }
        self.db
            .fetch_optional(sql!(
                format!("{SELECT} slug = $1"),
                slug.to_ascii_lowercase()
            ))
            .await
    }

    /// Lists the apps of an account.
    #[boxed::future]
    pub async fn of_owner(&self, owner: AccountId) -> Result<Vec<App>, DbError> {
        self.db
            .fetch_all(sql!(format!("{SELECT} owner_id = $1 ORDER BY slug"), owner))
            .await
    }

    /// Loads the accounts that own or have installed apps, whatever their visibility.
    #[boxed::future]
    pub async fn owners(&self, ids: &[AccountId]) -> Result<Vec<Owner>, DbError> {
        let query =
            platform_db::SqlBuilder::new(sql!(format!("SELECT {OWNER_COLUMNS} FROM users u")))
                .push_in("WHERE u.id", ids)
                .build();
        self.db
            .query(&query.sql, query.params)
            .await?
            .iter_mut()
            .map(read_owner)
            .collect()
    }

    /// Finds an account by its name, whatever its visibility.
    #[boxed::future]
    pub async fn owner_id(&self, name: &str) -> Result<Option<AccountId>, DbError> {
        self.db
            .fetch_optional(sql!(
                "SELECT id FROM users WHERE name_key = $1",
                name.to_ascii_lowercase().replace('\0', " ")
            ))
            .await
    }

    /// Registers an app. Spaces in its name become hyphens.
    #[boxed::future]
    pub async fn create(&self, owner: &Owner, name: &str, settings: AppSettings) -> Result<App> {
        let slug = name.trim().to_ascii_lowercase().replace(' ', "-");
        let taken = || invalid("name", "an app or an account has this name; choose another");
        if !is_slug(&slug) {
            return Err(invalid(
                "name",
                "a name has up to 34 letters, digits and single hyphens",
            ));
        } else if RESERVED.split(' ').any(|it| it == slug) {
            return Err(taken());
        }
        settings.validate()?;
        let (id, mut change) = (
            self.db.new_short_id(ShortId::App, "apps").await?,
            Change::new(),
        );
        change.require(
            sql!(
                "SELECT id FROM users WHERE id = $1 AND is_deleted = 0",
                owner.id
            ),
            OrganizationError::NotFound("account"),
        );
        change.forbid(
            sql!(
                "SELECT id FROM apps WHERE owner_id = $1 LIMIT 1 OFFSET $2",
                owner.id,
                APPS_PER_OWNER - 1
            ),
            OrganizationError::Refused("an account has at most 100 apps: delete one first"),
        );
        // GraphQL shows a bot's login without the suffix.
        change.forbid(
            sql!(
                "SELECT id FROM users WHERE name_key IN ($1, $2) AND id <> $3",
                slug,
                format!("{slug}[bot]"),
                owner.id
            ),
            taken(),
        );
        let insert = "INSERT INTO apps (id, owner_id, slug, description, permissions, is_public, created, updated) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $7)";
        let permissions = settings.permissions.text();
        change.guard(
            sql!(
                insert,
                id,
                owner.id,
                slug,
                settings.description,
                permissions,
                settings.is_public,
                self.db.now()
            ),
            taken(),
        );
        change
            .commit(
                self.db,
                Event::new("app.create", slug)
                    .owner(owner.id)
                    .detail("permissions", permissions),
            )
            .await?;
        self.by_id(id)
            .await?
            .ok_or(OrganizationError::NotFound("app"))
    }

    /// Changes an app. A lower permission applies at once, and a higher one when an installation's owner accepts it.
    #[boxed::future]
    pub async fn edit(&self, app: &App, settings: AppSettings) -> Result<App> {
        settings.validate()?;
        let (mut change, permissions) = (app.change(), settings.permissions.text());
        let update = "UPDATE apps SET description = $2, permissions = $3, is_public = $4, updated = $5 WHERE id = $1";
        change.batch.push(sql!(
            update,
            app.id,
            settings.description,
            permissions,
            settings.is_public,
            self.db.now().max(Timestamp(app.updated.millis() + 1))
        ));
        if app.permissions.within(&settings.permissions) != app.permissions {
            change.batch.push(revoke_tokens(app));
        }
        change
            .commit(
                self.db,
                app.event("app.edit")
                    .detail("permissions", permissions)
                    .detail("public", settings.is_public),
            )
            .await?;
        self.by_id(app.id)
            .await?
            .ok_or(OrganizationError::NotFound("app"))
    }

    /// Deletes an app with its keys and installations. What they wrote stays.
    #[boxed::future]
    pub async fn delete(&self, app: &App) -> Result {
        let mut change = app.change();
        change.batch.extend(delete_apps("id", app.id));
        change.commit(self.db, app.event("app.delete")).await
    }
}

pub(super) fn revoke_tokens(app: &App) -> Statement {
    sql!(
        "DELETE FROM tokens WHERE user_id IN (SELECT id FROM app_installations WHERE app_id = $1)",
        app.id
    )
}

fn delete_apps(column: &str, id: i64) -> Vec<Statement> {
    let apps = format!("(SELECT p.id FROM apps p WHERE p.{column} = $1)");
    let accounts = format!("SELECT i.id FROM app_installations i WHERE i.app_id IN {apps}");
    // The name becomes free, and a later app's comments stay apart from this one's.
    let name = "replace(name, '[bot]', '.' || CAST(id AS TEXT) || '[bot]')";
    let rest = [
        format!(
            "UPDATE users SET name = {name}, name_key = {name} WHERE is_deleted = 0 AND id IN ({accounts})"
        ),
        format!("DELETE FROM app_installations WHERE app_id IN {apps}"),
        format!("DELETE FROM app_keys WHERE app_id IN {apps}"),
        format!("DELETE FROM apps WHERE {column} = $1"),
    ];
    end_access(&accounts, id)
        .into_iter()
        .chain(rest.map(|it| sql!(it, id)))
        .collect()
}

/// Returns the statements that end the apps and installations of a deleted account.
pub(crate) fn forget_owner(account: AccountId) -> Vec<Statement> {
    let mut statements = delete_apps("owner_id", account.0);
    statements.push(sql!(
        "DELETE FROM app_installations WHERE owner_id = $1 OR id = $1",
        account
    ));
    statements
}
