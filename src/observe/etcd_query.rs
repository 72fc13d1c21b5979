//! Queries each member's etcd and combines the responses. [`Knowledge`] decides which API to use for a version.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::erased::{Order as _, join_all};
use crate::etcd::{
    AuthState, Client, Consistency, EtcdError, Health, Metrics, NOT_FOR_LEARNERS, V2Content, VersionAnswer,
};
use crate::facts::inventory::{Alarm, EtcdFacts, IllHealth, Observed, Unobserved};
use crate::knowledge::{ClientApi, Feature, Features, Knowledge};
use crate::spec::model::Toggle;
use crate::units::{Bytes, Hinted, MemberId, MemberName, Problem, Revision, Version};

/// How much to query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Depth {
    /// Health and alarms. These requests may append raft entries, so they are only sent if every version in the cluster
    /// can apply those entries.
    pub health: Toggle,
    /// Key counts, metrics, and whether authentication is enabled.
    pub contents: Toggle,
}

/// Options for [`quick`].
#[derive(Clone)]
pub struct QuickOptions<'a> {
    pub knowledge: &'a Knowledge,
    /// Whether to query health and alarms too. On many versions, each such request appends a raft entry.
    pub health: Toggle,
    /// The timeout for all requests to one member together.
    pub deadline: Duration,
    /// The last observed versions. All requests to a member that is listed here are sent at once.
    pub last_versions: &'a BTreeMap<MemberName, Version>,
}

/// Queries only etcd, on all members concurrently. A member that is down delays the result by at most the deadline.
pub async fn quick(
    clients: &BTreeMap<MemberName, Client>,
    options: &QuickOptions<'_>,
) -> Vec<(MemberName, Observed<EtcdFacts>)> {
    let depth = Depth { health: options.health, contents: Toggle::Off };
    let each = clients.iter().map(async |(name, client)| {
        let request = query_member(client, options.last_versions.get(name), depth, options.knowledge);
        let observed = match tokio::time::timeout(options.deadline, request).await {
            Ok(Ok(facts)) => Observed::Known(facts),
            Ok(Err(unobserved)) => Observed::Unknown { why: unobserved.observed },
            Err(_) => Observed::Unknown {
                why: format!("{}: no complete response within {:?}", client.label(), options.deadline),
            },
        };
        (name.clone(), observed)
    });
    let mut answers = join_all(each).await;
    let mut known: Vec<&mut EtcdFacts> = answers
        .iter_mut()
        .filter_map(|(_, observed)| match observed {
            Observed::Known(facts) => Some(facts),
            Observed::Unknown { .. } => None,
        })
        .collect();
    fill_learner_member_lists(known.iter_mut().map(|facts| &mut **facts));
    pin_cluster_version_for_2_0(known.into_iter(), options.knowledge);
    answers
}

/// Gives each learner the member list of a voter in its cluster, because learners do not serve that request.
pub fn fill_learner_member_lists<'f>(known: impl Iterator<Item = &'f mut EtcdFacts>) {
    let (learners, voters): (Vec<_>, Vec<_>) = known.partition(|facts| facts.is_learner && facts.members.is_empty());
    for learner in learners {
        if let Some(voter) = voters.iter().find(|voter| voter.cluster_id == learner.cluster_id) {
            learner.members = voter.members.clone();
        }
    }
}

/// Queries one member. With an expected version, all requests are sent at once. Otherwise the version is queried first.
pub(super) async fn query_member(
    client: &Client,
    expected: Option<&Version>,
    depth: Depth,
    knowledge: &Knowledge,
) -> Result<EtcdFacts, Unobserved> {
    if let Some(expected) = expected {
        match query_all(client, client.version(), &knowledge.features(expected), depth, knowledge).await {
            Ok(facts) if facts.server_version.minor() == expected.minor() => return Ok(facts),
            Err(error) if error.is_unreachable() => return Err(error.into()),
            // This is unrelated to the version, and a retry would only be another failed login.
            Err(error @ EtcdError::Denied { .. }) => return Err(error.into()),
            // The version differs from the expected one and may need a different API.
            Ok(_) | Err(_) => {}
        }
    }
    query_by_reported_version(client, depth, knowledge).await.map_err(Unobserved::from)
}

