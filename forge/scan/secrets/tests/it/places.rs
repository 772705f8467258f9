//! Credentials without a format of their own, and their harmless twins.

use base64::prelude::{BASE64_STANDARD, Engine};
use regex::{Captures, Regex};
use scan_core::TextFile;
use scan_secrets::{redact, scan};

use crate::samples::expand;

/// A rule, a path and a text. `«A¦B»` is A in the leak and B in its twin, `‹›` are angle brackets, and
/// the text in `⟦⟧` is encoded as Base64.
const PLACES: &str = r#"connection-string a.json "Server=«sql.shop.io¦localhost»,1433;User Id=app;Password=<a14><d2>;"
connection-string A.java "jdbc:postgresql://db.shop.io/a?user=a&password=«<a14><d2>¦" + value2024 + "»&ssl=true"
connection-string web.config "Pwd=«<a14><d2>¦{0}»;Data Source=sql01"
generic settings.xml ‹password›«<a14><d2>¦${env.DEPLOY_2024}»‹/password›
generic nuget.config ‹add key="ClearTextPassword" value="«<h32>¦%NUGET_2024%»" /›
generic .env DB_«PASS¦BYPASS»=<h24>
generic .env «ENCRYPTION¦CACHE»_KEY=<h64>
generic a.properties spring.datasource.password=«<u1><l6><d4>!¦ENC(<a20>)»
generic a.php «define(¦f('a', »'DB_PASSWORD', '<h24>');
generic a.js const s = process.env.JWT_«SECRET¦ISSUER» || '<h32>';
generic a.yaml - name: DB_PASSWORD<n1>  value: «<h24>¦$(OTHER_2024)»
generic a.sh curl -H "X-«Api-Key¦Request-Id»: <h32>"
authorization-header a.sh curl -H "Authorization: Bearer «<h32>¦YOUR_ACCESS_TOKEN_GOES_HERE»"
encoded-login a.js { Authorization: "Basic ⟦ci:«<a14><d2>¦password»⟧" }
encoded-login config.json {"auths": {"a.shop.io": {"auth": "⟦ci«:¦ »<a14><d2>⟧"}}}
command-password a.sh curl -s -u ci:«<a14><d2>¦$VALUE_2024» "$URL"
url-token a.py get("https://a.shop.io/?«api_key¦commit»=<h32>&b=1")
django-secret-key a.py SECRET_KEY = '«$(<l20>%s<d4>^<l21>¦»'
kubernetes-secret a.yaml data:<n1>  é: a<n1>  db-key: ⟦<l12>⟧<n1>kind: «Secret¦ConfigMap»<n1>
kubernetes-secret a.yaml kind: Secret<n1>«¦---<n1>»stringData:<n1>  key: "<l12>" # é
twilio-token a.py Client('AC<h32>', «'<h32>'¦value»)
generic Dockerfile «ENV¦RUN echo» API_TOKEN <h32>
generic A.java String «CREDENTIAL¦DIGEST» = "<h32>";
command-password a.sh mysqldump -u shop -p«<h24>¦» shop
login-password .netrc machine a.shop.io<n1>login ci<n1>password «<h24>¦$VALUE_2024»
login-password a.py get(url, auth=("ci", «"<h24>"¦value»))
signing-key a.json {"«Jwt¦Cache»": {"Issuer": "shop", "Key": "<h48>"}}
aws-access-key a.py region = "ASIA«<u7>4<u8>¦PACIFICSOUTHEAST»""#;

#[test]
fn credentials_in_ordinary_places_are_found_and_their_twins_are_not() {
    let [choice, encoded] = ["«(.*?)¦(.*?)»", "⟦(.*?)⟧"].map(|it| Regex::new(it).unwrap());
    for line in PLACES.lines() {
        let words = Vec::from_iter(line.splitn(3, ' '));
        let [leak, twin] = ["${1}", "${2}"].map(|side| {
            let text = expand(&choice.replace_all(words[2], side), 1);
            let text =
                encoded.replace_all(&text, |it: &Captures<'_>| BASE64_STANDARD.encode(&it[1]));
            TextFile::new(words[1], &text.replace('‹', "<").replace('›', ">"))
        });
        let rules = Vec::from_iter(scan(&leak).into_iter().map(|it| it.rule));
        assert_eq!(rules, [format!("secret/{}", words[0])], "{line}");
        assert_eq!([scan(&twin), scan(&redact(&leak))].concat(), [], "{line}");
    }
}
