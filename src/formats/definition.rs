//! Edits of the options in a file that also names the member's image.
//!
//! The image and the options change in separate operations, in either order. So an edit of the options is planned on a text
//! without the image's name, and is translated here to the file as it is at that moment.

use super::compose;
use crate::facts::settings::{FileEdit, SettingsKind};
use crate::units::{Sha256, image};
use crate::yaml::Node;

/// Returns the text with the edit, which it may already have, or `None` if the edit was made for another text.
pub(crate) fn edited(text: &str, edit: &FileEdit) -> Option<String> {
    // The image is the word whose masking gives one of the edit's digests.
    for word in image::words(text).into_iter().map(|word| &text[word]).chain([image::MASK]) {
        let masked = image::mask(text, word);
        match Sha256::of(masked.as_bytes()) {
            digest if digest == edit.after => return Some(text.to_owned()),
            digest if digest == edit.before => return Some(edit.apply(&masked)?.replace(image::MASK, word)),
            _ => {}
        }
    }
    if edit.kind != SettingsKind::Compose {
        return None;
    }
    let root = Node::parse(text).ok()?;
    root.get("services").entries().find_map(|(service, _)| {
        match Sha256::of(compose::section(text, service)?.as_bytes()) == edit.after {
            true => Some(text.to_owned()),
            false => compose::edit_section(text, service, edit),
        }
    })
}
