//! Runs a command in a container.

use futures_util::future::BoxFuture;
use k8s_openapi::api::core::v1::Pod;
use kube::api::AttachParams;
use serde_json::json;
use tokio::io::{AsyncWriteExt, ReadHalf, SimplexStream, WriteHalf};

use super::{KubeError, Namespace, items, send, text};

const BUFFER_SIZE: usize = 256 * 1024;
/// A command that was started by a request whose response was lost never gets this line, so a repeated request runs it once.
const AWAIT_FIRST_LINE: [&str; 4] = ["sh", "-c", r#"read -r _ && exec "$@""#, "sh"];

pub(crate) struct PodProcess {
    pub stdin: WriteHalf<SimplexStream>,
    pub stdout: ReadHalf<SimplexStream>,
    pub stderr: ReadHalf<SimplexStream>,
    /// Dropping this closes the connection.
    pub exit_code: BoxFuture<'static, Result<i32, KubeError>>,
}

impl Namespace {
    pub(super) async fn exec(&self, pod: &str, container: &str, words: &[String]) -> Result<PodProcess, KubeError> {
        let api = self.api::<Pod>().await?;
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
                let status = json!(status.await.ok_or_else(closed)?);
                drop(attached);
                if status["status"] == "Success" {
                    return Ok(0);
                }
                let cause = items(&status["details"]["causes"]).iter().find(|cause| cause["reason"] == "ExitCode");
                let code = cause.and_then(|cause| text(&cause["message"]).parse().ok());
                code.ok_or_else(|| KubeError::Failed(text(&status["message"]).to_owned()))
            }),
        })
    }
}
