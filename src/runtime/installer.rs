//! The interface for changing what a member runs.

use super::{Keep, Preflight, PreflightOutcome, PreparedSwap, Program, Staged, Swap, SwapBack, SwapState};
use crate::host::Host;
use crate::runtime::RuntimeError;
use crate::units::{Bytes, Sha256, Version, interface};

/// Receives the name of a program, and how much of it has been sent.
pub(crate) type StageProgress<'a> = &'a (dyn Fn(&str, Bytes) + Send + Sync);

interface! {
    /// Stages, activates and reverts what a member runs. Each method is documented at the function of the same name in this module.
    ///
    /// A [`Host`] does this by swapping a file, which serves both systemd and plain processes.
    trait Installer for Host {
        async fn stage(
            &self,
            store: &str,
            version: &Version,
            programs: &[Program],
            progress: StageProgress<'_>,
        ) -> Result<Vec<Staged>, RuntimeError> => super::stage(self, store, version, programs, progress).await;
        async fn preflight(&self, request: &Preflight) -> Result<PreflightOutcome, RuntimeError>
            => super::preflight(self, request).await;
        async fn keep_binary(
            &self,
            source: &str,
            digest: Sha256,
            store: &str,
            version: &Version,
        ) -> Result<String, RuntimeError> => super::keep_binary(self, source, digest, store, version).await;
        async fn find_kept(&self, digest: Sha256, store: &str, version: &Version) -> Result<Option<String>, RuntimeError>
            => super::find_kept(self, digest, store, version).await;
        async fn prepare_swap(&self, swap: &Swap, keep: Option<&Keep<'_>>) -> Result<PreparedSwap, RuntimeError>
            => super::prepare_swap(self, swap, keep).await;
        async fn commit_swap(&self, prepared: &PreparedSwap) -> Result<SwapState, RuntimeError>
            => super::commit_swap(self, prepared).await;
        async fn discard_swap(&self, path: &str) -> Result<(), RuntimeError> => super::discard_swap(self, path).await;
        async fn swap_back(&self, back: &SwapBack) -> Result<SwapState, RuntimeError>
            => super::swap_back(self, back).await;
    }
    provided {
        /// Copies the programs from an image to the store, so that [`Self::stage`] finds them there. Only an installer of images needs to.
        async fn stage_image(&self, _image: &str, _version: &Version, _programs: &[Program]) -> Result<(), RuntimeError> {
            Ok(())
        }
        /// Prepares and commits a swap in one go.
        async fn swap_binary(&self, swap: &Swap) -> Result<SwapState, RuntimeError> {
            let prepared = self.prepare_swap(swap, None).await?;
            self.commit_swap(&prepared).await
        }
    }
}
