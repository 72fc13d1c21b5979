//! An HTTP client for etcd's v2 keys API, or for the v3 JSON gateway at whichever path the member serves it. It also
//! generates this run's keys and values.
//!
//! As in etcd's own client (<https://etcd.io/docs/v3.5/learning/design-client/>), an endpoint whose connection broke
//! gets no requests until it responds again. A starting member accepts connections, but does not respond until it is
//! ready.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use reqwest::{Certificate, Client, Identity, Method, Response, StatusCode};
use serde_json::{Value, json};
use tokio::sync::watch;

use crate::Failure;
use crate::args::{ApiChoice, Args};

/// The gateway paths of 3.4 and later, of 3.3 and 3.4, and of 3.3 and earlier.
const GATEWAYS: [&str; 3] = ["/v3", "/v3beta", "/v3alpha"];
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
/// How long to retry the version request before the first write.
const FIRST_RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
const FIRST_RESPONSE_POLL: Duration = Duration::from_millis(50);
/// The interval between checks of an unresponsive endpoint.
const RECONNECT_POLL: Duration = Duration::from_millis(20);
const READ_BACK_POLL: Duration = Duration::from_millis(100);
/// The maximum size of a response. With v2, all of a worker's keys come in one.
const MAX_BODY: usize = 512 << 20;
const PAGE: u64 = 5000;
/// Reading all of a worker's keys takes longer than a write.
const READ_BACK_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Api {
    V2,
    V3,
}

pub struct Etcd {
    http: Client,
    endpoints: Vec<Endpoint>,
    api: Api,
    timeout: Duration,
    /// The prefix plus a random run ID, so that runs never share a key.
    root: String,
    user: Option<String>,
}

struct Endpoint {
    url: String,
    gateway: AtomicUsize,
    /// False from a broken connection until the endpoint responds again.
    is_up: AtomicBool,
    token: std::sync::Mutex<Option<String>>,
}

impl Endpoint {
    fn new(url: &str) -> Self {
        let url = url.trim_end_matches('/').to_owned();
        Self { url, gateway: AtomicUsize::new(0), is_up: AtomicBool::new(true), token: Default::default() }
    }

    /// Passes a result through, and marks the endpoint as down if its connection broke. A timeout or an error from the
    /// member does not count.
    fn track<T>(&self, result: Result<T, Failure>) -> Result<T, Failure> {
        let error = result.as_ref().err().and_then(|failure| failure.downcast_ref::<reqwest::Error>());
        if error.is_some_and(|error| error.is_connect() || !error.is_timeout()) {
            self.is_up.store(false, Ordering::Relaxed);
        }
        result
    }
}

impl Etcd {
    pub async fn connect(args: &Args) -> Result<Self, Failure> {
        let endpoints = args.endpoints.iter().map(|url| Endpoint::new(url)).collect();
        let mut run = [0; 6];
        getrandom::fill(&mut run)?;
        let mut etcd = Self {
            http: http_client(args)?,
            endpoints,
            api: Api::V3,
            timeout: args.timeout(),
            user: args.user.clone(),
            root: format!("{}/{}", args.prefix.trim_matches('/'), hex::encode(run)),
        };
        etcd.api = match args.api {
            ApiChoice::V2 => Api::V2,
            ApiChoice::V3 => Api::V3,
            ApiChoice::Auto => etcd.detect().await?,
        };
        Ok(etcd)
    }

    pub fn endpoints(&self) -> usize {
        self.endpoints.len()
    }

    pub fn api(&self) -> Api {
        self.api
    }

    pub fn key(&self, worker: usize, number: usize) -> String {
        format!("{}/{number}", self.worker_prefix(worker))
    }

    /// Returns a value that is unique to the key and the run, so that values cannot be confused.
    pub fn value(&self, worker: usize, number: usize) -> String {
        format!("{}.{worker}.{number}", self.root.replace('/', "."))
    }

    fn worker_prefix(&self, worker: usize) -> String {
        format!("{}/{worker}", self.root)
    }

    /// Writes one key, and returns the revision (v2: index) that the member acknowledged.
    pub async fn put(&self, turn: usize, worker: usize, number: usize) -> Result<u64, Failure> {
        let endpoint = self.next_responsive(turn);
        endpoint.track(self.put_at(endpoint, worker, number).await)
    }

    async fn put_at(&self, endpoint: &Endpoint, worker: usize, number: usize) -> Result<u64, Failure> {
        let key = self.key(worker, number);
        let value = self.value(worker, number);
        match self.api {
            Api::V2 => {
                let request = self
                    .http
                    .put(format!("{}/v2/keys/{key}", endpoint.url))
                    .header("content-type", "application/x-www-form-urlencoded")
                    .body(format!("value={value}"));
                let answer = success(request.send().await?).await?;
                number_at(&answer, "/node/modifiedIndex")
            }
            Api::V3 => {
                let body = json!({"key": BASE64.encode(key), "value": BASE64.encode(value)});
                let answer = self.gateway(endpoint, "/kv/put", &body, self.timeout).await?;
                number_at(&answer, "/header/revision")
            }
        }
    }

