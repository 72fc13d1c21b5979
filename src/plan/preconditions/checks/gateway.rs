//! Warns of the clients that authentication and client certificates lock out together.

use crate::plan::model::Note;
use crate::plan::rules::PlanRule;
use crate::units::quorate;

/// For the stage after which authentication and `client-cert-auth` are both on.
pub fn warning() -> Note {
    let text = format!(
        "clients of the JSON gateway, such as Patroni and APISIX, will be locked out if their certificate has a \
         common name. Give them one from {} first",
        quorate!("cert", "client", "NAME", "-no-common-name")
    );
    Note::new(PlanRule::GatewayClients, text)
}
