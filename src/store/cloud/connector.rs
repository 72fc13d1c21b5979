//! Creates the HTTP clients for the store and for the services that issue credentials.

use std::time::Duration;

use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService, ReqwestConnector,
};
use object_store::{ClientConfigKey, ClientOptions};

use super::error::{Cause, certificate_error};
use super::{LONG_TIMEOUT, ca_bundle};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct Connector {
    /// Set if there is a CA bundle. The client of `object_store` takes no certificate verifier.
    tls: Option<rustls::ClientConfig>,
}

impl Connector {
    /// Trusts the system's CAs, and those in the file `bundle`.
    pub fn trusting(bundle: Option<&String>) -> Result<Self, Cause> {
        let load = |path: &String| {
            ca_bundle::tls_config(path).map_err(|problem| Cause::Bundle { path: path.clone(), problem })
        };
        Ok(Self { tls: bundle.map(load).transpose()? })
    }
}

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let client = match &self.tls {
            Some(tls) => with_tls(tls.clone(), options)
                .map(HttpClient::new)
                .map_err(|error| object_store::Error::Generic { store: "HTTP", source: Box::new(error) })?,
            None => ReqwestConnector::default().connect(options)?,
        };
        Ok(HttpClient::new(FailIfUntrusted(client)))
    }
}

fn with_tls(tls: rustls::ClientConfig, options: &ClientOptions) -> reqwest::Result<reqwest::Client> {
    let option = |key| options.get_config_value(&key);
    let mut builder = reqwest::Client::builder()
        .tls_backend_preconfigured(tls)
        .https_only(option(ClientConfigKey::AllowHttp).as_deref() != Some("true"))
        .http1_only()
        .user_agent(concat!("quorate/", env!("CARGO_PKG_VERSION")))
        .connect_timeout(CONNECT_TIMEOUT)
        .timeout(LONG_TIMEOUT);
    if let Some(url) = option(ClientConfigKey::ProxyUrl) {
        let excluded = option(ClientConfigKey::ProxyExcludes).and_then(|list| reqwest::NoProxy::from_string(&list));
        builder = builder.proxy(reqwest::Proxy::all(url)?.no_proxy(excluded));
    }
    builder.build()
}

/// Keeps `object_store` from retrying a rejected certificate as it does other failures to connect.
#[derive(Debug)]
struct FailIfUntrusted(HttpClient);

#[async_trait::async_trait]
impl HttpService for FailIfUntrusted {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        self.0.execute(request).await.map_err(|error| {
            if certificate_error(&error).is_some() { HttpError::new(HttpErrorKind::Unknown, error) } else { error }
        })
    }
}
