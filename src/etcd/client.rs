//! The client of one member: `/version` and `/health`, and the connections that everything else uses.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use http::{Method, StatusCode};

use super::answers::{self, Expected};
use super::error::{EtcdError, shown};
use super::grpc::Grpc;
use super::http::{Answer, Http, Question, Streamed, unexpected_status};
use super::login::{Login, Pass};
use super::{Endpoint, Health, HttpPort, VersionAnswer};

/// Talks to one member. Cheap to clone: clones share their connections, which are opened by the first request.
#[derive(Clone)]
pub struct Client {
    pub(super) inner: Arc<Inner>,
}

pub(super) struct Inner {
    pub endpoint: Endpoint,
    pub grpc: Grpc,
    /// Where HTTP may be answered, and which of these it was last.
    places: Vec<Place>,
    place: AtomicUsize,
    pub pass: Pass,
}

struct Place {
    endpoint: Endpoint,
    http: Http,
}

/// From where a request goes to where.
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

    /// Another one of the same member, with connections, a login and a deadline of its own: what becomes of its requests is
    /// nothing to those of this one.
    #[must_use]
    pub fn apart(&self, deadline: std::time::Duration) -> Self {
        Self::new(Endpoint { deadline, ..self.inner.endpoint.clone() })
    }

    /// For so long an answer, or the next part of one, is waited for.
    #[must_use]
    pub fn deadline(&self) -> std::time::Duration {
        self.inner.endpoint.deadline
    }

    /// For messages: `m1 (https://10.0.0.11:2379)`.
    #[must_use]
    pub fn label(&self) -> &str {
        &self.inner.endpoint.label
    }

    /// The user that it asks as where authentication is on.
    #[must_use]
    pub fn login(&self) -> Option<&Login> {
        self.inner.endpoint.login.as_ref()
    }

    /// Closes the connections now; calls under way on them fail. The next request opens new ones.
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

    /// What `/health` says. On many versions each call puts an entry into the raft log (`health-proposes-entry` in the
    /// knowledge): callers decide whether, and how often.
    pub async fn health(&self) -> Result<Health, EtcdError> {
        let question = Question::get("/health");
        let answer = self.ask(&question).await?;
        match (answer.status, answers::health(&answer.body)) {
            // An unhealthy member answers 503 with the same JSON; another 503 is a proxy's.
            (StatusCode::OK | StatusCode::SERVICE_UNAVAILABLE, Ok(health)) => Ok(health),
            (StatusCode::OK, Err(expected)) => Err(self.malformed(&question, &answer.body, expected)),
            (status, _) => Err(unexpected_status(self.http_endpoint(), &question, status, &answer.body)),
        }
    }

    /// The number of open watch streams, from `/metrics`. It only informs estimates, so any failure is `None`.
    pub(crate) async fn watch_streams(&self) -> Option<u64> {
        let answer = self.ask_once(&Question::get("/metrics")).await.ok()?;
        let metrics = String::from_utf8_lossy(&answer.body);
        let value = metrics.lines().find_map(|line| line.strip_prefix("etcd_debugging_mvcc_watch_stream_total "))?;
        value.trim().parse().ok()
    }

    /// Asks, and once more with the user's password where the member wants one.
    pub(super) async fn ask(&self, question: &Question<'_>) -> Result<Answer, EtcdError> {
        let Inner { endpoint, pass, .. } = &*self.inner;
        let went_without = pass.basic(endpoint).is_none();
        let answer = self.ask_once(question).await?;
        if answer.status == StatusCode::UNAUTHORIZED && went_without && pass.start_basic(endpoint) {
            return self.ask_once(question).await;
        }
        Ok(answer)
    }

    /// The same for an answer that is too large to hold.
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

    /// Where HTTP was answered last; for messages.
    pub(super) fn http_endpoint(&self) -> &Endpoint {
        let place = self.inner.places.get(self.inner.place.load(Ordering::Relaxed));
        place.map_or(&self.inner.endpoint, |place| &place.endpoint)
    }

    /// Begins where HTTP was answered last.
    fn search(&self) -> Search {
        Search { at: self.inner.place.load(Ordering::Relaxed), errors: Vec::new() }
    }

    fn place(&self, search: &Search) -> Option<&Place> {
        self.inner.places.get(search.at % self.inner.places.len().max(1))
    }

    /// What was answered; `None` where that is not HTTP, and there is another place to ask at: a restart may have moved it.
    fn settled<T>(
        &self,
        search: &mut Search,
        question: &Question<'_>,
        answer: Result<T, EtcdError>,
    ) -> Option<Result<T, EtcdError>> {
        // A server of gRPC may answer with its own first words, or with none. What changes something is not sent twice.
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
        EtcdError::Dial { endpoint: self.inner.endpoint.label.clone(), reason: "it has no port for HTTP".to_owned() }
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
