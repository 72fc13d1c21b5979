//! Decides how to reach a cluster whose members are not adopted, and what to report if that fails too.

use super::external::Attempt;
use super::{ImportRequest, Obstacles};
use crate::facts::inventory::Inventory;

/// How to reach the members without their hosts.
pub(crate) struct Direct {
    /// TLS files on this machine, as in [`ImportRequest::certificates`].
    pub certificates: Vec<(&'static str, String)>,
    /// The user does not want the members adopted.
    pub is_wanted: bool,
    /// The user has given SSH options.
    pub has_ssh: bool,
}

/// The ways to import a cluster with runtime "external".
pub(crate) struct Fallback {
    /// In the order in which to try them.
    pub attempts: Vec<Attempt>,
    /// Why the members cannot be adopted, if that was tried.
    adoption: Option<Obstacles>,
    /// The user has given the members' URLs.
    has_urls: bool,
}

impl Fallback {
    /// `observed` is the last observation of the failed adoption.
    pub fn new(
        request: &ImportRequest,
        direct: &Direct,
        adoption: Option<Obstacles>,
        observed: Option<&Inventory>,
    ) -> Self {
        let reason = match &adoption {
            Some(rejection) => {
                rejection.0.first().map(|reason| crate::units::one_line(&reason.observed)).unwrap_or_default()
            }
            None => "the import was given only the way to their API".to_owned(),
        };
        let from_here = Attempt::direct(request, &direct.certificates, &reason);
        let has_urls = from_here.is_some();
        let host = observed.and_then(|inventory| inventory.members.first()?.host.known());
        let is_meant_for_hosts = direct.is_wanted && (direct.has_ssh || !has_urls);
        let from_hosts =
            if host.is_some() || is_meant_for_hosts { Attempt::on_hosts(request, host, &reason) } else { Vec::new() };
        // With SSH options, a URL is meant as the host sees it.
        let attempts = if direct.has_ssh {
            from_hosts.into_iter().chain(from_here).collect()
        } else {
            from_here.into_iter().chain(from_hosts).collect()
        };
        Self { attempts, adoption, has_urls }
    }

    /// Chooses what to report from the rejections of all attempts.
    pub fn give_up(self, rejections: Vec<Obstacles>) -> Obstacles {
        // The failure of a guessed URL would only distract from why the adoption has failed.
        let was_api_meant = self.has_urls || self.adoption.is_none();
        let mut reported = self.adoption.unwrap_or_default();
        let first = self.attempts.iter().zip(rejections).find(|(attempt, _)| !attempt.guesses_distribution());
        if was_api_meant && let Some((_, rejection)) = first {
            reported.0.extend(rejection.0);
        }
        reported
    }
}
