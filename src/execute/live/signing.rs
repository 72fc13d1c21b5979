//! Has a request signed, by the CA's key or by its `sign_command`.

use std::process::Stdio;
use std::time::Duration;

use time::OffsetDateTime;
use tokio::io::AsyncWriteExt as _;

use crate::pki::{Authority, KeyAndCertificate, PkiError, SigningRequest};
use crate::units::one_line;

const TIMEOUT: Duration = Duration::from_secs(120);
const MAX_ERROR_LINES: usize = 8;

pub(crate) async fn sign(authority: &Authority, request: &SigningRequest) -> Result<KeyAndCertificate, PkiError> {
    let Some([program, args @ ..]) = authority.sign_command() else {
        return authority.sign_request(request, OffsetDateTime::now_utc());
    };
    let mut command = tokio::process::Command::new(program);
    command.args(args).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    command.env("QUORATE_COMMON_NAME", &request.common_name);
    command.env("QUORATE_VALIDITY", format!("{}s", authority.validity.as_secs()));
    let input = request.to_pem()?;
    let run = async {
        let mut child = command.spawn()?;
        if let Some(mut stdin) = child.stdin.take() {
            // A command that exits without reading says why in its own output.
            let _ = stdin.write_all(input.as_bytes()).await;
        }
        child.wait_with_output().await
    };
    let problem = match tokio::time::timeout(TIMEOUT, run).await {
        Ok(Ok(output)) if output.status.success() => {
            return request.accept(&String::from_utf8_lossy(&output.stdout), authority, OffsetDateTime::now_utc());
        }
        Ok(Ok(output)) => {
            let errors = String::from_utf8_lossy(&output.stderr);
            let lines: Vec<&str> = errors.lines().filter(|line| !line.trim().is_empty()).collect();
            format!(
                "has failed ({}): {}",
                output.status,
                lines[lines.len().saturating_sub(MAX_ERROR_LINES)..].join(" ")
            )
        }
        Ok(Err(error)) => format!("cannot run {program}: {error}"),
        Err(_) => format!("has not finished within {} s", TIMEOUT.as_secs()),
    };
    Err(PkiError::CommandFailed(one_line(&problem)))
}
