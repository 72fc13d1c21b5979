//! What the runtimes that use images have in common: the member's binary is the etcd in an image, and its paths lead through mounts.

use crate::facts::inventory::ContainerFacts;
use crate::formats::options::Sources;
use crate::observe::member::{PathKind, ProbePath, Setup, apply_process, version_of};
use crate::observe::probe_output::{Binary, ProbeOutput, Process};
use crate::units::image;

/// What a member's files say about its next start.
pub(super) struct Definition {
    /// The file that names the image.
    pub file: String,
    pub container: ContainerFacts,
    pub next: Option<Sources>,
    /// In the container.
    pub working_dir: String,
    /// Whether the running process is from that image, if the engine can tell. Otherwise the version in the tag decides.
    pub runs_image: Option<bool>,
}

#[derive(Debug, Clone)]
pub struct ContainerSetup {
    pub facts: ContainerFacts,
    /// The running binary, as the host reaches it.
    program: Option<String>,
    runs_image: Option<bool>,
}

pub(super) fn setup(definition: Definition, process: Option<&Process>) -> Setup {
    let Definition { file, container, next, working_dir, runs_image } = definition;
    let mut setup = Setup { binary: Some(file), sources: next.clone(), next, base: working_dir, ..Setup::default() };
    if let Some(process) = process {
        apply_process(&mut setup, process);
    }
    let program = process.filter(|process| process.exe.starts_with('/'));
    let program = program.map(|process| format!("/proc/{}/root{}", process.pid, process.exe));
    setup.container = Some(ContainerSetup { facts: container, program, runs_image });
    setup
}

impl ContainerSetup {
    /// The key under which the probe reports the etcd in the image.
    fn image_key(&self) -> String {
        format!("image:{}", self.facts.image)
    }

    /// The running binary, if the next start uses the same one.
    fn unchanged_program(&self, output: &ProbeOutput) -> Option<&String> {
        let program = self.program.as_ref()?;
        let running = version_of(output, program)?;
        self.runs_image.unwrap_or_else(|| image::version(&self.facts.image) == Some(running)).then_some(program)
    }

    /// What the probe must still report to identify the binary. Reading an image is slow, so the running binary goes first.
    pub(super) fn missing(&self, output: &ProbeOutput, store: &str) -> Option<ProbePath> {
        if let Some(program) = self.program.as_ref().filter(|program| !output.binaries.contains_key(*program)) {
            return Some((PathKind::Binary, program.clone()));
        }
        let is_known = self.unchanged_program(output).is_some() || output.binaries.contains_key(&self.image_key());
        (!is_known).then(|| (PathKind::Image, format!("{} {} {store}", self.facts.engine.word(), self.facts.image)))
    }
}

/// Files the etcd of the member's image under the path of the file that names the image.
pub(super) fn record_binary(output: &mut ProbeOutput, setup: &Setup) {
    let (Some(container), Some(file)) = (&setup.container, &setup.binary) else { return };
    if setup.pid.is_some() {
        // The probe cannot tell which process is the member, so it has reported what matters for a stopped one.
        (output.ended, output.listening) = Default::default();
    }
    let key = container.unchanged_program(output).cloned().unwrap_or_else(|| container.image_key());
    let Binary { inode, size, mode, owner, .. } = output.binaries.get(&key).cloned().unwrap_or_default();
    output.binaries.insert(file.clone(), Binary { inode, size, mode, owner, ..Binary::default() });
}