    /// Reads one key with a quorum read.
    pub async fn get(&self, turn: usize, worker: usize, number: usize) -> Result<Option<String>, Failure> {
        let endpoint = self.next_responsive(turn);
        endpoint.track(self.get_at(endpoint, worker, number).await)
    }

    async fn get_at(&self, endpoint: &Endpoint, worker: usize, number: usize) -> Result<Option<String>, Failure> {
        let key = self.key(worker, number);
        match self.api {
            Api::V2 => {
                let answer = self.v2_get(endpoint, &key, "quorum=true", self.timeout).await?;
                Ok(answer.and_then(|node| node.pointer("/node/value")?.as_str().map(str::to_owned)))
            }
            Api::V3 => {
                let body = json!({"key": BASE64.encode(key)});
                let answer = self.gateway(endpoint, "/kv/range", &body, self.timeout).await?;
                Ok(pairs(&answer)?.pop().map(|(_, value)| value))
            }
        }
    }

    /// Reads all of a worker's keys with a quorum read, from any endpoint that responds before the deadline.
    pub async fn read_back(&self, worker: usize, deadline: Instant) -> Result<HashMap<String, String>, Failure> {
        let mut turn = worker;
        loop {
            match self.read_prefix(self.endpoint(turn), worker).await {
                Ok(keys) => return Ok(keys),
                Err(failure) if Instant::now() >= deadline => return Err(failure),
                Err(_) => tokio::time::sleep(READ_BACK_POLL).await,
            }
            turn += 1;
        }
    }

    async fn read_prefix(&self, endpoint: &Endpoint, worker: usize) -> Result<HashMap<String, String>, Failure> {
        let worker_prefix = self.worker_prefix(worker);
        match self.api {
            Api::V2 => {
                let query = "recursive=true&quorum=true";
                Ok(match self.v2_get(endpoint, &worker_prefix, query, READ_BACK_TIMEOUT).await? {
                    Some(answer) => v2_nodes(&answer),
                    None => HashMap::new(),
                })
            }
            Api::V3 => self.read_v3_prefix(endpoint, &worker_prefix).await,
        }
    }

    async fn read_v3_prefix(
        &self,
        endpoint: &Endpoint,
        worker_prefix: &str,
    ) -> Result<HashMap<String, String>, Failure> {
        let mut keys = HashMap::new();
        let mut from = format!("{worker_prefix}/");
        // '0' comes right after '/'.
        let end = BASE64.encode(format!("{worker_prefix}0"));
        loop {
            let body = json!({"key": BASE64.encode(&from), "range_end": end, "limit": PAGE});
            let answer = self.gateway(endpoint, "/kv/range", &body, READ_BACK_TIMEOUT).await?;
            let page = pairs(&answer)?;
            let Some((last, _)) = page.last() else {
                return Ok(keys);
            };
            from = format!("{last}\0");
            keys.extend(page);
        }
    }

    fn endpoint(&self, turn: usize) -> &Endpoint {
        &self.endpoints[turn % self.endpoints.len()]
    }

    /// Returns the next responsive endpoint, or simply the next one if none is responsive.
    fn next_responsive(&self, turn: usize) -> &Endpoint {
        let next = (turn..turn + self.endpoints.len()).map(|turn| self.endpoint(turn));
        next.into_iter().find(|endpoint| endpoint.is_up.load(Ordering::Relaxed)).unwrap_or_else(|| self.endpoint(turn))
    }

    /// Polls an endpoint that is down until it responds again.
    pub async fn reconnect(&self, number: usize, stopped: watch::Receiver<bool>) {
        let endpoint = self.endpoint(number);
        while !*stopped.borrow() {
            if !endpoint.is_up.load(Ordering::Relaxed) {
                let answer = self.http.get(format!("{}/version", endpoint.url)).send().await;
                endpoint.is_up.store(answer.is_ok(), Ordering::Relaxed);
            }
            tokio::time::sleep(RECONNECT_POLL).await;
        }
    }

    /// Returns `None` if the key does not exist.
    async fn v2_get(
        &self,
        endpoint: &Endpoint,
        key: &str,
        query: &str,
        timeout: Duration,
    ) -> Result<Option<Value>, Failure> {
        let url = format!("{}/v2/keys/{key}?{query}", endpoint.url);
        let response = self.http.get(url).timeout(timeout).send().await?;
        let status = response.status();
        let answer = parse(response).await?;
        match (status, answer.pointer("/errorCode").and_then(Value::as_u64)) {
            (StatusCode::OK, _) => Ok(Some(answer)),
            (StatusCode::NOT_FOUND, Some(100)) => Ok(None),
            _ => Err(format!("{}: {status}: {answer}", endpoint.url).into()),
        }
    }

