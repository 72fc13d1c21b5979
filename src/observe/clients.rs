//! Recognizes clients by their keys.

use serde::Deserialize;

use crate::etcd::is_from_patroni;
use crate::facts::clients::KnownClients;
use crate::facts::survey::Survey;
use crate::observe::Observation;
use crate::units::host_text::sanitize;

/// Patroni has about eight keys for each of its clusters. A longer read could stall the member.
const MAX_PATRONI_KEYS: i64 = 2000;

#[derive(Deserialize)]
struct PatroniNode {
    version: String,
}

/// Finds nothing if the keys cannot be read. The plan still reports the change that concerns such clients.
pub(crate) async fn look_up(observation: &Observation) -> KnownClients {
    let survey = Survey::from_inventory(&observation.inventory);
    let Some(client) = survey.leader().and_then(|leader| observation.clients.get(leader)) else {
        return KnownClients::default();
    };
    let (services, apisix) =
        tokio::join!(client.keys_below("/service", MAX_PATRONI_KEYS), client.keys_below("/apisix", 1));
    let mut found = KnownClients { has_apisix: apisix.is_ok_and(|keys| !keys.is_empty()), ..KnownClients::default() };
    for record in services.unwrap_or_default().iter().filter(|record| is_from_patroni(&record.key, &record.value)) {
        let node = serde_json::from_slice::<PatroniNode>(&record.value).ok();
        found.patroni.insert(sanitize(&record.key), node.and_then(|node| node.version.parse().ok()));
    }
    found
}
