//! Sending mail through an SMTP server.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use lettre::message::Mailbox;
use lettre::message::header::{ContentType, HeaderName, HeaderValue};
use lettre::transport::smtp::authentication::{Credentials, Mechanism};
use lettre::transport::smtp::client::{Certificate, Tls, TlsParameters};
use lettre::transport::smtp::extension::ClientId;
use lettre::{Address, AsyncSmtpTransport, AsyncTransport, Message, Tokio1Executor};
use runtime::Runtime;

use crate::oauth::TokenSource;
use crate::{Encryption, MailConfig, MailConfigError, TokenError};

/// A plain-text message to one recipient.
#[derive(Clone, Default)]
pub struct Mail {
    /// The recipient's address.
    pub to: String,
    /// The subject. Control characters in it become spaces.
    pub subject: String,
    /// The text.
    pub body: String,
    /// The `Message-ID`, without the sender's domain. By default it is random.
    pub id: Option<String>,
    /// The [`id`](Self::id) of the first mail of the thread that this one continues.
    pub in_reply_to: Option<String>,
    /// The URL that ends such mail when it receives a POST request (RFC 8058).
    pub unsubscribe_url: Option<String>,
}

/// An error from a delivery attempt.
#[derive(Debug, thiserror::Error)]
pub enum SendError {
    /// SMTP cannot carry the recipient's address.
    #[error("{0:?} is not an address to which mail can be sent")]
    Recipient(String),
    /// The message could not be assembled.
    #[error("build a mail: {0}")]
    Message(lettre::error::Error),
    /// The attempt exceeded `mail.timeout`.
    #[error("the mail server did not accept the mail within {0:?}")]
    Timeout(Duration),
    /// The server has no address that is allowed and responds.
    #[error("reach the mail server: {0}")]
    Address(std::io::Error),
    /// The connection failed or the server refused.
    #[error("send mail: {0}")]
    Smtp(lettre::transport::smtp::Error),
    /// The OAuth provider issued no access token.
    #[error("get an access token for mail: {0}")]
    Token(TokenError),
    /// The server did not accept the access token. It holds the server's reply.
    #[error(
        "the mail server refused the access token ({0}): check mail.user, mail.oauth.scope and the client's access to the mailbox"
    )]
    TokenRefused(String),
}

impl SendError {
    /// Returns whether the recipient is the cause, so that a retry cannot help.
    pub fn is_undeliverable(&self) -> bool {
        match self {
            Self::Recipient(_) | Self::Message(_) => true,
            Self::Address(_) | Self::Timeout(_) | Self::Token(_) | Self::TokenRefused(_) => false,
            // RFC 3463: 5.1.1 to 5.1.3 mean a bad mailbox, system or syntax of the destination.
            Self::Smtp(error) => {
                let text = error.to_string();
                let codes = [" 5.1.1 ", " 5.1.2 ", " 5.1.3 "];
                error.is_permanent() && codes.iter().any(|code| text.contains(code))
            }
        }
    }
}

/// A client of the configured SMTP server. It opens one connection per mail. Cheap to clone.
#[derive(Clone)]
pub struct Mailer {
    host: String,
    port: u16,
    allow: Option<crate::Networks>,
    tls: Tls,
    credentials: Option<Credentials>,
    /// The user name and the source of its tokens, if OAuth takes the place of a password.
    oauth: Option<(String, Arc<TokenSource>)>,
    from: Mailbox,
    timeout: Duration,
}

impl Mailer {
    /// Validates the settings without connecting. Returns `None` if mail is off.
    pub fn new(config: &MailConfig) -> Result<Option<Self>, MailConfigError> {
        let Some(host) = config.host.as_deref().map(str::trim) else {
            let is_unused = config.from.is_none() && config.user.is_none() && config.port.is_none();
            let is_unused = is_unused && config.oauth.is_none();
            return is_unused.then_some(None).ok_or(MailConfigError::NoHost);
        };
        let is_name = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
        if host.is_empty() || !(host.bytes().all(is_name) || host.parse::<IpAddr>().is_ok()) {
            return Err(MailConfigError::Host(host.to_owned()));
        }
        if config.timeout.is_zero() {
            return Err(MailConfigError::Timeout);
        }
        let from = config.from.as_deref().unwrap_or_default().trim();
        let from: Mailbox = from.parse().map_err(|_| MailConfigError::Sender)?;
        let tls = match config.encryption {
            Encryption::Tls => Tls::Wrapper(tls_parameters(config, host)?),
            Encryption::StartTls => Tls::Required(tls_parameters(config, host)?),
            Encryption::None => Tls::None,
        };
        let (credentials, oauth) = match (&config.user, &config.password, &config.oauth) {
            (None, None, None) => (None, None),
            (Some(user), Some(password), None) => (
                Some(Credentials::new(user.clone(), password.0.clone())),
                None,
            ),
            (Some(user), None, Some(oauth)) => (
                None,
                Some((user.trim().to_owned(), Arc::new(TokenSource::new(oauth)?))),
            ),
            (_, _, Some(_)) => return Err(MailConfigError::OauthUser),
            _ => return Err(MailConfigError::Credentials),
        };
        Ok(Some(Self {
            host: host.to_owned(),
            port: config.port.unwrap_or(config.encryption.default_port()),
            allow: config.allow.clone(),
            tls,
            credentials,
            oauth,
            from,
            timeout: config.timeout,
        }))
    }

