//! The client that writes throughout a walk. Unlike `tools/writer`, it follows the cluster through changes of CA and through
//! restores.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::client::{Client, Endpoint};
use crate::hosts::{Port, Slot};
use crate::spec::{ADMIN, ADMIN_PASSWORD};
use crate::{Checked, FailureKind, shell};

const INTERVAL: Duration = Duration::from_millis(700);
const PREFIX: &str = "/walk/";
/// Each value has this, so that a fault can find one in the WAL.
pub const VALUE: &str = "written-by-the-walker";

struct Write {
    key: String,
    acknowledged: SystemTime,
    /// A plan has said that it would be lost, and it was.
    is_given_up: bool,
}

#[derive(Default)]
pub struct Ledger {
    writes: Mutex<Vec<Write>>,
    is_closed: AtomicBool,
}

impl Ledger {
    /// Writes until [`Self::close`] is called. It stays with an endpoint for as long as that works.
    pub fn write(&self, client: Client<'_>) {
        let mut endpoints: Vec<Endpoint> = Slot::all().flat_map(|slot| client.endpoints(slot)).collect();
        let mut token = None;
        for number in (0..).take_while(|_| !self.is_closed.load(Ordering::Relaxed)) {
            let key = format!("{PREFIX}{number:06}");
            if let Some(working) = endpoints.iter().position(|endpoint| put(client, endpoint, &key, &mut token)) {
                endpoints.rotate_left(working);
                self.writes.lock().unwrap().push(Write { key, acknowledged: SystemTime::now(), is_given_up: false });
            }
            std::thread::sleep(INTERVAL);
        }
    }

    pub fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
    }

    pub fn len(&self) -> usize {
        self.writes.lock().unwrap().len()
    }

    /// Returns the longest time without an acknowledged write, from `since` until now.
    pub fn longest_stall(&self, since: SystemTime) -> Duration {
        let writes = self.writes.lock().unwrap();
        let later = writes.iter().map(|write| write.acknowledged).filter(|at| *at > since);
        let moments: Vec<SystemTime> = [since].into_iter().chain(later).chain([SystemTime::now()]).collect();
        moments.windows(2).filter_map(|pair| pair[1].duration_since(pair[0]).ok()).max().unwrap_or_default()
    }

    /// No longer expects the writes from `since` until now.
    pub fn give_up(&self, since: SystemTime) {
        self.writes
            .lock()
            .unwrap()
            .iter_mut()
            .filter(|write| write.acknowledged >= since)
            .for_each(|write| write.is_given_up = true);
    }

    /// Reads every write back from each member that is healthy. Returns how many could be read.
    pub fn verify(&self, client: Client<'_>) -> Checked<usize> {
        let mut readers = 0;
        let expected: Vec<String> = self
            .writes
            .lock()
            .unwrap()
            .iter()
            .filter(|write| !write.is_given_up)
            .map(|write| write.key.clone())
            .collect();
        for (slot, endpoint) in Slot::all().filter_map(|slot| Some((slot, client.healthy_endpoint(slot)?))) {
            // A learner is healthy, but serves no quorum read.
            let Ok(listing) =
                shell::retry(3, || client.etcdctl(&endpoint, &["get", "--prefix", "--keys-only", PREFIX]))
            else {
                continue;
            };
            readers += 1;
            let found: BTreeSet<&str> = listing.lines().collect();
            let lost: Vec<&String> = expected.iter().filter(|key| !found.contains(key.as_str())).collect();
            if let Some(first) = lost.first() {
                return Err(
                    FailureKind::LostWrite.because(format!("{slot} lacks {} writes, from {first} on", lost.len()))
                );
            }
        }
        Ok(readers)
    }
}

/// Writes through the JSON gateway, because curl fails at once on a wrong scheme or certificate, where etcdctl keeps trying.
fn put(client: Client<'_>, endpoint: &Endpoint, key: &str, token: &mut Option<String>) -> bool {
    let post = |path: &str, body: Value, token: Option<&str>| {
        let header = format!("Authorization: {}", token.unwrap_or_default());
        client.request(endpoint, Port::Client, path, &["-m", "1.5", "-H", &header, "-d", &body.to_string()])
    };
    let body = json!({ "key": STANDARD.encode(key), "value": STANDARD.encode(VALUE) });
    match post("/v3/kv/put", body.clone(), token.as_deref()) {
        Ok(_) => return true,
        // Only a member that has responded is worth a login.
        Err(failure) if failure.detail.contains("returned error") => {}
        // A token names a raft index, and etcd waits for it. After a restore, that index may lie in the future.
        Err(failure) if failure.detail.contains("timed out") => {
            *token = None;
            return false;
        }
        Err(_) => return false,
    }
    let login = post("/v3/auth/authenticate", json!({ "name": ADMIN, "password": ADMIN_PASSWORD }), None);
    let response = login.ok().and_then(|response| serde_json::from_str::<Value>(&response).ok());
    *token = response.and_then(|response| Some(response["token"].as_str()?.to_owned()));
    post("/v3/kv/put", body, token.as_deref()).is_ok()
}
