//! The settings page for access tokens, and the parts that it shares with service accounts.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::response::{IntoResponse, Response};
use domain::User;
use domain::limits::TOKEN_NAME;
use domain::tokens::{
    Category, Level, NewToken, PackageScope, ScopeError, Scopes, Token, TokenPermission,
    TokenSecret,
};
use frontend_ui::components::{
    Alert, Button, EmptyState, Heading, Pager, Tone, badge, code_block, copy_field, relative_time,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use crate::pages::paths::{REVOKE_TOKEN, TOKENS};
use crate::token_access::{TokenDetails, limit};

/// The lifetimes on offer, in days.
const LIFETIMES: [(&str, &str); 5] = [
    ("7", "In 7 days"),
    ("30", "In 30 days"),
    ("90", "In 90 days"),
    ("365", "In a year"),
    ("never", "Never"),
];

const LEVELS: [(&str, &str); 3] = [
    ("", "No access"),
    ("read", "Read"),
    ("write", "Read and write"),
];

/// The categories of scopes, the most used first. `activitypub` grants nothing, so it is not offered.
const CATEGORIES: [(Category, &str); Category::ALL.len() - 1] = [
    (Category::Repository, "Repositories"),
    (Category::Package, "Packages"),
    (Category::Organization, "Organisations"),
    (Category::User, "Your account"),
    (Category::Issue, "Issues"),
    (Category::Notification, "Notifications"),
    (Category::Misc, "Miscellaneous"),
    (Category::Admin, "Site administration"),
];

/// The fields `name`, `expires`, `access`, `repositories`, `public_only` and `package_only`, and a level
/// under the name of each category or permission.
#[derive(Deserialize)]
#[serde(transparent)]
pub(super) struct TokenForm(BTreeMap<String, String>);

#[derive(Deserialize)]
pub(super) struct RevokeForm {
    pub(super) id: i64,
}

impl TokenForm {
    pub(super) fn initial(visitor: &Visitor) -> Self {
        let fields = match visitor.query("access").as_deref() {
            Some("permissions") => [
                ("expires", "90"),
                ("access", "permissions"),
                ("profile", "read"),
            ],
            _ => [
                ("expires", "90"),
                ("access", "categories"),
                ("repository", "write"),
            ],
        };
        Self(
            fields
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .into(),
        )
    }

    fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    fn is_public_only(&self) -> bool {
        self.get("public_only") == "true"
    }

    /// Returns a `package-only:` scope for each entry of the field. The prefix is optional there.
    fn package_scopes(&self) -> Vec<String> {
        let prefix = PackageScope::PREFIX;
        self.get("package_only")
            .split(|c: char| c == ',' || c.is_whitespace())
            .filter(|entry| !entry.is_empty())
            .map(|entry| format!("{prefix}{}", entry.strip_prefix(prefix).unwrap_or(entry)))
            .collect()
    }

    pub(super) async fn to_new(
        &self,
        visitor: &Visitor,
        holder: &User,
    ) -> Result<NewToken<'_>, Errors> {
        let mut new = self.parse(visitor)?;
        let names: Vec<String> = self
            .get("repositories")
            .replace(',', " ")
            .split_whitespace()
            .map(str::to_owned)
            .collect();
        if !names.is_empty() {
            let limited = limit(visitor.state(), &visitor.viewer, holder, new.scopes, &names).await;
            new.scopes = limited.map_err(|error| Errors::of("repositories", error.message()))?;
        }
        Ok(new)
    }

    fn parse(&self, visitor: &Visitor) -> Result<NewToken<'_>, Errors> {
        let levels = Category::ALL.map(|category| (self.get(category.name()), category.name()));
        let levels = levels.into_iter().filter(|(level, _)| !level.is_empty());
        let mut names: Vec<_> = levels
            .map(|(level, name)| format!("{level}:{name}"))
            .collect();
        names.extend(self.is_public_only().then(|| "public-only".to_owned()));
        names.extend(self.package_scopes());
        let permissions = TokenPermission::ALL.map(TokenPermission::name).into_iter();
        names.extend(
            permissions
                .filter(|name| !self.get(name).is_empty())
                .map(|name| format!("{name}:{}", self.get(name))),
        );
        let scopes =
            Scopes::parse(names.iter().map(String::as_str)).map_err(|error| match error {
                ScopeError::None => Errors::of(
                    "",
                    "give the token access to at least one category or permission",
                ),
                ScopeError::Package(_) | ScopeError::TooManyPackages => {
                    Errors::of("package_only", error.to_string())
                }
                _ => Errors::of("", error.to_string()),
            })?;
        let expires = match (self.get("expires"), self.get("expires").parse::<u16>()) {
            ("never", _) => None,
            (_, Ok(days @ 1..)) => Some(Duration::from_secs(u64::from(days) * 24 * 3600)),
            _ => return Err(Errors::of("expires", "choose when the token expires")),
        };
        Ok(NewToken {
            name: self.get("name"),
            scopes,
            expires: expires.map(|life| visitor.now().plus(life)),
        })
    }
}