    /// Posts to the gateway. A request that fails for want of a user logs in for the next one.
    async fn gateway(
        &self,
        endpoint: &Endpoint,
        path: &str,
        body: &Value,
        timeout: Duration,
    ) -> Result<Value, Failure> {
        let answer = self.post(endpoint, path, body, timeout).await;
        let said = answer.as_ref().err().map(ToString::to_string).unwrap_or_default();
        let is_denied = ["user name is empty", "invalid auth token"].iter().any(|words| said.contains(words));
        if is_denied && let Some((name, password)) = self.user.as_ref().and_then(|user| user.split_once(':')) {
            *endpoint.token.lock().unwrap() = None;
            let login = self
                .post(endpoint, "/auth/authenticate", &json!({"name": name, "password": password}), timeout)
                .await?;
            *endpoint.token.lock().unwrap() = login["token"].as_str().map(str::to_owned);
        }
        answer
    }

    /// On a 404, tries the next path, because the member was upgraded or its path is not known
    /// yet.
    async fn post(&self, endpoint: &Endpoint, path: &str, body: &Value, timeout: Duration) -> Result<Value, Failure> {
        let first = endpoint.gateway.load(Ordering::Relaxed);
        for step in 0..GATEWAYS.len() {
            let gateway = (first + step) % GATEWAYS.len();
            let response = self
                .http
                .request(Method::POST, format!("{}{}{path}", endpoint.url, GATEWAYS[gateway]))
                .header("content-type", "application/json")
                .body(body.to_string())
                .timeout(timeout);
            let token = endpoint.token.lock().unwrap().clone();
            let response = token
                .into_iter()
                .fold(response, |request, token| request.header("authorization", token))
                .send()
                .await?;
            if response.status() != StatusCode::NOT_FOUND {
                endpoint.gateway.store(gateway, Ordering::Relaxed);
                return success(response).await;
            }
        }
        Err(format!("{}: no v3 gateway", endpoint.url).into())
    }

    async fn detect(&self) -> Result<Api, Failure> {
        let deadline = Instant::now() + FIRST_RESPONSE_TIMEOUT;
        let mut turn = 0;
        loop {
            let url = format!("{}/version", self.endpoint(turn).url);
            let failure: Failure = match self.http.get(url).send().await {
                Ok(response) => {
                    let version = success(response).await?;
                    let old = version["etcdserver"].as_str().is_some_and(|text| text.starts_with("2."));
                    return Ok(if old { Api::V2 } else { Api::V3 });
                }
                Err(error) => error.into(),
            };
            if Instant::now() >= deadline {
                return Err(failure);
            }
            tokio::time::sleep(FIRST_RESPONSE_POLL).await;
            turn += 1;
        }
    }
}

fn http_client(args: &Args) -> Result<Client, Failure> {
    // Fails only if a provider is already installed, and none is.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let mut builder =
        Client::builder().no_proxy().http1_only().connect_timeout(CONNECT_TIMEOUT).timeout(args.timeout());
    if let Some(ca) = &args.ca {
        builder = builder.tls_certs_only(Certificate::from_pem_bundle(&std::fs::read(ca)?)?);
    } else {
        // Plain HTTP needs no system CA certificates, which may be missing.
        builder = builder.tls_certs_only([]);
    }
    if let (Some(cert), Some(key)) = (&args.cert, &args.key) {
        let mut pem = std::fs::read(cert)?;
        pem.extend(std::fs::read(key)?);
        builder = builder.identity(Identity::from_pem(&pem)?);
    }
    Ok(builder.build()?)
}

async fn success(response: Response) -> Result<Value, Failure> {
    let status = response.status();
    let url = response.url().clone();
    let answer = parse(response).await?;
    if status.is_success() { Ok(answer) } else { Err(format!("{url}: {status}: {answer}").into()) }
}

async fn parse(mut response: Response) -> Result<Value, Failure> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        if body.len() + chunk.len() > MAX_BODY {
            return Err(format!("{}: the response exceeds {MAX_BODY} bytes", response.url()).into());
        }
        body.extend_from_slice(&chunk);
    }
    Ok(serde_json::from_slice(&body).unwrap_or_else(|_| Value::String(String::from_utf8_lossy(&body).into_owned())))
}

/// The gateway writes 64-bit numbers as strings, v2 as numbers.
fn number_at(answer: &Value, pointer: &str) -> Result<u64, Failure> {
    let value = answer.pointer(pointer).unwrap_or(&Value::Null);
    value.as_u64().or_else(|| value.as_str()?.parse().ok()).ok_or_else(|| format!("no {pointer} in {answer}").into())
}

fn pairs(answer: &Value) -> Result<Vec<(String, String)>, Failure> {
    // An empty result proves nothing unless it has etcd's response header.
    number_at(answer, "/header/revision")?;
    let text = |value: &Value| -> Result<String, Failure> {
        let encoded = value.as_str().unwrap_or_default();
        Ok(String::from_utf8(BASE64.decode(encoded)?)?)
    };
    answer["kvs"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|pair| Ok((text(&pair["key"])?, text(&pair["value"])?)))
        .collect()
}

fn v2_nodes(answer: &Value) -> HashMap<String, String> {
    answer
        .pointer("/node/nodes")
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
        .filter_map(|node| {
            let key = node["key"].as_str()?.trim_start_matches('/');
            Some((key.to_owned(), node["value"].as_str()?.to_owned()))
        })
        .collect()
}
