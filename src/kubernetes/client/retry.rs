//! Repeats a request whose connection broke. An API server closes connections when it restarts, and so do load balancers.

use std::time::Duration;

use super::{KubeError, REQUEST_TIMEOUT, run};
use crate::clock::TimedWait;

const RETRY_WINDOW: Duration = Duration::from_secs(5);

/// The server may have acted on an attempt whose response was lost, so the request must be safe to repeat.
pub(super) async fn send<T, Response>(
    request: impl FnOnce() -> Response + Clone + Send + 'static,
) -> Result<T, KubeError>
where
    T: Send + 'static,
    Response: Future<Output = Result<T, KubeError>> + Send + 'static,
{
    let wait = TimedWait::up_to(RETRY_WINDOW);
    loop {
        let attempt = request.clone();
        let result = run(REQUEST_TIMEOUT, attempt()).await;
        let is_disconnected = matches!(result, Err(KubeError::Disconnected(_)));
        if !is_disconnected || wait.pause_or(String::new).await.is_err() {
            return result;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
    use tokio::net::TcpListener;

    use super::*;

    struct Exchange {
        result: Result<String, KubeError>,
        requests: usize,
    }

    /// Asks a server that closes the connection after each of these responses, and gives all later requests none.
    async fn ask(responses: &'static [&str]) -> Exchange {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let requests = Arc::new(AtomicUsize::new(0));
        let counter = requests.clone();
        tokio::spawn(async move {
            loop {
                let mut lines = BufReader::new(listener.accept().await.unwrap().0).lines();
                while lines.next_line().await.unwrap().is_some_and(|line| !line.is_empty()) {}
                let response = responses.get(counter.fetch_add(1, Ordering::SeqCst)).unwrap_or(&"");
                lines.get_mut().write_all(response.as_bytes()).await.unwrap();
            }
        });
        crate::crypto::install();
        let client = kube::Client::try_from(kube::Config::new(url.parse().unwrap())).unwrap();
        let result = send(|| async move { Ok(client.request_text(http::Request::new(Vec::new())).await?) }).await;
        Exchange { result, requests: requests.load(Ordering::SeqCst) }
    }

    #[tokio::test]
    async fn repeats_a_request_whose_response_is_missing_or_cut_off() {
        const CUT_OFF: &str = "HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\ndo";
        let exchange = ask(&["", CUT_OFF, "HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\ndone"]).await;
        assert_eq!(exchange.result.unwrap(), "done");
        assert_eq!(exchange.requests, 3);
    }

    #[tokio::test]
    async fn does_not_repeat_a_denied_request() {
        let exchange = ask(&["HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\n\r\n"]).await;
        assert!(matches!(exchange.result, Err(KubeError::Forbidden(_))), "{:?}", exchange.result);
        assert_eq!(exchange.requests, 1);
    }

    #[tokio::test]
    async fn reports_a_server_that_keeps_closing_connections() {
        let error = ask(&[]).await.result.unwrap_err();
        assert!(error.to_string().contains("connection closed"), "{error}");
    }
}
