//! Observes a member that the kubelet runs as a static pod.

use super::{ProbeTarget, RuntimeObserver, ServiceFacts, text_file};
use crate::observe::container::{self, Definition};
use crate::observe::inventory::{ContainerFacts, Engine, HostFacts, PodFacts};
use crate::observe::kubeadm::KubeadmPaths;
use crate::observe::manifest::Manifest;
use crate::observe::member::Setup;
use crate::observe::options::Sources;
use crate::observe::probe_output::{ProbeOutput, Process};
use crate::observe::records::Record;
use crate::observe::settings::{FileEdit, SettingsFile, SettingsKind};
use crate::spec::model::StaticPod;
use crate::units::{MemberName, Sha256, image};

/// The options that tell a member from another etcd on its node.
const IDENTITY: [&str; 4] = ["name", "data-dir", "config-file", "listen-peer-urls"];

/// The probe's records about a static pod.
#[derive(Debug, Clone, Default)]
pub struct PodRecords {
    facts: PodFacts,
    text: Option<Vec<u8>>,
    is_unreadable: bool,
}

impl PodRecords {
    pub fn apply(&mut self, record: &Record) {
        match record.key.as_str() {
            "manifest" => {
                self.facts.sha256 = Some(Sha256::of(&record.blob));
                self.text = Some(record.blob.clone());
            }
            "manifest-path" => self.facts.manifest.clone_from(&record.text),
            "manifest-kubelet" => self.facts.kubelet_runs = true,
            "manifest-parked" => self.facts.parked = Some(record.text.clone()),
            "manifest-stray" => self.facts.strays.push(record.text.clone()),
            "manifest-unreadable" => self.is_unreadable = true,
            _ => {}
        }
    }

    pub fn is_by_kubeadm(&self) -> bool {
        self.manifest().is_ok_and(|manifest| manifest.is_by_kubeadm())
    }

    /// The error completes a sentence that starts with the manifest's path.
    fn manifest(&self) -> Result<Manifest<'_>, String> {
        let missing =
            if self.is_unreadable { "can be read only by root: set become = \"sudo\"" } else { "does not exist" };
        Manifest::parse(std::str::from_utf8(self.text.as_ref().ok_or(missing)?).map_err(|_| "is not UTF-8")?)
    }
}

impl RuntimeObserver for StaticPod {
    fn probe_target(&self, _member: &MemberName) -> ProbeTarget {
        ProbeTarget { mode: "pod", name: self.manifest.clone(), object: None, dir: None }
    }

    fn find_member(&self, answer: &ProbeOutput) -> Setup {
        find_pod(answer, &self.manifest)
            .unwrap_or_else(|why| Setup { notes: vec![format!("{} {why}", self.manifest)], ..Setup::default() })
    }

    fn settings_files(&self, output: &ProbeOutput, setup: &Setup) -> Vec<SettingsFile> {
        let file = output.pod.text.as_ref().and_then(|text| text_file(&self.manifest, SettingsKind::Manifest, text));
        let masked = file.zip(setup.container.as_ref());
        let masked = masked.map(|(file, own)| SettingsFile { text: image::mask(&file.text, &own.facts.image), ..file });
        masked.into_iter().collect()
    }

    fn record_service(&self, answer: &ProbeOutput, _setup: &Setup, host: &mut HostFacts) {
        let by_kubeadm = answer.pod.is_by_kubeadm();
        host.pod = Some(PodFacts { by_kubeadm, ..answer.pod.facts.clone() });
        if let (Some(paths), Some(pod)) = (KubeadmPaths::of(host), &mut host.pod) {
            pod.ca_key = paths.key_state(answer);
        }
    }
}

fn find_pod(output: &ProbeOutput, path: &str) -> Result<Setup, String> {
    let manifest = output.pod.manifest()?;
    let image = manifest.image().filter(|name| image::is_valid(name)).ok_or("does not name a valid image")?;
    let next = manifest.sources();
    let process = output.processes.iter().find(|process| is_started_with(process, &next));
    let container = ContainerFacts {
        engine: Engine::Kubelet,
        image: image.to_owned(),
        file_kind: SettingsKind::Manifest,
        mounts: manifest.mounts(),
        name: None,
        ports: None,
    };
    // The kubelet applies every change at once, so the process has the values that only the kubelet knows.
    let is_literal = !next.args.iter().any(|arg| arg.contains("$("));
    let next = process.filter(|_| !is_literal).map_or(next, sources);
    let working_dir = manifest.working_dir().to_owned();
    let definition = Definition { file: path.to_owned(), container, next: Some(next), working_dir, runs_image: None };
    let mut setup = container::setup(definition, process);
    setup.is_stopping = process.is_some() && output.pod.facts.parked.is_some() && output.pod.facts.kubelet_runs;
    Ok(setup)
}

fn sources(process: &Process) -> Sources {
    let args = process.argv.iter().skip(1).cloned().collect();
    Sources { args, environment: process.environment.clone().unwrap_or_default() }
}

fn is_started_with(process: &Process, next: &Sources) -> bool {
    let running = sources(process);
    let matches = |option: &str| match (value(next, option), value(&running, option)) {
        (Some(declared), _) if declared.contains("$(") => true,
        (declared, running) => declared == running,
    };
    process.in_container && process.looks_like_etcd() && IDENTITY.into_iter().all(matches)
}

/// The value of an option that takes one.
fn value<'s>(sources: &'s Sources, option: &str) -> Option<&'s str> {
    let argument = sources.args.iter().enumerate().rev().find_map(|(at, arg)| {
        match arg.strip_prefix('-')?.trim_start_matches('-').strip_prefix(option)? {
            "" => sources.args.get(at + 1).map(String::as_str),
            rest => rest.strip_prefix('='),
        }
    });
    let variable = format!("ETCD_{}", option.to_ascii_uppercase().replace('-', "_"));
    argument.or_else(|| sources.environment.iter().find(|(name, _)| *name == variable).map(|(_, value)| value.as_str()))
}

impl ServiceFacts for PodFacts {
    fn is_starting(&self) -> bool {
        false
    }

    fn is_reported_running(&self) -> bool {
        false
    }

    fn needs_root_to_inspect(&self) -> bool {
        true
    }

    fn definition_sha256(&self) -> Option<Sha256> {
        self.sha256
    }

    fn unit_name(&self) -> Option<&str> {
        None
    }

    fn describe_existing(&self) -> Option<String> {
        self.sha256.map(|_| format!("the manifest {}", self.parked.as_ref().unwrap_or(&self.manifest)))
    }

    fn describe_missing(&self) -> Option<String> {
        self.sha256.is_none().then(|| format!("there is no readable manifest {}", self.manifest))
    }

    fn describe_status(&self, member_found: bool) -> Option<String> {
        let parked = self.parked.as_ref().map(|path| format!(", moved to {path}")).unwrap_or_default();
        member_found.then(|| format!("static pod {}{parked}", self.manifest))
    }

    fn describe_stopped(&self) -> String {
        match &self.parked {
            Some(path) => format!("a run stopped it by moving its manifest to {path}"),
            None if !self.kubelet_runs => "the kubelet is not running".to_owned(),
            None => "its log is under /var/log/pods; the kubelet's: journalctl -u kubelet".to_owned(),
        }
    }

    fn set_variable_hint(&self, assignment: &str, _started_by_wrapper: bool) -> String {
        format!("set {assignment} under `env` in {}", self.manifest)
    }

    fn arch_override(&self, _assignment: &str) -> Option<(SettingsFile, FileEdit)> {
        None
    }

    fn assume_running(&mut self, _pid: u32) {
        self.parked = None;
    }
}
