//! Exported items that only earlier releases need.

use crate::etcd::client::Client;
use crate::units::renamed_methods;

renamed_methods! {
    impl Client {
        fn apart(&self, deadline: std::time::Duration) -> Self => self.detached(deadline);
        async fn lets_in_without_password(&self, user: &str) -> bool => self.authenticates_without_password(user).await;
    }
}
