//! Keeps the kubelet's probes of a static pod working when its version or options change. The kubelet kills a member whose probe fails.

use crate::formats::manifest::Manifest;
use crate::knowledge::{Feature, Knowledge};
use crate::units::Version;
use crate::yaml::{self, Scalar};

/// What kubeadm probed before each of these paths existed.
const OLDER_PATHS: [(&str, &str); 2] =
    [("/livez", "/health?exclude=NOSPACE&serializable=true"), ("/readyz", "/health?serializable=false")];

/// Returns the text of the manifest `after`, with the probes that `version` and its options need. `before` is the manifest that works
/// today. The error says why no probe would work.
pub(crate) fn adapted(before: &str, after: &str, version: &Version, knowledge: &Knowledge) -> Result<String, String> {
    let old = Manifest::parse(before)?;
    let new = Manifest::parse(after)?;
    let option = |manifest: &Manifest<'_>, name: &str| {
        let options = manifest.sources().options(None, knowledge);
        options.into_iter().find(|option| option.effective && option.name == name).map(|option| option.value)
    };
    let lacks_paths = !knowledge.features(version).has(Feature::LivezReadyz)
        || (knowledge.has_flag("enable-v2", version) && option(&new, "enable-v2").as_deref() == Some("true"));
    let [old_urls, new_urls] = [&old, &new].map(|one| option(one, "listen-metrics-urls").unwrap_or_default());

    let mut changes: Vec<(&Scalar, Vec<String>)> = Vec::new();
    for probe in new.probes() {
        let http = probe.get("httpGet");
        if lacks_paths && let Some(path) = http.get("path").scalar() {
            let older = OLDER_PATHS.iter().find(|(newer, _)| path.text.starts_with(newer));
            changes.extend(older.map(|(_, older)| (path, vec![(*older).to_owned()])));
        }
        let Some(port) = new.probe_port(probe) else { continue };
        let Some((scheme, host, _)) = endpoints(&old_urls).find(|(.., own)| *own == port.text) else { continue };
        let host = http.get("host").text().unwrap_or(host);
        let reachable =
            endpoints(&new_urls).filter(|one| one.0 == scheme && [host, "0.0.0.0", "[::]"].contains(&one.1));
        let ports: Vec<&str> = reachable.map(|(.., port)| port).collect();
        if old_urls == new_urls || ports.contains(&port.text.as_str()) || changes.iter().any(|(done, _)| *done == port)
        {
            continue;
        }
        let moved = ports.first().ok_or_else(|| {
            format!(
                "the kubelet probes {scheme}://{host}:{}, which listen-metrics-urls would no longer serve",
                port.text
            )
        })?;
        changes.push((port, vec![(*moved).to_owned()]));
    }
    Ok(yaml::replace(after, changes))
}

/// The scheme, host and port of each URL.
fn endpoints(urls: &str) -> impl Iterator<Item = (&str, &str, &str)> {
    urls.split(',').filter_map(|url| {
        let (scheme, rest) = url.trim().split_once("://")?;
        let (host, port) = rest.trim_end_matches('/').rsplit_once(':')?;
        Some((scheme, host, port))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const MANIFEST: &str = "spec:\n  containers:\n  - command:\n    - etcd\n    - --listen-metrics-urls=http://127.0.0.1:2381\n    \
        livenessProbe:\n      httpGet: {host: 127.0.0.1, path: /livez, port: probe}\n    \
        startupProbe:\n      httpGet: {host: 127.0.0.1, path: /readyz, port: probe}\n    \
        ports:\n    - containerPort: 2381\n      name: probe\n";

    fn adapt(urls: &str, version: &str) -> Result<String, String> {
        let after = MANIFEST.replace("http://127.0.0.1:2381", urls);
        adapted(MANIFEST, &after, &version.parse().unwrap(), &Knowledge::embedded().unwrap())
    }

    #[test]
    fn probes_follow_the_version_and_the_metrics_port() {
        assert_eq!(adapt("http://127.0.0.1:2381", "3.6.14").unwrap(), MANIFEST);
        let older = adapt("http://127.0.0.1:2381", "3.5.10").unwrap();
        assert!(older.contains("/health?exclude=NOSPACE&serializable=true") && !older.contains("/readyz"), "{older}");
        assert!(adapt("http://0.0.0.0:9379", "3.6.14").unwrap().contains("containerPort: 9379\n"));
        assert!(adapt("https://127.0.0.1:2381", "3.6.14").unwrap_err().contains("http://127.0.0.1:2381"));
    }
}