pub(super) async fn show(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
) -> Result<Response, PageError> {
    page(
        &visitor,
        &user,
        &TokenForm::initial(&visitor),
        &Errors::new(),
        None,
    )
    .await
}

/// Creates a token. The response itself shows the secret, so that no cookie or address carries it.
pub(super) async fn create(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<TokenForm>,
) -> Result<Response, PageError> {
    let created = async {
        let tokens = &visitor.state().forge.tokens;
        let created = tokens
            .create(user.id, form.to_new(&visitor, &user).await?)
            .await;
        created.map_err(|error| Errors::from_failure("name", &error))
    };
    match created.await {
        Ok((_, secret)) => {
            page(
                &visitor,
                &user,
                &TokenForm::initial(&visitor),
                &Errors::new(),
                Some(&secret),
            )
            .await
        }
        Err(errors) => page(&visitor, &user, &form, &errors, None).await,
    }
}

pub(super) async fn revoke(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<RevokeForm>,
) -> Result<Redirect, PageError> {
    let tokens = &visitor.state().forge.tokens;
    tokens.revoke(user.id, &form.id.to_string()).await?;
    Ok(redirect(TOKENS).success("The token was revoked."))
}

async fn page(
    visitor: &Visitor,
    user: &User,
    values: &TokenForm,
    errors: &Errors,
    secret: Option<&TokenSecret>,
) -> Result<Response, PageError> {
    let (pager, title) = (Pager::new(visitor), "Access tokens");
    let tokens = visitor
        .state()
        .forge
        .tokens
        .list(user.id, pager.slice())
        .await?;
    let details = TokenDetails::load(visitor.state(), &visitor.viewer, &tokens.items).await?;
    let content = html! {
        (Heading::page(title).description(
            "A token takes the place of your password for git over HTTP, packages and the REST API.",
        ))
        @if let Some(secret) = secret { (new_secret(visitor, user, &user.name, secret)) }
        div.card {
            @if tokens.items.is_empty() {
                (EmptyState::new(icons::LuKeyRound, "No access tokens yet", "Create one below."))
            } @else {
                ul.list { @for token in &tokens.items { (row(visitor, token, &details, REVOKE_TOKEN, &html! {})) } }
            }
        }
        (pager.links(tokens.total))
        (Heading::section("New token"))
        (form(visitor, TOKENS, user, &user.name, values).errors(errors))
    };
    Ok((
        errors.status(),
        Page { title, content }.in_user_settings(visitor),
    )
        .into_response())
}

/// Shows a new secret, with an example for a repository of `owner`.
pub(super) fn new_secret(
    visitor: &Visitor,
    user: &User,
    owner: &str,
    secret: &TokenSecret,
) -> Alert {
    let clone = format!(
        "git clone {}/{}/REPOSITORY.git",
        visitor.base().as_str(),
        owner
    );
    Alert::success(html! {
        div.stack {
            strong { "Copy your new token now. It is not shown again." }
            (copy_field("New access token", secret.reveal()))
            span { "When git asks, enter " strong { (user.name) } " as the user name and the token as the password:" }
            (code_block(&clone))
        }
    })
}

/// Renders a token, with `actions` before the button that posts to `revoke_path`.
pub(super) fn row(
    visitor: &Visitor,
    token: &Token,
    details: &TokenDetails,
    revoke_path: &str,
    actions: &Markup,
) -> Markup {
    let is_expired = token.expires.is_some_and(|time| time <= visitor.now());
    let trigger = Button::plain("Revoke").small().danger();
    let revoke = Confirm::new(visitor, revoke_path, "Revoke token")
        .title(format!("Revoke “{}”?", token.name))
        .message("Everything that uses this token loses access at once.")
        .trigger(trigger.aria_label(format!("Revoke {}", token.name)))
        .hidden("id", token.id);
    html! {
        li.row {
            div.grow {
                div.row {
                    strong.wrap { (token.name) }
                    @if is_expired { (badge(Tone::Danger, "Expired")) }
                    @if !is_expired && details.issued(token).is_some_and(|it| it.needs_rotation) {
                        (badge(Tone::Danger, "Rotate: its issuer has left"))
                    }
                    @for scope in token.scopes.names() { (badge(Tone::Neutral, scope)) }
                }
                div.meta {
                    span.mono { "…" (token.last_eight) }
                    @if let Some(names) = details.repositories(token) {
                        span.wrap { @if names.is_empty() { "Its repositories are gone" } @else { "Only " (names.join(", ")) } }
                    }
                    @if let Some(issuer) = details.issued(token).and_then(|it| it.creator.as_ref()) {
                        span { "Issued by " (issuer) }
                    }
                    span { "Created " (relative_time(visitor, token.created)) }
                    span { @match token.last_used {
                        Some(time) => { "Last used " (relative_time(visitor, time)) }
                        None => "Never used",
                    } }
                    span { @match token.expires {
                        Some(time) => { @if is_expired { "Expired " } @else { "Expires " } (relative_time(visitor, time)) }
                        None => "Does not expire",
                    } }
                }
            }
            (actions)
            (revoke)
        }
    }
}

