use http::Extensions;

/// What a connection speaks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Scheme {
    /// HTTP in the clear, perhaps behind a proxy that does better.
    #[default]
    Http,
    /// HTTP over TLS.
    Https,
}

impl Scheme {
    /// That of the connection over which a request came.
    pub fn of(extensions: &Extensions) -> Self {
        extensions.get::<Self>().copied().unwrap_or_default()
    }

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Http => "http",
            Self::Https => "https",
        }
    }
}
