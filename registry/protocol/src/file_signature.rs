//! Signing a stored file on request.

use axum::response::Response;

use crate::server::Fingerprint;
use crate::{Context, Document, Error, FileSource, ReleaseFile, Result};

impl Context {
    /// Responds with a binary, detached signature of a local file by the registry's owner. The first
    /// request on each frontend reads the whole file.
    #[boxed::future]
    pub async fn file_signature(&self, file: &ReleaseFile) -> Result<Response> {
        let FileSource::Stored(blob, ..) = &file.source else {
            return Err(Error::internal("an upstream's file is never signed here"));
        };
        let (signer, time) = (self.signer().await?, file.published.unwrap_or_default());
        let inputs = (blob.digest, signer.fingerprint(), time.seconds());
        let sign = async {
            let _permit = self.admit_expensive().await?;
            let copy = self.spool(blob).await?;
            let signature = self.blocking(move || signer.sign_binary(copy.reader(), time));
            let mut document = Document::new("application/pgp-signature", signature.await?);
            document.prepare();
            Ok(document)
        };
        let key = Fingerprint::of(("file signature", inputs));
        self.send(&*self.server.cached(key, sign).await?).await
    }
}
