//! The limit of an organisation on the age of tokens.

use std::time::Duration;

use platform_db::ReadPoint;

use super::NewOrganization;
use crate::permissions::{Audience, Reason, authorize_namespace, authorize_organization};
use crate::policy::Policy;
use crate::repositories::{NewRepository, RepositoryVisibility};
use crate::testing::{forge_and_clock, user};
use crate::tokens::{Level, NewToken};
use crate::{Access, Action, Forge, Namespace, Repository, Scopes, User, Viewer, authorize};

async fn organization(forge: &Forge, owner: &User, name: &str) -> (Namespace, Repository) {
    let namespace = forge
        .organizations
        .create(
            owner,
            NewOrganization {
                name,
                ..Default::default()
            },
        )
        .await
        .unwrap();
    let new = NewRepository {
        name: "app",
        visibility: RepositoryVisibility::Private,
        ..Default::default()
    };
    (
        namespace.clone(),
        forge.repositories.create(namespace, new).await.unwrap(),
    )
}

#[tokio::test]
async fn an_organisation_refuses_older_personal_tokens_and_others_do_not() {
    let (forge, clock) = forge_and_clock().await;
    let alice = user(&forge, "alice").await;
    let ((acme, app), (_, other)) = (
        organization(&forge, &alice, "acme").await,
        organization(&forge, &alice, "other").await,
    );
    let (_, secret) = forge
        .tokens
        .create(
            alice.id,
            NewToken {
                name: "old",
                scopes: Scopes::all(),
                expires: None,
            },
        )
        .await
        .unwrap();
    let first = Viewer::with_token(forge.tokens.authenticate(&secret).await.unwrap());
    clock.advance(Duration::from_secs(3 * 86_400));
    for (max_token_days, expected) in [
        (4, Access::Granted),
        (3, Access::Forbidden(Reason::TokenAge)),
        (0, Access::Granted),
    ] {
        let old = forge.policies.of_owner(&acme.owner).await.unwrap();
        forge
            .policies
            .update(
                &acme.owner,
                old,
                Policy {
                    max_token_days,
                    ..old
                },
            )
            .await
            .unwrap();
        let fresh = Viewer::with_token(forge.tokens.authenticate(&secret).await.unwrap());
        for viewer in [
            fresh,
            forge
                .present(&first, ReadPoint::Linearizable)
                .await
                .unwrap(),
        ] {
            let loaded = forge
                .refresh(&viewer, app.key, ReadPoint::Linearizable)
                .await
                .unwrap()
                .1;
            for action in [Action::Read, Action::Write, Action::Own] {
                assert_eq!(authorize(&viewer, action, loaded.as_ref()), expected);
            }
            assert_eq!(authorize_namespace(&viewer, &acme), expected);
            assert_eq!(
                authorize_organization(&viewer, Audience::Members, Level::Read, &acme),
                expected
            );
            let listed = forge
                .repositories
                .visible(&viewer, &[app.key, other.key])
                .await
                .unwrap();
            assert_eq!(listed.len(), 1 + usize::from(expected == Access::Granted));
        }
    }
}
