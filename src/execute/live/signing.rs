//! Has a request signed, by the CA's key or by its `sign_command`.

use std::process::{Output, Stdio};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};

use crate::pki::{Authority, Certificate, KeyAndCertificate, PkiError, SigningRequest};
use crate::units::host_text::hide_secrets;
use crate::units::one_line;

const TIMEOUT: Duration = Duration::from_secs(120);
/// How many characters a long message keeps of its start, and of its end.
const KEPT_CHARS: usize = 400;
/// Far more than a chain of certificates needs.
const MAX_OUTPUT_BYTES: u64 = 1024 * 1024;

pub(crate) async fn sign(authority: &Authority, request: &SigningRequest) -> Result<KeyAndCertificate, PkiError> {
    let Some([program, args @ ..]) = authority.sign_command() else {
        return authority.sign_request(request, authority.clock.now());
    };
    let mut command = tokio::process::Command::new(program);
    command.args(args).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    command.env("QUORATE_COMMON_NAME", &request.common_name);
    let validity = authority.requested_validity(authority.clock.now());
    command.env("QUORATE_VALIDITY", format!("{}s", validity.as_secs()));
    let input = request.to_pem()?;
    let run = async {
        let mut child = command.spawn()?;
        if let Some(mut stdin) = child.stdin.take() {
            // A command that exits without reading says why in its own output.
            let _ = stdin.write_all(input.as_bytes()).await;
        }
        let (stdout, stderr) = tokio::try_join!(read_start(child.stdout.take()), read_start(child.stderr.take()))?;
        child.wait().await.map(|status| Output { status, stdout, stderr })
    };
    let problem = match tokio::time::timeout(TIMEOUT, run).await {
        Ok(Ok(output)) if output.status.success() => {
            let answer = String::from_utf8_lossy(&output.stdout);
            if !Certificate::all_in(&answer).is_empty() {
                return request.accept(&answer, authority, authority.clock.now());
            }
            // A pipeline, or curl without --fail, exits with 0 although the CA has refused.
            format!("has printed no valid PEM certificate: {}", message_of(&output))
        }
        Ok(Ok(output)) => format!("has failed ({}): {}", output.status, message_of(&output)),
        Ok(Err(error)) => format!("cannot run {program}: {error}"),
        Err(_) => format!("has not finished within {} s", TIMEOUT.as_secs()),
    };
    Err(PkiError::CommandFailed(one_line(&problem)))
}

/// Returns the start of a stream, and discards the rest.
async fn read_start(stream: Option<impl AsyncRead + Unpin>) -> std::io::Result<Vec<u8>> {
    let mut start = Vec::new();
    if let Some(mut stream) = stream {
        (&mut stream).take(MAX_OUTPUT_BYTES).read_to_end(&mut start).await?;
        tokio::io::copy(&mut stream, &mut tokio::io::sink()).await?;
    }
    Ok(start)
}

/// Returns the command's own error: its standard error, or else its standard output if that is text.
fn message_of(output: &Output) -> String {
    let errors = String::from_utf8_lossy(&output.stderr);
    let text = match errors.trim() {
        "" => std::str::from_utf8(&output.stdout).unwrap_or_default(),
        errors => errors,
    };
    if text.contains("PRIVATE KEY") {
        return "its output has a private key, and is not shown".to_owned();
    }
    let message = hide_secrets(text).split_whitespace().collect::<Vec<_>>().join(" ");
    if message.is_empty() {
        return "it gave no reason".to_owned();
    }
    let length = message.chars().count();
    if length <= 2 * KEPT_CHARS {
        return message;
    }
    // The cause comes before a usage text, but after a log.
    let start: String = message.chars().take(KEPT_CHARS).collect();
    let end: String = message.chars().skip(length - KEPT_CHARS).collect();
    format!("{start} … {end}")
}