/// Queries a member through the API of the version that it reports. Until a new cluster has decided its version,
/// members do not serve all calls, so a full observation retries.
async fn query_by_reported_version(
    client: &Client,
    depth: Depth,
    knowledge: &Knowledge,
) -> Result<EtcdFacts, EtcdError> {
    let mut attempts = match depth.contents {
        Toggle::On => CLUSTER_VERSION_ATTEMPTS,
        // A caller that polls will retry anyway.
        Toggle::Off => 0,
    };
    loop {
        let version = client.version().await?;
        let is_undecided = version.cluster.is_none();
        let features = knowledge.features(served_as(&version, knowledge));
        match query_all(client, std::future::ready(Ok(version)), &features, depth, knowledge).await {
            Err(EtcdError::Refused { .. }) if is_undecided && attempts > 0 => {
                attempts -= 1;
                tokio::time::sleep(CLUSTER_VERSION_PAUSE).await;
            }
            answer => return answer,
        }
    }
}

/// Returns the version whose API the member serves. A member that is ahead of its cluster does not serve features that
/// the cluster lacks.
pub fn served_as<'v>(version: &'v VersionAnswer, knowledge: &Knowledge) -> &'v Version {
    match &version.cluster {
        Some(cluster) if knowledge.features(cluster).api() == ClientApi::V2 => cluster,
        _ => &version.server,
    }
}

async fn query_all(
    client: &Client,
    version: impl Future<Output = Result<VersionAnswer, EtcdError>>,
    features: &Features,
    depth: Depth,
    knowledge: &Knowledge,
) -> Result<EtcdFacts, EtcdError> {
    match features.api() {
        ClientApi::V3 => query_v3(client, version, features, depth, knowledge).await,
        ClientApi::V2 => query_v2(client, version, depth).await,
    }
}

async fn query_v3(
    client: &Client,
    version: impl Future<Output = Result<VersionAnswer, EtcdError>>,
    features: &Features,
    depth: Depth,
    knowledge: &Knowledge,
) -> Result<EtcdFacts, EtcdError> {
    // Which health requests are safe depends on the actual member and cluster versions, not on the expected one.
    let version_and_health = async {
        // This is asked in case it is needed, which saves a round trip.
        let may_need_v2 = if features.has(Feature::HealthProposesEntryWithV2) { depth.health } else { Toggle::Off };
        let (version, is_v2_served) = tokio::join!(version, when(may_need_v2, client.v2_is_served()));
        let version = version?;
        let request = when(depth.health, async {
            tokio::join!(health(client, &version, is_v2_served, depth, knowledge), alarms(client, &version, knowledge))
        });
        let (health, alarms) = request.await.unzip();
        Ok((version, health, alarms.flatten()))
    };
    let from_metrics = async {
        let metrics = client.metrics().await.ok();
        let (keys, auth) =
            tokio::join!(key_count(client, metrics.as_ref()), auth_state(client, metrics.as_ref(), features));
        (keys, auth.ok(), metrics)
    };
    let (version, status, list, v2_keys, contents) = tokio::join!(
        version_and_health,
        client.status(),
        client.member_list(),
        async { if features.has(Feature::V2Api) { when(depth.contents, client.v2_content()).await } else { None } },
        when(depth.contents, from_metrics),
    );
    let (keys, auth, metrics) = match contents {
        Some((keys, auth, metrics)) => (Some(keys), auth, metrics),
        None => (None, None, None),
    };
    let (version, mut health, mut alarms) = version?;
    let status = status?;
    // A learner serves few calls. Its refusal of the others says nothing about its health; what counts is whether it
    // follows a leader.
    let refused = |error: &EtcdError| status.is_learner && error.is_for_voters();
    let members = match list {
        Err(error) if refused(&error) => Vec::new(),
        list => list?,
    };
    if alarms.as_ref().and_then(|alarms| alarms.as_ref().err()).is_some_and(refused) {
        alarms = None;
    }
    if let Some(Ok(Health::Unhealthy { said: message })) = &health
        && status.is_learner
        && status.leader.is_some()
        && message.contains(NOT_FOR_LEARNERS)
    {
        health = Some(Ok(Health::Healthy));
    }
    let denied = match [denial(&keys), denial(&v2_keys), denial(&alarms)].into_iter().flatten().next() {
        None if matches!(auth, Some(AuthState::On | AuthState::Unknown)) => {
            let has_quorum = !status.is_learner && matches!(health, Some(Ok(Health::Healthy)));
            denial(&Some(has_root_role(client, has_quorum).await))
        }
        denied => denied,
    };
    let mut problems = HealthProblems::default();
    problems.health(health);
    let mut known_alarms: Vec<Alarm> = status.errors.iter().filter_map(|message| parse_alarm(message)).collect();
    known_alarms.extend(problems.ok_or_record("its alarms cannot be read", alarms).unwrap_or_default());
    known_alarms.order();
    known_alarms.dedup();
    Ok(EtcdFacts {
        member_id: status.member_id,
        cluster_id: status.cluster_id,
        server_version: version.server,
        cluster_version: version.cluster,
        storage_version: version.storage,
        downgrade_to: status.downgrade_to,
        leader: status.leader,
        raft_term: Some(status.raft_term),
        raft_index: Some(status.raft_index),
        raft_applied_index: status.raft_applied_index,
        revision: Some(status.revision),
        db_size: Some(status.db_size),
        db_size_in_use: status.db_size_in_use,
        is_learner: status.is_learner,
        members: members.into(),
        alarms: known_alarms,
        v3_keys: problems.unless_denied("its keys cannot be counted", keys),
        v2_others: other_v2_content(&v2_keys),
        v2_size: v2_size(&v2_keys),
        v2_keys: problems.unless_unsupported("its v2 keys cannot be counted", v2_key_count(v2_keys)),
        hash_kv: None,
        watch_streams: metrics.as_ref().and_then(|metrics| metrics.watch_streams),
        metrics: metrics.map(Into::into),
        denied: denied.as_ref().map(|denied| denied.observed.clone()),
        denied_hints: denied.map(|denied| denied.fixes.clone()).unwrap_or_default(),
        auth_enabled: auth.and_then(|state| match state {
            AuthState::On => Some(true),
            AuthState::Off => Some(false),
            AuthState::Unknown => None,
        }),
        unhealthy: problems.into_ill_health(),
    })
}

