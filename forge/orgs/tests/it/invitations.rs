//! Joining an organisation by invitation.

use domain::limits::INVITATION_LIFE;
use domain::site_policy::SitePolicy;
use frontend_core::config::Config;
use frontend_home::HomeModule;
use frontend_orgs::OrgsModule;
use platform_testkit::forge::{Builder, manual_clock};
use platform_testkit::script::Script;
use platform_testkit::smtp::{PUBLIC_URL, Sink};
use platform_testkit::{Browser, TestForge};

/// Starts a site that requires invitations, with alice's private organisation acme and two teams.
async fn start_with(builder: Builder, change: impl FnOnce(&mut Config)) -> Script {
    let builder =
        builder.modules(|state| vec![Box::new(HomeModule), Box::new(OrgsModule::new(state))]);
    let forge = builder.start_with(change).await;
    for name in ["root", "alice", "bob", "carol"] {
        forge.account(name, name == "root").await;
    }
    SitePolicy::RequireInvitations
        .set(&forge.forge.db, true)
        .await
        .unwrap();
    let mut script = Script::new(forge);
    script
        .run(
            r#"
        alice POST /orgs {"username":"acme","visibility":"private"} => 201
        alice GET /orgs/acme/teams => 200 as owners
        alice POST /orgs/acme/repos {"name":"app","private":true} => 201
        alice POST /orgs/acme/teams {"name":"dev","includes_all_repositories":true} => 201 as dev
        alice POST /orgs/acme/teams {"name":"ops"} => 201 as ops
    "#,
        )
        .await;
    script
}

async fn start() -> Script {
    start_with(TestForge::builder(), |_| {}).await
}

#[tokio::test]
async fn a_user_joins_with_the_offered_teams_only_after_accepting() {
    start()
        .await
        .run(
            r#"
        alice PUT /teams/$dev/members/bob => 202 {"username":"bob","role":"member"} as offer
        alice PUT /teams/$ops/members/bob => 202 {"teams":["dev","ops"]}
        alice DELETE /teams/$ops/members/bob => 204
        alice GET /orgs/acme/members => 200 /login=alice
        bob GET /repos/acme/app => 404
        bob GET /user/invitations => 200 [{"organization":"acme","inviter":"alice","teams":["dev"]}]
        carol GET /user/invitations => 200 []
        carol POST /user/invitations/$offer/accept => 404
        carol POST /user/invitations/$offer/decline => 404
        bob POST /user/invitations/$offer/accept => 204
        bob GET /repos/acme/app => 200
        bob GET /user/teams => 200 /name=dev
        bob GET /orgs/acme/invitations => 403
        alice PUT /teams/$ops/members/bob => 204
        alice POST /orgs/acme/invitations {"username":"bob"} => 422 already a member
        alice DELETE /orgs/acme/members/bob => 204
        bob POST /user/invitations/$offer/accept => 404
        alice POST /orgs/acme/invitations {"username":"carol"} => 201 as unused
        root PUT /orgs/acme/memberships/carol => 200 {"role":"member"}
        alice DELETE /orgs/acme/members/carol => 204
        carol POST /user/invitations/$unused/accept => 404
    "#,
        )
        .await;
}

