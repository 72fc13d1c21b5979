//! Chooses the account, the endpoint and the credentials, from the spec and the variables of Azure's tools and Terraform.

use std::fmt;

use object_store::azure::{AzureConfigKey as Key, authority_hosts};

use super::connection_string::ConnectionString;
use crate::spec::model::{AzureAccount, AzureCloud, StoreLocation};
use crate::store::cloud::error::Cause;
use crate::store::cloud::service::Variables;

const CONNECTION_STRING: &str = "AZURE_STORAGE_CONNECTION_STRING";

pub(super) struct Settings {
    pub account: String,
    pub endpoint: String,
    pub credentials: Credentials,
}

pub(super) struct Credentials {
    pub login: Login,
    pub options: Vec<(Key, String)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Login {
    AccountKey,
    SasToken,
    ServicePrincipal,
    WorkloadIdentity,
    ManagedIdentity,
    Cli,
}

impl fmt::Display for Login {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::AccountKey => "the account key",
            Self::SasToken => "the SAS token",
            Self::ServicePrincipal => "the service principal",
            Self::WorkloadIdentity => "the workload identity",
            Self::ManagedIdentity => "the managed identity",
            Self::Cli => "the environment has none for this account, and the `az` CLI",
        })
    }
}

impl Credentials {
    /// Always names the type. Otherwise, `object_store` would fall back to the machine's identity.
    fn new(login: Login) -> Self {
        let name = match login {
            Login::AccountKey => "access_key",
            Login::SasToken => "sas_token",
            Login::ServicePrincipal => "client_secret",
            Login::WorkloadIdentity => "workload_identity",
            Login::ManagedIdentity => "managed_identity",
            Login::Cli => "azure_cli",
        };
        Self { login, options: vec![(Key::CredentialType, name.to_owned())] }
    }

    fn with(mut self, key: Key, value: impl Into<Option<String>>) -> Self {
        self.options.extend(value.into().map(|value| (key, value)));
        self
    }

    fn from_secret(key: Option<String>, sas_token: Option<String>) -> Option<Self> {
        match key {
            Some(key) => Some(Self::new(Login::AccountKey).with(Key::AccessKey, key)),
            None => Some(Self::new(Login::SasToken).with(Key::SasKey, sas_token?)),
        }
    }
}

impl Settings {
    pub fn choose(location: &StoreLocation, declared: &AzureAccount, variables: &Variables) -> Result<Self, Cause> {
        let sources = Sources { declared, variables };
        let mut connection = sources.connection_string()?;
        let from_variable = sources.first(&["AZURE_STORAGE_ACCOUNT", "AZURE_STORAGE_ACCOUNT_NAME"]);
        let names = [&declared.storage_account_name, &connection.account, &from_variable];
        let Some(account) = names.into_iter().flatten().next().cloned() else {
            return Err(invalid("neither storage_account_name nor AZURE_STORAGE_ACCOUNT is set"));
        };
        AzureAccount::check_name(&account).map_err(invalid)?;

        // The state and the backups may be in two accounts, and a secret belongs to one.
        let is_other = |name: &Option<String>| name.as_ref().is_some_and(|name| *name != account);
        if is_other(&connection.account) {
            connection = ConnectionString::default();
        }
        let secret = Credentials::from_secret(connection.key, connection.sas_token)
            .or_else(|| if is_other(&from_variable) { None } else { sources.azure_secret() })
            .or_else(|| sources.terraform_secret());
        let needs_identity = sources.switch(declared.use_azuread_auth, "ARM_USE_AZUREAD") == Some(true);
        let credentials = match secret {
            Some(secret) if !needs_identity => secret,
            _ => sources.identity()?,
        };

        let endpoint = match location.endpoint.clone().or(connection.endpoint) {
            Some(endpoint) => checked_url(&endpoint)?,
            None => format!("https://{account}.blob.{}", storage_suffix(sources.cloud()?)),
        };
        Ok(Self { account, endpoint, credentials })
    }
}