/// The result of querying the v2 store, if it was queried.
type Content = Option<Result<V2Content, EtcdError>>;

fn other_v2_content(content: &Content) -> Vec<String> {
    content.as_ref().and_then(|content| content.as_ref().ok()).map(|content| content.others.clone()).unwrap_or_default()
}

fn v2_size(content: &Content) -> Option<Bytes> {
    Some(content.as_ref()?.as_ref().ok()?.size)
}

fn v2_key_count(content: Content) -> Option<Result<u64, EtcdError>> {
    content.map(|content| content.map(|content| content.keys))
}

/// Queries `/health`, unless that would append a raft entry that some member might not know. In that case a quorum read
/// gives the same answer, and it appends nothing in any affected version.
async fn health(
    client: &Client,
    version: &VersionAnswer,
    is_v2_served: Option<Result<bool, EtcdError>>,
    depth: Depth,
    knowledge: &Knowledge,
) -> Result<Health, EtcdError> {
    let features = knowledge.features(&version.server);
    if features.has(Feature::HealthWaitsForLog) {
        return health_by_log(client, depth).await;
    }
    let known = knowledge.all_apply(Feature::AppliesV2Entries, &version.server, version.cluster.as_ref());
    let writes = if known {
        false
    } else if features.has(Feature::HealthProposesEntryWithV2) {
        match is_v2_served {
            Some(is_served) => is_served?,
            None => client.v2_is_served().await?,
        }
    } else {
        features.has(Feature::HealthProposesEntry)
    };
    if writes { client.health_by_read().await } else { client.health().await }
}

/// Returns the alarms, or `None` if the request would append a raft entry that some member might not know.
async fn alarms(
    client: &Client,
    version: &VersionAnswer,
    knowledge: &Knowledge,
) -> Option<Result<Vec<Alarm>, EtcdError>> {
    if !knowledge.all_apply(Feature::AppliesAlarmEntries, &version.server, version.cluster.as_ref()) {
        return None;
    }
    for _ in 0..CLUSTER_VERSION_ATTEMPTS {
        match client.alarms().await {
            Err(EtcdError::Refused { said: message, .. }) if message.contains(NOT_CAPABLE) => {
                tokio::time::sleep(CLUSTER_VERSION_PAUSE).await;
            }
            answer => return Some(answer),
        }
    }
    Some(client.alarms().await)
}

/// A member's response to such calls before it has learned the cluster version.
const NOT_CAPABLE: &str = "not capable";