    /// Makes one attempt to hand a mail to the server.
    #[boxed::future]
    pub async fn send(&self, runtime: &Runtime, mail: &Mail) -> Result<(), SendError> {
        let sending = Box::pin(self.deliver(runtime, self.message(runtime, mail)?));
        // The transport's own timeout covers only connecting.
        tokio::select! {
            sent = sending => sent,
            () = runtime.clock.sleep(self.timeout) => Err(SendError::Timeout(self.timeout)),
        }
    }

    /// Returns the host, or an allowed address of it. TLS verifies the host's name in either case.
    async fn server(&self) -> std::io::Result<String> {
        let Some(allow) = &self.allow else {
            return Ok(self.host.clone());
        };
        let address = match allow.resolve(&self.host, self.port).await?.as_slice() {
            [only] => *only,
            // The transport takes one address, so this finds one that responds.
            several => tokio::net::TcpStream::connect(several).await?.peer_addr()?,
        };
        Ok(address.ip().to_string())
    }

    async fn deliver(&self, runtime: &Runtime, message: Message) -> Result<(), SendError> {
        let server = self.server().await.map_err(SendError::Address)?;
        let mut builder = AsyncSmtpTransport::<Tokio1Executor>::builder_dangerous(server)
            .port(self.port)
            .hello_name(ClientId::Domain(self.from.email.domain().to_owned()))
            .timeout(Some(self.timeout))
            .tls(self.tls.clone());
        if let Some(credentials) = &self.credentials {
            builder = builder.credentials(credentials.clone());
        }
        if let Some((user, tokens)) = &self.oauth {
            let token = tokens.token(&*runtime.clock).await;
            let token = token.map_err(SendError::Token)?;
            builder = builder
                .authentication(vec![Mechanism::Xoauth2])
                .credentials(Credentials::new(user.clone(), token));
        }
        let transport = builder.build::<Tokio1Executor>();
        let Err(error) = transport.send(message).await else {
            return Ok(());
        };
        if let Some((_, tokens)) = &self.oauth
            && let Some(reply) = token_refusal(&error)
        {
            tokens.forget().await;
            return Err(SendError::TokenRefused(reply));
        }
        Err(SendError::Smtp(error))
    }

    fn message(&self, runtime: &Runtime, mail: &Mail) -> Result<Message, SendError> {
        let to = mail.to.parse::<Address>();
        let to = to.map_err(|_| SendError::Recipient(mail.to.clone()))?;
        let domain = self.from.email.domain();
        let now = Duration::from_millis(runtime.clock.now().millis());
        let random_id = || format!("{:032x}", runtime.random.id128());
        let id = mail.id.clone().unwrap_or_else(random_id);
        let mut headers = vec![
            ("Message-ID", format!("<{id}@{domain}>")),
            // RFC 3834: out-of-office responders do not answer such mail.
            ("Auto-Submitted", "auto-generated".to_owned()),
        ];
        if let Some(first) = &mail.in_reply_to {
            headers.extend(
                ["In-Reply-To", "References"].map(|name| (name, format!("<{first}@{domain}>"))),
            );
        }
        if let Some(url) = &mail.unsubscribe_url {
            headers.push(("List-Unsubscribe", format!("<{url}>")));
            headers.push((
                "List-Unsubscribe-Post",
                "List-Unsubscribe=One-Click".to_owned(),
            ));
        }
        let mut message = Message::builder();
        for (name, value) in headers {
            let name = HeaderName::new_from_ascii_str(name);
            message = message.raw_header(HeaderValue::new(name, value));
        }
        message
            .from(self.from.clone())
            .to(to.into())
            .subject(mail.subject.replace(char::is_control, " "))
            .date(SystemTime::UNIX_EPOCH + now)
            .header(ContentType::TEXT_PLAIN)
            .body(mail.body.clone())
            .map_err(SendError::Message)
    }
}

