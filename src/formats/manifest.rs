//! Reads and edits the manifest of a static pod. Pure.

use crate::erased::Order as _;
use crate::facts::inventory::Mount;
use crate::formats::options::Sources;
use crate::units::{Sha256, absolute};
use crate::yaml::{self, Node, Scalar};

/// The annotation by which kubeadm finds the members.
const CLIENT_URLS_ANNOTATION: &str = "kubeadm.kubernetes.io/etcd.advertise-client-urls";
const PROBES: [&str; 3] = ["livenessProbe", "readinessProbe", "startupProbe"];

pub struct Manifest<'t> {
    text: &'t str,
    root: Node,
    /// The container that runs etcd.
    container: Node,
}

impl<'t> Manifest<'t> {
    /// The error completes a sentence that starts with the file's path.
    pub fn parse(text: &'t str) -> Result<Self, String> {
        let root = Node::parse(text).map_err(|why| format!("is not valid YAML: {why}"))?;
        let containers = || root.get("spec").get("containers").items();
        let starts_etcd = |container: &&Node| match container.get("command").items().next() {
            Some(program) => is_etcd(program),
            None => containers().count() == 1 || container.get("name").text() == Some("etcd"),
        };
        let container = containers().find(starts_etcd).ok_or("has no container whose command is etcd")?.clone();
        let manifest = Self { text, root, container };
        if manifest.words().any(|word| word.scalar().is_none()) {
            return Err("has a command that is not a plain list of strings".to_owned());
        }
        Ok(manifest)
    }

    fn words(&self) -> impl Iterator<Item = &Node> {
        self.container.get("command").items().chain(self.container.get("args").items())
    }

    /// etcd's arguments as they are written.
    pub fn args(&self) -> Vec<&Scalar> {
        let program = usize::from(self.words().next().is_some_and(is_etcd));
        self.words().skip(program).filter_map(Node::scalar).collect()
    }

    pub fn image(&self) -> Option<&str> {
        self.container.get("image").text()
    }

    pub fn working_dir(&self) -> &str {
        self.container.get("workingDir").text().unwrap_or("/")
    }

    pub fn is_by_kubeadm(&self) -> bool {
        let metadata = self.root.get("metadata");
        metadata.get("annotations").get(CLIENT_URLS_ANNOTATION).scalar().is_some()
            || metadata.get("labels").get("tier").text() == Some("control-plane")
    }

    /// What etcd is started with. A `$(NAME)` whose value only the kubelet knows stays as it is.
    pub fn sources(&self) -> Sources {
        let variables = self.container.get("env").items();
        let variables: Vec<(&str, &str)> =
            variables.filter_map(|one| Some((one.get("name").text()?, one.get("value").text()?))).collect();
        let expand = |word: &str| {
            variables.iter().fold(word.to_owned(), |word, (name, value)| word.replace(&format!("$({name})"), value))
        };
        let for_etcd = variables.iter().filter(|(name, _)| name.starts_with("ETCD_") && !crate::units::is_secret(name));
        Sources {
            args: self.args().into_iter().map(|word| expand(&word.text)).collect(),
            environment: for_etcd.map(|(name, value)| ((*name).to_owned(), expand(value))).collect(),
        }
    }

    /// Each `hostPath` volume of the container: the mount, the path in the container and the path on the host.
    fn volumes(&self) -> impl Iterator<Item = (&Node, &Scalar, &Scalar)> {
        self.container.get("volumeMounts").items().filter_map(|mount| {
            let mut volumes = self.root.get("spec").get("volumes").items();
            let volume = volumes.find(|volume| volume.get("name").text() == mount.get("name").text())?;
            Some((mount, mount.get("mountPath").scalar()?, volume.get("hostPath").get("path").scalar()?))
        })
    }

    pub fn mounts(&self) -> Vec<Mount> {
        let mount = |(mount, inner, host): (&Node, &Scalar, &Scalar)| Mount {
            inner: absolute(&inner.text, "/"),
            host: absolute(mount.get("subPath").text().unwrap_or_default(), &host.text),
        };
        self.volumes().map(mount).collect()
    }

    pub fn with_mount_replaced(&self, old_inner: &str, new: &Mount) -> Option<String> {
        let (_, inner, host) = self.volumes().find(|(_, inner, _)| absolute(&inner.text, "/") == old_inner)?;
        Some(yaml::replace(self.text, vec![(inner, vec![new.inner.clone()]), (host, vec![new.host.clone()])]))
    }

    pub fn with_mount_added(&self, new: &Mount) -> Option<String> {
        let name = format!("name: etcd-{}", Sha256::of(new.inner.as_bytes()).short());
        let mount = [name.clone(), format!("mountPath: {}", serde_json::json!(new.inner))];
        let text = yaml::prepend_item(self.text, self.container.get("volumeMounts"), &mount)?;
        let volume = [name, "hostPath:".to_owned(), format!("  path: {}", serde_json::json!(new.host))];
        yaml::prepend_item(&text, Node::parse(&text).ok()?.get("spec").get("volumes"), &volume)
    }

