//! The table of rules.

/// The kind of a rule, which decides how its matches are verified and rated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A credential in a format that nothing else has.
    Token,
    /// A token that is often public or short-lived.
    Unsure,
    /// A private key with its body.
    PrivateKey,
    /// The password in the URL of a database or a message broker.
    DatabaseUrl,
    /// The password in any other URL.
    WebUrl,
    /// The password in a connection string of ADO.NET, ODBC, JDBC or libpq.
    ConnectionString,
    /// The sign that a file has Kubernetes Secrets, which are then read line by line.
    Kubernetes,
    /// A user name and a password in Base64.
    Login,
    /// A random value in a place that is meant for credentials.
    Random,
    /// A value that is assigned to a name such as `password`.
    Generic,
}

/// A rule's kind, id, title, keywords (separated by `|`) and pattern.
///
/// The pattern is tried only where a keyword starts a word. If it begins with `(?i)`, the keyword may have
/// any case and be inside a word. If it begins with a character class, it is tried at the start of the
/// word before the keyword. The secret is the pattern's group, or else the whole match.
pub(crate) type Rule = (Kind, &'static str, &'static str, &'static str, &'static str);

use Kind::{
    ConnectionString, DatabaseUrl, Generic, Kubernetes, Login, PrivateKey, Random, Token, Unsure,
    WebUrl,
};

