//! Tests the whole service on loopback: its pages, notifications and shutdown.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use serde_json::Value;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

use super::*;
use crate::drift::tests::scenario;
use crate::plan::tests::builders::{Situation, healthy};
use crate::spec::model::NoticeUrl;
use crate::units::Timestamp;
use crate::units::timestamp::time;

const TIMEOUT: Duration = Duration::from_secs(20);

fn check_result(situation: Situation, policy: &DriftPolicy) -> CheckResult {
    let drift = scenario(situation).drift();
    CheckResult { cluster: Some(drift.cluster.clone()), policy: Some(policy.clone()), drift: Ok(drift) }
}

fn failed_check() -> CheckResult {
    CheckResult { cluster: None, policy: None, drift: Err(crate::drift::trouble::example("cannot check any host <b>")) }
}

/// Returns a port that was free a moment ago.
async fn free_address() -> SocketAddr {
    TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap()
}

/// Sends a raw request, and returns the response's head and body.
async fn send_raw(address: SocketAddr, request: &str) -> String {
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut text = String::new();
    stream.read_to_string(&mut text).await.unwrap();
    text
}

async fn get(address: SocketAddr, path: &str) -> String {
    send_raw(address, &format!("GET {path} HTTP/1.1\r\nhost: x\r\n\r\n")).await
}

/// A notification receiver. It responds with the given statuses in order and then with 200, and records the path and
/// body of each accepted request.
struct Listener {
    url: String,
    got: Arc<Mutex<Vec<(String, Value)>>>,
}

impl Listener {
    async fn start(statuses: &[u16]) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let got = Arc::<Mutex<Vec<(String, Value)>>>::default();
        let kept = got.clone();
        let mut statuses = VecDeque::from(statuses.to_vec());
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let (path, body) = request(&mut stream).await;
                let status = statuses.pop_front().unwrap_or(200);
                if status == 200 {
                    kept.lock().unwrap().push((path, serde_json::from_str(&body).unwrap()));
                }
                let answer = format!("HTTP/1.1 {status} X\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
                stream.write_all(answer.as_bytes()).await.unwrap();
            }
        });
        Self { url, got }
    }

    fn url(&self, path: &str) -> Option<NoticeUrl> {
        Some(NoticeUrl(format!("{}{path}", self.url)))
    }

    fn got(&self) -> Vec<(String, Value)> {
        self.got.lock().unwrap().clone()
    }
}

async fn request(stream: &mut TcpStream) -> (String, String) {
    let mut bytes = Vec::new();
    loop {
        let mut part = [0; 4096];
        let read = stream.read(&mut part).await.unwrap();
        bytes.extend_from_slice(&part[..read]);
        let text = String::from_utf8_lossy(&bytes).into_owned();
        if let Some((head, body)) = text.split_once("\r\n\r\n") {
            let length =
                head.lines().find_map(|line| line.to_lowercase().strip_prefix("content-length: ")?.parse().ok());
            if body.len() >= length.unwrap_or(0) || read == 0 {
                assert!(head.to_lowercase().contains("content-type: application/json"), "{head}");
                return (head.split(' ').nth(1).unwrap_or_default().to_owned(), body.to_owned());
            }
        }
    }
}

/// Runs the given checks in order, repeating the last one until `until` returns true. Returns what was reported for
/// each.
async fn run_service(
    checks: Vec<CheckResult>,
    listen: Option<SocketAddr>,
    until: impl AsyncFn(usize) -> bool,
) -> Vec<(Last, Vec<Trouble>)> {
    let (stop, stopped) = watch::channel(None);
    let reported = Mutex::new(Vec::new());
    let checks = Mutex::new(VecDeque::from(checks));
    let next = async || {
        let mut checks = checks.lock().unwrap();
        if checks.len() > 1 { checks.pop_front().unwrap() } else { checks[0].clone() }
    };
    let on_check = |last: &Last, problems: &[Trouble]| reported.lock().unwrap().push((last.clone(), problems.to_vec()));
    let options = Options { every: Span::from_millis(10), listen };
    let watching = async {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let number = reported.lock().unwrap().len();
            if until(number).await {
                break;
            }
            assert!(Instant::now() < deadline, "timed out after {TIMEOUT:?} and {number} checks");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        stop.send(Some("SIGTERM".to_owned())).unwrap();
    };
    let (ended, ()) = tokio::join!(run(options, next, on_check, stopped), watching);
    ended.unwrap();
    reported.into_inner().unwrap()
}

