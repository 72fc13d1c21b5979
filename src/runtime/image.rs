//! Changes what a member runs by changing the name of its image, under any engine.
//!
//! The store holds a copy of the etcd in each image, with a record of the image's name. Plans, preflight checks, restores and
//! rollbacks thus deal with binaries and their digests as they do for any other member.

use std::path::Path;
use std::time::Duration;

use async_trait::async_trait;

use super::definition::Definition;
use super::installer::StageProgress;
use super::member_runtime::orchestrator;
use super::settings::apply_edit;
use super::stage::parse_preflight;
use super::{
    Installer, Keep, Preflight, PreflightOutcome, PreparedSwap, Program, Refusal, Staged, Swap, SwapBack, SwapState,
    Trial, TrialOutcome,
};
use crate::artifact::may_supplement_image;
use crate::facts::inventory::Engine;
use crate::facts::settings::{FileEdit, SettingsKind};
use crate::formats::compose_image::Project;
use crate::host::{Command, Host};
use crate::runtime::response::run_script;
use crate::runtime::{RuntimeError, Site, scripts};
use crate::site::{ImageSite, check_path};
use crate::units::host_text::sanitize_line;
use crate::units::{Bytes, Sha256, Version, image};

const PULL_DEADLINE: Duration = Duration::from_secs(1800);
const MAX_PROGRAM_SIZE: Bytes = Bytes::mebi(256);

fn check_image(name: &str) -> Result<&str, RuntimeError> {
    let invalid = || RuntimeError::invalid("image", name, "is not a valid name");
    image::is_valid(name).then_some(name).ok_or_else(invalid)
}

/// Checks the name of an image for a script. The scripts in a helper pod cannot pull it themselves.
pub(super) async fn usable_image<'n>(host: &Host, name: &'n str) -> Result<&'n str, RuntimeError> {
    if let Some(orchestrator) = orchestrator(host) {
        orchestrator.pull_image(host, check_image(name)?).await?;
    }
    check_image(name)
}

/// Pulls an image unless the host has it, and returns its digest.
pub(crate) async fn pull_image(host: &Host, engine: Engine, name: &str) -> Result<Sha256, RuntimeError> {
    if let Some(orchestrator) = orchestrator(host) {
        return orchestrator.pull_image(host, check_image(name)?).await;
    }
    let response = run_script(host, scripts::PULL_IMAGE, &[engine.word(), check_image(name)?], PULL_DEADLINE).await?;
    response.digest("id").ok_or_else(|| response.malformed("it has no digest", ""))
}

/// An image whose programs are needed on the controller.
pub(crate) struct ImageDownload<'a> {
    pub engine: Engine,
    pub image: &'a str,
    pub store: &'a str,
    pub version: &'a Version,
    /// `ETCD_UNSUPPORTED_ARCH`, if the binary needs it on the host.
    pub unsupported_arch: Option<&'a str>,
}

/// Checks the version of the image's etcd by running it on the host, and copies its programs to a local directory.
pub(crate) async fn download_programs(host: &Host, from: &ImageDownload<'_>, to: &Path) -> Result<(), RuntimeError> {
    let name = check_image(from.image)?;
    let store = check_path("store", from.store)?;
    let args = [from.engine.word(), name, &store, from.unsupported_arch.unwrap_or_default()];
    let response = run_script(host, scripts::UNPACK_IMAGE, &args, PULL_DEADLINE).await?;
    let dir = response.require("dir")?;
    let refuse = |refusal, seen| RuntimeError::Refused {
        host: host.label().to_owned(),
        operation: scripts::UNPACK_IMAGE.name,
        refusal,
        seen,
    };
    let download = async {
        match parse_preflight(&response, from.version)? {
            PreflightOutcome::Accepted { .. } => {}
            PreflightOutcome::WrongVersion { printed } => {
                return Err(refuse(Refusal::Image, format!("{name} contains etcd {printed}, not {}", from.version)));
            }
            PreflightOutcome::Rejected { complaint: said, .. } | PreflightOutcome::NotRunnable { said, .. } => {
                return Err(refuse(Refusal::Image, format!("the etcd in {name} does not run on the host: {said}")));
            }
        }
        for program in ["etcd", "etcdctl", "etcdutl"].into_iter().filter(|one| response.all("program").contains(one)) {
            let failed = |why: String| refuse(Refusal::Failed, format!("copying {program} to this machine: {why}"));
            let local = |error: std::io::Error| failed(error.to_string());
            let mut file = tokio::fs::File::create(to.join(program)).await.map_err(local)?;
            let command = Command::read_file(&format!("{dir}/{program}")).deadline(PULL_DEADLINE);
            let output = host.receive(&command, &mut file, MAX_PROGRAM_SIZE).await?;
            if !output.success() {
                return Err(failed(sanitize_line(&String::from_utf8_lossy(&output.stderr))));
            }
            tokio::io::AsyncWriteExt::flush(&mut file).await.map_err(local)?;
        }
        Ok(())
    };
    let result = download.await;
    // If this fails, the next use of the store removes the directory.
    let _ = host.run(&Command::remove_tree(dir)).await;
    result
}