struct Sources<'a> {
    declared: &'a AzureAccount,
    variables: &'a Variables,
}

impl Sources<'_> {
    fn first(&self, names: &[&str]) -> Option<String> {
        let value = names.iter().find_map(|name| self.variables.get(*name))?;
        Some(value.trim_matches('"').to_owned())
    }

    fn switch(&self, declared: Option<bool>, variable: &str) -> Option<bool> {
        declared.or_else(|| self.first(&[variable]).map(|value| value == "1" || value.eq_ignore_ascii_case("true")))
    }

    fn connection_string(&self) -> Result<ConnectionString, Cause> {
        let Some(text) = self.variables.get(CONNECTION_STRING) else { return Ok(ConnectionString::default()) };
        ConnectionString::parse(text)
            .ok_or_else(|| missing(&format!("{CONNECTION_STRING} has no AccountKey and no SharedAccessSignature")))
    }

    fn azure_secret(&self) -> Option<Credentials> {
        let key = self.first(&["AZURE_STORAGE_KEY", "AZURE_STORAGE_ACCOUNT_KEY"]);
        Credentials::from_secret(key, self.first(&["AZURE_STORAGE_SAS_TOKEN"]))
    }

    fn terraform_secret(&self) -> Option<Credentials> {
        Credentials::from_secret(self.first(&["ARM_ACCESS_KEY"]), self.first(&["ARM_SAS_TOKEN"]))
    }

    fn cloud(&self) -> Result<AzureCloud, Cause> {
        if let Some(cloud) = self.declared.environment {
            return Ok(cloud);
        }
        let Some(wanted) = self.first(&["ARM_ENVIRONMENT"]) else { return Ok(AzureCloud::Public) };
        let found = AzureCloud::NAMES.into_iter().find(|(name, _)| wanted.eq_ignore_ascii_case(name));
        found.map(|(_, cloud)| cloud).ok_or_else(|| invalid("ARM_ENVIRONMENT must be public, usgovernment or china"))
    }

    fn client_id(&self) -> Option<String> {
        self.declared.client_id.clone().or_else(|| self.first(&["AZURE_CLIENT_ID", "ARM_CLIENT_ID"]))
    }

    /// Chooses an identity of Microsoft Entra ID.
    fn identity(&self) -> Result<Credentials, Cause> {
        if let Some(secret) = self.first(&["AZURE_CLIENT_SECRET", "ARM_CLIENT_SECRET"]) {
            return Ok(self.application(Login::ServicePrincipal)?.with(Key::ClientSecret, secret));
        }
        if let Some(file) = self.first(&["AZURE_FEDERATED_TOKEN_FILE", "ARM_OIDC_TOKEN_FILE_PATH"]) {
            return Ok(self.application(Login::WorkloadIdentity)?.with(Key::FederatedTokenFile, file));
        }
        let endpoint = self.first(&["ARM_MSI_ENDPOINT", "IDENTITY_ENDPOINT"]);
        if self.switch(self.declared.use_msi, "ARM_USE_MSI").unwrap_or(endpoint.is_some()) {
            let endpoint = endpoint.as_deref().map(checked_url).transpose()?;
            let identity = Credentials::new(Login::ManagedIdentity);
            return Ok(identity.with(Key::ClientId, self.client_id()).with(Key::MsiEndpoint, endpoint));
        }
        if self.switch(self.declared.use_cli, "ARM_USE_CLI") == Some(false) {
            return Err(missing("the environment has none for this account, and use_cli is false"));
        }
        Ok(Credentials::new(Login::Cli))
    }

    fn application(&self, login: Login) -> Result<Credentials, Cause> {
        let needs = |variable: &str| missing(&format!("{login} needs {variable}"));
        let client = self.client_id().ok_or_else(|| needs("AZURE_CLIENT_ID"))?;
        let tenant = self.declared.tenant_id.clone().or_else(|| self.first(&["AZURE_TENANT_ID", "ARM_TENANT_ID"]));
        let tenant = tenant.ok_or_else(|| needs("AZURE_TENANT_ID"))?;
        AzureAccount::check_id(&tenant).map_err(invalid)?;
        let authority = match self.first(&["AZURE_AUTHORITY_HOST"]) {
            Some(url) if url.contains("://") => checked_url(&url)?,
            Some(host) => checked_url(&format!("https://{host}"))?,
            None => authority_host(self.cloud()?).to_owned(),
        };
        let credentials = Credentials::new(login).with(Key::ClientId, client);
        Ok(credentials.with(Key::AuthorityId, tenant).with(Key::AuthorityHost, authority))
    }
}

