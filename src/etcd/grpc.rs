//! gRPC to one member. The first call opens one HTTP/2 connection over the dialed stream, and all calls share it. It
//! can be closed on demand, because a member with open client connections takes a second longer to stop.

use std::marker::PhantomData;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::{Buf as _, BufMut as _, Bytes};
use futures_util::{Stream, StreamExt as _};
use http::uri::PathAndQuery;
use http::{HeaderName, HeaderValue, Request, Response, Uri};
use hyper::body::Incoming;
use hyper::client::conn::http2::{self, SendRequest};
use hyper_util::rt::TokioIo;
use prost::Message;
use tokio::sync::Mutex;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::{Code, Status};

use super::error::{Denial, EtcdError, quote_untrusted};
use super::rpc::{Method, Route};
use super::stream::{self, Fault, Lifetime};
use super::tls::Protocol;
use super::{Endpoint, denied};

/// The receive windows, large enough that a 200 ms round trip does not slow a snapshot at 100 Mbit/s.
const STREAM_WINDOW: u32 = 2 * 1024 * 1024;
const CONNECTION_WINDOW: u32 = 4 * 1024 * 1024;

/// The metadata key for the auth token. etcd has read it since 3.0, but reads "authorization" only since 3.3.
const TOKEN: HeaderName = HeaderName::from_static("token");

/// One open HTTP/2 connection, in the form that tonic needs.
#[derive(Clone)]
pub(super) struct Channel {
    sender: SendRequest<tonic::body::Body>,
    fault: Fault,
    /// The sequence number of this connection within its client.
    pub number: u64,
    /// The auth token that is sent with each request.
    pub token: Option<HeaderValue>,
}

impl tower_service::Service<Request<tonic::body::Body>> for Channel {
    type Response = Response<Incoming>;
    type Error = hyper::Error;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Self::Error>> + Send>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.sender.poll_ready(cx)
    }

    fn call(&mut self, mut request: Request<tonic::body::Body>) -> Self::Future {
        if let Some(token) = &self.token {
            request.headers_mut().insert(TOKEN, token.clone());
        }
        Box::pin(self.sender.send_request(request))
    }
}

impl Channel {
    pub async fn call<In: Message, Out: Message + Default>(
        self,
        method: Method<In, Out>,
        request: In,
    ) -> Result<Out, Status> {
        decode(self.call_encoded(method.route, encode(&request)).await?)
    }

    pub async fn call_encoded(self, route: Route, request: Bytes) -> Result<Bytes, Status> {
        let (mut client, path) = self.client_for(route).await?;
        Ok(client.unary(tonic::Request::new(request), path, Encoded).await?.into_inner())
    }

    pub async fn stream<In: Message + 'static, Out>(
        self,
        method: Method<In, Out>,
        requests: impl Stream<Item = In> + Send + 'static,
    ) -> Result<Responses<Out>, Status> {
        let requests = requests.map(|request| encode(&request));
        let (mut client, path) = self.client_for(method.route).await?;
        let encoded = client.streaming(tonic::Request::new(requests), path, Encoded).await?.into_inner();
        Ok(Responses { encoded, message: PhantomData })
    }

    async fn client_for(self, route: Route) -> Result<(tonic::client::Grpc<Self>, PathAndQuery), Status> {
        let path = format!("/etcdserverpb.{}/{}", route.service, route.method);
        let path = PathAndQuery::try_from(path).map_err(|error| Status::internal(error.to_string()))?;
        // tonic requires a scheme and an authority. etcd ignores both.
        let client = tonic::client::Grpc::with_origin(self, Uri::from_static("http://etcd"));
        let mut client = client.max_decoding_message_size(route.max_response.0 as usize);
        client.ready().await.map_err(|error| Status::unknown(format!("Service was not ready: {error}")))?;
        Ok((client, path))
    }
}

/// The responses to a streaming call.
pub(super) struct Responses<T> {
    encoded: tonic::Streaming<Bytes>,
    message: PhantomData<T>,
}

impl<T: Message + Default> Responses<T> {
    /// Returns `None` at the end. Nothing is lost if the wait is canceled.
    pub async fn message(&mut self) -> Result<Option<T>, Status> {
        self.encoded.message().await?.map(decode).transpose()
    }
}

pub(super) fn encode(message: &impl Message) -> Bytes {
    message.encode_to_vec().into()
}

