//! Declares an interface of the executor together with its real implementation, which only forwards.

/// Defines a trait, and implements it for one type with the expression after each `=>`. The simulator has the other
/// implementation.
macro_rules! interface {
    (
        $(#[$doc:meta])* trait $name:ident for $real:ty {
            $($(#[$about:meta])* $($method:ident)+ ($($parameter:tt)*) $(-> $output:ty)? => $call:expr;)+
        }
        $(provided { $($provided:tt)+ })?
    ) => {
        $(#[$doc])*
        #[async_trait::async_trait(?Send)]
        pub(crate) trait $name: Send + Sync {
            $($(#[$about])* $($method)+ ($($parameter)*) $(-> $output)?;)+
            $($($provided)+)?
        }

        #[async_trait::async_trait(?Send)]
        impl $name for $real {
            $($($method)+ ($($parameter)*) $(-> $output)? { $call })+
        }
    };
}
pub(crate) use interface;