#[tokio::test]
async fn serves_the_latest_check_and_stops_on_a_signal() {
    let address = free_address().await;
    let answers = Mutex::new(Vec::new());
    run_service(
        vec![check_result(healthy("3.5.37").down("m3"), &DriftPolicy::default())],
        Some(address),
        async |checks| {
            if checks == 0 {
                return false;
            }
            let mut all = Vec::new();
            for path in ["/metrics", "/healthz", "/", "/nothing"] {
                all.push(get(address, path).await);
            }
            all.push(send_raw(address, "POST / HTTP/1.1\r\nhost: x\r\ncontent-length: 0\r\n\r\n").await);
            *answers.lock().unwrap() = all;
            true
        },
    )
    .await;
    let answers = answers.into_inner().unwrap();
    assert!(answers[0].contains("\nquorate_drift_up{cluster=\"prod\"} 1\n"), "{}", answers[0]);
    assert!(answers[0].contains("\nquorate_drift_looks_total 1\n"), "{}", answers[0]);
    assert!(answers[0].contains("text/plain; version=0.0.4"), "{}", answers[0]);
    assert!(answers[1].starts_with("HTTP/1.1 200") && answers[1].ends_with("ok\n"), "{}", answers[1]);
    assert!(
        answers[2].contains("<td>member-running</td>") && answers[2].contains("default-src 'none'"),
        "{}",
        answers[2]
    );
    assert!(answers[3].starts_with("HTTP/1.1 404"), "{}", answers[3]);
    assert!(answers[4].starts_with("HTTP/1.1 405"), "{}", answers[4]);
    assert!(TcpStream::connect(address).await.is_err(), "the service still listens after it stopped");
}

#[tokio::test]
async fn idle_connections_do_not_block_other_clients() {
    let address = free_address().await;
    let idle = Mutex::new(Vec::new());
    run_service(vec![check_result(healthy("3.5.37"), &DriftPolicy::default())], Some(address), async |checks| {
        if checks == 0 {
            return false;
        }
        for _ in 0..200 {
            let connection = TcpStream::connect(address).await.unwrap();
            idle.lock().unwrap().push(connection);
        }
        // Must respond before the idle connections time out, which would take half a minute.
        let answer = tokio::time::timeout(TIMEOUT, get(address, "/healthz")).await.unwrap();
        assert!(answer.ends_with("ok\n"), "{answer}");
        true
    })
    .await;
}

#[tokio::test]
async fn an_address_that_is_taken_is_an_error() {
    let taken = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let options = Options { every: Span::from_secs(1), listen: Some(taken.local_addr().unwrap()) };
    let (_stop, stopped) = watch::channel(None);
    let error = run(options, async || failed_check(), |_, _| (), stopped).await.unwrap_err();
    assert!(error.to_string().contains("cannot listen on"), "{error}");
}

#[tokio::test]
async fn a_webhook_is_notified_only_of_changes() {
    let hook = Listener::start(&[]).await;
    let policy = DriftPolicy { webhook: hook.url("/hook?token=secret"), ..DriftPolicy::default() };
    let healthy_check = check_result(healthy("3.5.37"), &policy);
    let down = check_result(healthy("3.5.37").down("m3"), &policy);
    let checks = vec![
        healthy_check.clone(),
        down.clone(),
        down,
        failed_check(),
        failed_check(),
        healthy_check.clone(),
        healthy_check,
    ];
    run_service(checks, None, async |checks| checks >= 8).await;
    let got = hook.got();
    let summaries: Vec<_> = got
        .iter()
        .map(|(path, body)| {
            assert_eq!(path, "/hook?token=secret");
            assert_eq!(
                (&body["type"], &body["format"], &body["cluster"]),
                (&"drift-change".into(), &1.into(), &"prod".into())
            );
            let number = |name: &str| body[name].as_array().unwrap().len();
            (number("appeared"), number("gone"), body["sight"].as_str().unwrap())
        })
        .collect();
    assert_eq!(summaries, [(1, 0, "as-before"), (0, 0, "lost"), (0, 1, "back")]);
    assert_eq!(got[0].1["appeared"][0]["check"], "member-running");
    assert!(
        got[0].1["text"].as_str().unwrap().contains("New: m3 on deploy@10.0.0.13: member-running."),
        "{}",
        got[0].1
    );
}