pub(super) fn decode<T: Message + Default>(encoded: Bytes) -> Result<T, Status> {
    T::decode(&*encoded).map_err(|error| Status::internal(error.to_string()))
}

/// Passes messages through as bytes. With a typed codec, tonic's client would be compiled once for each method.
struct Encoded;

impl Codec for Encoded {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Encoded {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, message: Bytes, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put(message);
        Ok(())
    }
}

impl Decoder for Encoded {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }
}

struct Connection {
    channel: Channel,
    lifetime: Lifetime,
}

#[derive(Default)]
pub(super) struct Grpc {
    open: Mutex<Option<Connection>>,
    /// The number of connections opened so far.
    opened: AtomicU64,
}

impl Grpc {
    /// Returns the open connection, or a new one. The caller applies the timeout.
    async fn channel(&self, endpoint: &Endpoint, request: &str) -> Result<Channel, EtcdError> {
        let mut open = self.open.lock().await;
        if let Some(connection) = &*open
            && !connection.channel.sender.is_closed()
        {
            return Ok(connection.channel.clone());
        }
        let number = self.opened.fetch_add(1, Ordering::Relaxed) + 1;
        let connection = connect(endpoint, request, number).await?;
        let channel = connection.channel.clone();
        *open = Some(connection);
        Ok(channel)
    }

    /// Makes one call within `deadline`, connecting first if needed. Also returns the [`Fault`] that explains a later
    /// connection failure, for streaming responses.
    pub(super) async fn call<T, F>(
        &self,
        endpoint: &Endpoint,
        request: &str,
        deadline: Duration,
        call: impl FnOnce(Channel) -> F,
    ) -> Result<(T, Fault), EtcdError>
    where
        F: Future<Output = Result<T, Status>>,
    {
        let work = async {
            let channel = self.channel(endpoint, request).await?;
            let fault = channel.fault.clone();
            match call(channel).await {
                Ok(response) => Ok((response, fault)),
                Err(status) => Err(explain(endpoint, &fault, request, &status)),
            }
        };
        match tokio::time::timeout(deadline, work).await {
            Ok(response) => response,
            Err(_) => {
                // A stuck connection would block the next call too.
                self.close().await;
                let endpoint = endpoint.label.clone();
                let request = request.to_owned();
                Err(EtcdError::Deadline { endpoint, request, deadline })
            }
        }
    }

    pub(super) async fn close(&self) {
        let open = self.open.lock().await.take();
        if let Some(connection) = open {
            connection.lifetime.end().await;
        }
    }
}

async fn connect(endpoint: &Endpoint, request: &str, number: u64) -> Result<Connection, EtcdError> {
    let (stream, fault) = stream::open(endpoint, Protocol::Http2).await?;
    let lifetime = Lifetime::default();
    let (sender, connection) = http2::Builder::new(lifetime.0.clone())
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .handshake(TokioIo::new(stream))
        .await
        .map_err(|error| stream::broken(endpoint, &fault, request, &error))?;
    lifetime.0.spawn(async move {
        // The calls in flight report any connection error.
        let _ = connection.await;
    });
    Ok(Connection { channel: Channel { sender, fault, number, token: None }, lifetime })
}

/// Converts a gRPC status into an error, distinguishing etcd's responses from a broken connection and from a server
/// that is not etcd.
pub(super) fn explain(endpoint: &Endpoint, fault: &Fault, request: &str, status: &Status) -> EtcdError {
    if let Some(cause) = std::error::Error::source(status) {
        return stream::broken(endpoint, fault, request, cause);
    }
    let message = status.message();
    if let Some(denial) = Denial::from_message(message) {
        return denied::v3_error(endpoint, request, denial, message);
    }
    let endpoint = endpoint.label.clone();
    let request = request.to_owned();
    // gRPC maps a proxy's 404 page to `Unimplemented`, which says nothing about etcd.
    if message.starts_with("grpc-status header missing") || message.starts_with("protocol error: ") {
        let expected = "a gRPC response";
        let seen = quote_untrusted(message.as_bytes());
        return EtcdError::Malformed { endpoint, request, expected, seen };
    }
    match status.code() {
        Code::Unimplemented => EtcdError::Unsupported { endpoint, request },
        code => EtcdError::Refused {
            endpoint,
            request,
            code: format!("{code:?}"),
            said: quote_untrusted(message.as_bytes()),
        },
    }
}
