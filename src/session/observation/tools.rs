//! Looks up the tools beside the members' binaries. That runs them, so it is done only if the spec updates them.

use super::connect::Hosts;
use crate::erased::join_all;
use crate::facts::inventory::{MemberView, Observed};
use crate::runtime::tools::find_tools;
use crate::spec::model::{Cluster, ToolPolicy};

pub(in crate::session) async fn look_up(cluster: &Cluster, members: &mut [MemberView], hosts: &Hosts) {
    if cluster.tools == ToolPolicy::Keep {
        return;
    }
    let lookups = members.iter_mut().map(async |view| {
        let (Some(Ok(host)), Observed::Known(facts)) = (hosts.get(&view.name), &mut view.host) else { return };
        if let Some(member) = &mut facts.member {
            member.binary.tools = Some(find_tools(host, &member.binary.path).await.map_err(|error| error.to_string()));
        }
    });
    join_all(lookups).await;
}