pub(super) struct ImageInstaller<'a> {
    pub host: &'a Host,
    pub image: &'a ImageSite,
}

impl<'a> ImageInstaller<'a> {
    pub(super) async fn read(&self, path: &str) -> Result<Definition<'a>, RuntimeError> {
        Definition::read(self.host, path, self.image.file_kind, &self.image.store).await
    }

    /// The image that a staged binary came from.
    pub(super) async fn staged_image(&self, binary: &str) -> Result<String, RuntimeError> {
        let output = self.host.run(&Command::read_file(&format!("{binary}.image"))).await?;
        let record = String::from_utf8_lossy(&output.stdout);
        check_image(record.split_whitespace().nth(1).unwrap_or_default()).map(str::to_owned)
    }

    /// Makes a trial start of the etcd in the member's image.
    pub(super) async fn try_start(
        &self,
        site: &Site,
        trial: &Trial,
        timeout: Duration,
    ) -> Result<TrialOutcome, RuntimeError> {
        let name = usable_image(self.host, self.image.observed.as_deref().unwrap_or_default()).await?;
        let own = [self.image.engine.word(), name, &self.image.store, trial.arch()];
        trial.run((self.host, site), scripts::TRY_IMAGE, (&own, &trial.arguments), timeout).await
    }

    /// Saves the etcd of an image, which must have this digest.
    async fn save(&self, name: &str, digest: Sha256, keep: &Keep<'_>) -> Result<String, RuntimeError> {
        let digest = digest.to_string();
        let version = keep.version.to_string();
        let args = [self.image.engine.word(), usable_image(self.host, name).await?, &digest, keep.store, &version];
        let response = run_script(self.host, scripts::SAVE_IMAGE, &args, PULL_DEADLINE).await?;
        Ok(response.require("path")?.to_owned())
    }

    /// Returns the edits that give the member the image of `source`, whose digest is `to`. Refuses a file that names neither
    /// that image nor the one with the digest `from`.
    async fn swap_edits(
        &self,
        definition: &Definition<'_>,
        source: &str,
        (from, to): (Sha256, Sha256),
    ) -> Result<Vec<FileEdit>, RuntimeError> {
        let new = definition.image_of(source, to)?;
        let recorded = definition.records.iter().filter(|record| record.sha256 == from).map(|record| &record.image);
        let mut old = self.image.observed.iter().chain(recorded).filter(|old| old.as_str() != new);
        let refuse =
            |problem: &str| definition.refuse(Refusal::Digest, &format!("{} {problem} {new}", definition.file.path));
        let unexpected = || refuse("names neither the old image nor");
        let service = if self.image.file_kind == SettingsKind::Compose { self.image.service.as_ref() } else { None };
        let Some(service) = service else {
            let is_named = |name: &str| definition.words().any(|word| word == name);
            return match old.find(|old| is_named(old)) {
                Some(old) => Ok(vec![definition.edit_to(&image::replace(&definition.file.text, old, new))?]),
                None if is_named(new) => Ok(Vec::new()),
                None => Err(unexpected()),
            };
        };
        let mut files = vec![definition.file.clone()];
        if let Some(path) = &self.image.env_file {
            files.push(self.read(path).await?.file);
        }
        let project = Project {
            compose: files[0].text.clone(),
            env: files.get(1).map(|env| env.text.clone()).unwrap_or_default(),
        };
        project.image(service).filter(|now| now == new || old.any(|old| old == now)).ok_or_else(unexpected)?;
        let mut edits = Vec::new();
        for state in
            project.with_image(service, new).ok_or_else(|| refuse("cannot be edited so that only the member gets"))?
        {
            for (file, text) in
                files.iter_mut().zip([state.compose, state.env]).filter(|(file, text)| file.text != *text)
            {
                edits.push(FileEdit::unredacted(file, &text).map_err(|why| definition.refuse(Refusal::Failed, &why))?);
                file.text = text;
            }
        }
        Ok(edits)
    }

    async fn swap(&self, path: &str, source: &str, digests: (Sha256, Sha256)) -> Result<SwapState, RuntimeError> {
        let edits = self.swap_edits(&self.read(path).await?, source, digests).await?;
        for edit in &edits {
            apply_edit(self.host, edit, "place", None, None).await?;
        }
        Ok(if edits.is_empty() { SwapState::Already } else { SwapState::Swapped })
    }
}