async fn query_v2(
    client: &Client,
    version: impl Future<Output = Result<VersionAnswer, EtcdError>>,
    depth: Depth,
) -> Result<EtcdFacts, EtcdError> {
    let (version, status, list, health, v2_keys) = tokio::join!(
        version,
        client.v2_status(),
        client.v2_members(),
        when(depth.health, health_by_log(client, depth)),
        when(depth.contents, client.v2_content()),
    );
    let version = version?;
    let status = status?;
    let list = list?;
    let denied = denial(&v2_keys);
    let mut problems = HealthProblems::default();
    problems.health(health);
    Ok(EtcdFacts {
        member_id: status.member_id,
        cluster_id: status.cluster_id,
        server_version: version.server,
        cluster_version: version.cluster,
        storage_version: version.storage,
        downgrade_to: None,
        leader: status.leader,
        raft_term: Some(status.raft_term),
        raft_index: Some(status.raft_index),
        raft_applied_index: None,
        revision: None,
        db_size: None,
        db_size_in_use: None,
        is_learner: false,
        members: list.into(),
        alarms: Vec::new(),
        v3_keys: None,
        v2_others: other_v2_content(&v2_keys),
        v2_size: v2_size(&v2_keys),
        v2_keys: problems.unless_denied("its v2 keys cannot be counted", v2_key_count(v2_keys)),
        hash_kv: None,
        watch_streams: None,
        metrics: None,
        auth_enabled: None,
        denied: denied.as_ref().map(|denied| denied.observed.clone()),
        denied_hints: denied.map(|denied| denied.fixes.clone()).unwrap_or_default(),
        unhealthy: problems.into_ill_health(),
    })
}

/// How long a quorum read may take before `/health` is queried instead. etcd normally responds in a few milliseconds.
const QUORUM_READ_TIMEOUT: Duration = Duration::from_millis(250);
/// How many times a full observation then queries `/health`. It reports unhealthy if the raft index stalls for 750 ms,
/// which happens while such a member writes a raft snapshot (etcd 2.1, `etcdhttp/client.go`, `healthHandler`).
const HEALTH_ATTEMPTS: u32 = 3;

/// Checks the health of a member whose `/health` waits for the raft log to grow (`health-waits-for-log`), which takes
/// 250 to 750 ms. A quorum read goes through the log, so its success proves the same. `/health` is only queried for the
/// cause if that read fails.
async fn health_by_log(client: &Client, depth: Depth) -> Result<Health, EtcdError> {
    if let Ok(Ok(())) = tokio::time::timeout(QUORUM_READ_TIMEOUT, client.v2_ask_quorum()).await {
        return Ok(Health::Healthy);
    }
    let attempts = match depth.contents {
        Toggle::On => HEALTH_ATTEMPTS,
        // A caller that polls will retry anyway.
        Toggle::Off => 1,
    };
    let mut health = client.health().await;
    for _ in 1..attempts {
        if !matches!(health, Ok(Health::Unhealthy { .. })) {
            break;
        }
        health = client.health().await;
    }
    health
}

/// Up to this many keys are counted by a request. It walks the member's whole index, and writes wait meanwhile.
const MAX_COUNTED_KEYS: u64 = 20_000;

async fn key_count(client: &Client, metrics: Option<&Metrics>) -> Result<u64, EtcdError> {
    match metrics.and_then(|metrics| metrics.keys) {
        Some(keys) if keys > MAX_COUNTED_KEYS => Ok(keys),
        _ => client.count_keys(Consistency::Serializable).await,
    }
}

async fn auth_state(client: &Client, metrics: Option<&Metrics>, features: &Features) -> Result<AuthState, EtcdError> {
    if client.login().is_none() && metrics.is_some_and(Metrics::shows_no_users) {
        return Ok(AuthState::Off);
    }
    match client.auth_state().await {
        Ok(AuthState::Unknown) if features.has(Feature::LoginTellsOff) => client.auth_state_by_login().await,
        state => state,
    }
}

/// Listing the users needs the same role as a snapshot, and does not look like a failure in etcd's metrics. But it needs
/// a quorum.
async fn has_root_role(client: &Client, has_quorum: bool) -> Result<(), EtcdError> {
    if has_quorum && client.users().await.is_ok() {
        return Ok(());
    }
    client.may_take_snapshots().await
}

/// Returns the error message if the request was denied.
fn denial<T>(answer: &Option<Result<T, EtcdError>>) -> Option<Problem> {
    match answer {
        Some(Err(error @ EtcdError::Denied { .. })) => Some(error.problem()),
        Some(Err(_) | Ok(_)) | None => None,
    }
}