    /// The kubelet's checks of the container.
    pub fn probes(&self) -> impl Iterator<Item = &Node> {
        PROBES.into_iter().map(|name| self.container.get(name)).filter(|probe| probe.is_known())
    }

    /// The scalar with the number of an HTTP probe's port, which the probe may refer to by name.
    pub fn probe_port<'m>(&'m self, probe: &'m Node) -> Option<&'m Scalar> {
        let port = probe.get("httpGet").get("port").scalar()?;
        let mut declared = self.container.get("ports").items();
        let named = declared.find(|one| one.get("name").text() == Some(port.text.as_str()));
        named.map_or(Some(port), |named| named.get("containerPort").scalar())
    }

    /// Returns the text with each argument replaced by the words at its index.
    pub fn with_args(&self, words: Vec<Vec<String>>) -> Result<String, String> {
        let expected = words.concat();
        let changes = self.args().into_iter().zip(words).filter(|(old, new)| new.as_slice() != [old.text.as_str()]);
        let text = yaml::replace(self.text, changes.collect());
        let has_them = |after: Manifest<'_>| after.args().into_iter().map(|word| &word.text).eq(&expected);
        if !Manifest::parse(&text).is_ok_and(has_them) {
            return Err("the manifest's command is not written as a list with one argument in each item".to_owned());
        }
        Ok(text)
    }

    /// Returns the text with these `--name=value` arguments, each in the place of an argument with that name or else at the end.
    pub fn with_options(&self, options: &[String]) -> Result<String, String> {
        let mut words: Vec<Vec<String>> = self.args().into_iter().map(|word| vec![word.text.clone()]).collect();
        for option in options {
            let prefix = option.split_inclusive('=').next().unwrap_or_default();
            match words.iter().rposition(|word| prefix.ends_with('=') && word[0].starts_with(prefix)) {
                Some(at) => words[at][0].clone_from(option),
                None => words.last_mut().ok_or("the manifest gives etcd no arguments")?.push(option.clone()),
            }
        }
        self.with_args(words)
    }

    /// Returns the manifest of a new member that is like this one, but has other arguments and another data directory.
    pub fn for_new_member(&self, args: &[String], data_dir: &str, client_urls: &str) -> Result<String, String> {
        let old_dir = self.args().into_iter().find_map(|word| word.text.strip_prefix("--data-dir="));
        let old_dir = absolute(old_dir.ok_or("the manifest has no --data-dir= argument")?, "/");
        let (_, inner, host) = self
            .volumes()
            .find(|(mount, inner, _)| absolute(&inner.text, "/") == old_dir && mount.get("subPath").scalar().is_none())
            .ok_or("the data directory is not a hostPath volume of its own")?;
        let mut changes = vec![(inner, vec![data_dir.to_owned()]), (host, vec![data_dir.to_owned()])];
        let annotation = self.root.get("metadata").get("annotations").get(CLIENT_URLS_ANNOTATION).scalar();
        changes.extend(annotation.map(|urls| (urls, vec![client_urls.to_owned()])));
        // kubeadm probes the address of listen-metrics-urls, which need not be the loopback address.
        let host_in = |urls: &str| {
            Some(url::Url::parse(urls.split(',').next()?).ok()?.host_str()?.trim_matches(['[', ']']).to_owned())
        };
        let metrics = args.iter().find_map(|word| host_in(word.strip_prefix("--listen-metrics-urls=")?));
        let is_local = |host: &str| {
            host == "localhost"
                || host.parse::<std::net::IpAddr>().is_ok_and(|ip| ip.is_loopback() || ip.is_unspecified())
        };
        let own = metrics.filter(|host| !is_local(host)).or_else(|| host_in(client_urls));
        for host in self
            .probes()
            .filter_map(|probe| probe.get("httpGet").get("host").scalar())
            .filter(|host| !is_local(&host.text))
        {
            changes.extend(own.clone().map(|own| (host, vec![own])));
        }
        let text = yaml::replace(self.text, changes);
        let moved = Manifest::parse(&text)?;
        let mut words = vec![Vec::new(); moved.args().len()];
        if let Some(first) = words.first_mut() {
            // kubeadm sorts them too.
            first.extend_from_slice(args);
            first.order();
        }
        moved.with_args(words)
    }
}

fn is_etcd(program: &Node) -> bool {
    let name = program.text().and_then(|path| path.rsplit('/').next()).unwrap_or_default();
    name == "etcd" || name.strip_prefix("etcd-").is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
}
