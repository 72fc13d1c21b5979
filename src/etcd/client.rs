//! The client for one member: `/version`, `/health`, and the connections that all other requests use.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use http::{Method, StatusCode};

use super::answers::{self, Expected};
use super::error::{EtcdError, shown};
use super::grpc::Grpc;
use super::http::{Answer, Http, Question, Streamed, unexpected_status};
use super::login::{Login, Pass};
use super::{Endpoint, Health, HttpPort, VersionAnswer};

/// A client for one member. It is cheap to clone: clones share their connections, which the first request opens.
#[derive(Clone)]
pub struct Client {
    pub(super) inner: Arc<Inner>,
}

pub(super) struct Inner {
    pub endpoint: Endpoint,
    pub grpc: Grpc,
    /// The ports that may serve HTTP, and the index of the one that last did.
    places: Vec<Place>,
    place: AtomicUsize,
    pub pass: Pass,
}

struct Place {
    endpoint: Endpoint,
    http: Http,
}

/// The state of a request's search for the HTTP port.
struct Search {
    at: usize,
    errors: Vec<EtcdError>,
}

impl Place {
    fn of(endpoint: &Endpoint, port: &HttpPort) -> Self {
        let HttpPort { label, dial, tls } = port.clone();
        Self { endpoint: Endpoint { label, dial, tls, ..endpoint.clone() }, http: Http::default() }
    }
}

impl Client {
    #[must_use]
    pub fn new(endpoint: Endpoint) -> Self {
        let mut places: Vec<Place> = endpoint.http.iter().map(|port| Place::of(&endpoint, port)).collect();
        if places.is_empty() {
            places.push(Place { endpoint: endpoint.clone(), http: Http::default() });
        }
        let (grpc, place, pass) = (Grpc::default(), AtomicUsize::new(0), Pass::default());
        Self { inner: Arc::new(Inner { endpoint, grpc, places, place, pass }) }
    }

    /// Returns a client for the same member with its own connections, login and timeout, so that its requests do not
    /// affect this one.
    #[must_use]
    pub fn apart(&self, deadline: std::time::Duration) -> Self {
        Self::new(Endpoint { deadline, ..self.inner.endpoint.clone() })
    }

    /// Returns the timeout for a response, or for the next part of one.
    #[must_use]
    pub fn deadline(&self) -> std::time::Duration {
        self.inner.endpoint.deadline
    }

    /// Returns the label for messages: `m1 (https://10.0.0.11:2379)`.
    #[must_use]
    pub fn label(&self) -> &str {
        &self.inner.endpoint.label
    }

    /// Returns the login that is used if authentication is enabled.
    #[must_use]
    pub fn login(&self) -> Option<&Login> {
        self.inner.endpoint.login.as_ref()
    }

    /// Closes the connections, failing any requests in flight. The next request opens new ones.
    pub async fn close(&self) {
        for place in &self.inner.places {
            place.http.close().await;
        }
        self.inner.grpc.close().await;
    }

    pub async fn version(&self) -> Result<VersionAnswer, EtcdError> {
        let question = Question::get("/version");
        let answer = self.ask_for_ok(&question).await?;
        self.read(&question, &answer.body, answers::version)
    }

    /// Queries `/health`. On many versions each call appends a raft entry (`health-proposes-entry` in the knowledge),
    /// so callers decide whether and how often to call it.
    pub async fn health(&self) -> Result<Health, EtcdError> {
        let question = Question::get("/health");
        let answer = self.ask(&question).await?;
        match (answer.status, answers::health(&answer.body)) {
            // An unhealthy member responds 503 with the same JSON. Any other 503 comes from a proxy.
            (StatusCode::OK | StatusCode::SERVICE_UNAVAILABLE, Ok(health)) => Ok(health),
            (StatusCode::OK, Err(expected)) => Err(self.malformed(&question, &answer.body, expected)),
            (status, _) => Err(unexpected_status(self.http_endpoint(), &question, status, &answer.body)),
        }
    }

    /// Returns the number of open watch streams, from `/metrics`. It is only used for estimates, so any failure yields
    /// `None`.
    pub(crate) async fn watch_streams(&self) -> Option<u64> {
        let answer = self.ask_once(&Question::get("/metrics")).await.ok()?;
        let metrics = String::from_utf8_lossy(&answer.body);
        let value = metrics.lines().find_map(|line| line.strip_prefix("etcd_debugging_mvcc_watch_stream_total "))?;
        value.trim().parse().ok()
    }

