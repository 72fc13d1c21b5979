//! Checks that all members have the same data on versions without `HashKV`. It reads every key from every member: the
//! v3 key space at one revision, and the v2 key space by the rules of [`v2_compare`], which allow for concurrent
//! writes.

use crate::backup::v2_compare;
use crate::erased::join_all;
use crate::etcd::{Comparison, Consistency, EtcdAdmin, EtcdError, KeyDigest, V2Tree};
use crate::execute::effects::compare::ProgressSink;
use crate::execute::effects::{done, failed, skipped};
use crate::execute::interfaces::environment::Environment;
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::execute::interfaces::event::Event;
use crate::journal::{Detail, KeysCompared};
use crate::knowledge::Feature;
use crate::units::{Bytes, MemberName, Version};

/// The result of comparing one key space.
enum Compared {
    /// This key space is not served.
    Nothing,
    Equal(KeysCompared),
    /// One sentence for each member that differs.
    Differs(Vec<String>),
}

/// Reads and compares all keys of all members. `version` is the oldest version that any member runs.
pub async fn compare(
    world: &Environment<'_>,
    (events, step): ProgressSink<'_>,
    members: &[(&MemberName, &dyn EtcdAdmin)],
    version: &Version,
) -> Performed {
    let features = world.knowledge.features(version);
    let slowest = world.members.values().map(|member| member.client.deadline()).max().unwrap_or_default();
    events(Event::transfer(step, None, "reading all keys of every member", Bytes(0), None, Some(slowest)));
    let v3 = if features.has(Feature::V3Api) { v3(world, members).await? } else { Compared::Nothing };
    let v2 = if features.has(Feature::V2Api) { v2(members).await? } else { Compared::Nothing };
    let mut differences = Vec::new();
    let mut equal = |key_space: Compared| match key_space {
        Compared::Nothing => None,
        Compared::Equal(keys) => Some(keys),
        Compared::Differs(why) => {
            differences.extend(why);
            None
        }
    };
    let v3 = equal(v3);
    let v2 = equal(v2);
    if !differences.is_empty() {
        let reason = format!("members have different data: {}", differences.join("; "));
        return Ok(failed(reason, Vec::new()));
    }
    if v3.is_none() && v2.is_none() {
        return Ok(skipped("the members serve neither v2 nor v3 keys"));
    }
    let members = u32::try_from(members.len()).unwrap_or(u32::MAX);
    Ok(done(Detail::KeysEqual { members, v3, v2 }))
}

/// Compares the v3 keys at one revision. A linearizable read on each member first ensures that it has that revision.
async fn v3(world: &Environment<'_>, members: &[(&MemberName, &dyn EtcdAdmin)]) -> Result<Compared, ExecuteError> {
    let Some((_, first)) = members.first() else { return Ok(Compared::Nothing) };
    let revision = first.linearizable_read().await?;
    let each = members.iter().map(async |(name, client)| {
        client.linearizable_read().await?;
        Ok::<_, EtcdError>((*name, client.digest_at(Some(revision)).await?))
    });
    let mut digests: Vec<(&MemberName, KeyDigest)> = Vec::new();
    for digest in join_all(each).await {
        match digest {
            Err(EtcdError::Compacted { .. }) => return v3_page_by_page(world, members).await,
            digest => digests.push(digest?),
        }
    }
    let Some((reference, first)) = digests.first() else { return Ok(Compared::Nothing) };
    let differences: Vec<String> = digests
        .iter()
        .filter(|(_, digest)| (digest.keys, digest.digest) != (first.keys, first.digest))
        .map(|(name, digest)| {
            format!(
                "v3 at revision {revision}: {name} has {} keys (sha256 {}), but {reference} has {} (sha256 {})",
                digest.keys,
                digest.digest.short(),
                first.keys,
                first.digest.short()
            )
        })
        .collect();
    if !differences.is_empty() {
        return Ok(Compared::Differs(differences));
    }
    Ok(Compared::Equal(KeysCompared { keys: first.keys, digest: first.digest }))
}

/// Compares page by page, for a cluster that compacts faster than all keys can be read at one revision.
async fn v3_page_by_page(
    world: &Environment<'_>,
    members: &[(&MemberName, &dyn EtcdAdmin)],
) -> Result<Compared, ExecuteError> {
    let Some(((reference, _), others)) = members.split_first() else { return Ok(Compared::Nothing) };
    let names: Vec<&MemberName> = others.iter().map(|(name, _)| *name).collect();
    Ok(match world.observer.compare_pages(reference, &names).await? {
        Comparison::Equal(digest) => Compared::Equal(KeysCompared { keys: digest.keys, digest: digest.digest }),
        Comparison::Differs(page) => Compared::Differs(vec![format!(
            "v3 at revision {}: {} differs from {reference} in key {}",
            page.revision, others[page.member].0, page.key
        )]),
    })
}

/// Reads the first member before and after the others. Each other member's state must be between those two reads.
async fn v2(members: &[(&MemberName, &dyn EtcdAdmin)]) -> Result<Compared, ExecuteError> {
    let Some(((reference, first), others)) = members.split_first() else { return Ok(Compared::Nothing) };
    let before = match first.v2_tree(Consistency::Linearizable).await {
        Err(EtcdError::V2NotServed { .. }) => return Ok(Compared::Nothing),
        tree => tree?,
    };
    let mut trees: Vec<(&MemberName, V2Tree)> = Vec::new();
    // Read sequentially, because each tree is held entirely in memory.
    for (name, client) in others {
        trees.push((name, client.v2_tree(Consistency::Linearizable).await?));
    }
    let after = first.v2_tree(Consistency::Linearizable).await?;
    let differences: Vec<String> = trees
        .iter()
        .filter_map(|(name, tree)| {
            let why = v2_compare::compare(&before, &after, tree).err()?;
            Some(format!("v2: {name} differs from {reference}: {why}"))
        })
        .collect();
    if !differences.is_empty() {
        return Ok(Compared::Differs(differences));
    }
    let digest = before.digest();
    Ok(Compared::Equal(KeysCompared { keys: digest.keys, digest: digest.digest }))
}
