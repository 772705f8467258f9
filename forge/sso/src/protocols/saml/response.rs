//! The verification of a SAML response, whose assertion may be encrypted.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use saml_rs::constants::{Binding, ParserType};
use saml_rs::raw::{FlowOptions, HttpRequest, flow};
use saml_rs::xml::dom::Node;
use saml_rs::{
    BrowserInput, ClockSkew, FormField, MessageId, PendingAuthnRequest, RelayStateParam,
    ReplayPolicy, SamlValidationContext, SsoResponse, SsoResponseBinding, SsoSession,
};

use crate::error::SsoError;
use crate::identity::Identity;
use crate::limits::IDENTIFIER_BYTES;
use crate::protocols::saml::encryption::EncryptedAssertion;
use crate::protocols::saml::xml::{self, child, children, descendants};
use crate::protocols::saml::{Metadata, Saml, attributes};

/// The difference between the provider's clock and ours that is tolerated.
const SKEW_MILLIS: i64 = 60_000;

const INVALID: &str = "the SAML response is invalid";

const ALGORITHMS: [&str; 8] = [
    "http://www.w3.org/2000/09/xmldsig#enveloped-signature",
    "http://www.w3.org/2001/10/xml-exc-c14n#",
    "http://www.w3.org/2001/04/xmldsig-more#rsa-sha256",
    "http://www.w3.org/2001/04/xmldsig-more#rsa-sha384",
    "http://www.w3.org/2001/04/xmldsig-more#rsa-sha512",
    "http://www.w3.org/2001/04/xmlenc#sha256",
    "http://www.w3.org/2001/04/xmldsig-more#sha384",
    "http://www.w3.org/2001/04/xmlenc#sha512",
];
const SHA1_ALGORITHMS: [&str; 2] = [
    "http://www.w3.org/2000/09/xmldsig#rsa-sha1",
    "http://www.w3.org/2000/09/xmldsig#sha1",
];

/// A valid response. The caller must check that the request is the browser's, and that it is answered
/// only once.
pub(crate) struct VerifiedResponse {
    /// The id of the request that it answers.
    pub(crate) request: String,
    pub(crate) identity: Identity,
    /// Whether no signature covered the ciphertext, so that a later error must be concealed too.
    pub(crate) is_concealed: bool,
}

fn invalid(reason: &str) -> SsoError {
    SsoError::Provider(format!("{INVALID}: {reason}"))
}

impl Saml {
    /// Verifies a response in base64.
    pub(crate) fn verify(
        &self,
        provider: &Metadata,
        response: &str,
    ) -> Result<VerifiedResponse, SsoError> {
        const MALFORMED: &str = "the SAML response is malformed";
        let response: String = response.split_ascii_whitespace().collect();
        let bytes = STANDARD.decode(response);
        let bytes = bytes.map_err(SsoError::provider(MALFORMED))?;
        let text = str::from_utf8(&bytes).map_err(SsoError::provider(MALFORMED))?;
        let text = text.trim_start_matches('\u{feff}');
        let root = xml::parse(text).map_err(SsoError::provider(MALFORMED))?;
        // The signed assertion must repeat this.
        let request = root.attr("InResponseTo");
        let Some(request) = request.filter(|it| it.len() <= IDENTIFIER_BYTES) else {
            let reason = "the SAML response answers no request: start the sign-in from this page";
            return Err(SsoError::Provider(reason.to_owned()));
        };
        let encrypted = child(&root, "EncryptedAssertion");
        let session = match encrypted {
            Some(element) => self.verify_encrypted(provider, request, text, &root, element)?,
            None if self.config.requires_encryption() && child(&root, "Assertion").is_some() => {
                return Err(invalid("its assertion is not encrypted"));
            }
            None => self.verify_signed(provider, request, text)?,
        };
        let issuer = provider.descriptor.entity_id().as_str();
        Ok(VerifiedResponse {
            request: request.to_owned(),
            identity: attributes::identity(&self.config, issuer, &session),
            is_concealed: encrypted.is_some() && child(&root, "Signature").is_none(),
        })
    }