    /// Sends a request, and retries once with the user's password if the member requires one.
    pub(super) async fn ask(&self, question: &Question<'_>) -> Result<Answer, EtcdError> {
        let Inner { endpoint, pass, .. } = &*self.inner;
        let went_without = pass.basic(endpoint).is_none();
        let answer = self.ask_once(question).await?;
        if answer.status == StatusCode::UNAUTHORIZED && went_without && pass.start_basic(endpoint) {
            return self.ask_once(question).await;
        }
        Ok(answer)
    }

    /// Like [`Self::ask`], for a response that is too large to buffer.
    pub(super) async fn ask_for_stream(&self, question: &Question<'_>) -> Result<Streamed, EtcdError> {
        let Inner { endpoint, pass, .. } = &*self.inner;
        let went_without = pass.basic(endpoint).is_none();
        match self.stream_once(question).await {
            Err(EtcdError::Denied { .. }) if went_without && pass.start_basic(endpoint) => {
                self.stream_once(question).await
            }
            streamed => streamed,
        }
    }

    pub(super) async fn ask_for_ok(&self, question: &Question<'_>) -> Result<Answer, EtcdError> {
        let answer = self.ask(question).await?;
        if answer.status == StatusCode::OK {
            return Ok(answer);
        }
        Err(unexpected_status(self.http_endpoint(), question, answer.status, &answer.body))
    }

    /// Returns the endpoint that last served HTTP, for messages.
    pub(super) fn http_endpoint(&self) -> &Endpoint {
        let place = self.inner.places.get(self.inner.place.load(Ordering::Relaxed));
        place.map_or(&self.inner.endpoint, |place| &place.endpoint)
    }

    /// Starts a search at the port that last served HTTP.
    fn search(&self) -> Search {
        Search { at: self.inner.place.load(Ordering::Relaxed), errors: Vec::new() }
    }

    fn place(&self, search: &Search) -> Option<&Place> {
        self.inner.places.get(search.at % self.inner.places.len().max(1))
    }

    /// Returns the final result, or `None` if this port does not serve HTTP and another is left to try. A restart may
    /// have moved HTTP to another port.
    fn settled<T>(
        &self,
        search: &mut Search,
        question: &Question<'_>,
        answer: Result<T, EtcdError>,
    ) -> Option<Result<T, EtcdError>> {
        // A gRPC server may respond with its own preface, or with nothing. A request that changes something is never
        // sent twice.
        let is_read = question.method == Method::GET;
        match answer {
            Err(error) if error.is_no_http() || (is_read && matches!(error, EtcdError::Broken { .. })) => {
                search.errors.push(error);
                search.at += 1;
                (search.errors.len() >= self.inner.places.len()).then(|| Err(search.errors.swap_remove(0)))
            }
            answer => {
                self.inner.place.store(search.at % self.inner.places.len().max(1), Ordering::Relaxed);
                Some(answer)
            }
        }
    }

    async fn ask_once(&self, question: &Question<'_>) -> Result<Answer, EtcdError> {
        let Inner { endpoint, pass, .. } = &*self.inner;
        let mut search = self.search();
        while let Some(place) = self.place(&search) {
            let answer = place.http.ask(&place.endpoint, question, pass.basic(endpoint)).await;
            if let Some(answer) = self.settled(&mut search, question, answer) {
                return answer;
            }
        }
        Err(self.no_place())
    }

    async fn stream_once(&self, question: &Question<'_>) -> Result<Streamed, EtcdError> {
        let Inner { endpoint, pass, .. } = &*self.inner;
        let mut search = self.search();
        while let Some(place) = self.place(&search) {
            let streamed = place.http.stream(&place.endpoint, question, pass.basic(endpoint)).await;
            if let Some(streamed) = self.settled(&mut search, question, streamed) {
                return streamed;
            }
        }
        Err(self.no_place())
    }

    fn no_place(&self) -> EtcdError {
        EtcdError::Dial { endpoint: self.inner.endpoint.label.clone(), reason: "it has no HTTP port".to_owned() }
    }

    pub(super) fn read<T>(
        &self,
        question: &Question<'_>,
        body: &[u8],
        parser: impl FnOnce(&[u8]) -> Result<T, Expected>,
    ) -> Result<T, EtcdError> {
        parser(body).map_err(|expected| self.malformed(question, body, expected))
    }

    pub(super) fn malformed(&self, question: &Question<'_>, body: &[u8], expected: Expected) -> EtcdError {
        EtcdError::Malformed {
            endpoint: self.http_endpoint().label.clone(),
            request: question.label(),
            expected,
            seen: shown(body),
        }
    }
}
