//! Warns of the clients that authentication and client certificates lock out together.

use crate::plan::model::Note;
use crate::plan::model::Plan;
use crate::plan::preconditions::needs::{Gathered, Lookup, Need, PlanResult};
use crate::plan::rules::PlanRule;
use crate::units::listed;
use crate::units::{Problem, fix, quorate};

/// For the stage after which authentication and `client-cert-auth` are both on.
pub fn warning() -> Note {
    let text = Problem::observed(
        "clients of the JSON gateway, such as Patroni and APISIX, will be locked out if their certificate has a \
         common name",
    )
    .fix(fix!("Give them one from ", quorate!("cert", "client", "NAME", "-no-common-name"), " first"));
    Note::warning(PlanRule::GatewayClients, text)
}

/// Makes that warning a decision if the cluster has the keys of such a client.
pub(crate) fn ask_if_in_use(plan: &mut Plan, gathered: &Gathered) -> PlanResult<()> {
    let Some(note) = plan.warnings.iter_mut().find(|note| note.is(PlanRule::GatewayClients)) else { return Ok(()) };
    gathered.require([Need::Lookup(Lookup::Clients)])?;
    let clients = &gathered.clients;
    let names = [(!clients.patroni.is_empty(), "Patroni"), (clients.has_apisix, "APISIX")];
    let found: Vec<&str> = names.into_iter().filter(|(is_found, _)| *is_found).map(|(_, name)| name).collect();
    if !found.is_empty() {
        note.rule = PlanRule::KnownClientLockedOut.into();
        note.observed.push_str(&format!(". The cluster has keys of {}", listed(found)));
    }
    Ok(())
}
