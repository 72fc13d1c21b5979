//! Reads the selected profile from the AWS CLI's files, to find its settings and whether it provides credentials.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::erased::CollectMap as _;
use crate::store::cloud::error::Cause;
use crate::store::cloud::service::Variables;

const DEFAULT: &str = "default";
/// The settings that each select a source of credentials.
const CREDENTIAL_SOURCES: [&str; 7] = [
    "aws_access_key_id",
    "credential_process",
    "login_session",
    "role_arn",
    "sso_account_id",
    "sso_role_name",
    "web_identity_token_file",
];

/// Not `Debug`, because the settings may include keys.
pub(super) struct Profile {
    pub name: String,
    settings: BTreeMap<String, String>,
    /// The settings of the `services` section that the profile names, if that exists.
    services: Option<BTreeMap<String, String>>,
    /// Set if the user selected a profile that does not exist.
    pub missing: Option<Cause>,
}

impl Profile {
    /// As in the AWS CLI, a file that cannot be read counts as empty.
    pub fn selected(variables: &Variables, home: &Path) -> Self {
        let path = |variable: &str, default: &str| {
            let path = variables.get(variable).map_or(default, String::as_str);
            path.strip_prefix("~/").map_or_else(|| PathBuf::from(path), |rest| home.join(rest))
        };
        let read = |path: &Path| String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()).into_owned();
        let config = path("AWS_CONFIG_FILE", "~/.aws/config");
        let credentials = path("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials");
        let chosen = variables.get("AWS_PROFILE").or(variables.get("AWS_DEFAULT_PROFILE"));
        let name = chosen.map_or(DEFAULT, String::as_str);
        let found = [
            section(&read(&config), |header| profile_in_config(header) == Some(name)),
            section(&read(&credentials), |header| header == name),
        ];
        let missing = (chosen.is_some() && found.iter().all(Option::is_none)).then(|| Cause::NoProfile {
            profile: name.to_owned(),
            files: format!("{} or {}", config.display(), credentials.display()),
        });
        let settings: BTreeMap<String, String> = found.into_iter().flatten().flatten().collect_map();
        let services = settings
            .get("services")
            .and_then(|wanted| section(&read(&config), |header| name_in_header("services", header) == Some(wanted)));
        Self { name: name.to_owned(), settings, services, missing }
    }

    /// The endpoint for S3 in the `services` section overrides the profile's own, which is for all services.
    pub fn s3_endpoint(&self) -> Result<Option<&str>, Cause> {
        if let (Some(wanted), None) = (self.get("services"), &self.services) {
            // Without its endpoint, the requests for a private store would go to AWS.
            let reason =
                format!("the AWS profile {:?} needs a section [services {wanted}] in its config file", self.name);
            return Err(Cause::Settings { reason });
        }
        let of_service = self.services.as_ref().and_then(|services| services.get("s3.endpoint_url"));
        Ok(of_service.map(String::as_str).filter(|url| !url.is_empty()).or(self.get("endpoint_url")))
    }

    pub fn get(&self, setting: &str) -> Option<&str> {
        self.settings.get(setting).map(String::as_str).filter(|value| !value.is_empty())
    }

    /// Returns whether the profile has a pair of keys and no other source, so that the AWS CLI is not needed.
    pub fn has_only_keys(&self) -> bool {
        let sources = CREDENTIAL_SOURCES.into_iter().filter(|setting| self.get(setting).is_some());
        sources.eq(["aws_access_key_id"]) && self.get("aws_secret_access_key").is_some()
    }

    pub fn has_credentials(&self) -> bool {
        CREDENTIAL_SOURCES.into_iter().any(|setting| self.get(setting).is_some())
    }
}

fn profile_in_config(header: &str) -> Option<&str> {
    name_in_header("profile", header).or((header == DEFAULT).then_some(DEFAULT))
}

fn name_in_header<'h>(kind: &str, header: &'h str) -> Option<&'h str> {
    let (own_kind, name) = header.split_once(char::is_whitespace)?;
    (own_kind == kind).then(|| name.trim().trim_matches(['"', '\'']))
}

/// Returns the settings of an INI section. One that is nested under another by indentation is named `OUTER.INNER`.
fn section(text: &str, is_wanted: impl Fn(&str) -> bool) -> Option<BTreeMap<String, String>> {
    let mut found = None;
    let mut is_inside = false;
    let mut last_indent = usize::MAX;
    let mut outer = String::new();
    for line in text.lines() {
        let content = line.trim();
        let indent = line.len() - line.trim_start().len();
        if content.is_empty() || content.starts_with(['#', ';']) {
            continue;
        }
        let is_nested = indent > last_indent;
        if !is_nested && let Some((header, _)) = content.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
            is_inside = is_wanted(header);
            last_indent = usize::MAX;
            if is_inside {
                found = Some(BTreeMap::new());
            }
        } else if let Some((name, value)) = content.split_once(['=', ':']) {
            let mut name = name.trim().to_ascii_lowercase();
            if is_nested {
                name = format!("{outer}.{name}");
            } else {
                outer = name.clone();
                last_indent = indent;
            }
            if is_inside && let Some(settings) = found.as_mut() {
                settings.insert(name, value.trim().to_owned());
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_files_as_the_aws_cli_does() {
        let home = tempfile::tempdir().unwrap();
        let config = "[default]\r\nRegion: one\r\n# role_arn = x\r\ns3 =\r\n  region = nested\r\n\
                      [profile \"a b\"] ; comment\n  region = two\n  credential_process = get --x=1\n\
                      [bare]\nregion = three\n[profile both]\nregion = four\n";
        std::fs::create_dir(home.path().join(".aws")).unwrap();
        std::fs::write(home.path().join(".aws/config"), config).unwrap();
        std::fs::write(home.path().join(".aws/credentials"), "[both]\nregion=five\naws_access_key_id=k").unwrap();
        let read = |name: Option<&str>| {
            let variables = name.map(|name| ("AWS_PROFILE".to_owned(), name.to_owned())).into_iter().collect();
            let profile = Profile::selected(&variables, home.path());
            (profile.get("region").unwrap_or("none").to_owned(), profile.has_credentials(), profile.missing.is_some())
        };
        assert_eq!(read(None), ("one".to_owned(), false, false));
        assert_eq!(read(Some("a b")), ("two".to_owned(), true, false));
        assert_eq!(read(Some("bare")), ("none".to_owned(), false, true));
        assert_eq!(read(Some("both")), ("five".to_owned(), true, false));
    }
}
