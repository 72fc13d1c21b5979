//! HTTP/1.1 to one member, for `/version`, `/health` and the v2 API. Idle connections are kept for the next requests.
//! Every request has a timeout, and every body has a size limit.

use std::io::Read;

use bytes::Bytes as Chunk;
use flate2::read::GzDecoder;
use http::{HeaderMap, HeaderValue, Method, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use tokio::sync::Mutex;

use super::error::{AN_HTTP_RESPONSE, EtcdError, quote_untrusted};
use super::stream::{self, Fault, Lifetime};
use super::tls::Protocol;
use super::{Endpoint, denied};
use crate::units::Bytes;

/// The maximum size of a buffered response. A list of a thousand members fits.
pub(super) const RESPONSE_LIMIT: Bytes = Bytes::mebi(1);

/// An observation sends this many requests at once, and a new connection costs each a round trip or more.
const MAX_IDLE: usize = 3;

/// The one response that is large enough to take several round trips. etcd compresses it to a tenth.
pub(super) const METRICS_PATH: &str = "/metrics";

/// A fully buffered response.
#[derive(Debug)]
pub(super) struct HttpResponse {
    pub status: StatusCode,
    pub headers: HeaderMap,
    pub body: Vec<u8>,
}

/// A request to send.
pub(super) struct HttpRequest<'a> {
    pub method: Method,
    /// Starts with `/`, and includes the query.
    pub path: &'a str,
    pub form: Option<String>,
    /// A JSON body, as an alternative to a form.
    pub json: Option<String>,
}

impl<'a> HttpRequest<'a> {
    pub(super) fn get(path: &'a str) -> Self {
        Self { method: Method::GET, path, form: None, json: None }
    }

    /// Returns the label for messages: `GET /version`.
    pub(super) fn label(&self) -> String {
        format!("{} {}", self.method, self.path)
    }
}

struct Connection {
    sender: SendRequest<Full<Chunk>>,
    fault: Fault,
    lifetime: Lifetime,
}

/// A response whose body is still being received. It keeps the connection alive.
pub(super) struct Streamed {
    pub headers: HeaderMap,
    pub body: Incoming,
    pub fault: Fault,
    _connection: Lifetime,
}

#[derive(Default)]
pub(super) struct Http {
    idle: Mutex<Vec<Connection>>,
}

impl Http {
    /// Sends a request. `basic` is the Basic authorization header, if any.
    pub(super) async fn send_request(
        &self,
        endpoint: &Endpoint,
        request: &HttpRequest<'_>,
        basic: Option<HeaderValue>,
    ) -> Result<HttpResponse, EtcdError> {
        let exchange = async {
            let mut connection = match self.take_idle().await {
                Some(connection) => connection,
                None => connect(endpoint, request).await?,
            };
            let response = send(endpoint, &mut connection, request, basic).await?;
            let (parts, body) = response.into_parts();
            let body = read_body(endpoint, &connection.fault, request, body).await?;
            let mut idle = self.idle.lock().await;
            if idle.len() < MAX_IDLE {
                idle.push(connection);
            }
            drop(idle);
            let is_compressed =
                parts.headers.get(http::header::CONTENT_ENCODING).is_some_and(|coding| coding == "gzip");
            let body = if is_compressed { gunzip(endpoint, request, &body)? } else { body };
            Ok(HttpResponse { status: parts.status, headers: parts.headers, body })
        };
        tokio::time::timeout(endpoint.deadline, exchange).await.map_err(|_| timed_out(endpoint, request))?
    }

    /// Returns an idle connection that the member has not closed.
    async fn take_idle(&self) -> Option<Connection> {
        loop {
            let mut connection = self.idle.lock().await.pop()?;
            if connection.sender.ready().await.is_ok() {
                return Some(connection);
            }
        }
    }

    /// Sends a request whose response is too large to buffer. The timeout covers the headers, and the caller reads the
    /// body.
    pub(super) async fn stream(
        &self,
        endpoint: &Endpoint,
        request: &HttpRequest<'_>,
        basic: Option<HeaderValue>,
    ) -> Result<Streamed, EtcdError> {
        let head = async {
            let mut connection = connect(endpoint, request).await?;
            let response = send(endpoint, &mut connection, request, basic).await?;
            Ok((response, connection))
        };
        let (response, Connection { fault, lifetime, .. }) =
            tokio::time::timeout(endpoint.deadline, head).await.map_err(|_| timed_out(endpoint, request))??;
        let (parts, body) = response.into_parts();
        if parts.status != StatusCode::OK {
            let refused = async {
                let body = read_body(endpoint, &fault, request, body).await?;
                Err(unexpected_status(endpoint, request, parts.status, &body))
            };
            return tokio::time::timeout(endpoint.deadline, refused).await.map_err(|_| timed_out(endpoint, request))?;
        }
        Ok(Streamed { headers: parts.headers, body, fault, _connection: lifetime })
    }

