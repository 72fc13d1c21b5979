//! Applies the edit of a settings file to the part of the member's container that the file stands for.

use crate::facts::settings::{FileEdit, SettingsFile, SettingsKind};
use crate::host::Host;
use crate::kubernetes::Helper;
use crate::observe::stateful_set::files::{text_of, with_text};
use crate::runtime::member_runtime::Orchestrator;
use crate::runtime::response::run_script;
use crate::runtime::service::MARGIN;
use crate::runtime::{HostCall, KeepSettings, Refusal, RuntimeError, SettingsState, scripts};
use crate::units::Sha256;

impl Orchestrator for Helper {
    fn read_file<'a>(&'a self, host: &'a Host, path: String, kind: SettingsKind) -> HostCall<'a, SettingsFile> {
        Box::pin(async move {
            let failed = |error| host.kubernetes_error(&error);
            let pod = self.member_pod().await.map_err(failed)?;
            let launch = self.set.read().await.map_err(failed)?.launch_of(&pod);
            Ok(SettingsFile { path, kind, text: text_of(&launch, kind) })
        })
    }

    fn apply_edit<'a>(
        &'a self,
        host: &'a Host,
        edit: &'a FileEdit,
        installs: bool,
        keep: Option<&'a KeepSettings>,
    ) -> HostCall<'a, SettingsState> {
        Box::pin(async move {
            let failed = |error| host.kubernetes_error(&error);
            let pod = self.member_pod().await.map_err(failed)?;
            let launch = self.set.read().await.map_err(failed)?.launch_of(&pod);
            let kind = if edit.sets_pod_image() { SettingsKind::Manifest } else { edit.kind };
            let text = text_of(&launch, kind);
            if Sha256::of(text.as_bytes()) == edit.after {
                return Ok(SettingsState::Already);
            }
            let edited = edit.apply(&text).ok_or_else(|| RuntimeError::Refused {
                host: host.label().to_owned(),
                operation: "change the member's container",
                refusal: Refusal::Digest,
                seen: format!("{} has changed since the plan was made", edit.path),
            })?;
            if let Some(keep) = keep {
                run_script(host, scripts::RECORD_EDIT, &[&keep.path, &keep.note], MARGIN).await?;
            }
            if !installs {
                return Ok(SettingsState::Ready);
            }
            if host.fence().is_some() {
                run_script(host, scripts::CHECK_TIMER, &[], MARGIN).await?;
            }
            self.set.set_launch(&pod, &with_text(launch, kind, &edited)).await.map_err(failed)?;
            Ok(SettingsState::Changed)
        })
    }

    fn pull_image<'a>(&'a self, host: &'a Host, image: &'a str) -> HostCall<'a, Sha256> {
        Box::pin(async move {
            let id = self.open_image(image).await.map_err(|error| host.kubernetes_error(&error))?;
            let digest = id.rsplit(':').next().and_then(|digest| digest.parse().ok());
            Ok(digest.unwrap_or_else(|| Sha256::of(id.as_bytes())))
        })
    }
}
