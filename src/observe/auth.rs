//! Looks up the users and roles, and tries the declared passwords.

use std::collections::BTreeSet;

use super::Observation;
use crate::etcd::{Client, EtcdError};
use crate::facts::auth::AuthFacts;
use crate::facts::inventory::Observed;
use crate::spec::model::Cluster;
use crate::units::Hinted;

pub(crate) async fn look_up(cluster: &Cluster, observation: &mut Observation) {
    let mut views = observation.inventory.members.iter();
    let voter = views.find(|view| view.etcd.known().is_some_and(|etcd| etcd.leader.is_some() && !etcd.is_learner));
    let mut facts = match voter.and_then(|view| observation.clients.get(&view.name)) {
        Some(client) => query(cluster, client).await.map_err(|error| error.problem().observed),
        None => Err("no member responds with a leader".to_owned()),
    };
    if let Ok(facts) = &mut facts {
        facts.certificate_users = observation.clients.values().filter_map(Client::certificate_user).collect();
    }
    observation.inventory.auth = Some(facts.map_or_else(|why| Observed::Unknown { why }, Observed::Known));
}

async fn query(cluster: &Cluster, client: &Client) -> Result<AuthFacts, EtcdError> {
    let accounts = client.accounts().await?;
    let mut wrong_passwords = BTreeSet::new();
    if accounts.is_enabled {
        for user in accounts.users.keys() {
            if let Some(password) = cluster.password_of(user)
                && !client.accepts_password(user, password).await?
            {
                wrong_passwords.insert(user.clone());
            }
        }
    }
    Ok(AuthFacts { accounts, wrong_passwords, certificate_users: BTreeSet::new() })
}
