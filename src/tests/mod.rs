//! Tests that span several modules.

mod stored_formats;