async fn when<T>(wanted: Toggle, request: impl Future<Output = T>) -> Option<T> {
    match wanted {
        Toggle::On => Some(request.await),
        Toggle::Off => None,
    }
}

/// The reasons why a member does not count as healthy. A failed read is one of them, so that it is not mistaken for an
/// empty result.
#[derive(Default)]
struct HealthProblems {
    messages: Vec<String>,
    timeouts: usize,
}

impl HealthProblems {
    fn health(&mut self, health: Option<Result<Health, EtcdError>>) {
        match health {
            None | Some(Ok(Health::Healthy)) => {}
            Some(Ok(Health::Unhealthy { said: message })) => self.messages.push(message),
            Some(Err(error)) => self.record_error(error.problem().observed, &error),
        }
    }

    fn record_error(&mut self, message: String, error: &EtcdError) {
        self.messages.push(message);
        self.timeouts += usize::from(matches!(error, EtcdError::Deadline { .. } | EtcdError::NoQuorum { .. }));
    }

    fn ok_or_record<T>(&mut self, what: &str, answer: Option<Result<T, EtcdError>>) -> Option<T> {
        match answer? {
            Ok(value) => Some(value),
            Err(error) => {
                self.record_error(format!("{what}: {}", error.problem().observed), &error);
                None
            }
        }
    }

    /// Like [`Self::ok_or_record`], but ignores a denial, which is reported separately. Key counts say nothing about a
    /// member's health, unlike its health check and alarms, which must be known.
    fn unless_denied<T>(&mut self, what: &str, answer: Option<Result<T, EtcdError>>) -> Option<T> {
        match answer {
            Some(Err(EtcdError::Denied { .. })) => None,
            answer => self.ok_or_record(what, answer),
        }
    }

    fn unless_unsupported<T>(&mut self, what: &str, answer: Option<Result<T, EtcdError>>) -> Option<T> {
        match answer {
            Some(Err(error)) if error.is_unsupported() => None,
            answer => self.unless_denied(what, answer),
        }
    }

    fn into_ill_health(self) -> Option<IllHealth> {
        match self.messages.len() {
            0 => None,
            count if count == self.timeouts => Some(IllHealth::TimedOut(self.messages.join("; "))),
            _ => Some(IllHealth::Reported(self.messages.join("; "))),
        }
    }
}

/// Parses an alarm from the errors in a status response (3.4+): `memberID:10276657743932975437 alarm:NOSPACE `.
fn parse_alarm(message: &str) -> Option<Alarm> {
    let mut member = None;
    let mut kind = None;
    for word in message.split_ascii_whitespace() {
        if let Some(id) = word.strip_prefix("memberID:") {
            member = id.parse().ok().map(MemberId);
        } else if let Some(name) = word.strip_prefix("alarm:") {
            kind = Some(name.to_owned());
        }
    }
    Some(Alarm { member: member?, kind: kind? })
}

/// Requests `HashKV` at the lowest observed revision, concurrently from all members that support it.
pub async fn compare_hashes(members: Vec<(&Client, &mut EtcdFacts)>, knowledge: &Knowledge) {
    let Some(revision) = members.iter().filter_map(|(_, facts)| facts.revision).min() else { return };
    // Revision zero would mean each member's own latest revision.
    if revision == Revision(0) {
        return;
    }
    let each = members.into_iter().filter(|(_, facts)| knowledge.features(&facts.server_version).has(Feature::HashKv));
    join_all(each.map(async |(client, facts)| facts.hash_kv = client.hash_kv(revision).await.ok())).await;
}

/// The number of retries, and the pause between them, while members report different cluster versions or none. Each
/// member reports a new cluster version when it applies that entry, so they briefly disagree after a change.
const CLUSTER_VERSION_ATTEMPTS: u32 = 20;
const CLUSTER_VERSION_PAUSE: Duration = Duration::from_millis(150);

/// Polls until all responding members report the same cluster version. If they never agree, the facts keep each
/// member's last response.
pub async fn settle_cluster_version(mut members: Vec<(&Client, &mut EtcdFacts)>, knowledge: &Knowledge) {
    if pin_cluster_version_for_2_0(members.iter_mut().map(|(_, facts)| &mut **facts), knowledge) {
        return;
    }
    settle_with(members, CLUSTER_VERSION_PAUSE).await;
}

