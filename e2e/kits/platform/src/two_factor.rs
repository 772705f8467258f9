//! Setting up two-factor authentication.

use domain::two_factor::TotpSeed;
use runtime::Timestamp;

use crate::Browser;

/// The page that sets it up.
pub const ENROLL: &str = "/user/settings/security/two_factor/enroll";

/// Sets it up for the user of a browser, which stays signed in. `now` is the server's time.
#[boxed::future]
pub async fn enroll(browser: &Browser, password: &str, now: Timestamp) {
    let page = browser.page(ENROLL).await;
    let (_, rest) = page.split_once(r#"name="seed" value=""#).unwrap();
    let (seed, _) = rest.split_once('"').unwrap();
    let code = TotpSeed::from_base32(seed).unwrap().code_at(now);
    let fields = [
        ("seed", seed),
        ("code", code.as_str()),
        ("password", password),
    ];
    let response = browser.post(ENROLL, &fields).await;
    assert_eq!(response.status, 200, "{}", response.text());
}
