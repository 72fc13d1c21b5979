//! Awaits one future for each member of a cluster.
//!
//! Every wake-up polls all unfinished futures, as `futures_util` does for up to 30. Its functions also bring a scheduler for
//! longer lists, once for each type of future. For thousands of futures, use a buffered stream.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

/// Returns the outputs in the order of the futures.
pub(crate) fn join_all<I: IntoIterator<Item: Future>>(futures: I) -> JoinAll<I::Item> {
    let mut all = JoinAll { futures: Vec::new(), outputs: Vec::new() };
    for future in futures {
        all.futures.push(Box::pin(future));
        all.outputs.push(None);
    }
    all
}

/// Like [`join_all`], but the first error ends the wait.
pub(crate) fn try_join_all<I: IntoIterator<Item: Future>>(futures: I) -> TryJoinAll<I::Item> {
    TryJoinAll(join_all(futures))
}

#[must_use]
pub(crate) struct JoinAll<F: Future> {
    futures: Vec<Pin<Box<F>>>,
    outputs: Vec<Option<F::Output>>,
}

/// The outputs are never pinned.
impl<F: Future> Unpin for JoinAll<F> {}

impl<F: Future> JoinAll<F> {
    /// Returns all outputs, or only the first for which `ends_wait` holds.
    fn poll_until(&mut self, context: &mut Context<'_>, ends_wait: fn(&F::Output) -> bool) -> Poll<Vec<F::Output>> {
        let mut is_pending = false;
        for index in 0..self.futures.len() {
            if self.outputs[index].is_some() {
                continue;
            }
            match self.futures[index].as_mut().poll(context) {
                Poll::Ready(output) if ends_wait(&output) => return Poll::Ready(vec![output]),
                Poll::Ready(output) => self.outputs[index] = Some(output),
                Poll::Pending => is_pending = true,
            }
        }
        if is_pending {
            return Poll::Pending;
        }
        let mut outputs = Vec::new();
        for output in &mut self.outputs {
            if let Some(output) = output.take() {
                outputs.push(output);
            }
        }
        Poll::Ready(outputs)
    }
}

impl<F: Future> Future for JoinAll<F> {
    type Output = Vec<F::Output>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.get_mut().poll_until(context, |_| false)
    }
}

#[must_use]
pub(crate) struct TryJoinAll<F: Future>(JoinAll<F>);

impl<T, E, F: Future<Output = Result<T, E>>> Future for TryJoinAll<F> {
    type Output = Result<Vec<T>, E>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let results = ready!(self.get_mut().0.poll_until(context, Result::is_err));
        Poll::Ready(results.into_iter().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn outputs_keep_their_order_although_each_future_waits_for_the_next() {
        let turn = tokio::sync::watch::Sender::new(299);
        let each = (0..300).map(async |number| {
            turn.subscribe().wait_for(|turn| *turn == number).await.unwrap();
            turn.send_replace(number - 1);
            number
        });
        assert_eq!(join_all(each).await, Vec::from_iter(0..300));
    }

    #[tokio::test]
    async fn an_error_does_not_wait_for_earlier_futures() {
        let each = (0..3).map(async |number| match number {
            0 => Ok(number),
            1 => std::future::pending().await,
            _ => Err(number),
        });
        assert_eq!(try_join_all(each).await, Err(2));
    }
}