/// Sets the cluster version if a member runs 2.0, and returns whether one does. 2.0 has no cluster version, and newer
/// members decide none while it is present, so the cluster is at that member's minor version.
fn pin_cluster_version_for_2_0<'f>(members: impl Iterator<Item = &'f mut EtcdFacts>, knowledge: &Knowledge) -> bool {
    let mut members: Vec<&mut EtcdFacts> = members.collect();
    let versions = members.iter().map(|facts| &facts.server_version);
    let lowest = versions.filter(|version| !knowledge.features(version).has(Feature::VersionIsJson)).min();
    let Some(minor) = lowest.map(Version::minor) else { return false };
    for facts in &mut members {
        facts.cluster_version = Some(Version::new(minor.major(), minor.number(), 0));
    }
    true
}

async fn settle_with(mut members: Vec<(&Client, &mut EtcdFacts)>, pause: Duration) {
    for _ in 0..CLUSTER_VERSION_ATTEMPTS {
        let reported = |facts: &EtcdFacts| facts.cluster_version.clone();
        let first = members.first().and_then(|(_, facts)| reported(facts));
        if members.iter().all(|(_, facts)| first.is_some() && reported(facts) == first) {
            return;
        }
        tokio::time::sleep(pause).await;
        join_all(members.iter_mut().map(async |(client, facts)| {
            if let Ok(version) = client.version().await {
                facts.cluster_version = version.cluster;
                facts.storage_version = version.storage;
            }
        }))
        .await;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;
    use crate::etcd::testing;
    use crate::plan::tests::builders::healthy;

    /// A gate must not pass if health or alarms are denied. A denied key count says nothing about the member.
    #[test]
    fn denied_requests_do_not_count_as_healthy() {
        let denied = || EtcdError::Denied {
            endpoint: "m1".to_owned(),
            request: "Alarm".to_owned(),
            denial: crate::etcd::Denial::NoUser,
            to: "a client without a user".to_owned(),
            fix: "set `user`".to_owned(),
        };
        let message_after = |record: &dyn Fn(&mut HealthProblems)| {
            let mut problems = HealthProblems::default();
            record(&mut problems);
            problems.into_ill_health()
        };
        assert!(message_after(&|problems| problems.health(Some(Err(denied())))).is_some());
        let alarms = message_after(&|problems| {
            assert!(problems.ok_or_record::<()>("its alarms", Some(Err(denied()))).is_none())
        });
        assert_eq!(alarms.unwrap().to_string(), "its alarms: m1: Alarm: denied to a client without a user");
        assert_eq!(
            message_after(&|problems| assert!(problems.unless_denied::<()>("its keys", Some(Err(denied()))).is_none())),
            None
        );
    }

    /// Mocks a member that returns the responses in order and then repeats the last one. Also returns a request
    /// counter.
    async fn mock_member(answers: Vec<(&'static str, String)>) -> (Client, Arc<AtomicUsize>) {
        let requests = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&requests);
        let port = testing::serve(move |mut stream: tokio::net::TcpStream| {
            let number = counter.fetch_add(1, Ordering::Relaxed).min(answers.len() - 1);
            let (status, body) = answers[number].clone();
            async move {
                let mut request = [0; 4096];
                let _ = stream.read(&mut request).await;
                let length = body.len();
                let answer =
                    format!("HTTP/1.1 {status}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n{body}");
                let _ = stream.write_all(answer.as_bytes()).await;
                let _ = stream.shutdown().await;
            }
        })
        .await;
        (testing::client(port, None, Duration::from_secs(5)), requests)
    }

    /// Runs [`health_by_log`] on a member that fails the quorum read and then reports unhealthy the given number of
    /// times. Also returns the number of requests.
    async fn health_after(failures: usize, contents: Toggle) -> (Health, usize) {
        let verdict = |status, verdict| (status, format!("{{\"health\": \"{verdict}\"}}"));
        let late = r#"{"errorCode": 300, "message": "Raft Internal Error", "cause": "etcdserver: request timed out"}"#;
        let mut answers = vec![("500 Internal Server Error", late.to_owned())];
        answers.extend(vec![verdict("503 Service Unavailable", "false"); failures]);
        answers.push(verdict("200 OK", "true"));
        health_of(answers, contents).await
    }

    async fn health_of(answers: Vec<(&'static str, String)>, contents: Toggle) -> (Health, usize) {
        let (client, requests) = mock_member(answers).await;
        let health = health_by_log(&client, Depth { health: Toggle::On, contents }).await.unwrap();
        (health, requests.load(Ordering::Relaxed))
    }

    /// Returns the settled cluster version and the request count for three members that report these versions in order.
    async fn settled(reported: [&[&str]; 3]) -> Vec<(Option<String>, usize)> {
        let mut members = Vec::new();
        for ((versions, view), number) in reported.iter().zip(healthy("3.1.20").inventory.members).zip(1..) {
            let answer = |version| ("200 OK", format!(r#"{{"etcdserver": "3.1.20", "etcdcluster": "{version}"}}"#));
            let (client, requests) = mock_member(versions.iter().map(answer).collect()).await;
            let Observed::Known(mut facts) = view.etcd else { panic!("m{number} is unresponsive") };
            facts.cluster_version = client.version().await.unwrap().cluster;
            members.push((client, facts, requests));
        }
        let each = members.iter_mut().map(|(client, facts, _)| (&*client, facts));
        settle_with(each.collect(), Duration::ZERO).await;
        let reported = members.iter().map(|(_, facts, requests)| {
            (facts.cluster_version.as_ref().map(ToString::to_string), requests.load(Ordering::Relaxed))
        });
        reported.collect()
    }

    #[tokio::test]
    async fn cluster_version_is_polled_until_members_agree() {
        let version = |text: &str| Some(text.to_owned());
        assert_eq!(settled([&["3.1.0"], &["3.1.0"], &["3.1.0"]]).await, vec![(version("3.1.0"), 1); 3]);
        let young = settled([&["not_decided", "not_decided", "3.0.0"], &["3.0.0"], &["not_decided", "3.0.0"]]).await;
        assert_eq!(young, vec![(version("3.0.0"), 3); 3]);
        let moving = settled([&["3.1.0", "3.2.0"], &["3.2.0"], &["3.2.0"]]).await;
        assert_eq!(moving, vec![(version("3.2.0"), 2); 3]);
        let differing = settled([&["3.1.0"], &["3.2.0"], &["3.2.0"]]).await;
        assert_eq!(differing[0], (version("3.1.0"), 1 + CLUSTER_VERSION_ATTEMPTS as usize));
    }

    #[tokio::test]
    async fn a_cluster_with_a_member_of_2_0_is_at_2_0() {
        let mut members = Vec::new();
        for view in healthy("2.1.3").runs("m2", "2.0.13").inventory.members {
            let (client, requests) = mock_member(Vec::new()).await;
            let Observed::Known(facts) = view.etcd else { panic!("{} is unresponsive", view.name) };
            members.push((client, EtcdFacts { cluster_version: None, ..facts }, requests));
        }
        let each = members.iter_mut().map(|(client, facts, _)| (&*client, facts));
        settle_cluster_version(each.collect(), &Knowledge::embedded().unwrap()).await;
        for (_, facts, requests) in members {
            assert_eq!(facts.cluster_version.unwrap().to_string(), "2.0.0");
            assert_eq!(requests.load(Ordering::Relaxed), 0);
        }
    }

    #[tokio::test]
    async fn successful_quorum_read_means_healthy() {
        let no_such_key = r#"{"errorCode": 100, "message": "Key not found", "cause": "/x", "index": 7}"#;
        let answers = vec![("404 Not Found", no_such_key.to_owned()), ("503 Service Unavailable", String::new())];
        assert_eq!(health_of(answers, Toggle::On).await, (Health::Healthy, 1));
    }

    #[tokio::test]
    async fn full_observation_retries_an_unhealthy_2_x() {
        assert_eq!(health_after(0, Toggle::On).await, (Health::Healthy, 2));
        assert_eq!(health_after(2, Toggle::On).await, (Health::Healthy, 4));
        assert!(matches!(health_after(9, Toggle::On).await, (Health::Unhealthy { .. }, 4)));
        assert!(matches!(health_after(1, Toggle::Off).await, (Health::Unhealthy { .. }, 2)));
    }

    #[test]
    fn alarms_are_parsed_from_status_errors() {
        let alarm = parse_alarm("memberID:255 alarm:NOSPACE ").unwrap();
        assert_eq!((alarm.member, alarm.kind.as_str()), (MemberId(255), "NOSPACE"));
        assert_eq!(parse_alarm("etcdserver: no leader"), None);
    }
}
