//! Configures a client from the spec, the AWS environment variables and the AWS profile, in that order of precedence.

use std::sync::{Arc, OnceLock};

use object_store::ClientOptions;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, Checksum};

use super::aws_cli::CliCredentials;
use super::profile::Profile;
use crate::spec::model::StoreLocation;
use crate::store::cloud::connector::Connector;
use crate::store::cloud::error::Cause;
use crate::store::cloud::service::{self, Variables};
use crate::store::cloud::{LONG_TIMEOUT, retry};

/// Each setting of a profile, and the variable that overrides it. These describe the store that the profile's
/// credentials are for, so they apply only with those.
const STORE_SETTINGS: [(&str, &str); 2] =
    [("ca_bundle", "AWS_CA_BUNDLE"), ("request_checksum_calculation", "AWS_REQUEST_CHECKSUM_CALCULATION")];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CredentialSource {
    /// Keys, web identity, or the role of a container or an instance, all of which `object_store` implements.
    Environment,
    Profile,
}

/// Also returns the credentials, if they come from a profile.
pub(super) fn from_environment(
    location: &StoreLocation,
) -> Result<(AmazonS3Builder, Option<Arc<CliCredentials>>), Cause> {
    static FROM_CLI: OnceLock<Arc<CliCredentials>> = OnceLock::new();
    let mut variables = service::variables();
    variables.retain(|name, _| name.starts_with("AWS_"));
    let profile = Profile::selected(&variables, &std::env::home_dir().unwrap_or_else(|| "/".into()));
    let source = credential_source(&variables, &profile)?;
    add_defaults(&mut variables, &profile, source)?;
    let has_keys = source == CredentialSource::Profile && profile.has_only_keys();
    if has_keys {
        for setting in ["aws_access_key_id", "aws_secret_access_key", "aws_session_token"].into_iter() {
            variables.remove(&setting.to_ascii_uppercase());
            variables.extend(profile.get(setting).map(|value| (setting.to_ascii_uppercase(), value.to_owned())));
        }
    }
    let builder = configure(location, &variables)?;
    if source == CredentialSource::Environment || has_keys {
        return Ok((builder, None));
    }
    let credentials = FROM_CLI.get_or_init(|| Arc::new(CliCredentials::new(&profile.name)));
    Ok((builder.with_credentials(credentials.clone()), Some(credentials.clone())))
}

fn add_defaults(variables: &mut Variables, profile: &Profile, source: CredentialSource) -> Result<(), Cause> {
    if source == CredentialSource::Profile
        && let Some(endpoint) = profile.s3_endpoint()?
    {
        variables.entry("AWS_ENDPOINT".to_owned()).or_insert_with(|| endpoint.to_owned());
    }
    let for_store = if source == CredentialSource::Profile { STORE_SETTINGS.as_slice() } else { &[] };
    let for_store = for_store.iter().copied();
    for (setting, variable) in for_store.chain([("region", "AWS_DEFAULT_REGION")]) {
        if let Some(value) = profile.get(setting) {
            variables.entry(variable.to_owned()).or_insert_with(|| value.to_owned());
        }
    }
    Ok(())
}

fn configure(location: &StoreLocation, variables: &Variables) -> Result<AmazonS3Builder, Cause> {
    let variable = |name: &str| variables.get(name).map(String::as_str);
    check_header_values(variables)?;
    let mut builder = AmazonS3Builder::new()
        .with_client_options(ClientOptions::new().with_timeout(LONG_TIMEOUT))
        .with_http_connector(Connector::trusting(variables.get(super::HINTS.ca_variable))?)
        .with_retry(retry::config())
        // Not every compatible store implements the bulk delete.
        .with_disable_bulk_delete(true);
    // Buckets with Object Lock require a checksum. This one is computed anyway, for the signature.
    if !variable("AWS_REQUEST_CHECKSUM_CALCULATION").is_some_and(|when| when.eq_ignore_ascii_case("when_required")) {
        builder = builder.with_checksum_algorithm(Checksum::SHA256);
    }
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
        if !StoreLocation::is_endpoint(endpoint) {
            let reason = "the endpoint must be an http:// or https:// URL without a user or a query".to_owned();
            return Err(Cause::Settings { reason });
        }
        builder = builder
            .with_config(AmazonS3ConfigKey::S3Endpoint, endpoint)
            .with_allow_http(endpoint.starts_with("http://"));
    }
    Ok(builder.with_bucket_name(&location.bucket))
}

