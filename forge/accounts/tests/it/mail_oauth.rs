//! Delivery over SMTP with OAuth access tokens.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::routing::post;
use axum::{Form, Json, Router};
use http::StatusCode;
use platform_outbound::{Mail, MailConfig, MailConfigError, Mailer, OauthConfig, Password};
use platform_testkit::manual_clock;
use platform_testkit::smtp::Sink;
use runtime::Runtime;
use serde_json::json;
use tokio::net::TcpListener;

const SECRET: &str = "a+b&c~d";

type Fields = BTreeMap<String, String>;

/// Starts a token endpoint that issues long tokens with these prefixes in turn. Returns the settings
/// for it and the sink, and the forms that it gets.
async fn provider(
    sink: &Sink,
    prefixes: &'static [&'static str],
) -> (MailConfig, Arc<Mutex<Vec<Fields>>>) {
    let requests = Arc::new(Mutex::new(Vec::new()));
    let log = Arc::clone(&requests);
    let token = move |Form(fields): Form<Fields>| async move {
        if fields["client_secret"] != SECRET {
            let description = "AADSTS7000215: Invalid client secret provided.\r\nTrace ID: 1";
            let error = json!({ "error": "invalid_client", "error_description": description });
            return (StatusCode::UNAUTHORIZED, Json(error));
        }
        let mut log = log.lock().unwrap();
        let token = json!({
            "access_token": format!("{}{}", prefixes[log.len()], "x".repeat(2000)),
            "expires_in": "3599",
            "refresh_token": format!("rotated {}", log.len()),
        });
        log.push(fields);
        (StatusCode::OK, Json(token))
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut oauth = OauthConfig {
        token_url: format!("http://{}/token", listener.local_addr().unwrap()),
        client_id: "forge".to_owned(),
        client_secret: Some(Password(SECRET.to_owned())),
        scope: Some("https://outlook.office365.com/.default".to_owned()),
        ..OauthConfig::default()
    };
    oauth.outbound.allow = "127.0.0.1".parse().unwrap();
    oauth.outbound.timeout = Duration::from_secs(120);
    tokio::spawn(axum::serve(listener, Router::new().route("/token", post(token))).into_future());
    let config = MailConfig {
        password: None,
        oauth: Some(oauth),
        ..sink.config.clone()
    };
    (config, requests)
}

async fn send(mailer: &Mailer, runtime: &Runtime) -> Result<(), String> {
    let mail = Mail {
        to: "alice@example.org".to_owned(),
        subject: "Hello".to_owned(),
        ..Mail::default()
    };
    let sent = mailer.send(runtime, &mail).await;
    assert!(!sent.as_ref().is_err_and(|error| error.is_undeliverable()));
    sent.map_err(|error| error.to_string())
}

#[tokio::test]
async fn a_token_is_kept_until_it_expires_or_is_refused() {
    let Some(mut sink) = Sink::start("starttls").await else {
        return;
    };
    let (config, requests) = provider(&sink, &["valid", "microsoft", "google", "valid"]).await;
    let (mailer, (runtime, clock)) = (Mailer::new(&config).unwrap().unwrap(), manual_clock());
    for _ in 0..2 {
        send(&mailer, &runtime).await.unwrap();
        assert_eq!(sink.next().await.subject, "Hello");
    }
    let expected = json!([{
        "grant_type": "client_credentials", "client_id": "forge", "client_secret": SECRET,
        "scope": "https://outlook.office365.com/.default",
    }]);
    assert_eq!(json!(*requests.lock().unwrap()), expected);

    clock.advance(Duration::from_secs(3540));
    for code in ["535", "334"] {
        let error = send(&mailer, &runtime).await.unwrap_err();
        assert!(error.contains("refused the access token"), "{error}");
        assert!(error.contains(code) && !error.contains("xxx"), "{error}");
    }
    send(&mailer, &runtime).await.unwrap();
}

#[tokio::test]
async fn a_refresh_token_is_replaced_by_the_one_that_the_provider_issues() {
    let Some(sink) = Sink::start("tls").await else {
        return;
    };
    let (mut config, requests) = provider(&sink, &["valid", "valid"]).await;
    config.oauth.as_mut().unwrap().refresh_token = Some(Password("first".to_owned()));
    let (mailer, (runtime, clock)) = (Mailer::new(&config).unwrap().unwrap(), manual_clock());
    for expected in ["first", "rotated 0"] {
        send(&mailer, &runtime).await.unwrap();
        let request = requests.lock().unwrap().last().unwrap().clone();
        assert_eq!(request["grant_type"], "refresh_token");
        assert_eq!(request["refresh_token"], expected);
        clock.advance(Duration::from_secs(3600));
    }
}

#[tokio::test]
async fn wrong_settings_are_reported_with_their_cause() {
    let Some(sink) = Sink::start("starttls").await else {
        return;
    };
    let (mut config, _) = provider(&sink, &[]).await;
    let refusal = |change: fn(&mut MailConfig, &mut OauthConfig)| {
        let (mut config, mut oauth) = (config.clone(), config.oauth.clone().unwrap());
        change(&mut config, &mut oauth);
        config.oauth = Some(oauth);
        Mailer::new(&config).unwrap_err()
    };
    assert_eq!(refusal(|it, _| it.user = None), MailConfigError::OauthUser);
    assert_eq!(
        refusal(|_, it| it.client_secret = None),
        MailConfigError::OauthClient
    );
    assert_eq!(
        refusal(|_, it| it.token_url = "http://login.example/token".to_owned()),
        MailConfigError::TokenUrl
    );

    config.oauth.as_mut().unwrap().client_secret = Some(Password("guess".to_owned()));
    let mailer = Mailer::new(&config).unwrap().unwrap();
    let error = send(&mailer, &Runtime::real()).await.unwrap_err();
    assert!(error.contains("invalid_client: AADSTS7000215"), "{error}");
    assert!(!error.contains("guess") && !error.contains('\n'), "{error}");
}
