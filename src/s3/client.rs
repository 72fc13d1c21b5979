//! Configures a client from the spec and the AWS environment variables, and runs its requests.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError, mpsc};
use std::time::{Duration, Instant};

use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey};
use object_store::{BackoffConfig, Certificate, ClientOptions, RetryConfig};
use tokio::runtime::Runtime;

use super::error::{Cause, S3Error};
use super::{LONG_TIMEOUT, REQUEST_TIMEOUT};
use crate::spec::model::S3Location;

/// How long a failing request is retried. It covers a restart of the store, and is short because a member may be
/// stopped meanwhile.
const RETRY_TIMEOUT: Duration = Duration::from_secs(10);
const MAX_RETRIES: usize = 50;
const MAX_BACKOFF: Duration = Duration::from_secs(1);
/// After the store was unavailable, requests fail at once for this long, so that a command does not wait for each of
/// them in turn.
const OUTAGE_MEMORY: Duration = Duration::from_secs(3);

/// The variables that each select a source of credentials other than the instance role.
const CREDENTIAL_SOURCES: [&str; 5] = [
    "AWS_ACCESS_KEY_ID",
    "AWS_SECRET_ACCESS_KEY",
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
];

/// The connections to one bucket.
#[derive(Clone)]
pub(super) struct Client {
    store: Arc<AmazonS3>,
    outage: Arc<Mutex<Option<(Instant, Cause)>>>,
}

/// A request in progress.
pub(super) struct Pending<T> {
    object: S3Location,
    result: mpsc::Receiver<Result<T, Cause>>,
}

impl Client {
    /// Returns the process's client for a bucket. All clusters share it, and so its connections and credentials.
    pub fn shared(location: &S3Location) -> Result<Self, Cause> {
        static CLIENTS: Mutex<BTreeMap<S3Location, Client>> = Mutex::new(BTreeMap::new());
        let bucket = S3Location { prefix: String::new(), ..location.clone() };
        let mut clients = CLIENTS.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(client) = clients.get(&bucket) {
            return Ok(client.clone());
        }
        crate::crypto::install();
        let store = configure(&bucket, &aws_variables())?.build().map_err(|error| Cause::settings(&error))?;
        Ok(clients.entry(bucket).or_insert(Self { store: Arc::new(store), outage: Arc::default() }).clone())
    }

    pub fn store(&self) -> Arc<AmazonS3> {
        self.store.clone()
    }

    pub fn start<T: Send + 'static>(
        &self,
        object: &S3Location,
        timeout: Duration,
        request: impl Future<Output = Result<T, Cause>> + Send + 'static,
    ) -> Result<Pending<T>, Cause> {
        let outage = self.outage.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if let Some((_, cause)) = outage.filter(|(at, _)| at.elapsed() < OUTAGE_MEMORY) {
            return Err(cause);
        }
        let (sender, result) = mpsc::channel();
        let client = self.clone();
        runtime()?.spawn(async move {
            let done = match client.check_credentials().await {
                Ok(()) => tokio::time::timeout(timeout, request).await.unwrap_or_else(|_| Err(Cause::timeout(timeout))),
                Err(cause) => Err(cause),
            };
            if let Err(cause @ (Cause::Unavailable { .. } | Cause::NoCredentials { .. })) = &done {
                *client.outage.lock().unwrap_or_else(PoisonError::into_inner) = Some((Instant::now(), cause.clone()));
            }
            // The caller may no longer want the result.
            let _ = sender.send(done);
        });
        Ok(Pending { object: object.clone(), result })
    }

    /// Fetches the credentials, which are cached, so that a missing role is not reported as a failure of the store.
    async fn check_credentials(&self) -> Result<(), Cause> {
        let reason = match tokio::time::timeout(REQUEST_TIMEOUT, self.store.credentials().get_credential()).await {
            Ok(Ok(_)) => return Ok(()),
            Ok(Err(error)) => Cause::from(error).to_string(),
            Err(_) => Cause::timeout(REQUEST_TIMEOUT).to_string(),
        };
        Err(Cause::NoCredentials {
            reason: format!("AWS_ACCESS_KEY_ID is not set, and no role is available ({reason})"),
        })
    }
}

impl<T> Pending<T> {
    pub fn wait(self) -> Result<T, S3Error> {
        let ended = |_| Err(Cause::Failed { reason: "the request ended without a result".to_owned() });
        self.result.recv().unwrap_or_else(ended).map_err(|cause| S3Error::new(&self.object, cause))
    }
}

/// Has two workers, so that signing a large part does not delay the renewal of a lock.
fn runtime() -> Result<&'static Runtime, Cause> {
    static RUNTIME: OnceLock<std::io::Result<Runtime>> = OnceLock::new();
    let built =
        RUNTIME.get_or_init(|| tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build());
    built.as_ref().map_err(|error| Cause::Failed { reason: format!("cannot start threads: {error}") })
}

/// Empty variables count as unset, because CI systems define a missing secret as empty.
fn aws_variables() -> BTreeMap<String, String> {
    let texts =
        std::env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    // A secret that was read from a file often ends with a newline.
    let trimmed = texts.map(|(name, value)| (name, value.trim().to_owned()));
    trimmed.filter(|(name, value)| name.starts_with("AWS_") && !value.is_empty()).collect()
}

