//! What a syntax tree cannot record about the bodies that an expansion has copied.

use std::collections::BTreeMap;

use hcl_edit::structure::Body;

use crate::spec::eval::Iterators;
use crate::spec::source::Site;

#[derive(Clone, Default)]
pub struct Origin {
    /// The iterators of the enclosing `dynamic` blocks.
    pub iterators: Iterators,
    /// The header of the `dynamic` block, if this is a copy of its content.
    pub generated_at: Option<Site>,
    /// Whether the body's own `dynamic` blocks have been expanded.
    pub is_expanded: bool,
}

/// The origins of the copies that are being decoded. The copies of one `content` block have the same text and
/// location, so they are told apart by their addresses.
#[derive(Default)]
pub struct Origins {
    by_address: BTreeMap<*const Body, Origin>,
    added: Vec<*const Body>,
}

impl Origins {
    /// Returns `None` for a body that is not a copy.
    pub fn of(&self, body: &Body) -> Option<&Origin> {
        self.by_address.get(&std::ptr::from_ref(body))
    }

    pub fn generated_at(&self, body: &Body) -> Option<Site> {
        self.of(body)?.generated_at
    }

    /// Records a body, which must neither move nor be dropped until it is forgotten.
    pub(super) fn add(&mut self, body: &Body, origin: Origin) {
        let address = std::ptr::from_ref(body);
        self.by_address.insert(address, origin);
        self.added.push(address);
    }

    /// Returns a position for [`Self::forget_after`].
    pub(super) fn mark(&self) -> usize {
        self.added.len()
    }

    pub(super) fn forget_after(&mut self, mark: usize) {
        for address in self.added.drain(mark..) {
            self.by_address.remove(&address);
        }
    }
}