fn storage_suffix(cloud: AzureCloud) -> &'static str {
    match cloud {
        AzureCloud::Public => "core.windows.net",
        AzureCloud::UsGovernment => "core.usgovcloudapi.net",
        AzureCloud::China => "core.chinacloudapi.cn",
    }
}

fn authority_host(cloud: AzureCloud) -> &'static str {
    match cloud {
        AzureCloud::Public => authority_hosts::AZURE_PUBLIC_CLOUD,
        AzureCloud::UsGovernment => authority_hosts::AZURE_GOVERNMENT,
        AzureCloud::China => authority_hosts::AZURE_CHINA,
    }
}

fn checked_url(url: &str) -> Result<String, Cause> {
    if !StoreLocation::is_endpoint(url) {
        return Err(invalid("an endpoint must be an http:// or https:// URL without a user or a query"));
    }
    Ok(url.trim_end_matches('/').to_owned())
}

fn invalid(reason: &str) -> Cause {
    Cause::Settings { reason: reason.to_owned() }
}

fn missing(reason: &str) -> Cause {
    Cause::NoCredentials { reason: reason.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Only chooses: no client is built, and nothing is contacted.
    fn chosen(variables: &[(&str, &str)]) -> Result<Settings, Cause> {
        let location = StoreLocation::from_url("az://state", None).unwrap().unwrap();
        let declared = AzureAccount { storage_account_name: Some("ours".to_owned()), ..AzureAccount::default() };
        let variables = variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        Settings::choose(&location, &declared, &variables)
    }

    #[test]
    fn the_secret_and_the_endpoint_of_another_account_are_not_used() {
        for variables in [
            &[(CONNECTION_STRING, "AccountName=other;AccountKey=a2V5;EndpointSuffix=example.com")][..],
            &[(CONNECTION_STRING, "BlobEndpoint=https://other.blob.core.windows.net/;SharedAccessSignature=sig=x")],
            &[("AZURE_STORAGE_ACCOUNT", "other"), ("AZURE_STORAGE_KEY", "a2V5")],
        ] {
            let settings = chosen(variables).unwrap();
            assert_eq!(settings.credentials.login, Login::Cli);
            assert_eq!(settings.endpoint, "https://ours.blob.core.windows.net");
        }
    }

    #[test]
    fn a_connection_string_may_be_quoted_and_name_another_cloud() {
        let text = "\"DefaultEndpointsProtocol=https;AccountName=ours;AccountKey=aw==;EndpointSuffix=example.com\"";
        let settings = chosen(&[(CONNECTION_STRING, text)]).unwrap();
        assert_eq!(settings.endpoint, "https://ours.blob.example.com");
        assert!(settings.credentials.options.contains(&(Key::AccessKey, "aw==".to_owned())));
    }

    #[test]
    fn incomplete_credentials_never_fall_back_to_the_identity_of_the_machine() {
        for name in ["AZURE_CLIENT_SECRET", "AZURE_FEDERATED_TOKEN_FILE", CONNECTION_STRING] {
            let result = chosen(&[(name, "x"), ("ARM_USE_MSI", "true")]);
            assert!(matches!(result, Err(Cause::NoCredentials { .. })), "{name}");
        }
    }
}
