//! Exported items that only earlier releases need.

use std::path::Path;
use std::time::Duration;

use crate::host::Host;
use crate::host::error::HostError;
use crate::host::transfer::Stored;
use crate::units::{Bytes, Sha256, renamed_methods};

renamed_methods! {
    impl Host {
        fn answers_within(&self) -> Duration => self.response_timeout();
        fn be_ready(&self) => self.prepare_script_session();
        async fn send_file_anew(&self, local: &Path, remote: &str, mode: u32, digest: Sha256, progress: &(dyn Fn(Bytes) + Send + Sync)) -> Result<Stored, HostError>
            => self.send_new_file(local, remote, mode, digest, progress).await;
    }
}
