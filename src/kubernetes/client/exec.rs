//! Runs a command in a container.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Status;
use kube::api::AttachParams;
use tokio::io::AsyncWriteExt;

use super::{KubeError, Namespace, send};
use crate::kubernetes::PodProcess;

const BUFFER_SIZE: usize = 256 * 1024;
/// A command that was started by a request whose response was lost never gets this line, so a repeated request runs it once.
const AWAIT_FIRST_LINE: [&str; 4] = ["sh", "-c", r#"read -r _ && exec "$@""#, "sh"];

impl Namespace {
    pub(in crate::kubernetes) async fn exec(
        &self,
        pod: &str,
        container: &str,
        words: &[String],
    ) -> Result<PodProcess, KubeError> {
        let api = self.pods().await?;
        let pod = pod.to_owned();
        let words = [&AWAIT_FIRST_LINE.map(str::to_owned), words].concat();
        let container = container.to_owned();
        let params = move || {
            AttachParams::default()
                .container(container)
                .stdin(true)
                .max_stdin_buf_size(BUFFER_SIZE)
                .max_stdout_buf_size(BUFFER_SIZE)
                .max_stderr_buf_size(BUFFER_SIZE)
        };
        let mut attached = send(move || async move { Ok(api.exec(&pod, words, &params()).await?) }).await?;
        let closed = || KubeError::Failed("the connection to the pod was closed".to_owned());
        let status = attached.take_status().ok_or_else(closed)?;
        let mut stdin = attached.stdin().ok_or_else(closed)?;
        stdin.write_all(b"\n").await.map_err(|_| closed())?;
        Ok(PodProcess {
            stdin,
            stdout: attached.stdout().ok_or_else(closed)?,
            stderr: attached.stderr().ok_or_else(closed)?,
            exit_code: Box::pin(async move {
                let status = status.await.ok_or_else(closed)?;
                drop(attached);
                exit_code(status)
            }),
        })
    }
}

fn exit_code(status: Status) -> Result<i32, KubeError> {
    if status.status.as_deref() == Some("Success") {
        return Ok(0);
    }
    let causes = status.details.and_then(|details| details.causes).unwrap_or_default();
    let cause = causes.iter().find(|cause| cause.reason.as_deref() == Some("ExitCode"));
    let code = cause.and_then(|cause| cause.message.as_ref()?.parse().ok());
    code.ok_or_else(|| KubeError::Failed(status.message.unwrap_or_default()))
}