    pub(super) async fn close(&self) {
        let idle = std::mem::take(&mut *self.idle.lock().await);
        for connection in idle {
            connection.lifetime.end().await;
        }
    }
}

pub(super) fn unexpected_status(
    endpoint: &Endpoint,
    sent: &HttpRequest<'_>,
    status: StatusCode,
    body: &[u8],
) -> EtcdError {
    // etcd's v2 API does not distinguish a wrong password, an unknown user and a missing permission.
    if status == StatusCode::UNAUTHORIZED {
        return denied::v2_error(endpoint, &sent.label(), body);
    }
    let endpoint = endpoint.label.clone();
    let request = sent.label();
    EtcdError::HttpStatus { endpoint, request, status: status.as_u16(), said: quote_untrusted(body) }
}

fn timed_out(endpoint: &Endpoint, request: &HttpRequest<'_>) -> EtcdError {
    EtcdError::Deadline { endpoint: endpoint.label.clone(), request: request.label(), deadline: endpoint.deadline }
}

async fn connect(endpoint: &Endpoint, request: &HttpRequest<'_>) -> Result<Connection, EtcdError> {
    let (stream, fault) = stream::open(endpoint, Protocol::Http1).await?;
    let lifetime = Lifetime::default();
    let (sender, connection) = http1::handshake(TokioIo::new(stream))
        .await
        .map_err(|error| stream::broken(endpoint, &fault, &request.label(), &error))?;
    lifetime.0.spawn(async move {
        // The request in flight reports any connection error.
        let _ = connection.await;
    });
    Ok(Connection { sender, fault, lifetime })
}

async fn send(
    endpoint: &Endpoint,
    connection: &mut Connection,
    outgoing: &HttpRequest<'_>,
    basic: Option<HeaderValue>,
) -> Result<http::Response<Incoming>, EtcdError> {
    let mut request = http::Request::builder()
        .method(outgoing.method.clone())
        .uri(outgoing.path)
        // The forwarded connection reaches one member regardless of this header, and etcd ignores it by default.
        .header(http::header::HOST, "etcd")
        .header(http::header::USER_AGENT, concat!("quorate/", env!("CARGO_PKG_VERSION")));
    if let Some(basic) = basic {
        request = request.header(http::header::AUTHORIZATION, basic);
    }
    if outgoing.path == METRICS_PATH {
        request = request.header(http::header::ACCEPT_ENCODING, "gzip");
    }
    if outgoing.form.is_some() {
        request = request.header(http::header::CONTENT_TYPE, "application/x-www-form-urlencoded");
    }
    if outgoing.json.is_some() {
        request = request.header(http::header::CONTENT_TYPE, "application/json");
    }
    let body = outgoing.form.as_ref().or(outgoing.json.as_ref()).cloned().unwrap_or_default();
    let body = Full::new(Chunk::from(body));
    let request = request.body(body).map_err(|error| malformed(endpoint, outgoing, &error.to_string()))?;
    connection.sender.send_request(request).await.map_err(|error| {
        if error.is_parse() {
            return malformed(endpoint, outgoing, &error.to_string());
        }
        stream::broken(endpoint, &connection.fault, &outgoing.label(), &error)
    })
}

fn malformed(endpoint: &Endpoint, request: &HttpRequest<'_>, reason: &str) -> EtcdError {
    EtcdError::Malformed {
        endpoint: endpoint.label.clone(),
        request: request.label(),
        expected: AN_HTTP_RESPONSE,
        seen: format!("something else: {}", quote_untrusted(reason.as_bytes())),
    }
}

fn gunzip(endpoint: &Endpoint, sent: &HttpRequest<'_>, body: &[u8]) -> Result<Vec<u8>, EtcdError> {
    let mut plain = Vec::new();
    let decoded = GzDecoder::new(body).take(RESPONSE_LIMIT.0 + 1).read_to_end(&mut plain);
    decoded.map_err(|error| malformed(endpoint, sent, &error.to_string()))?;
    if plain.len() as u64 > RESPONSE_LIMIT.0 {
        let endpoint = endpoint.label.clone();
        return Err(EtcdError::TooLarge { endpoint, request: sent.label(), most: RESPONSE_LIMIT });
    }
    Ok(plain)
}

async fn read_body(
    endpoint: &Endpoint,
    fault: &Fault,
    sent: &HttpRequest<'_>,
    mut body: Incoming,
) -> Result<Vec<u8>, EtcdError> {
    let mut buffer = Vec::new();
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|error| stream::broken(endpoint, fault, &sent.label(), &error))?;
        let Ok(data) = frame.into_data() else { continue };
        if (buffer.len() + data.len()) as u64 > RESPONSE_LIMIT.0 {
            let endpoint = endpoint.label.clone();
            let request = sent.label();
            return Err(EtcdError::TooLarge { endpoint, request, most: RESPONSE_LIMIT });
        }
        buffer.extend_from_slice(&data);
    }
    Ok(buffer)
}
