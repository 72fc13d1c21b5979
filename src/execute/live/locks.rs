//! A run's host locks, which are checked before each effect.

use std::sync::Arc;

use tokio::sync::Mutex;

use crate::erased::join_all;
use crate::host::{Host, HostLock, LockError};

/// One lock for each host and path. All are released when the last clone is dropped.
#[derive(Debug, Clone, Default)]
pub struct Locks(Arc<Vec<Mutex<HostLock>>>);

impl Locks {
    pub fn new(locks: Vec<HostLock>) -> Self {
        Self(Arc::new(locks.into_iter().map(Mutex::new).collect()))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Releases the locks on the other hosts. It must be called before the locks are shared.
    pub(crate) fn keep_hosts(&mut self, is_kept: impl Fn(&str) -> bool) {
        if let Some(locks) = Arc::get_mut(&mut self.0) {
            locks.retain_mut(|lock| is_kept(lock.get_mut().host()));
        }
    }

    /// Takes the locks of a rebooted host again. The locks on the other hosts have kept other runs away meanwhile.
    pub(crate) async fn take_again(&self, host: &Host) -> Result<(), LockError> {
        for lock in self.0.iter() {
            let mut lock = lock.lock().await;
            if lock.host() == host.label()
                && let Some(request) = lock.request()
            {
                *lock = host.lock(request).await?;
            }
        }
        Ok(())
    }

    /// Checks that all locks are held. The error says which one was lost, and why.
    pub async fn check(&self) -> Result<(), String> {
        let checks = self.0.iter().map(async |lock| {
            let lock = lock.lock().await;
            lock.check().await.map_err(|why| format!("lost the lock on {} ({}): {why}", lock.host(), lock.path()))
        });
        join_all(checks).await.into_iter().collect()
    }

    /// Releases the locks and waits for the hosts to confirm. If another clone still exists, they are released when it
    /// is dropped.
    pub async fn release(self) {
        let Ok(locks) = Arc::try_unwrap(self.0) else { return };
        join_all(locks.into_iter().map(|lock| lock.into_inner().release())).await;
    }
}
