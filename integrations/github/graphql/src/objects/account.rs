//! Users, bots and organisations.

use async_trait::async_trait;
use domain::accounts::{DirectoryFilter, Owner};
use domain::organizations::{OrganizationFilter, Role};
use domain::permissions::{Audience, authorize_namespace, authorize_organization};
use domain::tokens::{Category, Level};
use domain::{Access, AccountId, Namespace, Slice, User};
use github_core::models::{AccountType, account_name, avatar_url, login, non_empty};
use github_core::{NodeId, encode_segment};

use super::issue_list::{self, Scope};
use super::{RepositoryNode, address, each, repository_list, team};
use crate::context::Context;
use crate::engine::{Field, Object, Record, Result, Value};
use crate::limits::PAGE;
use crate::links::{Link, Loaded};
use crate::listing::Listing;

pub(crate) struct AccountNode {
    pub(crate) account: Owner,
    /// Whether a bot has the type `User`, and with it the suffix of its login.
    is_user: bool,
}

/// Returns a link to the author of something readable.
pub(super) fn actor(id: AccountId) -> Value {
    Value::Link(Link::Actor, id.0)
}

impl AccountNode {
    /// Returns the viewer. Every token may learn its own login, as it would from anything that it writes.
    pub(super) fn viewer(cx: &Context) -> Result<Value> {
        let user = cx.user()?;
        Ok(match cx.require_scope(Category::User) {
            Ok(()) => Value::object(Self {
                account: user.into(),
                is_user: true,
            }),
            Err(_) => Value::Link(Link::User, user.id.0),
        })
    }

    pub(super) async fn find(cx: &Context, login: &str) -> Result<Option<Self>> {
        let found = cx
            .state
            .forge
            .organizations
            .namespace(cx.account_viewer(), account_name(login))
            .await?;
        Ok(found.map(|it| Self {
            account: it.owner,
            is_user: true,
        }))
    }

    #[boxed::future]
    pub(crate) async fn load_named(cx: &Context, ids: &[i64], is_user: bool) -> Result<Loaded> {
        let ids = Vec::from_iter(ids.iter().copied().map(AccountId));
        let accounts = cx.tracker().accounts(ids.clone()).await?;
        let ghost = tracker_core::ghost().id;
        let existing = ids
            .iter()
            .map(|id| accounts.get(*id))
            .filter(|it| it.id != ghost);
        Ok(existing
            .map(|account| (account.id.0, Value::object(Self { account, is_user })))
            .collect())
    }

    #[boxed::future]
    pub(crate) async fn load_visible(cx: &Context, ids: &[i64]) -> Result<Loaded> {
        let mut accounts = Vec::from_iter(visible_users(cx, ids).await?.iter().map(Owner::from));
        // Bots and the ghost are in no directory, and known to everybody.
        let mut others = Vec::from_iter(ids.iter().copied().map(AccountId));
        others.retain(|id| accounts.iter().all(|it| it.id != *id));
        let named = cx.tracker().accounts(others.clone()).await?;
        accounts.extend(
            others
                .iter()
                .map(|id| named.get(*id))
                .filter(|it| AccountType::of(it) == AccountType::Bot),
        );
        accounts.push(tracker_core::ghost());
        let node = |account| {
            Value::object(Self {
                account,
                is_user: false,
            })
        };
        Ok(accounts.into_iter().map(|it| (it.id.0, node(it))).collect())
    }

    /// Resolves a field that is read for each account on its own.
    #[boxed::future]
    async fn load_one(&self, field: &Field<'_>) -> Result<Value> {
        let (cx, args, id) = (field.cx, field.args, self.account.id);
        let (organizations, viewer) = (&cx.state.forge.organizations, cx.account_viewer());
        cx.budget.load(1)?;
        match field.name {
            "repositories" => return repository_list::of_owner(&self.account, field).await,
            "repository" => {
                let follows = args.bool("followRenames") != Some(false);
                return Ok(RepositoryNode::find(
                    cx,
                    &self.account.name,
                    args.text("name"),
                    follows,
                )
                .await?
                .into());
            }
            _ => {}
        }
        let namespace = organizations.namespace_by_id(viewer, id).await?;
        let namespace = namespace.filter(|it| it.is_visible_to(viewer));
        let includes = |audience| {
            namespace
                .as_ref()
                .is_some_and(|it| it.includes(viewer, audience))
        };
        Ok(match (field.name, &namespace) {
            ("viewerCanAdminister", _) => includes(Audience::Owners).into(),
            ("viewerIsAMember", _) => (includes(Audience::Members)
                && organizations.member(id, cx.user()?.id).await?.is_some())
            .into(),
            ("viewerCanCreateRepositories", found) => found
                .as_ref()
                .is_some_and(|it| authorize_namespace(viewer, it) == Access::Granted)
                .into(),
            ("team" | "teams", _) if includes(Audience::Members) => {
                team::of_organization(id, field).await?
            }
            ("membersWithRole", Some(namespace)) => members(namespace, field).await?.into(),
            ("organizations", Some(_)) => {
                let (filter, paging) = (
                    OrganizationFilter {
                        text: "",
                        member: Some(id),
                    },
                    field.paging()?,
                );
                let page = paging
                    .fetch(|slice| organizations.list(viewer, &filter, slice))
                    .await?;
                paging
                    .page(
                        each(&page.items, |it| Value::Link(Link::Account, it.owner.id.0)),
                        page.total,
                    )
                    .into()
            }
            ("team", _) => Value::Null,
            ("teams" | "membersWithRole" | "organizations", _) => {
                field.paging()?.all(Vec::new()).into()
            }
            _ => return Err(field.unknown()),
        })
    }
}

