//! SAML 2.0 as a service provider: requests by redirect or by a form, signed responses by POST.

mod attributes;
mod encryption;
mod metadata;
mod response;
mod xml;

use platform_outbound::Url;
use saml_rs::{
    AcsEndpoint, AudienceValidationPolicy, AuthnRequestSigningPolicy, CertificatePem, Credentials,
    EntityId, NameIdCreationPolicy, NameIdFormat, PrivateKeyPem, SamlError, Sp, SpConfig,
    SpValidationPolicy, StartSso, XmlSignatureProfile,
};

use crate::attempt::Challenge;
use crate::config::{ProviderConfig, required};
use crate::error::SsoError;
use crate::protocols::http::{ProviderHttp, parse_url};
use crate::protocols::saml::metadata::Metadata;

const REQUEST: &str = "the SAML request";

/// A request that the browser must post to the provider.
pub(crate) struct RequestForm {
    pub(crate) action: String,
    /// The value of the field `SAMLRequest`.
    pub(crate) request: String,
    pub(crate) challenge: Challenge,
}

pub(crate) struct Saml {
    http: ProviderHttp,
    config: ProviderConfig,
    /// The address of the provider's metadata, unless the settings have the text.
    url: Option<Url>,
    service: saml_rs::Saml<Sp>,
    entity_id: String,
    consumer: AcsEndpoint,
    /// The address of the page that posts a request.
    form_url: String,
    decryption_key: Option<rsa::PrivateKey>,
}

impl Saml {
    /// Creates the service provider whose `/metadata` and `/acs` are below `base`.
    pub(crate) fn new(
        config: &ProviderConfig,
        base: &str,
        http: ProviderHttp,
    ) -> Result<Self, String> {
        if config.key.is_some() != config.certificate.is_some() {
            return Err("set both key_file and certificate_file, or neither".to_owned());
        }
        if let Some(key) = &config.key {
            let key = saml_rs::crypto::keys::load_private_key(&key.0, None);
            key.map_err(|error| format!("key_file: {error}"))?;
        }
        let key = config.key.as_ref();
        let decryption_key = key.and_then(|key| encryption::parse_key(&key.0));
        if config.requires_encryption() && decryption_key.is_none() {
            return Err("require_encryption needs an RSA key in key_file".to_owned());
        }
        let url = match (&config.metadata, config.url.as_deref()) {
            (Some(_), Some(_)) => return Err("set url or metadata_file, not both".to_owned()),
            (Some(text), None) => {
                Metadata::parse(text, false).map_err(|error| format!("metadata_file: {error}"))?;
                None
            }
            (None, url) => Some(parse_url(required("url or metadata_file", url)?)?),
        };
        let consumer = AcsEndpoint::post(format!("{base}/acs")).map_err(|it| it.to_string())?;
        let entity_id = format!("{base}/metadata");
        let service = service(config, &entity_id, consumer.clone()).map_err(|it| it.to_string())?;
        Ok(Self {
            http,
            config: config.clone(),
            url,
            service,
            entity_id,
            consumer,
            form_url: format!("{base}/request"),
            decryption_key,
        })
    }

    /// Returns this service provider's metadata.
    pub(crate) fn metadata(&self) -> &str {
        self.service.metadata_xml()
    }

    /// Returns the address to which the browser is sent: the provider's, or that of our own form.
    pub(crate) async fn start(&self) -> Result<(String, Challenge), SsoError> {
        let provider = self.provider().await?;
        if provider.needs_post {
            return Ok((self.form_url.clone(), Challenge::default()));
        }
        let started = self
            .service
            .start_sso(&provider.descriptor, StartSso::redirect());
        let started = started.map_err(SsoError::provider(REQUEST))?;
        let url = started.outbound.redirect_url();
        let url = url.map_err(SsoError::provider(REQUEST))?;
        let challenge = challenge(started.pending.request_id().as_str());
        Ok((url.to_owned(), challenge))
    }

    /// Returns a new request for a provider that takes them only from a form.
    pub(crate) async fn request_form(&self) -> Result<RequestForm, SsoError> {
        let provider = self.provider().await?;
        let started = self
            .service
            .start_sso(&provider.descriptor, StartSso::post());
        let started = started.map_err(SsoError::provider(REQUEST))?;
        let form = started.outbound.post_form();
        let form = form.map_err(SsoError::provider(REQUEST))?;
        let action = parse_url(form.action().as_str()).map_err(SsoError::Provider)?;
        Ok(RequestForm {
            action: action.into(),
            request: form.value("SAMLRequest").unwrap_or_default().to_owned(),
            challenge: challenge(started.pending.request_id().as_str()),
        })
    }

    /// Returns the identity provider's address and certificates.
    pub(crate) async fn provider(&self) -> Result<Metadata, SsoError> {
        let text = match &self.url {
            Some(url) => self.http.document(url).await?,
            None => self.config.metadata.clone().unwrap_or_default(),
        };
        Metadata::parse(&text, self.config.key.is_some())
            .map_err(SsoError::provider("the provider's metadata"))
    }
}

fn challenge(request: &str) -> Challenge {
    Challenge {
        id: request.to_owned(),
        ..Challenge::default()
    }
}

impl std::fmt::Debug for Saml {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Saml").finish_non_exhaustive()
    }
}

fn service(
    config: &ProviderConfig,
    entity_id: &str,
    consumer: AcsEndpoint,
) -> Result<saml_rs::Saml<Sp>, SamlError> {
    let validation = SpValidationPolicy {
        // The algorithms of each response are also compared with our own list.
        xml_signatures: match config.allows_sha1() {
            true => XmlSignatureProfile::AllowProviderSupportedForCompatibility,
            false => XmlSignatureProfile::StrictRsaSha2,
        },
        audience: AudienceValidationPolicy::Validate,
        name_id_creation: NameIdCreationPolicy::AllowCreate,
        authn_requests: match config.key {
            Some(_) => AuthnRequestSigningPolicy::Sign,
            None => AuthnRequestSigningPolicy::DoNotSignForCompatibility,
        },
        ..SpValidationPolicy::recommended()
    };
    let certificate = config.certificate.as_ref().map(CertificatePem::new);
    let credentials = Credentials {
        signing_key: config.key.as_ref().map(|key| PrivateKeyPem::new(&key.0)),
        signing_certificate: certificate.clone(),
        // Some providers start to encrypt as soon as they find this in the metadata.
        encryption_certificate: certificate.filter(|_| config.requires_encryption()),
        ..Credentials::default()
    };
    let builder = SpConfig::builder(EntityId::try_new(entity_id)?)
        .acs_endpoint(consumer)
        .name_id_format(NameIdFormat::Unspecified)
        .credentials(credentials)
        .validation(validation);
    saml_rs::Saml::sp(builder.build()?)
}
