//! Fake credentials, which are generated so that no scanner flags this file.

/// A rule and a template for it on each line. `<a36>` stands for 36 letters and digits; `h` is for
/// hexadecimal digits, `u` for capitals, `l` for small letters and `d` for digits.
pub(crate) const SAMPLES: &str = "\
aws-access-key AKIA<u16>
aws-secret-key AWS_SECRET_ACCESS_KEY=<a19>/<a20>
azure-storage-key AccountName=shop;AccountKey=<a86>==;
azure-client-secret <a3>8Q~<a34>
google-client-secret GOCSPX-<a28>
google-api-key AIza<a35>
alibaba-access-key LTAI<a20>
digitalocean-token dop_v1_<h64>
vault-token hvs.<a95>
terraform-token <a14>.atlasv1.<a67>
pulumi-token pul-<h40>
databricks-token dapi<h32>
tailscale-key tskey-auth-<a12>-<a32>
grafana-token glsa_<a32>_<h8>
devflow-token dft_<h40>
github-token ghp_<a36>
github-token github_pat_<a22>_<a59>
gitlab-token glpat-<a20>
atlassian-token ATATT3<a177>=<h8>
npm-token npm_<a36>
pypi-token pypi-AgEIcHlwaS5vcmc<a150>
rubygems-key rubygems_<h48>
crates-io-token cio<a32>
nuget-key oy2<l20><d3><l20>
docker-token dckr_pat_<a27>
artifactory-key AKCp<a69>
stripe-key sk_live_<a99>
webhook-secret whsec_<a32>
square-token sq0atp-<a22>
shopify-token shpat_<h32>
slack-token xoxb-<d12>-<d13>-<a24>
slack-webhook https://hooks.slack.com/services/T<u10>/B<u10>/<a24>
discord-webhook https://discord.com/api/webhooks/<d18>/<a68>
telegram-token <d10>:AA<a33>
sendgrid-key SG.<a22>.<a43>
openai-key sk-proj-<a74>T3BlbkFJ<a74>
anthropic-key sk-ant-api03-<a93>AA
openrouter-key sk-or-v1-<h64>
hugging-face-token hf_<u17><l17>
groq-key gsk_<a52>
twilio-key SK<h32>
airtable-token pat<a14>.<h64>
azure-access-key ;SharedAccessKey=<a43>=
mailgun-key key-<h32>
mailgun-key Mailgun('<h32>-<h8>-<h8>')
brevo-key xkeysib-<h64>-<a16>
sentry-token sntryu_<h64>
new-relic-key NRAK-<u27>
dynatrace-token dt0c01.<u24>.<u64>
grafana-token glc_<a90>
linear-key lin_api_<a40>
notion-token ntn_<d11><a35>
postman-key PMAK-<h24>-<h34>
sonar-token squ_<h40>
doppler-token dp.st.prd.<a43>
1password-token ops_eyJ<a260>
heroku-key HRKU-AA<a58>
fly-token fo1_<a43>
planetscale-token pscale_pw_<a43>
perplexity-key pplx-<a48>
age-key AGE-SECRET-KEY-1<u58>
jwt eyJ<a33>.eyJ<a60>.<a43>
private-key -----BEGIN RSA PRIVATE KEY-----<n1><a64><n1><a64><n1>-----END RSA PRIVATE KEY-----
private-key {'key': '-----BEGIN PRIVATE KEY-----\\n<a64>\\n-----END PRIVATE KEY-----\\n'}
database-url postgresql+psycopg://shop:<a14><d2>@db.shop.internal:5432/shop
url-password https://deploy:<h32>@git.shop.internal/shop.git
generic client_secret = '<a30><d2>'
generic {\"dbPassword\": \"<h32>\"}";

/// Fills in a template, in which `<n1>` is a line feed. Each seed gives other values.
pub(crate) fn expand(template: &str, seed: u64) -> String {
    const ALL: &str = "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789abcdefghijklmnopqrstuvwxyz";
    let (mut parts, mut state) = (template.split(['<', '>']), seed);
    let mut text = parts.next().unwrap().to_owned();
    while let (Some(field), Some(rest)) = (parts.next(), parts.next()) {
        let alphabet = match &field[..1] {
            "u" => &ALL[..26],
            "d" => &ALL[26..36],
            "h" => &ALL[26..42],
            "l" => &ALL[36..],
            "n" => "\n",
            _ => ALL,
        };
        for _ in 0..field[1..].parse().unwrap() {
            state = state
                .wrapping_mul(0x5851_f42d_4c95_7f2d)
                .wrapping_add(0x9e37_79b9);
            text.push(alphabet.as_bytes()[(state >> 33) as usize % alphabet.len()].into());
        }
        text += rest;
    }
    text
}
