//! Conditional writes.
//!
//! HTTP requires a quoted ETag in `If-Match`, and some stores insist on it. DigitalOcean Spaces and some versions of
//! Ceph RGW match only an unquoted one. The first successful write shows which form a store accepts.

use std::sync::OnceLock;

use object_store::path::Path;
use object_store::{ObjectStoreExt as _, PutMode, PutPayload, UpdateVersion};

use super::error::Cause;
use super::service::Objects;
use super::{Bucket, ETag, REQUEST_TIMEOUT, StoreError, retry};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ETagForm {
    AsReceived,
    Unquoted,
}

impl ETag {
    fn in_form(&self, form: ETagForm) -> Option<String> {
        let text = self.0.as_deref()?;
        Some(if form == ETagForm::Unquoted { text.trim_matches('"') } else { text }.to_owned())
    }
}

impl Bucket {
    /// Writes an object only if it has the `expected` content, or with `None`, only if it does not exist. Returns `None`
    /// if the condition failed. That also happens when a retry meets the result of its own first attempt.
    pub fn put_if(&self, key: &str, bytes: Vec<u8>, expected: Option<&ETag>) -> Result<Option<ETag>, StoreError> {
        let known_form = self.client(key)?.etag_form();
        let payload = PutPayload::from(bytes);
        let expected = expected.cloned();
        let pending = self.start(key, REQUEST_TIMEOUT, |store, path| async move {
            match expected {
                Some(expected) => replace(&*store, &path, &payload, &expected, &known_form).await,
                None => write(&*store, &path, &payload, PutMode::Create).await,
            }
        });
        pending?.wait()
    }
}

async fn replace(
    store: &dyn Objects,
    path: &Path,
    payload: &PutPayload,
    expected: &ETag,
    known_form: &OnceLock<ETagForm>,
) -> Result<Option<ETag>, Cause> {
    let if_match = |form| PutMode::Update(UpdateVersion { e_tag: expected.in_form(form), version: None });
    if let Some(&form) = known_form.get() {
        return write(store, path, payload, if_match(form)).await;
    }
    for form in [ETagForm::AsReceived, ETagForm::Unquoted] {
        // A store might ignore a malformed condition, so it gets one only after it has refused a true one.
        if form == ETagForm::Unquoted && !is_current(store, path, expected).await? {
            break;
        }
        if let Some(written) = write(store, path, payload, if_match(form)).await? {
            known_form.get_or_init(|| form);
            return Ok(Some(written));
        }
    }
    Ok(None)
}

async fn is_current(store: &dyn Objects, path: &Path, expected: &ETag) -> Result<bool, Cause> {
    match store.head(path).await.map_err(Cause::from) {
        Err(Cause::NoObject) => Ok(false),
        found => Ok(ETag(found?.e_tag).in_form(ETagForm::Unquoted) == expected.in_form(ETagForm::Unquoted)),
    }
}

/// Repeating the write is safe, because the condition fails if the first attempt was stored.
async fn write(store: &dyn Objects, path: &Path, payload: &PutPayload, mode: PutMode) -> Result<Option<ETag>, Cause> {
    let put = || store.put_opts(path, payload.clone(), mode.clone().into());
    match retry::while_interrupted(put).await.map_err(Cause::from) {
        Err(Cause::ConditionFailed) => Ok(None),
        Err(Cause::NoObject) if mode != PutMode::Create => Ok(None),
        written => Ok(Some(ETag(written?.e_tag))),
    }
}
