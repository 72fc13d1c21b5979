//! The end of the v2 store's content: after the backup, which holds it, and before the members stop serving it.

use crate::execute::ExecuteError;
use crate::execute::effects::{Performer, done};
use crate::journal::{Detail, EffectResult};
use crate::plan::model::{Action, Step};

/// Somebody may write while it is done: then what came is deleted as well, so often.
const MOST_ROUNDS: u32 = 3;

pub async fn delete(performer: &Performer<'_>, step: &Step) -> Result<EffectResult, ExecuteError> {
    let Action::DeleteV2Keys { through, hidden, .. } = &step.action else {
        return Err(ExecuteError::WrongStep { step: step.id });
    };
    let client = performer.world.member(through)?.client;
    let mut keys = 0;
    for _ in 0..MOST_ROUNDS {
        keys += client.v2_delete_all().await? + client.v2_delete_hidden(hidden).await?;
        client.v2_delete_accounts().await?;
        let left = client.v2_content().await?;
        if left.others.is_empty() && left.keys + client.v2_count_hidden(hidden).await? == 0 {
            return Ok(done(Detail::V2KeysDeleted { keys }));
        }
    }
    Ok(EffectResult::Failed {
        reason: format!("{keys} keys of the v2 API were deleted, and there are new ones: somebody writes them still"),
        log: Vec::new(),
        todo: vec!["stop the clients that write through the v2 API: the next version has none".to_owned()],
        cause: None,
    })
}
