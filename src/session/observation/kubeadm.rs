//! Looks up the ConfigMap `kubeadm-config`, for a spec that keeps it up to date.

use super::connect::Hosts;
use crate::facts::inventory::{Inventory, Observed};
use crate::runtime::kubeadm;

pub(in crate::session) async fn look_up(inventory: &mut Inventory, hosts: &Hosts) {
    let mut config = Observed::Unknown { why: "no host can be reached".to_owned() };
    for view in &inventory.members {
        let (Some(Ok(host)), Some(facts)) = (hosts.get(&view.name), view.host.known()) else { continue };
        if facts.member.is_none() {
            continue;
        }
        if !facts.vitals.is_control_plane {
            config = Observed::Known(None);
            continue;
        }
        match kubeadm::read(host).await {
            Ok(local) => {
                config = Observed::Known(local);
                break;
            }
            Err(error) => config = Observed::Unknown { why: error.to_string() },
        }
    }
    inventory.kubeadm = Some(config);
}