#[async_trait(?Send)]
impl Installer for ImageInstaller<'_> {
    async fn stage(
        &self,
        store: &str,
        version: &Version,
        programs: &[Program],
        progress: StageProgress<'_>,
    ) -> Result<Vec<Staged>, RuntimeError> {
        super::stage(self.host, store, version, programs, progress).await
    }

    async fn stage_image(&self, name: &str, version: &Version, programs: &[Program]) -> Result<(), RuntimeError> {
        let fixed = [self.image.engine.word(), usable_image(self.host, name).await?, &self.image.store];
        let mut args: Vec<String> = fixed.into_iter().map(str::to_owned).chain([version.to_string()]).collect();
        let supplement = programs.iter().find(|program| may_supplement_image(&program.local));
        args.push(supplement.map(|program| program.name.clone()).unwrap_or_default());
        args.extend(programs.iter().flat_map(|program| [program.name.clone(), program.digest.to_string()]));
        let args: Vec<&str> = args.iter().map(String::as_str).collect();
        run_script(self.host, scripts::STAGE_IMAGE, &args, PULL_DEADLINE).await.map(drop)
    }

    async fn preflight(&self, request: &Preflight) -> Result<PreflightOutcome, RuntimeError> {
        super::preflight(self.host, request).await
    }

    /// The member's file already names another image than the running one, so the running one is looked up by its version.
    async fn keep_binary(
        &self,
        _source: &str,
        digest: Sha256,
        store: &str,
        version: &Version,
    ) -> Result<String, RuntimeError> {
        let observed = self.image.observed.as_deref().unwrap_or_default();
        let name = image::retagged(observed, version).pop().unwrap_or_else(|| observed.to_owned());
        self.save(&name, digest, &Keep { store, version }).await
    }

    async fn find_kept(&self, digest: Sha256, store: &str, version: &Version) -> Result<Option<String>, RuntimeError> {
        super::find_kept(self.host, digest, store, version).await
    }

    /// Makes sure that the host has both images. Nothing is staged next to the file, because the kubelet reads that folder.
    async fn prepare_swap(&self, swap: &Swap, keep: Option<&Keep<'_>>) -> Result<PreparedSwap, RuntimeError> {
        let kept = match keep.zip(self.image.observed.as_ref()) {
            Some((keep, observed)) => Some(self.save(observed, swap.old, keep).await?),
            None => None,
        };
        let definition = self.read(&swap.path).await?;
        let edits = self.swap_edits(&definition, &swap.source, (swap.old, swap.new)).await?;
        pull_image(self.host, self.image.engine, definition.image_of(&swap.source, swap.new)?).await?;
        Ok(PreparedSwap {
            swap: swap.clone(),
            package: None,
            kept,
            already: edits.is_empty(),
            old_fingerprint: String::new(),
            new_fingerprint: String::new(),
            unrecorded_label: None,
        })
    }

    async fn commit_swap(&self, prepared: &PreparedSwap) -> Result<SwapState, RuntimeError> {
        let Swap { path, source, old, new, .. } = &prepared.swap;
        self.swap(path, source, (*old, *new)).await
    }

    async fn discard_swap(&self, _path: &str) -> Result<(), RuntimeError> {
        Ok(())
    }

    async fn swap_back(&self, back: &SwapBack) -> Result<SwapState, RuntimeError> {
        self.swap(&back.path, &back.kept, (back.new, back.old)).await
    }
}
