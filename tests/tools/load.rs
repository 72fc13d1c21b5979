//! Writes to etcd over gRPC: to fill a cluster quickly, or to measure how long writes wait. It uses no code from the
//! quorate library.

use std::path::PathBuf;
use std::task::{Context, Poll};
use std::time::Duration;

use clap::Parser;
use futures_util::future::BoxFuture;
use http::uri::PathAndQuery;
use hyper::client::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior};
use tonic::body::Body;

type Failure = Box<dyn std::error::Error + Send + Sync>;

#[derive(Parser)]
enum Command {
    /// Write numbered keys as fast as possible, and print the seconds that it took.
    Fill {
        endpoint: String,
        #[arg(long)]
        prefix: String,
        #[arg(long)]
        keys: u64,
        #[arg(long, default_value_t = 8)]
        value_size: usize,
        #[arg(long, default_value = "constant")]
        values: Values,
        /// Append this many bytes to each key.
        #[arg(long, default_value_t = 0)]
        key_padding: usize,
        /// The keys in each transaction, and so in each revision.
        #[arg(long, default_value_t = 125)]
        batch: u64,
        #[arg(long, default_value_t = 1)]
        workers: u64,
    },
    /// Write through each endpoint at a steady rate until a file exists. Print the p99 and the longest wait, in ms.
    Steady {
        #[arg(value_delimiter = ',')]
        endpoints: Vec<String>,
        /// Writes per second and endpoint. A write does not wait for the one before.
        #[arg(long, default_value_t = 50)]
        rate: u32,
        #[arg(long)]
        stop_file: PathBuf,
    },
}

#[derive(Clone, Copy, clap::ValueEnum)]
enum Values {
    Constant,
    Random,
    /// A pod of about 3 KB, with its own names, IDs and digests.
    Pods,
}

impl Values {
    fn make(self, size: usize) -> Vec<u8> {
        match self {
            Self::Constant => vec![b'v'; size],
            Self::Random => random(size),
            Self::Pods => {
                let parts = include_str!("pod.json").split('@');
                let parts = parts.map(|part| format!("{part}{}", hex::encode(random(8))));
                parts.collect::<String>().into_bytes()
            }
        }
    }
}

fn random(size: usize) -> Vec<u8> {
    let mut bytes = vec![0; size];
    getrandom::fill(&mut bytes).expect("random numbers");
    bytes
}

#[derive(prost::Message)]
struct Txn {
    #[prost(message, repeated, tag = "2")]
    success: Vec<Operation>,
}

#[derive(prost::Message)]
struct Operation {
    #[prost(message, required, tag = "2")]
    put: Put,
}

#[derive(prost::Message)]
struct Put {
    #[prost(bytes, tag = "1")]
    key: Vec<u8>,
    #[prost(bytes, tag = "2")]
    value: Vec<u8>,
}

async fn write(channel: Channel, puts: impl Iterator<Item = Put>) -> Result<(), Failure> {
    let request = tonic::Request::new(Txn { success: puts.map(|put| Operation { put }).collect() });
    let mut client = tonic::client::Grpc::with_origin(channel, http::Uri::from_static("http://etcd"));
    client.ready().await?;
    let path = PathAndQuery::from_static("/etcdserverpb.KV/Txn");
    client.unary(request, path, tonic_prost::ProstCodec::<Txn, ()>::default()).await?;
    Ok(())
}

#[derive(Clone)]
struct Channel(http2::SendRequest<Body>);

impl tower_service::Service<http::Request<Body>> for Channel {
    type Response = http::Response<hyper::body::Incoming>;
    type Error = hyper::Error;
    type Future = BoxFuture<'static, hyper::Result<Self::Response>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<hyper::Result<()>> {
        self.0.poll_ready(context)
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        Box::pin(self.0.send_request(request))
    }
}

async fn connect(endpoint: &str) -> Result<Channel, Failure> {
    let stream = tokio::net::TcpStream::connect(endpoint.trim_start_matches("http://")).await?;
    stream.set_nodelay(true)?;
    let (sender, connection) = http2::handshake(TokioExecutor::new(), TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    Ok(Channel(sender))
}

/// Returns how long each write waited.
async fn write_steadily(endpoint: String, rate: u32, stop_file: PathBuf) -> Result<Vec<Duration>, Failure> {
    let channel = connect(&endpoint).await?;
    let mut writes = JoinSet::new();
    let mut ticks = tokio::time::interval(Duration::from_secs(1) / rate);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    while !stop_file.exists() {
        ticks.tick().await;
        let put = Put { key: format!("/steady/{}", writes.len() % 100).into_bytes(), value: vec![b'x'; 100] };
        let channel = channel.clone();
        let started = Instant::now();
        writes.spawn(async move { write(channel, [put].into_iter()).await.map(|()| started.elapsed()) });
    }
    writes.join_all().await.into_iter().collect()
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Failure> {
    match Command::parse() {
        Command::Fill { endpoint, prefix, keys, value_size, values, key_padding, batch, workers } => {
            let channel = connect(&endpoint).await?;
            let started = Instant::now();
            let padding = "x".repeat(key_padding);
            let put = |number| Put {
                key: format!("{prefix}{number:08}{padding}").into_bytes(),
                value: values.make(value_size),
            };
            let worker = async |worker: u64| {
                for first in (worker * batch..keys).step_by(usize::try_from(workers * batch)?) {
                    write(channel.clone(), (first..keys.min(first + batch)).map(put)).await?;
                }
                Ok::<_, Failure>(())
            };
            futures_util::future::try_join_all((0..workers).map(worker)).await?;
            println!("{:.2}", started.elapsed().as_secs_f64());
        }
        Command::Steady { endpoints, rate, stop_file } => {
            let each = endpoints.into_iter().map(|endpoint| write_steadily(endpoint, rate, stop_file.clone()));
            let mut waits = futures_util::future::try_join_all(each).await?.concat();
            waits.sort();
            let longest = waits.last().ok_or("nothing was written")?;
            println!("{} {}", waits[waits.len() * 99 / 100].as_millis(), longest.as_millis());
        }
    }
    Ok(())
}