/// Builds the form for a new token of `user`, with examples for the packages of `owner`.
pub(super) fn form(
    visitor: &Visitor,
    action: &str,
    user: &User,
    owner: &str,
    values: &TokenForm,
) -> Form {
    let is_service = user.service_of.is_some();
    let lifetimes = LIFETIMES
        .into_iter()
        .filter(|(days, _)| !is_service || *days != "never");
    let access = match values.get("access") {
        "permissions" => permission_fields(action, user, values),
        _ => category_fields(action, user, values),
    };
    let repositories = Field::textarea("repositories", "Limit to repositories")
        .value(values.get("repositories"))
        .rows(2)
        .placeholder(format!("{owner}/app {owner}/docs"))
        .hint("Optional. Elsewhere the token then reads only what is public.")
        .monospace();
    let name = Field::text("name", "Name").value(values.get("name"));
    let public_only = "Only public repositories, packages and accounts";
    let package_only = Field::text("package_only", "Limit package access")
        .value(values.get("package_only"))
        .placeholder(format!("npm/{owner}/web-* container/{owner}"))
        .hint(
            "Optional. Enter TYPE, TYPE/OWNER or TYPE/OWNER/NAME, separated by spaces. NAME may \
             end in *. The token can then change only these packages, and read only these and \
             public ones. Its other access stays as chosen above.",
        )
        .monospace();
    Form::post(visitor, action)
        .field(
            name.hint("What the token is for.")
                .max_length(TOKEN_NAME)
                .required(),
        )
        .field(Field::select("expires", "Expires", lifetimes).value(values.get("expires")))
        .hidden("access", values.get("access"))
        .markup(access)
        .field(repositories)
        .field(package_only)
        .field(Field::checkbox(
            "public_only",
            public_only,
            values.is_public_only(),
        ))
        .submit("Create token")
}

fn category_fields(path: &str, user: &User, values: &TokenForm) -> Markup {
    html! {
        fieldset.field {
            legend { "Access" }
            p.small {
                "Writing a category includes its settings and deletion. For less, "
                a href={ (path) "?access=permissions" } { "choose single permissions" } "."
            }
            div.token-scopes { @for (category, label) in CATEGORIES {
                @if category == Category::User && user.service_of.is_some() {
                    (Field::select(category.name(), "Its account", [LEVELS[0], LEVELS[1]]).value(values.get(category.name())))
                } @else if category != Category::Admin || user.is_admin {
                    (Field::select(category.name(), label, LEVELS).value(values.get(category.name())))
                }
            } }
        }
    }
}

fn permission_fields(path: &str, user: &User, values: &TokenForm) -> Markup {
    let group = |permission: TokenPermission| match permission.category() {
        Category::Organization => "Organisations",
        Category::User => "Account",
        _ if permission.is_administrative() => "Administration",
        _ => "Repositories",
    };
    let field = |permission: TokenPermission| {
        let only_reads = user.service_of.is_some() && permission.category() == Category::User;
        let choices = match permission.levels() {
            [Level::Write] => vec![LEVELS[0], ("write", "Allowed")],
            [_, _] if !only_reads => LEVELS.to_vec(),
            _ => LEVELS[..2].to_vec(),
        };
        let name = permission.name();
        Field::select(name, name, choices)
            .value(values.get(name))
            .hint(permission.description())
    };
    html! {
        p.small { "The token gets only what you choose here. You can also " a href=(path) { "choose whole categories" } "." }
        @for permissions in TokenPermission::ALL.chunk_by(|one, next| group(*one) == group(*next)) {
            fieldset.field {
                legend { (group(permissions[0])) }
                div.token-scopes { @for permission in permissions { (field(*permission)) } }
            }
        }
    }
}
