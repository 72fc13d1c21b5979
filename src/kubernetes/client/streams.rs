//! Runs a command in a container, and connects to a pod's port. Both use a WebSocket, whose messages begin with the number of
//! a channel.
//!
//! `kube` has these too, but leaves them silent for a minute or longer. Load balancers close such connections, for example
//! during a defragmentation.

use std::time::Duration;

use futures_util::{Sink, SinkExt, StreamExt};
use kube::api::AttachParams;
use kube::client::Connection;
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
use tokio::sync::oneshot;
use tokio_tungstenite::tungstenite::Message;

use super::{KubeError, Namespace, ObjectKind, background, send, shared_client};
use crate::kubernetes::PodProcess;
use crate::kubernetes::fields::{items, text};

const BUFFER_SIZE: usize = 256 * 1024;
const MAX_MESSAGE_SIZE: usize = 32 * 1024;
const PING_INTERVAL: Duration = Duration::from_secs(5);

/// A command's standard input, or both directions of a port.
const INPUT: u8 = 0;
const STDOUT: u8 = 1;
const STDERR: u8 = 2;
const STATUS: u8 = 3;
/// Closes the channel whose number follows.
const CLOSE: u8 = 255;

/// A command that was started by a request whose response was lost never gets this line, so a repeated request runs it once.
const AWAIT_FIRST_LINE: [&str; 4] = ["sh", "-c", r#"read -r _ && exec "$@""#, "sh"];

impl Namespace {
    /// Connects to a port on the pod's loopback address. If nothing listens there, the stream ends at once.
    pub async fn forward(&self, pod: &str, port: u16) -> Result<DuplexStream, KubeError> {
        let request = self.collection(ObjectKind::Pod).portforward(pod, &[port]);
        let connection = self.connect(request.map_err(kube::Error::BuildRequest)?).await?;
        let (ours, theirs) = duplex(BUFFER_SIZE);
        background()?.spawn(relay_port(connection, theirs));
        Ok(ours)
    }

    pub(in crate::kubernetes) async fn exec(
        &self,
        pod: &str,
        container: &str,
        words: &[String],
    ) -> Result<PodProcess, KubeError> {
        let words = [&AWAIT_FIRST_LINE.map(str::to_owned), words].concat();
        let params = AttachParams::default().container(container).stdin(true);
        let request = self.collection(ObjectKind::Pod).exec(pod, words, &params);
        let connection = self.connect(request.map_err(kube::Error::BuildRequest)?).await?;
        if !connection.supports_stream_close() {
            return Err(KubeError::Failed("a change needs Kubernetes 1.30 or later".to_owned()));
        }
        let (mut stdin, input) = duplex(BUFFER_SIZE);
        let (stdout, output) = duplex(BUFFER_SIZE);
        let (stderr, errors) = duplex(BUFFER_SIZE);
        let (mut sender, status) = oneshot::channel();
        background()?.spawn(async move {
            tokio::select! {
                status = relay_command(connection, input, output, errors) => drop(sender.send(status)),
                () = sender.closed() => {}
            }
        });
        let closed = || KubeError::Failed("the connection to the pod was closed".to_owned());
        stdin.write_all(b"\n").await.map_err(|_| closed())?;
        let exit_code = Box::pin(async move { exit_code(&status.await.ok().flatten().ok_or_else(closed)?) });
        Ok(PodProcess { stdin, stdout, stderr, exit_code })
    }

    async fn connect(&self, request: http::Request<Vec<u8>>) -> Result<Connection, KubeError> {
        let client = shared_client(self.context.clone()).await?;
        send(move || async move { Ok(client.connect(request).await?) }).await
    }
}

async fn relay_port(connection: Connection, local: DuplexStream) {
    let (mut sink, mut messages) = connection.into_stream().split();
    let (mut input, mut output) = tokio::io::split(local);
    let receive = async {
        // The first message of a channel only names the port.
        let mut is_announced = false;
        while let Ok(message) = messages.next().await? {
            match channel_of(&message) {
                Some((INPUT, bytes)) if is_announced => output.write_all(bytes).await.ok()?,
                Some((INPUT, _)) => is_announced = true,
                _ if message.is_close() => break,
                _ => {}
            }
        }
        Some(())
    };
    let transmit = async {
        match send_input(&mut sink, &mut input).await {
            Ok(()) => drop(sink.close().await),
            // What the pod has sent is still delivered.
            Err(_) => std::future::pending().await,
        }
    };
    tokio::select! {
        _ = receive => {}
        () = transmit => {}
    }
}

/// Returns the command's status, or `None` if the connection ends first.
async fn relay_command(
    connection: Connection,
    mut input: DuplexStream,
    mut output: DuplexStream,
    mut errors: DuplexStream,
) -> Option<Value> {
    let (mut sink, mut messages) = connection.into_stream().split();
    let receive = async {
        loop {
            let message = messages.next().await?.ok()?;
            // Output that the caller no longer reads is discarded.
            match channel_of(&message) {
                Some((STDOUT, bytes)) => drop(output.write_all(bytes).await),
                Some((STDERR, bytes)) => drop(errors.write_all(bytes).await),
                Some((STATUS, bytes)) => return serde_json::from_slice(bytes).ok(),
                _ => {}
            }
        }
    };
    let transmit = async {
        // The receiving side reports a broken connection.
        let _ = send_input(&mut sink, &mut input).await;
        let _ = sink.send(Message::binary(vec![CLOSE, INPUT])).await;
        loop {
            tokio::time::sleep(PING_INTERVAL).await;
            let _ = sink.send(ping()).await;
        }
    };
    tokio::select! {
        status = receive => status,
        never = transmit => never,
    }
}

/// Sends `input` until it ends, and pings while it is silent.
async fn send_input<S: Sink<Message> + Unpin>(
    sink: &mut S,
    input: &mut (dyn AsyncRead + Send + Unpin),
) -> Result<(), S::Error> {
    let mut buffer = vec![INPUT; MAX_MESSAGE_SIZE];
    loop {
        match tokio::time::timeout(PING_INTERVAL, input.read(&mut buffer[1..])).await {
            Ok(Ok(0) | Err(_)) => return Ok(()),
            Ok(Ok(size)) => sink.send(Message::binary(buffer[..=size].to_vec())).await?,
            Err(_) => sink.send(ping()).await?,
        }
    }
}

fn ping() -> Message {
    Message::Ping(bytes::Bytes::new())
}

/// Returns `None` for a message without data.
fn channel_of(message: &Message) -> Option<(u8, &[u8])> {
    match message {
        Message::Binary(bytes) if bytes.len() > 1 => Some((bytes[0], &bytes[1..])),
        _ => None,
    }
}

fn exit_code(status: &Value) -> Result<i32, KubeError> {
    if status["status"] == "Success" {
        return Ok(0);
    }
    let cause = items(&status["details"]["causes"]).iter().find(|cause| cause["reason"] == "ExitCode");
    let code = cause.and_then(|cause| text(&cause["message"]).parse().ok());
    code.ok_or_else(|| KubeError::Failed(text(&status["message"]).to_owned()))
}
