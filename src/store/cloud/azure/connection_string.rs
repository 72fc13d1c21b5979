//! Reads a storage account's connection string.

use std::collections::BTreeMap;

use crate::erased::CollectMap as _;

/// What `UseDevelopmentStorage=true` stands for. The key is public, and the same in every emulator.
const DEVELOPMENT: &str = "AccountName=devstoreaccount1;BlobEndpoint=http://127.0.0.1:10000/devstoreaccount1;\
    AccountKey=Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw==";

#[derive(Default)]
pub(super) struct ConnectionString {
    pub account: Option<String>,
    pub endpoint: Option<String>,
    pub key: Option<String>,
    pub sas_token: Option<String>,
}

impl ConnectionString {
    /// Returns `None` if it has neither a key nor a token.
    pub fn parse(text: &str) -> Option<Self> {
        // The `az` CLI prints it in quotes, unless it is asked for another format.
        let pairs = text.trim_matches('"').split(';').filter_map(|pair| pair.split_once('='));
        let mut fields: BTreeMap<String, String> =
            pairs.map(|(name, value)| (name.trim().to_ascii_lowercase(), value.trim().to_owned())).collect_map();
        if fields.get("usedevelopmentstorage").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
            return Self::parse(DEVELOPMENT);
        }
        let blob_endpoint = fields.remove("blobendpoint");
        let account = fields.remove("accountname").or_else(|| account_in(blob_endpoint.as_deref()?));
        let from_suffix = || Some(format!("https://{}.blob.{}", account.as_ref()?, fields.get("endpointsuffix")?));
        let endpoint = blob_endpoint.or_else(from_suffix);
        let key = fields.remove("accountkey");
        let sas_token = fields.remove("sharedaccesssignature");
        (key.is_some() || sas_token.is_some()).then_some(Self { account, endpoint, key, sas_token })
    }
}

/// An emulator has the account in the path, and Azure in the host. A custom domain does not show it.
fn account_in(endpoint: &str) -> Option<String> {
    let url = reqwest::Url::parse(endpoint).ok()?;
    match url.path().trim_matches('/') {
        "" => url.domain().filter(|host| host.contains(".blob."))?.split('.').next().map(str::to_owned),
        account => Some(account.to_owned()),
    }
}
