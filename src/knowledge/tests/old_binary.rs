//! Checks that the real old binary, started on the new version's data, behaves as the rung's rollback rule says.

use std::time::Duration;

use super::super::OldBinary;
use super::{knowledge, version};
use crate::etcd::testing::{RealMember, eventually, release};

const CLUSTER_VERSION_TIMEOUT: Duration = Duration::from_secs(30);
const EXIT_TIMEOUT: Duration = Duration::from_secs(30);

async fn the_old_binary_matches_the_rollback_rule(from: &str, to: &str) {
    let old = release(from);
    let new = release(to);
    let from = version(from);
    let to = version(to);
    let knowledge = knowledge();
    let rung = knowledge.rung(from.minor(), to.minor()).unwrap();
    let mut member = RealMember::start(&new, &[]).await;
    let client = member.client();
    eventually("the cluster version is decided", CLUSTER_VERSION_TIMEOUT, || async {
        match client.version().await {
            Ok(reported) if reported.cluster.as_ref().is_some_and(|cluster| cluster.minor() == to.minor()) => Ok(()),
            Ok(reported) => Err(format!("{:?}", reported.cluster)),
            Err(error) => Err(error.to_string()),
        }
    })
    .await;
    client.close().await;
    member.replace(&old).await;
    match &rung.rollback.old_binary {
        OldBinary::StartsSilently {} => member.await_healthy().await,
        OldBinary::Refuses { exit_code, message } => {
            let (code, log) =
                member.wait_for_exit(EXIT_TIMEOUT).await.unwrap_or_else(|| panic!("{from} still runs on data of {to}"));
            assert_eq!(code, Some(*exit_code), "exit code of {from} on data of {to}; its log: {log}");
            let message = regex::Regex::new(message).unwrap();
            assert!(message.is_match(&log), "no log line of {from} matches {message}: {log}");
        }
    }
}

macro_rules! the_old_binary_matches_the_rollback_rule {
    ($($name:ident $from:literal $to:literal)*) => {$(
        #[tokio::test]
        #[ignore = "needs etcd"]
        async fn $name() {
            the_old_binary_matches_the_rollback_rule($from, $to).await;
        }
    )*};
}

the_old_binary_matches_the_rollback_rule! {
    of_2_1_after_2_2 "2.1.1" "2.2.5"
    of_2_2_after_2_3 "2.2.5" "2.3.8"
    of_2_3_after_3_0 "2.3.8" "3.0.17"
    of_3_0_after_3_1 "3.0.17" "3.1.20"
    of_3_1_after_3_2 "3.1.20" "3.2.32"
    of_3_2_after_3_3 "3.2.32" "3.3.27"
    of_3_3_after_3_4 "3.3.27" "3.4.23"
    of_3_4_after_3_5 "3.4.23" "3.5.33"
    of_3_5_after_3_6 "3.5.33" "3.6.14"
    of_3_6_after_3_7 "3.6.14" "3.7.1"
    of_3_7_after_3_8 "3.7.1" "3.8.0-alpha.0"
}
