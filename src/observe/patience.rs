//! Tells a slow member, network or controller from a broken member, by repeating a query that has timed out.

use std::time::{Duration, Instant};

use crate::etcd::Client;
use crate::facts::inventory::{EtcdFacts, Unobserved};

/// Longer than etcd takes to give up on a request, so that its own verdict arrives.
const PATIENT_TIMEOUT: Duration = Duration::from_secs(10);
const MAX_TIMEOUT: Duration = Duration::from_secs(30);
/// A first request with TLS and a login takes about this many times as long as a probe of the host.
const PROBES_PER_QUERY: u32 = 3;

/// `probe_time` is how long the member's host has taken to respond. Also returns the client for further requests.
pub(super) async fn query<Answer: Future<Output = Result<EtcdFacts, Unobserved>>>(
    client: Client,
    probe_time: Duration,
    ask: impl Fn(Client) -> Answer,
) -> (Client, Result<EtcdFacts, Unobserved>) {
    let since = Instant::now();
    let answer = ask(client.clone()).await;
    let expected = (probe_time * PROBES_PER_QUERY).min(MAX_TIMEOUT);
    let timeout = match &answer {
        _ if since.elapsed() < client.deadline() => Duration::ZERO,
        // Without a leader, no patience helps.
        Ok(facts) if facts.leader.is_none() => Duration::ZERO,
        Ok(facts) if facts.has_timed_out() || facts.metrics.is_none() => PATIENT_TIMEOUT.max(expected),
        // A member that is silent while its host is quick must not hold up the command.
        Err(unobserved) if unobserved.rule.is_unresponsive() => expected,
        _ => Duration::ZERO,
    };
    if timeout <= client.deadline() {
        return (client, answer);
    }
    client.close().await;
    let patient = client.detached(timeout);
    let answer = ask(patient.clone()).await;
    (patient, answer)
}