    fn verify_encrypted(
        &self,
        provider: &Metadata,
        request: &str,
        text: &str,
        root: &Node,
        element: &Node,
    ) -> Result<SsoSession, SsoError> {
        const UNREADABLE: &str =
            "the assertion cannot be decrypted: give the provider the certificate of key_file";
        let Some(key) = &self.decryption_key else {
            let reason = "the assertion is encrypted: set key_file and certificate_file";
            return Err(SsoError::Provider(reason.to_owned()));
        };
        if children(root, "EncryptedAssertion").count() > 1 || child(root, "Assertion").is_some() {
            return Err(invalid("it has more than one assertion"));
        }
        let encrypted = EncryptedAssertion::parse(text, element).map_err(|reason| {
            SsoError::Provider(format!(
                "the encrypted assertion is not supported: {reason}"
            ))
        })?;
        let decrypt = || -> Result<String, SsoError> {
            let assertion = encrypted.decrypt(key);
            let assertion = assertion.ok_or_else(|| SsoError::Provider(UNREADABLE.to_owned()))?;
            let (before, after) = (&text[..element.start], &text[element.end..]);
            Ok(format!("{before}{assertion}{after}"))
        };
        if child(root, "Signature").is_none() {
            // Entra ID and ADFS sign only the assertion, so anyone can alter the ciphertext. How a
            // changed one fails would reveal its content.
            let verified = decrypt().and_then(|it| self.verify_signed(provider, request, &it));
            return verified.map_err(SsoError::conceal);
        }
        self.check_algorithms(root)?;
        let verified = saml_rs::crypto::verify_signature(text, &provider.certificates);
        match verified.map_err(SsoError::provider(INVALID))? {
            (true, Some(signed)) if signed == text[root.start..root.end] => {
                self.validate_authenticated(provider, request, &decrypt()?)
            }
            _ => Err(invalid("its signature is not the provider's")),
        }
    }

    /// Verifies a response without encryption, of which the whole or the assertion must be signed.
    fn verify_signed(
        &self,
        provider: &Metadata,
        request: &str,
        text: &str,
    ) -> Result<SsoSession, SsoError> {
        self.check_algorithms(&xml::parse(text).map_err(SsoError::provider(INVALID))?)?;
        let policy = ReplayPolicy::DisabledForCompatibility;
        let validation = SamlValidationContext::new(self.now(), policy)
            .with_clock_skew(ClockSkew::from_millis(-SKEW_MILLIS, SKEW_MILLIS));
        let verify = || {
            let pending = PendingAuthnRequest::try_new(
                MessageId::try_new(request)?,
                RelayStateParam::Absent,
                self.consumer.clone(),
                SsoResponseBinding::Post,
                provider.descriptor.entity_id().clone(),
            )?;
            let fields = vec![FormField::new("SAMLResponse", STANDARD.encode(text))];
            let input = BrowserInput::<SsoResponse>::post(fields);
            let service = &self.service;
            service.finish_sso(&provider.descriptor, &pending, input, validation)
        };
        verify().map_err(SsoError::provider(INVALID))
    }

    /// Validates a response whose signature was verified before its assertion was decrypted.
    fn validate_authenticated(
        &self,
        provider: &Metadata,
        request: &str,
        text: &str,
    ) -> Result<SsoSession, SsoError> {
        // The library's function for a message without a signature checks no addresses.
        let root = xml::parse(text).map_err(SsoError::provider(INVALID))?;
        let own = Some(self.consumer.location().as_str());
        let assertions = children(&root, "Assertion");
        let confirmations = assertions.flat_map(|it| descendants(it, "SubjectConfirmationData"));
        let recipients = Vec::from_iter(confirmations.map(|it| it.attr("Recipient")));
        let is_for_others = recipients.is_empty() || recipients.iter().any(|it| *it != own);
        if is_for_others || root.attr("Destination") != own {
            return Err(invalid("it is addressed to another recipient"));
        }
        let mut options = FlowOptions::default();
        options.binding = Some(Binding::Post);
        options.parser_type = Some(ParserType::SamlResponse);
        options.from_issuer = Some(provider.descriptor.entity_id().as_str());
        options.clock_drifts = (-SKEW_MILLIS, SKEW_MILLIS);
        options.now = Some(self.now());
        options.expected_audience = Some(&self.entity_id);
        options.expected_in_response_to = Some(request);
        let form = HttpRequest::post(vec![("SAMLResponse".to_owned(), STANDARD.encode(text))]);
        let session = flow(&options, &form).and_then(SsoSession::try_from);
        session.map_err(SsoError::provider(INVALID))
    }

    /// Refuses a signature with a weak algorithm, or with a transform that could leave content out.
    fn check_algorithms(&self, root: &Node) -> Result<(), SsoError> {
        let elements = descendants(root, "SignedInfo").into_iter();
        let attributes = elements.flat_map(xml::all).flat_map(|it| &it.attrs);
        for (_, algorithm) in attributes.filter(|(name, _)| name == "Algorithm") {
            let is_sha1 = SHA1_ALGORITHMS.contains(&algorithm.as_str());
            if is_sha1 && !self.config.allows_sha1() {
                let reason = "it is signed with SHA-1: choose SHA-256 there, or set allow_sha1";
                return Err(invalid(reason));
            }
            if !is_sha1 && !ALGORITHMS.contains(&algorithm.as_str()) {
                return Err(invalid(&format!("its signature uses {algorithm:?}")));
            }
        }
        Ok(())
    }

    fn now(&self) -> SystemTime {
        UNIX_EPOCH + Duration::from_millis(self.http.runtime.clock.now().millis())
    }
}
