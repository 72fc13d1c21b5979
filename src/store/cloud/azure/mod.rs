//! Azure Blob Storage.

mod connection_string;
mod settings;

use std::sync::Arc;

use object_store::ClientOptions;
use object_store::azure::{AzureAuthorizer, MicrosoftAzure, MicrosoftAzureBuilder};
use object_store::client::{HttpClient, HttpConnector as _, HttpRequestBody};
use object_store::path::Path;
use reqwest::Url;
use settings::{Login, Settings};

use super::connector::Connector;
use super::error::{Cause, innermost, shown};
use super::service::{self, Hints, Objects, Service};
use super::{LONG_TIMEOUT, REQUEST_TIMEOUT, retry};
use crate::erased::tasks;
use crate::spec::model::{AzureAccount, StoreLocation};

pub(super) const HINTS: Hints = Hints {
    no_credentials: "run `az login` (unless use_cli is false), set use_msi = true, or set AZURE_CLIENT_SECRET, \
                     AZURE_CLIENT_ID and AZURE_TENANT_ID. Without use_azuread_auth, this account's AZURE_STORAGE_KEY, \
                     AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_CONNECTION_STRING also works",
    denied: "check that the credentials are current and of the account's tenant, and that its firewall admits this \
             machine. An identity needs the role Storage Blob Data Contributor, and a SAS token the permissions rwdl",
    settings: "check `storage_account_name` and `endpoint` in the spec, and the AZURE_ and ARM_ environment variables",
    ca_variable: "REQUESTS_CA_BUNDLE",
};

pub(super) struct Azure {
    store: Arc<MicrosoftAzure>,
    http: HttpClient,
    account: String,
    container_url: Url,
    login: Login,
}

impl Azure {
    pub fn new(location: &StoreLocation, declared: &AzureAccount) -> Result<Self, Cause> {
        let variables = service::variables();
        let settings = Settings::choose(location, declared, &variables)?;
        let options =
            ClientOptions::new().with_timeout(LONG_TIMEOUT).with_allow_http(settings.endpoint.starts_with("http://"));
        let connector = Connector::trusting(variables.get(HINTS.ca_variable))?;
        let http = connector.connect(&options).map_err(|error| Cause::settings(&error))?;
        let container_url = Url::parse(&format!("{}/{}", settings.endpoint, location.bucket))
            .map_err(|error| Cause::Settings { reason: error.to_string() })?;
        let mut builder = MicrosoftAzureBuilder::new()
            .with_client_options(options)
            .with_http_connector(connector)
            .with_retry(retry::config())
            .with_account(&settings.account)
            .with_endpoint(settings.endpoint)
            .with_container_name(&location.bucket);
        for (key, value) in settings.credentials.options {
            builder = builder.with_config(key, value);
        }
        let login = settings.credentials.login;
        let store = builder.build().map_err(|_| Cause::NoCredentials { reason: format!("{login} is malformed") })?;
        Ok(Self { store: Arc::new(store), http, account: settings.account, container_url, login })
    }

    async fn delete_blob(&self, path: &Path) -> object_store::Result<()> {
        let mut url = self.container_url.clone();
        url.path_segments_mut().map_err(|()| failure("the endpoint is not a URL"))?.extend(path.parts());
        let mut request = http::Request::delete(url.as_str()).body(HttpRequestBody::empty()).map_err(failure)?;
        let credential = self.store.credentials().get_credential().await?;
        AzureAuthorizer::new(&credential, &self.account).try_authorize(&mut request)?;
        let response = self.http.execute(request).await.map_err(failure)?;
        let status = response.status();
        if status.is_success() {
            return Ok(());
        }
        let body = response.into_body().bytes().await.map_err(failure)?;
        Err(failure(format!("status code: {status}: {}", String::from_utf8_lossy(&body))))
    }
}

fn failure(source: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> object_store::Error {
    object_store::Error::Generic { store: "Azure", source: source.into() }
}

#[async_trait::async_trait]
impl Service for Azure {
    fn objects(&self) -> Arc<dyn Objects> {
        self.store.clone()
    }

    async fn check_credentials(&self) -> Result<(), Cause> {
        let credentials = self.store.credentials().clone();
        let runtime = tokio::runtime::Handle::current();
        // `object_store` blocks its thread while `az` runs.
        let fetching = tasks::spawn_blocking(move || runtime.block_on(credentials.get_credential()));
        let reason = match tokio::time::timeout(REQUEST_TIMEOUT, fetching).await {
            Ok(Ok(Ok(_))) => return Ok(()),
            Ok(Ok(Err(error))) => shown(&innermost(&error)),
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("no response within {} s", REQUEST_TIMEOUT.as_secs()),
        };
        Err(Cause::NoCredentials { reason: format!("{} gave no token ({})", self.login, reason.trim()) })
    }

    /// `object_store` deletes through Blob Batch, and drops the error code that tells a retained blob from a failure.
    async fn delete(&self, path: &Path) -> Result<(), Cause> {
        Ok(retry::during_outage(|| self.delete_blob(path)).await?)
    }
}

/// Azure uses the statuses 404, 409 and 412 for much besides a missing blob and a failed condition.
pub(super) fn cause_of_code(code: &str, reason: String) -> Option<Cause> {
    Some(match code {
        "BlobNotFound" => Cause::NoObject,
        "ContainerNotFound" | "ContainerBeingDeleted" => Cause::NoBucket { noun: "container" },
        "BlobArchived" | "BlobBeingRehydrated" => Cause::Archived,
        "BlobImmutableDueToPolicy" | "BlobImmutableDueToLegalHold" | "SnapshotsPresent" | "LeaseIdMissing" => {
            Cause::Retained { reason }
        }
        "ServerBusy" | "OperationTimedOut" => Cause::Unavailable { reason },
        "AuthenticationFailed"
        | "InvalidAuthenticationInfo"
        | "KeyBasedAuthenticationNotPermitted"
        | "AccountIsDisabled"
        | "ContainerDisabled"
        | "PublicAccessNotPermitted" => Cause::Denied { reason },
        _ if code.starts_with("Authorization") && !code.starts_with("AuthorizationHeader") => Cause::Denied { reason },
        "ResourceNotFound" | "InvalidBlobType" | "BlockCountExceedsLimit" | "PathConflict" => Cause::Failed { reason },
        _ => return None,
    })
}
