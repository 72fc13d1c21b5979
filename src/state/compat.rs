//! Exported items that only earlier releases need.

use crate::state::holder::Holder;
use crate::state::lock::LockSeen;
use crate::state::{State, StateError};
use crate::units::{ClusterName, renamed_methods};

renamed_methods! {
    impl Holder {
        fn lives(&self) -> bool => self.is_running();
    }
    impl State {
        fn look_at_lock(&self) -> Result<LockSeen, StateError> => self.lock_status();
        fn keep_seen_files(&self, text: &[u8]) => self.save_seen_files(text);
        fn as_left(&self, cluster: &ClusterName) -> Vec<u8> => self.baseline(cluster);
        fn keep_as_left(&self, cluster: &ClusterName, text: &[u8]) => self.save_baseline(cluster, text);
    }
}