#[tokio::test]
async fn an_invitation_is_validated_declined_cancelled_and_replaced() {
    start().await.run(r#"
        alice POST /orgs/acme/invitations {"username":"nobody"} => 422 no such user
        alice POST /orgs/acme/invitations {"username":"bob","role":"king"} => 422 `role`
        alice POST /orgs/acme/invitations {"username":"bob","team_ids":[1]} => 422 `team_ids`
        alice POST /orgs/acme/invitations {"username":"bob","role":"billing","team_ids":[$dev]} => 422 billing role
        alice POST /orgs/acme/invitations {"username":"bob","team_ids":[$dev]} => 201 as first
        bob POST /user/invitations/$first/decline => 204
        bob POST /user/invitations/$first/accept => 404
        alice PUT /orgs/acme/memberships/bob => 202 {"teams":[]} as second
        carol POST /orgs {"username":"other"} => 201
        carol DELETE /orgs/other/invitations/$second => 404
        alice DELETE /orgs/acme/invitations/$second => 204
        alice PUT /orgs/acme/memberships/carol => 202
        alice DELETE /orgs/acme/members/carol => 204
        alice GET /orgs/acme/invitations => 200 []
        alice PUT /orgs/acme/memberships/bob => 202 as third
        alice PUT /teams/$owners/members/bob => 202 {"role":"owner"} as fourth
        alice DELETE /orgs/acme/members/alice => 422 needs an owner
        bob POST /user/invitations/$third/accept => 404
        bob POST /user/invitations/$fourth/accept => 204
        alice DELETE /orgs/acme/members/alice => 204
        bob DELETE /orgs/acme/members/bob => 422 needs an owner
    "#).await;
}

#[tokio::test]
async fn an_invitation_lapses_with_time_and_with_its_inviters_role() {
    let (runtime, clock) = manual_clock();
    let mut script = start_with(TestForge::builder().runtime(runtime), |_| {}).await;
    script.run(r#"
        root PUT /teams/$owners/members/carol => 204
        carol POST /orgs/acme/invitations {"username":"bob","role":"owner","team_ids":[$dev]} => 201 as first
        alice DELETE /teams/$owners/members/carol => 204
        bob POST /user/invitations/$first/accept => 404
        alice PUT /teams/$ops/members/bob => 202 {"role":"member","teams":["ops"]} as second
    "#).await;
    clock.advance(INVITATION_LIFE);
    script
        .run("bob POST /user/invitations/$second/accept => 404")
        .await;
}

#[tokio::test]
async fn a_block_stops_invitations_and_direct_additions() {
    let mut script = start().await;
    script
        .run(
            "
        alice PUT /teams/$dev/members/bob => 202
        alice PUT /teams/$dev/members/carol => 202 as offer
        bob PUT /user/blocks/alice => 204
        bob GET /user/invitations => 200 []
        alice PUT /orgs/acme/blocks/carol => 204
        carol POST /user/invitations/$offer/accept => 404
    ",
        )
        .await;
    for is_on in [true, false] {
        SitePolicy::RequireInvitations
            .set(&script.forge.forge.db, is_on)
            .await
            .unwrap();
        script
            .run(
                "
            alice PUT /teams/$dev/members/bob => 422 blocks the other
            alice PUT /orgs/acme/memberships/bob => 422 blocks the other
            alice PUT /orgs/acme/memberships/carol => 422 blocks the other
        ",
            )
            .await;
    }
}

#[tokio::test]
async fn the_pages_invite_cancel_decline_and_accept() {
    let mut script = start().await;
    let alice = Browser::sign_in(&script.forge, "alice").await;
    let bob = Browser::sign_in(&script.forge, "bob").await;
    let (people, own) = ("/org/acme/members", "/user/settings/organization");
    for (form, browser, page, action, message) in [
        (people, &alice, people, "cancel-invitation", "was cancelled"),
        (people, &bob, own, "decline", "You declined"),
        (
            "/org/acme/teams/dev",
            &bob,
            own,
            "accept",
            "have joined acme",
        ),
    ] {
        let invited = alice
            .post(form, &[("name", "bob"), ("level", "member")])
            .await;
        assert!(alice.follow(&invited).await.contains("bob was invited"));
        assert!(
            bob.page("/")
                .await
                .contains("alice invited you to join acme")
        );
        let response = browser.submit(page, &format!("{page}/{action}"), &[]).await;
        assert!(
            browser.follow(&response).await.contains(message),
            "{action}"
        );
        assert!(!bob.page("/").await.contains("invited you"));
    }
    script.run("bob GET /repos/acme/app => 200").await;
}

#[tokio::test]
async fn an_invitation_is_mailed_once() {
    let Some(mut sink) = Sink::start("none").await else {
        return;
    };
    let mut script = start_with(TestForge::builder(), |config| {
        config.mail = sink.config.clone();
        config.public_url = Some(PUBLIC_URL.to_owned());
    })
    .await;
    for name in ["bob", "carol"] {
        for team in ["$dev", "$ops"] {
            script
                .run(&format!("alice PUT /teams/{team}/members/{name} => 202"))
                .await;
        }
        let mail = sink
            .receive(&script.forge, &format!("{name}@example.org"))
            .await;
        assert_eq!(mail.subject, "alice invited you to join acme");
        assert!(mail.link().ends_with("/user/settings/organization"));
    }
}