/// Returns the server's reply if the error means that it refused an access token.
fn token_refusal(error: &lettre::transport::smtp::Error) -> Option<String> {
    let text = error.to_string();
    // Google refuses with a challenge, which lettre does not expect.
    if error.is_client() && text.contains("challenge") {
        return Some("334".to_owned());
    }
    let code = error.status().map(|code| code.to_string());
    (code.as_deref() == Some("535")).then_some(text)
}

fn tls_parameters(config: &MailConfig, host: &str) -> Result<TlsParameters, MailConfigError> {
    let refuse = |error: &dyn fmt::Display| MailConfigError::Authorities(error.to_string());
    let mut builder = TlsParameters::builder(host.to_owned());
    if let Some(file) = &config.ca_file {
        let pem = std::fs::read(file).map_err(|error| refuse(&error))?;
        let authorities = Certificate::from_pem(&pem).map_err(|error| refuse(&error))?;
        builder = builder.add_root_certificate(authorities);
    }
    builder.build().map_err(|error| refuse(&error))
}

impl fmt::Debug for Mailer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut mailer = f.debug_struct("Mailer");
        mailer.field("from", &self.from).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use runtime::Runtime;
    use tokio::net::TcpListener;

    use super::{Mail, Mailer, SendError};
    use crate::{Encryption, MailConfig, MailConfigError, Password};

    fn config() -> MailConfig {
        MailConfig {
            host: Some("127.0.0.1".to_owned()),
            encryption: Encryption::None,
            from: Some("Code <code@example.org>".to_owned()),
            ..MailConfig::default()
        }
    }

    fn mail(to: &str, subject: &str) -> Mail {
        Mail {
            to: to.to_owned(),
            subject: subject.to_owned(),
            body: "Hello".to_owned(),
            ..Mail::default()
        }
    }

    #[test]
    fn incomplete_settings_are_refused() {
        assert!(Mailer::new(&MailConfig::default()).unwrap().is_none());
        let refusal = |change: fn(&mut MailConfig)| {
            let mut config = config();
            change(&mut config);
            Mailer::new(&config).unwrap_err()
        };
        assert_eq!(refusal(|it| it.host = None), MailConfigError::NoHost);
        assert_eq!(refusal(|it| it.from = None), MailConfigError::Sender);
        assert_eq!(
            refusal(|it| it.user = Some("code".to_owned())),
            MailConfigError::Credentials
        );
        assert_eq!(
            refusal(|it| it.host = Some("smtp.example.org:587".to_owned())),
            MailConfigError::Host("smtp.example.org:587".to_owned())
        );
    }

    #[test]
    fn the_password_is_not_printed() {
        let config = MailConfig {
            user: Some("code".to_owned()),
            password: Some(Password("hunter2".to_owned())),
            ..config()
        };
        let printed = format!("{config:?} {:?}", Mailer::new(&config).unwrap());
        assert!(!printed.contains("hunter2"), "{printed}");
    }

    #[test]
    fn text_cannot_add_headers() {
        let (runtime, _) = Runtime::simulated(1);
        let mailer = Mailer::new(&config()).unwrap().unwrap();
        let injected = "\r\nBcc: other@example.org";
        let message = mailer.message(&runtime, &mail("a@example.org", injected));
        let text = String::from_utf8(message.unwrap().formatted()).unwrap();
        assert!(!text.contains("\nBcc:"), "{text}");
        let refused = mailer.message(&runtime, &mail(&format!("a@example.org{injected}"), ""));
        assert!(refused.unwrap_err().is_undeliverable());
    }

    #[tokio::test]
    async fn a_silent_server_times_out() {
        let (runtime, clock) = Runtime::simulated(1);
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let config = MailConfig {
            port: Some(listener.local_addr().unwrap().port()),
            ..config()
        };
        let mailer = Mailer::new(&config).unwrap().unwrap();
        let stall = async {
            let connection = listener.accept().await;
            clock.advance(Duration::from_secs(31));
            connection
        };
        let mail = mail("a@example.org", "Hello");
        let (sent, _connection) = tokio::join!(mailer.send(&runtime, &mail), stall);
        assert!(matches!(sent, Err(SendError::Timeout(_))));
    }
}
