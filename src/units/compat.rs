//! Exported items that only earlier releases need, and the macros that define such items in other modules.

use super::{Advised, one_line};
use crate::legacy::HINT_SEPARATOR;

impl Advised {
    /// Encodes both in one string, as some exported functions have to return them.
    pub(crate) fn pack(&self) -> String {
        self.advice.iter().fold(self.seen.clone(), |packed, hint| packed + HINT_SEPARATOR + hint)
    }

    /// Decodes such a string. Any other text is a message without hints.
    pub fn of(text: &str) -> Self {
        let mut parts = text.split(HINT_SEPARATOR).map(one_line);
        Self { seen: parts.next().unwrap_or_default(), advice: parts.collect() }
    }
}

/// Defines hidden, deprecated methods that forward to their successors.
macro_rules! renamed_methods {
    ($(impl $owner:ty { $($($name:ident)+ ($($parameter:tt)*) $(-> $output:ty)? => $call:expr;)+ })+) => {
        $(impl $owner {
            $(
                #[doc(hidden)]
                #[deprecated = concat!("use `", stringify!($call), "`")]
                pub $($name)+ ($($parameter)*) $(-> $output)? { $call }
            )+
        })+
    };
}
pub(crate) use renamed_methods;

/// Exports items of this module (`self`) or its parent (`super`) under their former names, hidden and deprecated.
macro_rules! renamed {
    ($module:ident: $($new:ident as $old:ident),+) => {
        #[doc(hidden)]
        #[deprecated = "renamed"]
        pub use $module::{$($new as $old),+};
    };
}
pub(crate) use renamed;
