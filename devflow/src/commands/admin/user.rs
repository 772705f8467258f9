//! `devflow admin user`: manages accounts with access to a data directory instead of a password.

use std::sync::Arc;

use anyhow::{Context, ensure};
use domain::accounts::{AccountEdit, NewUser};
use domain::{Accounts, Forge, PasswordCost, Slice, User};
use runtime::Runtime;
use serde::{Deserialize, Serialize};
use storage_node_api::Storage;

use super::{request, secrets};
use crate::cli::{CredentialArguments, ForgeArguments, UserCommand};
use crate::config::{Config, read_text_or_stdin};

/// Accounts that one query of a listing reads.
const LIST_PAGE: u32 = 1000;

/// An operation on accounts or secrets, in the form that the admin socket carries.
#[derive(Serialize, Deserialize)]
pub(super) enum Request {
    CreateUser {
        credentials: Credentials,
        email: String,
        is_admin: bool,
    },
    ListUsers,
    SetPassword(Credentials),
    ResetTwoFactor(String),
    Secrets(secrets::Request),
}

#[derive(Serialize, Deserialize)]
pub(super) struct Credentials {
    name: String,
    /// `None` generates a password.
    password: Option<String>,
    must_change: bool,
}

/// Runs a command on the forge that the data directory belongs to.
pub(super) async fn run(command: &UserCommand) -> anyhow::Result<()> {
    let (common, request) = match command {
        UserCommand::Create(arguments) => {
            let request = Request::CreateUser {
                credentials: Credentials::read(&arguments.credentials)?,
                email: arguments.email.clone(),
                is_admin: arguments.admin,
            };
            (&arguments.credentials.common, request)
        }
        UserCommand::List(common) => (common, Request::ListUsers),
        UserCommand::SetPassword(arguments) => (
            &arguments.common,
            Request::SetPassword(Credentials::read(arguments)?),
        ),
        UserCommand::ResetTwoFactor(arguments) => (
            &arguments.common,
            Request::ResetTwoFactor(arguments.name.clone()),
        ),
    };
    Box::pin(send(common, request)).await
}

/// Has the forge that the data directory belongs to carry out a request, and prints the result.
pub(super) async fn send(common: &ForgeArguments, request: Request) -> anyhow::Result<()> {
    let config = Config::load_forge(common, None)?;
    let report = request::run(&config, request::Request::User(request)).await?;
    println!("{report}");
    Ok(())
}

impl Credentials {
    fn read(arguments: &CredentialArguments) -> anyhow::Result<Self> {
        let text = arguments
            .password_file
            .as_deref()
            .map(read_text_or_stdin)
            .transpose()?;
        let password = text.map(|text| text.trim_end_matches('\n').to_owned());
        ensure!(
            !password
                .as_ref()
                .is_some_and(|password| password.contains('\n')),
            "the password file has more than one line"
        );
        Ok(Self {
            name: arguments.name.clone(),
            password,
            must_change: arguments.must_change_password,
        })
    }

    /// Returns the password, and the line that shows it if it was generated.
    fn password(&self, accounts: &Accounts) -> (String, String) {
        if let Some(password) = &self.password {
            return (password.clone(), String::new());
        }
        let password = accounts.generate_password();
        let line = format!("\npassword (shown only once): {password}");
        (password, line)
    }
}

impl Request {
    /// Carries out the request and returns the text to print.
    pub(super) async fn execute(
        self,
        storage: Arc<dyn Storage>,
        runtime: Runtime,
    ) -> anyhow::Result<String> {
        let forge = Forge::new(storage, runtime, PasswordCost::default());
        forge.migrate().await?;
        let accounts = &forge.accounts;
        match self {
            Self::CreateUser {
                credentials,
                email,
                is_admin,
            } => {
                let (password, shown) = credentials.password(accounts);
                let new = NewUser {
                    name: &credentials.name,
                    email: &email,
                    password: &password,
                    is_admin,
                    must_change_password: credentials.must_change,
                    ..NewUser::default()
                };
                let user = accounts.create(new).await?;
                Ok(format!("created {} {:?}{shown}", role(&user), user.name))
            }
            Self::ListUsers => list(accounts).await,
            Self::SetPassword(credentials) => set_password(accounts, &credentials).await,
            Self::ResetTwoFactor(name) => {
                let user = find(accounts, &name).await?;
                Ok(match forge.two_factor.disable(&user).await? {
                    true => format!("turned off two-factor authentication of {:?}", user.name),
                    false => format!("{:?} has no two-factor authentication", user.name),
                })
            }
            Self::Secrets(request) => request.execute(forge).await,
        }
    }
}

async fn find(accounts: &Accounts, name: &str) -> anyhow::Result<User> {
    let user = accounts.by_name_even_disabled(name).await?;
    user.with_context(|| format!("user {name:?} does not exist; see `devflow admin user list`"))
}

async fn set_password(accounts: &Accounts, credentials: &Credentials) -> anyhow::Result<String> {
    let user = find(accounts, &credentials.name).await?;
    let (password, shown) = credentials.password(accounts);
    let edit = AccountEdit {
        password: Some(&password),
        must_change_password: Some(credentials.must_change),
        ..AccountEdit::default()
    };
    accounts.edit(&user, edit).await?;
    let note = if user.is_active {
        ""
    } else {
        "; the account is still disabled"
    };
    Ok(format!(
        "set the password of {:?} and ended its sessions{note}{shown}",
        user.name
    ))
}

async fn list(accounts: &Accounts) -> anyhow::Result<String> {
    let mut users = Vec::new();
    loop {
        let slice = Slice {
            limit: LIST_PAGE,
            offset: users.len() as u64,
        };
        let page = accounts.list_all(slice).await?;
        if page.items.is_empty() {
            break;
        }
        users.extend(page.items);
    }
    let width = users
        .iter()
        .map(|user| user.name.len())
        .fold("NAME".len(), usize::max);
    let row = |[name, role, status, email]: [&str; 4]| {
        format!("{name:width$}  {role:13}  {status:8}  {email}")
    };
    let mut lines = vec![row(["NAME", "ROLE", "STATUS", "EMAIL"])];
    for user in &users {
        let status = if user.is_active { "active" } else { "disabled" };
        lines.push(row([&user.name, role(user), status, &user.email]));
    }
    Ok(lines.join("\n"))
}

fn role(user: &User) -> &'static str {
    if user.is_admin {
        "administrator"
    } else {
        "user"
    }
}