#[tokio::test]
async fn a_failed_notification_is_retried_and_never_shows_the_url() {
    // All three attempts fail, and the first attempt after the next check succeeds.
    let hook = Listener::start(&[500, 500, 500]).await;
    let policy = DriftPolicy { webhook: hook.url("/?token=secret"), ..DriftPolicy::default() };
    let reported =
        run_service(vec![check_result(healthy("3.5.37").down("m3"), &policy)], None, async |checks| checks >= 3).await;
    assert_eq!(hook.got().len(), 1);
    let problems: Vec<&str> =
        reported.iter().flat_map(|(_, problems)| problems).map(|problem| problem.observed.as_str()).collect();
    assert_eq!(problems, ["cannot notify the webhook: it responded with 500 Internal Server Error (after 3 attempts)"]);
    let counts = reported.last().unwrap().0.counts;
    assert_eq!((counts.notices, counts.failed_notices), (2, 1));
    let unreachable = DriftPolicy { webhook: Some(NoticeUrl("http://127.0.0.1:1/?token=secret".to_owned())), ..policy };
    let reported =
        run_service(vec![check_result(healthy("3.5.37").down("m3"), &unreachable)], None, async |checks| checks >= 1)
            .await;
    let problem = &reported[0].1[0].observed;
    assert!(problem.contains("refused") && !problem.contains("secret"), "{problem}");
}

#[tokio::test]
async fn alertmanager_receives_active_and_resolved_alerts() {
    let manager = Listener::start(&[]).await;
    let policy = DriftPolicy { alertmanager: manager.url("/alerts/"), ..DriftPolicy::default() };
    let healthy_check = check_result(healthy("3.5.37"), &policy);
    let down = check_result(healthy("3.5.37").down("m3"), &policy);
    run_service(
        vec![healthy_check.clone(), down.clone(), down, failed_check(), healthy_check.clone(), healthy_check],
        None,
        async |checks| checks >= 7,
    )
    .await;
    let got = manager.got();
    assert!(got.iter().all(|(path, _)| path == "/alerts/api/v2/alerts"), "{got:?}");
    let alerts: Vec<Vec<(String, bool)>> = got
        .iter()
        .map(|(_, body)| {
            let each = body.as_array().unwrap().iter().map(|alert| {
                let time = |name: &str| {
                    let text = alert[name].as_str().unwrap();
                    time(text)
                };
                assert!(time("endsAt") >= time("startsAt"), "{alert}");
                for labels in [&alert["labels"], &alert["annotations"]] {
                    assert!(
                        labels
                            .as_object()
                            .unwrap()
                            .values()
                            .all(|value| value.as_str().is_some_and(|text| !text.is_empty()))
                    );
                }
                (alert["labels"]["alertname"].as_str().unwrap().to_owned(), time("endsAt") > Timestamp::now())
            });
            each.collect()
        })
        .collect();
    let finding = |is_active| ("QuorateDrift".to_owned(), is_active);
    let failed = |is_active| ("QuorateLookFailed".to_owned(), is_active);
    let wanted = [
        vec![finding(true)],
        vec![finding(true)],
        vec![finding(true), failed(true)],
        vec![finding(false), failed(false)],
    ];
    assert_eq!(alerts, wanted);
    assert_eq!(got[0].1[0]["startsAt"], got[1].1[0]["startsAt"], "an alert starts when its finding is first observed");
    assert_eq!(got[0].1[0]["labels"]["member"], "m3");
}