#[rustfmt::skip]
pub(crate) const RULES: &[Rule] = &[
    // Clouds and infrastructure
    (Token, "aws-access-key", "AWS access key", "AKIA|ASIA", r"AKIA[A-Z\d]{16}|ASIA[A-Z2-7]{16}"),
    (Token, "aws-secret-key", "AWS secret key", "secret_access_key|secretaccesskey",
        r#"(?i)[a-z_]{15,17}["']?[ \t]{0,20}[:=][ \t]{0,20}["']?([a-z\d+/]{40})"#),
    (Token, "azure-storage-key", "Azure storage key", "AccountKey=", r"AccountKey=([[:alnum:]+/]{86}==)"),
    (Token, "azure-access-key", "Azure shared access key", "SharedAccessKey=", r"SharedAccessKey=([[:alnum:]+/]{43}=)"),
    (Token, "azure-client-secret", "Microsoft Entra client secret", "7Q~|8Q~", r"[[:alnum:]]{3}[78]Q~[\w.~-]{31,34}"),
    (Token, "google-client-secret", "Google OAuth client secret", "GOCSPX-", r"GOCSPX-[\w-]{28}"),
    (Unsure, "google-api-key", "Google API key", "AIza", r"AIza[\w-]{35}"),
    (Token, "alibaba-access-key", "Alibaba Cloud access key", "LTAI", r"LTAI[[:alnum:]]{20}"),
    (Token, "digitalocean-token", "DigitalOcean token", "dop_v1_|doo_v1_|dor_v1_", r"do._v1_[[:xdigit:]]{64}"),
    (Token, "vault-token", "HashiCorp Vault token", "hvs.|hvb.", r"hv.\.(?:[\w-]{90,}|[[:alnum:]]{24})"),
    (Token, "terraform-token", "HCP Terraform token", ".atlasv1.", r"[[:alnum:]]{14}\.atlasv1\.[\w-]{60,}"),
    (Token, "pulumi-token", "Pulumi token", "pul-", r"pul-[[:xdigit:]]{40}"),
    (Token, "databricks-token", "Databricks token", "dapi", r"dapi[[:xdigit:]]{32}"),
    (Token, "tailscale-key", "Tailscale key", "tskey-", r"tskey-[a-z]{3,7}-[[:alnum:]]{10,20}-[[:alnum:]]{24,}"),
    (Token, "grafana-token", "Grafana token", "glsa_", r"glsa_[[:alnum:]]{32}_[[:xdigit:]]{8}"),
    (Token, "doppler-token", "Doppler token", "dp.pt.|dp.st.|dp.sa.|dp.ct.",
        r"dp\...\.(?:[\w-]{2,35}\.)?[[:alnum:]]{40,44}"),
    (Token, "1password-token", "1Password service token", "ops_eyJ", r"ops_eyJ[\w+/-]{200,}"),
    (Token, "heroku-key", "Heroku API key", "HRKU-", r"HRKU-[\w-]{36,60}"),
    (Token, "fly-token", "Fly.io token", "fo1_|fm2_", r"fo1_[\w-]{43}|fm2_[[:alnum:]+/]{100,}"),
    (Token, "planetscale-token", "PlanetScale credential", "pscale_", r"pscale_(?:tkn|pw|oauth)_[\w-]{32,64}"),
    // Forges
    (Token, "devflow-token", "DevFlow token", "dft_|dfr_|dfs_|dfo_", r"dfo_[\da-f]{80}|df._[\da-f]{40}"),
    (Token, "github-token", "GitHub token", "ghp_|gho_|ghu_|ghs_|ghr_|github_pat_",
        r"gh._[[:alnum:]]{36,76}|github_pat_[[:alnum:]]{22}_[[:alnum:]]{59}"),
    (Token, "gitlab-token", "GitLab token", "glpat-|gldt-|glrt-|glptt-|gloas-", r"gl[a-z]+-[\w-]{20,}(?:\.\w+){0,2}"),
    (Token, "atlassian-token", "Atlassian token", "ATATT3|ATCTT3", r"AT.TT3[\w=-]{150,250}"),
    // Package registries
    (Token, "npm-token", "npm token", "npm_", r"npm_[[:alnum:]]{36}"),
    (Token, "pypi-token", "PyPI token", "pypi-AgE", r"pypi-AgE[\w-]{70,}"),
    (Token, "rubygems-key", "RubyGems API key", "rubygems_", r"rubygems_[[:xdigit:]]{48}"),
    (Token, "crates-io-token", "crates.io token", "cio", r"cio[[:alnum:]]{32}"),
    (Token, "nuget-key", "NuGet API key", "oy2", r"oy2[a-z\d]{43}"),
    (Token, "docker-token", "Docker Hub token", "dckr_pat_|dckr_oat_", r"dckr_.at_[\w-]{27,32}"),
    (Token, "artifactory-key", "Artifactory API key", "AKCp", r"AKCp[[:alnum:]]{69}"),
    // Payment
    (Token, "stripe-key", "Stripe live key", "sk_live_|rk_live_", r".k_live_[[:alnum:]]{24,}"),
    (Unsure, "webhook-secret", "Webhook signing secret", "whsec_", r"whsec_[[:alnum:]+/]{32,64}"),
    (Token, "square-token", "Square token", "sq0atp-|sq0csp-", r"sq0atp-[\w-]{22}|sq0csp-[\w-]{43}"),
    (Token, "shopify-token", "Shopify token", "shpat_|shpca_|shppa_|shpss_", r"shp.._[[:xdigit:]]{32}"),
    // Chat and mail
    (Token, "slack-token", "Slack token", "xoxb-|xoxp-|xapp-", r"x...-(?:[A-Z\d]{1,14}-){2,3}[[:alnum:]]{24,64}"),
    (Token, "slack-webhook", "Slack webhook", "hooks.slack.com/",
        r"hooks.slack.com/services/T[A-Z\d]{8,12}/B[A-Z\d]{8,12}/([[:alnum:]]{24})"),
    (Token, "discord-webhook", "Discord webhook", "discord.com/api/|discordapp.com/api/",
        r"[a-z.]+/api/webhooks/\d{17,20}/([\w-]{60,72})"),
    (Token, "telegram-token", "Telegram bot token", ":AA", r"[bot]{0,3}\d{8,10}:AA[\w-]{33}"),
    (Token, "sendgrid-key", "SendGrid API key", "SG.", r"SG\.[\w-]{22}\.[\w-]{43}"),
    (Unsure, "twilio-key", "Twilio API key", "SK", r"SK[\da-f]{32}"),
    (Token, "twilio-token", "Twilio auth token", "AC", r"AC[\da-f]{32}(?s:.){0,60}?\b([\da-f]{32})\b"),
    (Unsure, "mailgun-key", "Mailgun API key", "key-", r"key-[\da-f]{32}"),
    (Token, "mailgun-key", "Mailgun API key", "mailgun", r"(?i)mailgun.{1,60}?\b([\da-f]{32}-[\da-f]{8}-[\da-f]{8})"),
    (Token, "brevo-key", "Brevo API key", "xkeysib-", r"xkeysib-[\da-f]{64}-[[:alnum:]]{16}"),
    // Monitoring and development tools
    (Token, "sentry-token", "Sentry token", "sntryu_|sntrys_", r"sntryu_[\da-f]{64}|sntrys_[\w+/=]{60,}"),
    (Token, "new-relic-key", "New Relic key", "NRAK-|NRII-", r"NRAK-[A-Z\d]{27}|NRII-[\w-]{32}"),
    (Token, "dynatrace-token", "Dynatrace token", "dt0c01.", r"dt0c01\.[[:alnum:]]{24}\.[[:alnum:]]{64}"),
    (Token, "grafana-token", "Grafana token", "glc_", r"glc_[[:alnum:]+/]{60,}"),
    (Token, "linear-key", "Linear API key", "lin_api_", r"lin_api_[[:alnum:]]{40}"),
    (Token, "airtable-token", "Airtable token", "pat", r"pat[[:alnum:]]{14}\.[\da-f]{64}"),
    (Token, "notion-token", "Notion token", "ntn_", r"ntn_\d{11}[[:alnum:]]{35}"),
    (Token, "postman-key", "Postman API key", "PMAK-", r"PMAK-[[:xdigit:]]{24}-[[:xdigit:]]{34}"),
    (Token, "sonar-token", "SonarQube token", "squ_|sqp_|sqa_", r"sq._[\da-f]{40}"),
    // Language models
    (Token, "perplexity-key", "Perplexity API key", "pplx-", r"pplx-[[:alnum:]]{48}"),
    (Token, "openai-key", "OpenAI API key", "sk-", r"sk-[\w-]{20,90}T3BlbkFJ[\w-]{20,90}"),
    (Token, "anthropic-key", "Anthropic API key", "sk-ant-", r"sk-ant-[a-z]{3,5}\d\d-[\w-]{80,}"),
    (Token, "openrouter-key", "OpenRouter API key", "sk-or-v1-", r"sk-or-v1-[[:xdigit:]]{64}"),
    (Token, "hugging-face-token", "Hugging Face token", "hf_", r"hf_[[:alnum:]]{34}"),
    (Token, "groq-key", "Groq API key", "gsk_", r"gsk_[[:alnum:]]{52}"),
    // Formats without a provider
    (Token, "age-key", "age secret key", "AGE-SECRET-KEY-1", r"AGE-SECRET-KEY-1[A-Z\d]{58}"),
    (Unsure, "jwt", "JSON Web Token", "eyJ", r"eyJ[\w-]{12,}\.eyJ[\w-]{12,}\.[\w-]{40,}"),
    (PrivateKey, "private-key", "Private key", "-----BEGIN ", concat!(
        r"-----BEGIN [A-Z ]{0,12}PRIVATE KEY(?: BLOCK)?-----(?:-?[^-]){0,200}?",
        r#"([[:alnum:]+/]{40}[[:alnum:]\s+/=\\"',.#*>]{20,})"#)),
    (DatabaseUrl, "database-url", "Password in a database URL",
        "postgres|mysql|mariadb|mongodb|redis|amqp|mssql|sqlserver|clickhouse",
        r#"(?i)[a-z\d+]{4,30}://[\w.%@-]{0,64}:([!-~&&[^/@"'`]]{6,128})@[\w.-]{1,128}"#),
    (WebUrl, "url-password", "Password in a URL", "://", r"(?i)://[\w.%-]{1,64}:([\w.%~+=!-]{12,128})@[\w.-]{1,128}"),
    (ConnectionString, "connection-string", "Password in a connection string", "password|pwd",
        r#"(?i)(?:password|pwd) ?= ?([!-~&&[^;&"'`<\\]]{6,128})"#),
    (Kubernetes, "kubernetes-secret", "Credential in a Kubernetes Secret", "kind:", r#"kind: +["']?Secret\b"#),
    (Login, "encoded-login", "Base64-encoded login", "basic |auth",
        r#"(?i)(?:basic |auth["']? ?[:=] ?["']?)([a-z\d+/]{12,}={0,2})"#),
    (Random, "authorization-header", "Token in an authorisation header", "bearer|authorization", concat!(
        r#"(?i)(?:bearer(?: |", ?")|authorization["']?\]? ?(?:=>|[:=,]) ?["']?(?:token|apikey|bot|ssws) )"#,
        r"([\w.~+/-]{16,}={0,2})")),
    (Random, "url-token", "Token in a URL", "?api|&api|?access_token|&access_token|client_secret=",
        r"(?i)(?:[?&]api[_-]?key|[?&]access_token|client_secret)=([\w.~-]{20,})"),
    (Random, "command-password", "Password in a command", "curl |--password |sshpass ", concat!(
        r#"(?i)(?:curl (?:.{0,200}? )?(?:-u|--user) ["']?[\w.@-]{1,64}:|(?:--password|sshpass -p) ["']?)"#,
        r#"([!-~&&[^"'`;\\]]{8,128})"#)),
    (Random, "command-password", "Password in a command", "mysql|mariadb",
        r#"(?:mysql|mariadb).{0,200}? -p["']?([!-~&&[^"'`;\\]]{8,128})"#),
    (Random, "login-password", "Password beside a user name", "login |auth|credential", concat!(
        r#"(?i)(?:login [\w.@-]{1,64}\s{1,20}password |(?:auth|credentials?) ?=? ?\(["'][\w.@-]{1,64}["'], ?["'])"#,
        r#"([!-~&&[^"'`\\]]{8,128})"#)),
    (Random, "signing-key", "Key for signing tokens", "\"jwt",
        r#"(?i)"jwt\w{0,20}": ?\{[^{}]{0,300}?"key": ?"([!-~&&[^"\\]]{16,200})""#),
    (Unsure, "django-secret-key", "Django secret key", "SECRET_KEY",
        r#"SECRET_KEY(?: ?=|["'],)\s{0,20}(?:default=)?["']?(?:django-insecure-)?([a-z\d!@#$%^&*()_=+-]{50})["'\n]"#),
    (Generic, "generic", "Possible secret",
        "pass|pwd|secret|token|api|access|private|crypt|signing|master|app|auth|license|hmac|jwt|aes|subscription\
        |credential", concat!(
        r"(?i)(?:(?:pass(?:word|wd|phrase)?|pwd|secret|token|credentials?)(?:[_.-]?key(?:_base)?)?|(?:api|access|private",
        r"|crypt(?:ion|o)?|signing|master|app|auth|license|hmac|jwt|aes|subscription)[_.-]?key)",
        // An assignment; a `value` beside the name; an element; an argument or a fallback; `ENV NAME value`.
        r#"(?:["']?\]?(?:: ?&?str(?:ing)?)?[ \t]{0,20}(?::=|=>|[:=])[ \t]{0,20}(?:(?:b|@|\[\]byte\()?["'`])?"#,
        r#"|["']?\s{1,40}value(?:=|: )["']?|"?>|(?:["'], ?|\(| (?:\|\||\?\?) )["']| )"#,
        r#"([!-~&&[^"'`,;<\\]]{8,200})"#)),
];
