//! Entry points for [`crate::fuzzing`]: response bodies, and a whole client whose member replays a list of bytes.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::v2::error_code;
use super::{Client, Consistency, Dialer, Endpoint, EtcdError, Health, Login, V2Tree, responses, v2tree};
use crate::fuzzing::assert_no_control_chars;
use crate::host::ByteStream;
use crate::units::{MemberId, Minor, Revision};

/// Much longer than any in-memory response takes.
const DEADLINE: Duration = Duration::from_secs(5);
/// The length of the HTTP/2 client preface.
const PREFACE: usize = 24;
/// The length of an HTTP/2 frame header.
const HEAD: usize = 9;

thread_local! {
    static RUNTIME: tokio::runtime::Runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().build().expect("the runtime can be built");
}

pub fn block_on<F: Future>(future: F) -> F::Output {
    RUNTIME.with(|runtime| runtime.block_on(future))
}

/// Parses one body, and checks that the result is bounded, sorted and safe to display.
pub fn response(kind: u8, body: &[u8]) {
    match kind {
        0 => {
            if let Ok(response) = responses::version(body) {
                for version in [Some(response.server), response.cluster, response.storage].into_iter().flatten() {
                    assert_eq!(version.to_string().parse(), Ok(version));
                }
            }
        }
        1 => {
            if let Ok(Health::Unhealthy { said: message }) = responses::health(body) {
                assert_no_control_chars(&message);
            }
        }
        2 => {
            if let Ok(members) = responses::v2_members(body) {
                assert!(members.is_sorted() && (1..=1000).contains(&members.len()));
            }
        }
        3 => {
            if let Ok(response) = responses::self_stats(body) {
                assert_ne!(response.leader, Some(MemberId(0)));
            }
        }
        _ => {
            let _ = error_code(body);
        }
    }
    assert_no_control_chars(&super::quote_untrusted(body));
}

/// Parses a v2 key space. Returns `None` for invalid input.
pub fn v2_tree(body: &[u8]) -> Option<V2Tree> {
    match v2tree::parse(body) {
        Ok(nodes) => {
            assert!(nodes.windows(2).all(|pair| pair[0].path < pair[1].path));
            let tree = V2Tree { index: 10, nodes };
            assert_eq!(tree.digest().keys, tree.keys());
            Some(tree)
        }
        Err(why) => {
            assert_no_control_chars(&super::quote_untrusted(why.as_bytes()));
            None
        }
    }
}

/// When a scripted member starts to respond.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Cue {
    /// At the first write.
    Written,
    /// Once a complete HTTP/2 request has been written. An earlier response would be invalid.
    RequestComplete,
}

/// A connection to a member that sends fixed bytes and then closes.
struct Scripted {
    cue: Cue,
    response_bytes: Vec<u8>,
    sent: usize,
    received: Vec<u8>,
    is_triggered: bool,
    reader: Option<Waker>,
}

/// Returns a dialer whose first connection sends the first text, and so on. The last text is repeated.
fn dialer(cue: Cue, texts: Vec<Vec<u8>>) -> Dialer {
    let dialed = AtomicUsize::new(0);
    Arc::new(move || {
        let number = dialed.fetch_add(1, Ordering::Relaxed).min(texts.len().saturating_sub(1));
        let response_bytes = texts.get(number).cloned().unwrap_or_default();
        let stream = Scripted { cue, response_bytes, sent: 0, received: Vec::new(), is_triggered: false, reader: None };
        Box::pin(async move { Ok(Box::new(stream) as Box<dyn ByteStream>) })
    })
}

/// Whether the client's side of an HTTP/2 connection contains the end of a request.
fn ends_a_request(written: &[u8]) -> bool {
    let mut rest = written.get(PREFACE..).unwrap_or_default();
    while let Some((head, after)) = rest.split_at_checked(HEAD) {
        let length = u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize;
        // DATA or HEADERS with END_STREAM.
        if head[3] <= 1 && head[4] & 1 != 0 {
            return true;
        }
        rest = after.get(length..).unwrap_or_default();
    }
    false
}