fn check_header_values(variables: &Variables) -> Result<(), Cause> {
    let region = variables.get("AWS_REGION").or(variables.get("AWS_DEFAULT_REGION"));
    let sent = ["AWS_ACCESS_KEY_ID", "AWS_SESSION_TOKEN"].map(|name| (name, variables.get(name)));
    for (name, value) in sent.into_iter().chain([("the region in the environment or the AWS profile", region)]) {
        if value.is_some_and(|value| !value.chars().all(|c| c.is_ascii_graphic())) {
            return Err(Cause::Settings { reason: format!("{name} contains a space or an invalid character") });
        }
    }
    Ok(())
}

/// Follows the AWS CLI's order. Refuses to fall back to the instance role when the user has ruled it out, or expects
/// other credentials.
fn credential_source(variables: &Variables, profile: &Profile) -> Result<CredentialSource, Cause> {
    let is_set = |name: &str| variables.contains_key(name);
    let no_credentials = |reason: &str| Err(Cause::NoCredentials { reason: reason.to_owned() });
    let needs = |set: &str, other: &str| {
        if is_set(other) {
            Ok(CredentialSource::Environment)
        } else {
            no_credentials(&format!("{set} is set, but {other} is not"))
        }
    };
    if is_set("AWS_ACCESS_KEY_ID") {
        return needs("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY");
    }
    if is_set("AWS_SECRET_ACCESS_KEY") {
        return needs("AWS_SECRET_ACCESS_KEY", "AWS_ACCESS_KEY_ID");
    }
    if let Some(missing) = &profile.missing {
        return Err(missing.clone());
    }
    if is_set("AWS_WEB_IDENTITY_TOKEN_FILE") && profile.get("role_arn").is_none() {
        return needs("AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN");
    }
    if profile.has_credentials() {
        return Ok(CredentialSource::Profile);
    }
    if is_set("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") {
        return Ok(CredentialSource::Environment);
    }
    if is_set("AWS_CONTAINER_CREDENTIALS_FULL_URI") {
        return needs("AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    }
    if variables.get("AWS_EC2_METADATA_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        return no_credentials(
            "AWS_ACCESS_KEY_ID is not set, the AWS profile has none, and AWS_EC2_METADATA_DISABLED rules out the \
             instance role",
        );
    }
    Ok(CredentialSource::Environment)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Only configures: no client is built, and nothing is contacted.
    fn configured(
        endpoint: Option<&str>,
        variables: &[(&str, &str)],
        default_profile: &str,
    ) -> Result<(AmazonS3Builder, CredentialSource), Cause> {
        let location = StoreLocation {
            kind: crate::spec::model::StoreKind::S3,
            bucket: "b".to_owned(),
            prefix: String::new(),
            region: endpoint.map(|_| "from-spec".to_owned()),
            endpoint: endpoint.map(str::to_owned),
        };
        let home = tempfile::tempdir().unwrap();
        std::fs::create_dir(home.path().join(".aws")).unwrap();
        std::fs::write(home.path().join(".aws/config"), format!("[default]\n{default_profile}")).unwrap();
        let mut variables = variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let profile = Profile::selected(&variables, home.path());
        let source = credential_source(&variables, &profile)?;
        add_defaults(&mut variables, &profile, source)?;
        Ok((configure(&location, &variables)?, source))
    }

    #[test]
    fn the_spec_overrides_the_environment_which_overrides_the_profile() {
        let profile = "credential_process = x\nregion = from-profile\nendpoint_url = http://127.0.0.1:3";
        let values = |endpoint, variables: &[(&str, &str)]| {
            let (builder, _) = configured(endpoint, variables, profile).unwrap();
            [AmazonS3ConfigKey::Bucket, AmazonS3ConfigKey::Region, AmazonS3ConfigKey::S3Endpoint]
                .map(|key| builder.get_config_value(&key).unwrap_or_default())
        };
        let variables =
            [("AWS_REGION", "from-env"), ("AWS_BUCKET", "other"), ("AWS_ENDPOINT_URL_S3", "http://127.0.0.1:2")];
        assert_eq!(values(Some("http://127.0.0.1:1"), &variables), ["b", "from-spec", "http://127.0.0.1:1"]);
        assert_eq!(values(None, &variables), ["b", "from-env", "http://127.0.0.1:2"]);
        assert_eq!(values(None, &[]), ["b", "from-profile", "http://127.0.0.1:3"]);
        let keys = [("AWS_ACCESS_KEY_ID", "a"), ("AWS_SECRET_ACCESS_KEY", "b")];
        assert_eq!(values(None, &keys), ["b", "from-profile", ""]);
    }

    #[test]
    fn the_services_section_overrides_the_endpoint_of_the_profile() {
        let endpoint = |variables: &[(&str, &str)], sections: &str| {
            let profile =
                format!("credential_process = x\nendpoint_url = http://127.0.0.1:3\nservices = own\n{sections}");
            let (builder, _) = configured(None, variables, &profile).map_err(|cause| cause.to_string())?;
            Ok::<_, String>(builder.get_config_value(&AmazonS3ConfigKey::S3Endpoint).unwrap())
        };
        let for_sts = "[services own]\nsts =\n  endpoint_url = http://127.0.0.1:5\n";
        let for_both = format!("{for_sts}s3 =\r\n\tendpoint_url = http://127.0.0.1:4\r\n");
        assert_eq!(endpoint(&[], &for_both).unwrap(), "http://127.0.0.1:4");
        assert_eq!(endpoint(&[], for_sts).unwrap(), "http://127.0.0.1:3");
        assert_eq!(endpoint(&[("AWS_ENDPOINT_URL", "http://127.0.0.1:2")], &for_both).unwrap(), "http://127.0.0.1:2");
        assert!(endpoint(&[], "").unwrap_err().contains("[services own]"));
    }

    #[test]
    fn credentials_have_the_precedence_of_the_aws_cli() {
        let source = |variables: &[(&str, &str)], profile| configured(None, variables, profile).unwrap().1;
        let keys = [("AWS_ACCESS_KEY_ID", "a"), ("AWS_SECRET_ACCESS_KEY", "b")];
        let web_identity = [("AWS_WEB_IDENTITY_TOKEN_FILE", "/t"), ("AWS_ROLE_ARN", "r")];
        let container = [("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "/c")];
        assert_eq!(source(&keys, "role_arn = r"), CredentialSource::Environment);
        assert_eq!(source(&web_identity, "role_arn = r"), CredentialSource::Profile);
        assert_eq!(source(&web_identity, "aws_access_key_id = a"), CredentialSource::Environment);
        assert_eq!(source(&container, "aws_access_key_id = a"), CredentialSource::Profile);
        assert_eq!(source(&container, "region = r"), CredentialSource::Environment);
    }

    #[test]
    fn incomplete_credentials_never_fall_back_to_the_instance_role() {
        for (variable, expected) in [
            (("AWS_ACCESS_KEY_ID", "a"), "AWS_SECRET_ACCESS_KEY is not"),
            (("AWS_WEB_IDENTITY_TOKEN_FILE", "/t"), "AWS_ROLE_ARN is not"),
            (("AWS_PROFILE", "prod"), "\"prod\" is not in"),
            (("AWS_EC2_METADATA_DISABLED", "TRUE"), "rules out"),
            (("AWS_SESSION_TOKEN", "a\nb"), "invalid character"),
            (("AWS_ENDPOINT_URL", "localhost:9000"), "http:// or https://"),
        ] {
            let error = configured(None, &[variable], "").unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
