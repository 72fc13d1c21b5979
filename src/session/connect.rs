//! Connects to all hosts in parallel. Members on the same host share a connection.

use std::collections::BTreeMap;
use std::path::Path;

use crate::erased::{CollectMap as _, try_join_all};
use crate::facts::inventory::Unobserved;
use crate::host::Host;
use crate::spec::model::{Cluster, Connection};
use crate::units::{Hinted, MemberName};

/// Each member's connection, or the reason that it failed. An unreachable host is a fact, not an error.
pub(crate) type Hosts = BTreeMap<MemberName, Result<Host, Unobserved>>;

/// Opens each distinct connection, and calls `then` on it as soon as it is open. Returns the results for the
/// connections that opened. The first error from `then` cancels the rest.
pub(crate) async fn connect_each<T, E>(
    cluster: &Cluster,
    socket_dir: &Path,
    then: impl AsyncFn(&Connection, &Host) -> Result<T, E>,
) -> Result<(Hosts, Vec<T>), E> {
    let mut distinct: Vec<&Connection> = Vec::new();
    for member in &cluster.members {
        if !distinct.contains(&&member.connection) {
            distinct.push(&member.connection);
        }
    }
    let each = distinct.iter().map(async |connection| match Host::open(connection, socket_dir).await {
        Ok(host) => then(connection, &host).await.map(|done| (Ok(host), Some(done))),
        Err(failure) if failure.is_unanswered => Ok((Err(failure.error.problem().into()), None)),
        Err(failure) => Ok((Err(Unobserved::host_denied(failure.error.problem())), None)),
    });
    let (opened, done): (Vec<_>, Vec<_>) = try_join_all(each).await?.into_iter().unzip();
    let host_of = |connection: &Connection| {
        distinct
            .iter()
            .position(|other| *other == connection)
            .and_then(|at| opened.get(at))
            .cloned()
            .unwrap_or_else(|| Err(Unobserved::no_answer("no connection was attempted".to_owned())))
    };
    let hosts = cluster.members.iter().map(|member| (member.name.clone(), host_of(&member.connection))).collect_map();
    Ok((hosts, done.into_iter().flatten().collect()))
}
