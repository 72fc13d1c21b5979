//! Starts tasks as tokio's functions of the same names do.

use std::any::Any;
use std::ops::Deref;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use tokio::task::{JoinError, JoinHandle};

type AnyOutput = Box<dyn Any + Send>;

pub(crate) fn spawn(task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    tokio::spawn(task.boxed())
}

/// The work starts at once, and goes on if the result is dropped.
pub(crate) fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> BoxFuture<'static, Result<T, JoinError>> {
    let work: Box<dyn FnOnce() -> AnyOutput + Send> = Box::new(|| Box::new(work()));
    output_of(tokio::task::spawn_blocking(work))
}

fn output_of<T: 'static>(task: JoinHandle<AnyOutput>) -> BoxFuture<'static, Result<T, JoinError>> {
    // The only caller has boxed a `T`.
    Box::pin(async { Ok(*task.await?.downcast().expect("the output has the type of the work")) })
}

pub(crate) struct Runtime(pub tokio::runtime::Runtime);

impl Runtime {
    pub fn with_two_workers() -> std::io::Result<Self> {
        tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().map(Self)
    }

    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
        self.0.spawn(task.boxed())
    }

    pub fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        let future = Box::pin(future);
        let mut output = None;
        self.0.block_on(async { output = Some(future.await) }.boxed_local());
        // `block_on` returns only after the assignment.
        output.expect("the future has finished")
    }
}

impl Deref for Runtime {
    type Target = tokio::runtime::Runtime;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}
