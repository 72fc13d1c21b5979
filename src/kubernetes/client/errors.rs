//! Classifies the errors of `kube`.

use std::error::Error;
use std::io::{self, ErrorKind};

use http::StatusCode;
use kube::client::{AuthError, UpgradeConnectionError};
use kube::config::KubeconfigError;

use crate::kubernetes::KubeError;
use crate::units::host_text::sanitize;

impl From<KubeconfigError> for KubeError {
    fn from(error: KubeconfigError) -> Self {
        Self::Login(match error {
            // The parser quotes the file, with its keys.
            KubeconfigError::Parse(_) => "the kubeconfig cannot be parsed".to_owned(),
            other => other.to_string(),
        })
    }
}

impl From<kube::Error> for KubeError {
    fn from(error: kube::Error) -> Self {
        match error {
            kube::Error::Api(status) if StatusCode::UNAUTHORIZED == status.code => Self::Login(status.message),
            kube::Error::Api(status) if status.message.contains("exceeded quota") => Self::OverQuota(status.message),
            kube::Error::Api(status) if is_from_admission(status.code, &status.message) => {
                Self::Rejected(status.message)
            }
            kube::Error::Api(status) if StatusCode::FORBIDDEN == status.code => Self::Forbidden(status.message),
            kube::Error::Api(status) if StatusCode::CONFLICT == status.code || StatusCode::NOT_FOUND == status.code => {
                Self::Conflict(status.message)
            }
            kube::Error::UpgradeConnection(UpgradeConnectionError::ProtocolSwitch(StatusCode::FORBIDDEN)) => {
                Self::Forbidden("this account cannot use pods/portforward, or pods/exec for a change".to_owned())
            }
            other => {
                let chain = || std::iter::successors(Some(&other as &dyn Error), |&error| error.source());
                let cause = chain().last().map(ToString::to_string).unwrap_or_default();
                match chain().find_map(<dyn Error>::downcast_ref) {
                    // Its own text has the plugin's environment and output.
                    Some(AuthError::AuthExecRun { out, .. }) => {
                        Self::Login(format!("the exec plugin failed: {}", sanitize(&out.stderr)))
                    }
                    Some(error) => Self::Login(error.to_string()),
                    None if chain().any(is_disconnection) => Self::Disconnected(cause),
                    None => Self::Failed(cause),
                }
            }
        }
    }
}

/// Admission uses several codes, including that of a missing permission.
fn is_from_admission(code: u16, message: &str) -> bool {
    if StatusCode::FORBIDDEN == code {
        // The second is from the plugin OwnerReferencesPermissionEnforcement.
        let lacks_permission = (message.contains("User \"") && message.contains(" cannot "))
            || message.contains("you can't set finalizers on");
        return (message.contains("is forbidden") || message.contains("denied")) && !lacks_permission;
    }
    StatusCode::UNPROCESSABLE_ENTITY == code || message.contains("denied the request")
}

fn is_disconnection(error: &(dyn Error + 'static)) -> bool {
    if let Some(error) = error.downcast_ref::<hyper::Error>() {
        return error.is_incomplete_message() || error.is_canceled() || error.is_closed();
    }
    matches!(
        error.downcast_ref().map(io::Error::kind),
        Some(
            ErrorKind::ConnectionRefused
                | ErrorKind::ConnectionReset
                | ErrorKind::BrokenPipe
                | ErrorKind::UnexpectedEof
        )
    )
}
