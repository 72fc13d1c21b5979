//! Warns of the clients that authentication and client certificates lock out together.

use crate::plan::model::Note;
use crate::plan::rules::PlanRule;
use crate::units::{Problem, fix, quorate};

/// For the stage after which authentication and `client-cert-auth` are both on.
pub fn warning() -> Note {
    let text = Problem::observed(
        "clients of the JSON gateway, such as Patroni and APISIX, will be locked out if their certificate has a \
         common name",
    )
    .fix(fix!("Give them one from ", quorate!("cert", "client", "NAME", "-no-common-name"), " first"));
    Note::of(PlanRule::GatewayClients, text)
}
