//! Warns that older data brings back the locks of that time, with their leases.

use crate::plan::model::{Note, WayBack};
use crate::plan::rules::PlanRule;

/// Pausing Patroni does not help, because that switch is a key too.
pub(crate) fn patroni_warning(way: WayBack) -> Note {
    let mut text = "Patroni's leader lock goes back too. If its primary has changed since, the former one promotes \
                    itself and today's is demoted. Stop Patroni on the replicas until the primary holds the lock again"
        .to_owned();
    if way == WayBack::Restore {
        text.push_str(", or add -without-leased-keys");
    }
    Note::of(PlanRule::LocksGoBack, text)
}