impl AsyncRead for Scripted {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<std::io::Result<()>> {
        if !self.is_triggered {
            self.reader = Some(cx.waker().clone());
            return Poll::Pending;
        }
        let rest = &self.response_bytes[self.sent..];
        let length = into.remaining().min(rest.len());
        into.put_slice(&rest[..length]);
        self.sent += length;
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Scripted {
    fn poll_write(mut self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<std::io::Result<usize>> {
        if !self.is_triggered {
            self.received.extend_from_slice(bytes);
            self.is_triggered = self.cue == Cue::Written || ends_a_request(&self.received);
            if let Some(reader) = self.reader.take() {
                reader.wake();
            }
        }
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

fn client(cue: Cue, texts: Vec<Vec<u8>>) -> Client {
    Client::new(Endpoint {
        label: "m1".to_owned(),
        dial: dialer(cue, texts),
        tls: None,
        // After a denial, the client requests a token and retries.
        http: Vec::new(),
        login: Some(Login { user: "root".to_owned(), password: "secret".to_owned(), new_password: None }),
        deadline: DEADLINE,
    })
}

/// Checks an error, and returns whether the request succeeded.
fn check_result<T>(result: Result<T, EtcdError>) -> bool {
    if let Err(error) = &result {
        assert_no_control_chars(&error.to_string());
        assert!(
            !matches!(error, EtcdError::Deadline { .. } | EtcdError::Stalled { .. }),
            "the client is still waiting: {error}"
        );
    }
    result.is_ok()
}

/// Sends a request to an HTTP/1 member that returns these responses, one per connection. Returns whether it succeeded.
pub fn ask_http(request: u8, responses: &[&[u8]]) -> bool {
    let texts = responses.iter().map(|response| response.to_vec()).collect();
    block_on(async {
        let client = client(Cue::Written, texts);
        let succeeded = match request % 8 {
            0 => check_result(client.version().await),
            1 => check_result(client.health().await),
            2 => check_result(client.v2_members().await),
            3 => check_result(client.v2_status().await),
            4 => check_result(client.v2_tree(Consistency::Serializable).await),
            5 => check_result(client.v2_is_served().await),
            6 => check_result(client.v2_barrier().await),
            _ => check_result(client.v2_put("/x", "y").await),
        };
        client.close().await;
        succeeded
    })
}

/// Sends a request to an HTTP/2 member that returns these bytes on each connection. Returns whether it succeeded.
pub fn ask_grpc(request: u8, response_bytes: Vec<u8>) -> bool {
    block_on(async {
        let client = client(Cue::RequestComplete, vec![response_bytes]);
        let succeeded = match request % 13 {
            0 => check_result(client.status().await),
            1 => check_result(client.member_list().await),
            2 => check_result(client.alarms().await),
            3 => check_result(client.hash_kv(Revision(0)).await),
            4 => check_result(client.count_keys(Consistency::Serializable).await),
            5 => check_result(client.linearizable_read().await),
            6 => check_result(client.get(b"k").await),
            7 => check_result(client.auth_state().await),
            8 => check_result(client.put(b"k", b"v").await),
            9 => check_result(client.downgrade_validate(Minor::new(3, 5)).await),
            10 => check_result(client.digest_at(Some(Revision(7))).await),
            11 => check_result(client.snapshot(&mut tokio::io::sink(), &|_, _| {}).await),
            _ => check_result(client.auth_state_by_login().await),
        };
        client.close().await;
        succeeded
    })
}

fn frame(out: &mut Vec<u8>, kind: u8, flags: u8, stream: u8, payload: &[u8]) {
    // The length has three bytes, which is enough for any input.
    out.extend_from_slice(&(payload.len() as u32).to_be_bytes()[1..]);
    out.extend_from_slice(&[kind, flags, 0, 0, 0, stream]);
    out.extend_from_slice(payload);
}

/// Encodes short literal header fields without indexing.
fn fields(out: &mut Vec<u8>, fields: &[(&str, &[u8])]) {
    for (name, value) in fields {
        let value = &value[..value.len().min(120)];
        out.extend_from_slice(&[0, name.len() as u8]);
        out.extend_from_slice(name.as_bytes());
        out.push(value.len() as u8);
        out.extend_from_slice(value);
    }
}

/// Returns the frames of a gRPC response: SETTINGS, the headers, each message, and the status.
pub fn messages(messages: &[&[u8]]) -> Vec<u8> {
    let mut out = Vec::new();
    frame(&mut out, 4, 0, 0, &[]);
    let mut head = vec![0x88];
    fields(&mut head, &[("content-type", b"application/grpc")]);
    frame(&mut out, 1, 4, 1, &head);
    for message in messages {
        let mut data = vec![0];
        data.extend_from_slice(&(message.len() as u32).to_be_bytes());
        data.extend_from_slice(message);
        for piece in data.chunks(16 * 1024) {
            frame(&mut out, 0, 0, 1, piece);
        }
    }
    let mut end = Vec::new();
    fields(&mut end, &[("grpc-status", b"0")]);
    frame(&mut out, 1, 5, 1, &end);
    out
}

/// Returns the frames of a gRPC response that has only a status. The input is the code, a space, and the message.
pub fn status(text: &[u8]) -> Vec<u8> {
    let at = text.iter().position(|byte| *byte == b' ').unwrap_or(text.len());
    let code = &text[..at];
    let message = text.get(at + 1..).unwrap_or_default();
    let mut out = Vec::new();
    frame(&mut out, 4, 0, 0, &[]);
    let mut head = vec![0x88];
    fields(&mut head, &[("content-type", b"application/grpc"), ("grpc-status", code), ("grpc-message", message)]);
    frame(&mut out, 1, 5, 1, &head);
    out
}

/// Returns the seed inputs for the `connections` target.
#[cfg(test)]
pub fn seeds() -> Vec<Vec<u8>> {
    use prost::Message as _;

    use super::pb;
    let header = || Some(pb::ResponseHeader { cluster_id: 0xc1, member_id: 0xa1, revision: 7, raft_term: 2 });
    let member = pb::Member {
        id: 0xa1,
        name: "m1".to_owned(),
        peer_urls: vec!["http://a:2380".to_owned()],
        client_urls: vec!["http://a:2379".to_owned()],
        is_learner: false,
    };
    let kv = pb::KeyValue { key: b"k".to_vec(), value: b"v".to_vec(), mod_revision: 7, ..pb::KeyValue::default() };
    let status = pb::StatusResponse {
        header: header(),
        version: "3.2.32".to_owned(),
        db_size: 4096,
        leader: 0xa1,
        raft_index: 9,
        raft_term: 2,
        errors: vec!["etcdserver: no leader".to_owned()],
        ..pb::StatusResponse::default()
    };
    let alarms = vec![pb::AlarmMember { member_id: 0xa1, alarm: 1 }];
    let range = pb::RangeResponse { header: header(), kvs: vec![kv], count: 1, more: true };
    let mut content = vec![0; 2048];
    content[16..20].copy_from_slice(&0xED0C_DAEDu32.to_le_bytes());
    content.extend_from_slice(&crate::units::Sha256::of(&content).0);
    let piece = |blob: &[u8], remaining_bytes: u64| {
        pb::SnapshotResponse { header: header(), remaining_bytes, blob: blob.to_vec(), ..Default::default() }
            .encode_to_vec()
    };
    let responses = [
        (b'0', status.encode_to_vec()),
        (b'1', pb::MemberListResponse { header: header(), members: vec![member] }.encode_to_vec()),
        (b'2', pb::AlarmResponse { header: header(), alarms }.encode_to_vec()),
        (
            b'3',
            pb::HashKvResponse { header: header(), hash: 5, compact_revision: -1, ..Default::default() }
                .encode_to_vec(),
        ),
        (b'4', range.encode_to_vec()),
        (b'5', range.encode_to_vec()),
        (b'6', range.encode_to_vec()),
        (b':', range.encode_to_vec()),
        (b'8', pb::PutResponse { header: header() }.encode_to_vec()),
        (b';', [piece(&content[..1000], 1048), b"\n=====\n".to_vec(), piece(&content[1000..], 0)].concat()),
    ];
    let mut seeds: Vec<Vec<u8>> = Vec::new();
    for (request_kind, message) in responses {
        seeds.push([&[b'2', request_kind], message.as_slice()].concat());
        seeds.push([&[b'1', request_kind], messages(&crate::fuzzing::parts(&message)).as_slice()].concat());
    }
    seeds.push(b"306 etcdserver: user name is empty".to_vec());
    seeds.push(b"3011 etcdserver: mvcc: required revision has been compacted".to_vec());
    seeds
}