fn configure(location: &S3Location, variables: &BTreeMap<String, String>) -> Result<AmazonS3Builder, Cause> {
    let variable = |name: &str| variables.get(name).map(String::as_str);
    check_credential_variables(variables)?;
    let mut options = ClientOptions::new().with_timeout(LONG_TIMEOUT);
    if let Some(path) = variable("AWS_CA_BUNDLE") {
        let unusable = |why: String| Cause::Settings { reason: format!("AWS_CA_BUNDLE: {path}: {why}") };
        let pem = std::fs::read(path).map_err(|error| unusable(error.to_string()))?;
        for certificate in Certificate::from_pem_bundle(&pem).map_err(|error| unusable(error.to_string()))? {
            options = options.with_root_certificate(certificate);
        }
    }
    let backoff = BackoffConfig { max_backoff: MAX_BACKOFF, ..BackoffConfig::default() };
    let retry = RetryConfig { backoff, max_retries: MAX_RETRIES, retry_timeout: RETRY_TIMEOUT };
    // Not every compatible store implements the bulk delete.
    let mut builder =
        AmazonS3Builder::new().with_client_options(options).with_retry(retry).with_disable_bulk_delete(true);
    for (name, value) in variables {
        if let Ok(key) = name.to_ascii_lowercase().parse() {
            builder = builder.with_config(key, value);
        }
    }
    if let Some(endpoint) = variable("AWS_EC2_METADATA_SERVICE_ENDPOINT") {
        builder = builder.with_metadata_endpoint(endpoint.trim_end_matches('/'));
    }
    if let Some(region) = &location.region {
        builder = builder.with_region(region);
    }
    let from_variables = || ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "AWS_ENDPOINT"].into_iter().find_map(variable);
    if let Some(endpoint) = location.endpoint.as_deref().or_else(from_variables) {
        if !S3Location::is_endpoint(endpoint) {
            let reason = "the endpoint must be an http:// or https:// URL without a user or a query".to_owned();
            return Err(Cause::Settings { reason });
        }
        builder = builder
            .with_config(AmazonS3ConfigKey::S3Endpoint, endpoint)
            .with_allow_http(endpoint.starts_with("http://"));
    }
    Ok(builder.with_bucket_name(&location.bucket))
}

/// Refuses to fall back to the instance role when the user has ruled it out, or expects other credentials.
fn check_credential_variables(variables: &BTreeMap<String, String>) -> Result<(), Cause> {
    let is_set = |name: &str| variables.contains_key(name);
    let no_credentials = |reason: &str| Err(Cause::NoCredentials { reason: reason.to_owned() });
    // They are sent in headers.
    let sent = ["AWS_ACCESS_KEY_ID", "AWS_SESSION_TOKEN", "AWS_REGION", "AWS_DEFAULT_REGION"];
    let is_garbled =
        |name: &&str| variables.get(*name).is_some_and(|value| !value.chars().all(|c| c.is_ascii_graphic()));
    if let Some(name) = sent.into_iter().find(is_garbled) {
        return Err(Cause::Settings { reason: format!("{name} contains a space or an invalid character") });
    }
    let pairs = [
        ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"),
        ("AWS_SECRET_ACCESS_KEY", "AWS_ACCESS_KEY_ID"),
        ("AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"),
        ("AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"),
    ];
    if is_set("AWS_ACCESS_KEY_ID") && is_set("AWS_SECRET_ACCESS_KEY") {
        return Ok(());
    }
    if let Some((set, missing)) = pairs.into_iter().find(|(one, other)| is_set(one) && !is_set(other)) {
        return no_credentials(&format!("{set} is set, but {missing} is not"));
    }
    if CREDENTIAL_SOURCES.into_iter().any(is_set) {
        return Ok(());
    }
    if is_set("AWS_PROFILE") {
        return no_credentials("AWS_PROFILE is set, but quorate does not read profiles");
    }
    if variables.get("AWS_EC2_METADATA_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        return no_credentials(
            "AWS_ACCESS_KEY_ID is not set, and AWS_EC2_METADATA_DISABLED rules out the instance role",
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Only configures: no client is built, and nothing is contacted.
    fn configured(endpoint: Option<&str>, variables: &[(&str, &str)]) -> Result<AmazonS3Builder, Cause> {
        let location = S3Location {
            bucket: "b".to_owned(),
            prefix: String::new(),
            region: Some("from-spec".to_owned()),
            endpoint: endpoint.map(str::to_owned),
        };
        configure(&location, &variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect())
    }

    #[test]
    fn the_spec_overrides_the_environment() {
        let variables =
            [("AWS_REGION", "from-env"), ("AWS_BUCKET", "other"), ("AWS_ENDPOINT_URL_S3", "http://127.0.0.1:2")];
        let value = |endpoint, key| configured(endpoint, &variables).unwrap().get_config_value(&key).unwrap();
        assert_eq!(value(None, AmazonS3ConfigKey::Region), "from-spec");
        assert_eq!(value(None, AmazonS3ConfigKey::Bucket), "b");
        assert_eq!(value(None, AmazonS3ConfigKey::S3Endpoint), "http://127.0.0.1:2");
        assert_eq!(value(Some("http://127.0.0.1:1"), AmazonS3ConfigKey::S3Endpoint), "http://127.0.0.1:1");
    }

    #[test]
    fn incomplete_credentials_never_fall_back_to_the_instance_role() {
        for (variable, expected) in [
            (("AWS_ACCESS_KEY_ID", "a"), "AWS_SECRET_ACCESS_KEY is not"),
            (("AWS_WEB_IDENTITY_TOKEN_FILE", "/t"), "AWS_ROLE_ARN is not"),
            (("AWS_PROFILE", "prod"), "does not read profiles"),
            (("AWS_EC2_METADATA_DISABLED", "TRUE"), "rules out"),
            (("AWS_SESSION_TOKEN", "a\nb"), "invalid character"),
            (("AWS_ENDPOINT_URL", "localhost:9000"), "http:// or https://"),
        ] {
            let error = configured(None, &[variable]).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