async fn visible_users(cx: &Context, ids: &[i64]) -> Result<Vec<User>> {
    let mut users = Vec::new();
    for ids in ids.chunks(PAGE as usize) {
        let ids = Some(ids.iter().copied().map(AccountId).collect());
        let filter = DirectoryFilter {
            ids,
            ..DirectoryFilter::default()
        };
        let slice = Slice {
            limit: PAGE + 1,
            offset: 0,
        };
        users.extend(
            cx.state
                .forge
                .accounts
                .directory(cx.account_viewer(), &filter, slice)
                .await?
                .items,
        );
    }
    Ok(users)
}

async fn members(namespace: &Namespace, field: &Field<'_>) -> Result<Record> {
    let (organizations, viewer) = (
        &field.cx.state.forge.organizations,
        field.cx.account_viewer(),
    );
    github_core::Error::require(authorize_organization(
        viewer,
        Audience::Anyone,
        Level::Read,
        namespace,
    ))?;
    let paging = field.paging()?;
    let page = paging
        .fetch(|slice| organizations.members(viewer, namespace, slice))
        .await?;
    let sees_roles = namespace.includes(viewer, Audience::Members);
    let edges = page.items.iter().map(|member| {
        let role = if member.role == Role::Owner {
            "ADMIN"
        } else {
            "MEMBER"
        };
        (
            Value::Link(Link::User, member.user.id.0),
            Record::new().with("role", sees_roles.then_some(role)),
        )
    });
    Ok(paging.page_of_edges(edges.collect(), page.total))
}

#[async_trait]
impl Object for AccountNode {
    fn type_name(&self) -> &'static str {
        match AccountType::of(&self.account) {
            AccountType::Organization => "Organization",
            AccountType::Bot if !self.is_user => "Bot",
            AccountType::Bot | AccountType::User => "User",
        }
    }

    fn authorize(&self, field: &Field<'_>) -> Result<()> {
        field.cx.require_scope(match field.name {
            "email" if self.account.is_organization => Category::Organization,
            "email" => Category::User,
            "repositories" => Category::Repository,
            "organizations"
            | "membersWithRole"
            | "team"
            | "teams"
            | "viewerCanAdminister"
            | "viewerIsAMember" => Category::Organization,
            _ => return Ok(()),
        })
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let (account, urls) = (&self.account, &field.cx.urls);
        Some(match field.name {
            "id" => NodeId::account(account).into(),
            "databaseId" => account.id.0.into(),
            "login" if self.is_user => login(account).into(),
            "login" => login(account).trim_end_matches("[bot]").into(),
            "name" => non_empty(&account.full_name).into(),
            "bio" | "description" => non_empty(&account.description).into(),
            "location" => non_empty(&account.location).into(),
            "websiteUrl" => non_empty(&account.website).into(),
            "avatarUrl" => avatar_url(account, urls).into(),
            "url" | "resourcePath" => address(
                field,
                &urls.html(format_args!("/{}", encode_segment(login(account)))),
            ),
            "createdAt" => account.created.into(),
            "isViewer" => (field.cx.viewer.account() == Some(account.id)).into(),
            _ => return None,
        })
    }

    async fn load(items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        let ids = Vec::from_iter(items.iter().map(|it| it.account.id.0));
        match field.name {
            "email" if items[0].account.is_organization => organization_emails(&ids, field).await,
            "email" => {
                let users = visible_users(field.cx, &ids).await?;
                let user = |id: i64| users.iter().find(|it| it.id.0 == id);
                Ok(each(&ids, |id| {
                    user(*id).and_then(User::public_email).unwrap_or_default()
                }))
            }
            "issueComments" => {
                let from = "FROM issue_posts p JOIN issues i ON i.id = p.issue_id WHERE p.is_comment = 1 AND";
                let from = tracker_core::query::concat([
                    platform_db::sql!(from),
                    tracker_core::readable_condition(&field.cx.viewer),
                ]);
                let key = crate::listing::SortKey::Number(if field.order().0.is_empty() {
                    "p.created"
                } else {
                    "p.updated"
                });
                let listing = Listing {
                    from,
                    key,
                    parent: "p.author_id",
                    tie: "p.id",
                    ..super::comment::listing(field)
                };
                listing
                    .links(field, ids.into_iter().map(Some).collect(), Link::Comment)
                    .await
            }
            "issues" | "pullRequests" => {
                issue_list::load(
                    field,
                    Scope::Author,
                    ids.into_iter().map(Some).collect(),
                    None,
                )
                .await
            }
            _ => {
                let mut values = Vec::new();
                for item in items {
                    values.push(
                        match field.name {
                            "projectV2" | "projectsV2" => {
                                crate::projects::of_holder(NodeId::account(&item.account), field)
                                    .await
                            }
                            "contributionsCollection" | "repositoriesContributedTo" => {
                                super::contributions::load(&item.account, field).await
                            }
                            _ => item.load_one(field).await,
                        }
                        .into(),
                    );
                }
                Ok(values)
            }
        }
    }
}

async fn organization_emails(ids: &[i64], field: &Field<'_>) -> Result<Vec<Value>> {
    let rows: Vec<(i64, String)> = field
        .cx
        .rows(
            platform_db::sql!("SELECT id, email FROM users WHERE email <> '' AND id"),
            ids,
        )
        .await?;
    Ok(each(ids, |id| {
        rows.iter().find(|it| it.0 == *id).map(|it| &it.1)
    }))
}
