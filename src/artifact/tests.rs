//! Tests of the whole module, using a local web server, local files and the cache.

use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::fetch::DownloadLimits;
use super::unpack::Limits;
use super::unpack::tests::good_archive;
use super::*;
use crate::spec::model::UrlSource;

const VERSION: Version = Version::new(3, 5, 33);

fn download_limits() -> DownloadLimits {
    DownloadLimits {
        connect: Duration::from_secs(5),
        stall: Duration::from_millis(300),
        total: Duration::from_secs(10),
        archive: Bytes::mebi(1),
        sums: Bytes(10_000),
        attempts: 3,
        pause: Duration::from_millis(1),
    }
}

async fn get(cache: &Path, sources: &[ReleaseSource]) -> Result<Release, ArtifactError> {
    get_for(cache, sources, &Platform::linux("amd64")).await
}

async fn get_for(cache: &Path, sources: &[ReleaseSource], platform: &Platform) -> Result<Release, ArtifactError> {
    Ok(search(cache, sources, platform).await?.release)
}

async fn search(cache: &Path, sources: &[ReleaseSource], platform: &Platform) -> Result<Found, ArtifactError> {
    let bounds = download_limits();
    let client = fetch::client(&bounds).no_proxy().build().unwrap();
    let search = Search {
        version: &VERSION,
        platform,
        cache,
        client: client.into(),
        download_limits: bounds,
        limits: Limits::default(),
    };
    search.run(sources, &|_| {}).await
}

fn source(url: &str) -> UrlSource {
    UrlSource { url: url.to_owned(), sha256: BTreeMap::new(), sha256sums: None }
}

fn pinned(url: &str, digest: Sha256) -> ReleaseSource {
    ReleaseSource::Url(UrlSource { sha256: [("3.5.33-amd64".to_owned(), digest)].into(), ..source(url) })
}

/// A web server that sends a fixed raw response, headers included, for each path, and counts requests.
struct Server {
    base: String,
    requests: Arc<AtomicUsize>,
}

#[derive(Clone)]
enum Reply {
    Whole(Vec<u8>),
    /// Sends these bytes, then keeps the connection open without sending more.
    Stall(Vec<u8>),
    /// Closes the connection halfway for the first N requests, then sends the whole response.
    TruncateFirst(usize, Vec<u8>),
}

fn ok(body: &[u8]) -> Vec<u8> {
    [format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\nConnection: close\r\n\r\n", body.len()).as_bytes(), body]
        .concat()
}

fn status(line: &str) -> Reply {
    Reply::Whole(format!("HTTP/1.1 {line}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n").into_bytes())
}

fn redirect(to: &str) -> Reply {
    status(&format!("302 Found\r\nLocation: {to}"))
}

impl Server {
    async fn start(replies: impl IntoIterator<Item = (&'static str, Reply)>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let base = format!("http://{}", listener.local_addr().unwrap());
        let requests = Arc::new(AtomicUsize::new(0));
        let replies: Arc<BTreeMap<&str, Reply>> = Arc::new(replies.into_iter().collect());
        let counter = Arc::clone(&requests);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let number = counter.fetch_add(1, Ordering::SeqCst);
                tokio::spawn(serve(stream, Arc::clone(&replies), number));
            }
        });
        Self { base, requests }
    }

    fn url(&self, path: &str) -> String {
        format!("{}{path}", self.base)
    }

    fn requests(&self) -> usize {
        self.requests.load(Ordering::SeqCst)
    }
}

async fn serve(mut stream: TcpStream, replies: Arc<BTreeMap<&str, Reply>>, number: usize) -> std::io::Result<()> {
    let mut request = Vec::new();
    while !request.ends_with(b"\r\n\r\n") {
        request.push(stream.read_u8().await?);
    }
    let request = String::from_utf8_lossy(&request).into_owned();
    let path = request.split(' ').nth(1).unwrap_or_default();
    match replies.get(path) {
        None => stream.write_all(b"HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\nConnection: close\r\n\r\n").await,
        Some(Reply::Whole(bytes)) => stream.write_all(bytes).await,
        Some(Reply::TruncateFirst(times, bytes)) if number < *times => {
            stream.write_all(&bytes[..bytes.len() / 2]).await
        }
        Some(Reply::TruncateFirst(_, bytes)) => stream.write_all(bytes).await,
        Some(Reply::Stall(bytes)) => {
            stream.write_all(bytes).await?;
            std::future::pending().await
        }
    }
}

fn failure_reason(error: ArtifactError) -> String {
    match error {
        ArtifactError::NoSource { mut attempts, .. } if attempts.len() == 1 => attempts.remove(0).seen,
        other => panic!("{other}"),
    }
}

#[tokio::test]
async fn a_pinned_release_is_fetched_once_and_verified_each_time() {
    let archive = good_archive();
    let server = Server::start([("/etcd.tar.gz", Reply::Whole(ok(&archive)))]).await;
    let cache = tempfile::tempdir().unwrap();
    let sources = [pinned(&server.url("/etcd.tar.gz"), Sha256::of(&archive))];
    let release = get(cache.path(), &sources).await.unwrap();
    assert_eq!((release.checked, release.archive_sha256), (Verification::Pinned, Some(Sha256::of(&archive))));
    assert_eq!(release.dir, cache.path().canonicalize().unwrap().join("releases/3.5.33-linux-amd64"));
    for (name, binary) in &release.binaries {
        assert_eq!(binary.path, release.dir.join(name));
        assert_eq!(Sha256::of(&std::fs::read(&binary.path).unwrap()), binary.sha256);
        assert_eq!(binary.path.metadata().unwrap().permissions().mode() & 0o777, 0o700);
    }
    assert_eq!(get(cache.path(), &sources).await.unwrap(), release);
    assert_eq!(server.requests(), 1);

    // A bit flips on the controller's disk.
    let etcd = &release.binaries["etcd"].path;
    let mut bytes = std::fs::read(etcd).unwrap();
    bytes[1000] ^= 1;
    std::fs::write(etcd, &bytes).unwrap();
    assert_eq!(get(cache.path(), &sources).await.unwrap(), release);
    assert_eq!(server.requests(), 2);
    assert_eq!(Sha256::of(&std::fs::read(etcd).unwrap()), release.binaries["etcd"].sha256);
    // No staging directory is left behind.
    assert_eq!(std::fs::read_dir(cache.path().join("releases")).unwrap().count(), 1);
}

#[tokio::test]
async fn a_corrupt_or_truncated_archive_is_refused_before_unpacking() {
    let archive = good_archive();
    let mut flipped = archive.clone();
    flipped[archive.len() / 2] ^= 1;
    let cut = archive[..archive.len() / 2].to_vec();
    let server = Server::start([("/flipped", Reply::Whole(ok(&flipped))), ("/cut", Reply::Whole(ok(&cut)))]).await;
    let cache = tempfile::tempdir().unwrap();
    for path in ["/flipped", "/cut"] {
        let sources = [pinned(&server.url(path), Sha256::of(&archive)), pinned("http://127.0.0.1:1/", Sha256::of(b""))];
        let error = get(cache.path(), &sources).await.unwrap_err();
        assert!(matches!(error, ArtifactError::Refused { .. }), "{error}");
        let text = error.to_string();
        assert!(text.contains(&server.url(path)) && text.contains(&Sha256::of(&archive).to_string()), "{text}");
    }
    assert_eq!(std::fs::read_dir(cache.path().join("releases")).unwrap().count(), 0);
}

#[tokio::test]
async fn the_first_working_source_is_used_and_each_failure_is_listed() {
    let archive = good_archive();
    let digest = Sha256::of(&archive);
    let server = Server::start([
        ("/forbidden", status("403 Forbidden")),
        ("/broken", status("503 Service Unavailable")),
        ("/good", Reply::Whole(ok(&archive))),
    ])
    .await;
    let cache = tempfile::tempdir().unwrap();
    let bad: Vec<ReleaseSource> = ["/missing", "/forbidden", "/broken"]
        .map(|path| pinned(&server.url(path), digest))
        .into_iter()
        .chain([
            ReleaseSource::Url(source("http://mirror.example/etcd.tar.gz")),
            ReleaseSource::Url(source("file:///no/such/etcd.tar.gz")),
            ReleaseSource::Url(source("ftp://mirror.example/etcd.tar.gz")),
        ])
        .collect();
    let text = get(cache.path(), &bad).await.unwrap_err().to_string();
    for (at, message) in [
        ("/missing", "404 Not Found"),
        ("/forbidden", "403 Forbidden"),
        ("/broken", "503 Service Unavailable (tried 3 times)"),
        ("http://mirror.example/etcd.tar.gz", "pinned digest"),
        ("file:///no/such/etcd.tar.gz", "No such file"),
        ("ftp://mirror.example/etcd.tar.gz", "not supported"),
    ] {
        assert!(text.lines().any(|line| line.contains(at) && line.contains(message)), "{at} {message}: {text}");
    }
    // 404 and 403 are requested once each, and 503 three times.
    assert_eq!(server.requests(), 5);
    let mut sources = bad;
    sources.push(pinned(&server.url("/good"), digest));
    assert_eq!(get(cache.path(), &sources).await.unwrap().source, server.url("/good"));
    assert!(get(cache.path(), &[]).await.is_err());
}

#[tokio::test]
async fn stalls_size_and_redirects_are_limited() {
    let archive = good_archive();
    let digest = Sha256::of(&archive);
    let headers = b"HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\nabc".to_vec();
    let huge = b"HTTP/1.1 200 OK\r\nContent-Length: 99999999999\r\n\r\n".to_vec();
    let endless = [b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n".to_vec(), vec![7; 2_000_000]].concat();
    let server = Server::start([
        ("/silent", Reply::Stall(Vec::new())),
        ("/stalls", Reply::Stall(headers)),
        ("/huge", Reply::Whole(huge)),
        ("/endless", Reply::Whole(endless)),
        ("/loop", redirect("/loop")),
        ("/moved", redirect("/moved2")),
        ("/moved2", redirect("/good")),
        ("/good", Reply::Whole(ok(&archive))),
    ])
    .await;
    let cache = tempfile::tempdir().unwrap();
    for (path, expected) in [
        ("/silent", "the request timed out (tried 3 times)"),
        ("/stalls", "the request timed out (tried 3 times)"),
        ("/huge", "larger than 1.0 MB"),
        ("/endless", "larger than 1.0 MB"),
        ("/loop", "too many redirects"),
    ] {
        let started = Instant::now();
        let message = failure_reason(get(cache.path(), &[pinned(&server.url(path), digest)]).await.unwrap_err());
        assert!(message.contains(expected), "{path}: {message}");
        assert!(started.elapsed() < Duration::from_secs(5));
    }
    assert!(get(cache.path(), &[pinned(&server.url("/moved"), digest)]).await.is_ok());
}

#[tokio::test]
async fn a_truncated_download_is_retried_from_the_start() {
    let archive = good_archive();
    let server = Server::start([("/etcd.tar.gz", Reply::TruncateFirst(2, ok(&archive)))]).await;
    let cache = tempfile::tempdir().unwrap();
    let release = get(cache.path(), &[pinned(&server.url("/etcd.tar.gz"), Sha256::of(&archive))]).await.unwrap();
    assert_eq!(release.archive_sha256, Some(Sha256::of(&archive)));
    assert_eq!(server.requests(), 3);
}

#[tokio::test]
async fn a_file_is_checked_by_sums_or_by_a_pin_or_marked_as_first_use() {
    let archive = good_archive();
    let digest = Sha256::of(&archive);
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("etcd-v3.5.33-linux-amd64.tar.gz");
    std::fs::write(&path, &archive).unwrap();
    let sums = dir.path().join("SHA256SUMS");
    let url = format!("file://{}", path.display());
    let with_sums = ReleaseSource::Url(UrlSource {
        sha256sums: Some(format!("file://{}", sums.display())),
        ..source(&format!(
            "file://{}/etcd-v{}-linux-{}.tar.gz",
            dir.path().display(),
            UrlSource::placeholder("version"),
            UrlSource::placeholder("arch")
        ))
    });
    let fresh = || tempfile::tempdir_in(dir.path()).unwrap();

    let message = failure_reason(get(fresh().path(), std::slice::from_ref(&with_sums)).await.unwrap_err());
    assert!(message.contains("SHA256SUMS") && message.contains("No such file"), "{message}");
    std::fs::write(&sums, format!("{digest}  another.tar.gz\n")).unwrap();
    let error = get(fresh().path(), std::slice::from_ref(&with_sums)).await.unwrap_err().to_string();
    assert!(error.contains("does not list"), "{error}");
    std::fs::write(&sums, format!("{}  etcd-v3.5.33-linux-amd64.tar.gz\n", Sha256::of(b"other"))).unwrap();
    let error = get(fresh().path(), std::slice::from_ref(&with_sums)).await.unwrap_err().to_string();
    assert!(error.contains("the digest in its SHA256SUMS is"), "{error}");
    std::fs::write(&sums, format!("{digest}  etcd-v3.5.33-linux-amd64.tar.gz\n")).unwrap();
    assert_eq!(get(fresh().path(), &[with_sums]).await.unwrap().checked, Verification::Sums);

    let cache = fresh();
    let unchecked = [ReleaseSource::Url(source(&url))];
    assert_eq!(get(cache.path(), &unchecked).await.unwrap().checked, Verification::FirstUse);
    // A matching pin that is added later accepts the cached release. A different pin fetches from the source again.
    assert_eq!(get(cache.path(), &[pinned(&url, digest)]).await.unwrap().checked, Verification::Pinned);
    let error = get(cache.path(), &[pinned(&url, Sha256::of(b"other"))]).await.unwrap_err();
    assert!(error.to_string().contains("the pinned digest is"), "{error}");

    // If the file is removed, the cache is used. If it comes back with other contents, it is checked again and refused.
    std::fs::remove_file(&path).unwrap();
    assert!(get(cache.path(), &unchecked).await.is_ok());
    std::fs::write(&path, b"something else").unwrap();
    assert!(matches!(get(cache.path(), &unchecked).await, Err(ArtifactError::Refused { .. })));
}

#[tokio::test]
async fn a_directory_is_a_source_and_changes_in_it_are_detected() {
    let dir = tempfile::tempdir().unwrap();
    let cache = dir.path().join("cache");
    let build_dir = dir.path().join("my build");
    std::fs::create_dir(&build_dir).unwrap();
    let program = |fill: u8| [platform::tests::elf("amd64"), vec![fill; 1000]].concat();
    for name in ["etcd", "etcdctl"] {
        std::fs::write(build_dir.join(name), program(1)).unwrap();
    }
    let url = format!("file://{}/my%20build", dir.path().display());
    let sources = [ReleaseSource::Url(source(&url))];
    let release = get(&cache, &sources).await.unwrap();
    assert_eq!((release.binaries.len(), release.archive_sha256, release.checked), (2, None, Verification::FirstUse));
    assert_eq!(get(&cache, &sources).await.unwrap(), release);
    std::fs::write(build_dir.join("etcd"), program(2)).unwrap();
    let changed = get(&cache, &sources).await.unwrap();
    assert_eq!(changed.binaries["etcd"].sha256, Sha256::of(&program(2)));
    std::fs::write(build_dir.join("etcdutl"), program(3)).unwrap();
    assert_eq!(get(&cache, &sources).await.unwrap().binaries.len(), 3);

    let error = get(&dir.path().join("other"), &[pinned(&url, Sha256::of(b""))]).await.unwrap_err();
    assert!(error.to_string().contains("digest of an archive"), "{error}");
    let arm = Platform::linux("arm64");
    let error = get_for(&cache, &sources, &arm).await.unwrap_err().to_string();
    assert!(error.contains("etcd is a program for amd64, not for arm64"), "{error}");
    let error = get_for(&cache, &sources, &Platform::linux("vax")).await.unwrap_err();
    assert!(matches!(error, ArtifactError::UnknownPlatform(_)), "{error}");
}

#[tokio::test]
async fn concurrent_fetches_produce_one_valid_release() {
    let archive = good_archive();
    let server = Server::start([("/etcd.tar.gz", Reply::Whole(ok(&archive)))]).await;
    let cache = tempfile::tempdir().unwrap();
    let sources = [pinned(&server.url("/etcd.tar.gz"), Sha256::of(&archive))];
    let all = futures_util::future::join_all((0..8).map(|_| get(cache.path(), &sources))).await;
    let first = all[0].as_ref().unwrap();
    assert!(all.iter().all(|release| release.as_ref().unwrap() == first));
    assert_eq!(std::fs::read_dir(cache.path().join("releases")).unwrap().count(), 1);
    assert_eq!(get(cache.path(), &sources).await.unwrap(), *first);
}

#[tokio::test]
async fn an_invalid_cache_record_is_ignored() {
    let archive = good_archive();
    let server = Server::start([("/etcd.tar.gz", Reply::Whole(ok(&archive)))]).await;
    let cache = tempfile::tempdir().unwrap();
    let sources = [pinned(&server.url("/etcd.tar.gz"), Sha256::of(&archive))];
    let release = get(cache.path(), &sources).await.unwrap();
    let record = release.dir.join("release.json");
    let text = std::fs::read_to_string(&record).unwrap();
    for (number, wrong) in [
        text.replace("\"format\": 1", "\"format\": 2"),
        text.replace("\"etcdctl\": {", "\"../../etcdctl\": {"),
        text.replace("3.5.33", "3.5.32"),
        text[..text.len() / 2].to_owned(),
        "<html>".to_owned(),
    ]
    .iter()
    .enumerate()
    {
        assert_ne!(wrong, &text);
        std::fs::write(&record, wrong).unwrap();
        assert_eq!(get(cache.path(), &sources).await.unwrap(), release);
        assert_eq!(server.requests(), number + 2, "fetched again");
    }
}

#[tokio::test]
async fn no_secret_of_a_url_is_shown_or_stored() {
    let archive = good_archive();
    let server = Server::start([("/etcd.tar.gz?token=hush", Reply::Whole(ok(&archive)))]).await;
    let cache = tempfile::tempdir().unwrap();
    let url = server.url("/etcd.tar.gz?token=hush").replace("http://", "http://user:hush@");
    let release = get(cache.path(), &[pinned(&url, Sha256::of(&archive))]).await.unwrap();
    assert_eq!(release.source, server.url("/etcd.tar.gz"));
    assert!(!std::fs::read_to_string(release.dir.join("release.json")).unwrap().contains("hush"));
    let unreachable = "http://user:hush@127.0.0.1:1/etcd.tar.gz?token=hush";
    let error = get(cache.path(), &[pinned(unreachable, Sha256::of(&archive))]).await.unwrap_err().to_string();
    assert!(!error.contains("hush") && error.contains("refused"), "{error}");
    let wrong = get(&cache.path().join("new"), &[pinned(&url, Sha256::of(b""))]).await.unwrap_err().to_string();
    assert!(!wrong.contains("hush"), "{wrong}");
}

/// Appends to a cached program, and corrects the record. Returns the program's new digest.
fn edit_cached(release: &Release, program: &str) -> Sha256 {
    let binary = &release.binaries[program];
    let edited = [std::fs::read(&binary.path).unwrap(), b"marker".to_vec()].concat();
    std::fs::write(&binary.path, &edited).unwrap();
    let digest = Sha256::of(&edited);
    let record = release.dir.join("release.json");
    let mut text: serde_json::Value = serde_json::from_slice(&std::fs::read(&record).unwrap()).unwrap();
    text["release"]["binaries"][program]["sha256"] = digest.to_string().into();
    std::fs::write(record, text.to_string()).unwrap();
    digest
}

/// Returns the digest of the etcd in the cache.
fn etcd_on_disk(release: &Release) -> Sha256 {
    Sha256::of(&std::fs::read(release.dir.join("etcd")).unwrap())
}

#[tokio::test]
async fn an_edited_cache_is_repaired_from_its_archive_or_from_the_source() {
    let archive = good_archive();
    let server = Server::start([("/etcd.tar.gz", Reply::Whole(ok(&archive)))]).await;
    let cache = tempfile::tempdir().unwrap();
    let sources = [pinned(&server.url("/etcd.tar.gz"), Sha256::of(&archive))];
    let release = get(cache.path(), &sources).await.unwrap();
    let kept = release.dir.join(cache::ARCHIVE);
    let assert_repaired = async |requests: usize| {
        assert_eq!(get(cache.path(), &sources).await.unwrap(), release);
        assert_eq!(etcd_on_disk(&release), release.binaries["etcd"].sha256);
        assert_eq!(server.requests(), requests);
    };

    edit_cached(&release, "etcd");
    assert_repaired(1).await;

    edit_cached(&release, "etcd");
    std::fs::write(&kept, "another archive").unwrap();
    assert_repaired(2).await;

    edit_cached(&release, "etcd");
    std::fs::remove_file(&kept).unwrap();
    assert_repaired(3).await;

    // The record leaves out a program that is there.
    edit_cached(&release, "etcdutl");
    let record = release.dir.join("release.json");
    let mut text: serde_json::Value = serde_json::from_slice(&std::fs::read(&record).unwrap()).unwrap();
    text["release"]["binaries"].as_object_mut().unwrap().remove("etcdutl").unwrap();
    std::fs::write(record, text.to_string()).unwrap();
    assert_repaired(4).await;
}

#[tokio::test]
async fn a_cache_that_cannot_be_proved_is_used_only_without_a_source() {
    let archive = good_archive();
    let dir = tempfile::tempdir().unwrap();
    let cache = dir.path().join("cache");
    let path = dir.path().join("etcd.tar.gz");
    let sums = dir.path().join("SHA256SUMS");
    let url = format!("file://{}", path.display());
    let by_sums = UrlSource { sha256sums: Some(format!("file://{}", sums.display())), ..source(&url) };
    let platform = Platform::linux("amd64");
    for sources in [[pinned(&url, Sha256::of(&archive))], [ReleaseSource::Url(by_sums)]] {
        std::fs::write(&path, &archive).unwrap();
        std::fs::write(&sums, format!("{}  etcd.tar.gz\n", Sha256::of(&archive))).unwrap();
        let release = get(&cache, &sources).await.unwrap();
        let edited = edit_cached(&release, "etcd");
        std::fs::remove_file(release.dir.join(cache::ARCHIVE)).unwrap();
        std::fs::remove_file(&path).unwrap();
        let offline = search(&cache, &sources, &platform).await.unwrap();
        assert!(offline.is_unproved);
        assert_eq!((offline.release.checked, etcd_on_disk(&release)), (Verification::FirstUse, edited));

        std::fs::write(&path, &archive).unwrap();
        let online = search(&cache, &sources, &platform).await.unwrap();
        assert!(!online.is_unproved);
        assert_eq!(online.release, release);
    }
}

#[tokio::test]
async fn a_cached_release_is_checked_against_the_checksum_file_as_it_is_now() {
    let archive = good_archive();
    let dir = tempfile::tempdir().unwrap();
    let cache = dir.path().join("cache");
    let path = dir.path().join("etcd.tar.gz");
    let sums = dir.path().join("SHA256SUMS");
    let url = format!("file://{}", path.display());
    let sources =
        [ReleaseSource::Url(UrlSource { sha256sums: Some(format!("file://{}", sums.display())), ..source(&url) })];
    std::fs::write(&path, &archive).unwrap();
    std::fs::write(&sums, format!("{}  etcd.tar.gz\n", Sha256::of(&archive))).unwrap();
    assert_eq!(get(&cache, &sources).await.unwrap().checked, Verification::Sums);
    std::fs::write(&sums, format!("{}  etcd.tar.gz\n", Sha256::of(b"other"))).unwrap();
    let error = get(&cache, &sources).await.unwrap_err().to_string();
    assert!(error.contains("the digest in its SHA256SUMS is"), "{error}");
    std::fs::remove_file(&sums).unwrap();
    assert!(search(&cache, &sources, &Platform::linux("amd64")).await.unwrap().is_unproved);
}

#[test]
fn the_programs_of_an_image_are_cached_apart_from_those_of_an_archive() {
    let dir = tempfile::tempdir().unwrap();
    let cache = dir.path().join("cache");
    for name in ["etcd", "etcdctl"] {
        std::fs::write(dir.path().join(name), platform::tests::elf("amd64")).unwrap();
    }
    let platform = Platform::linux("amd64");
    let place_of_archive = cache::release_dir(&cache, &VERSION, &platform);
    let image = Image { name: "etcd:3.5.33".into(), digest: Sha256::of(b"image"), version: VERSION, platform };
    let release = image.clone().install(dir.path(), true, &cache).unwrap();
    assert!(!may_supplement_image(&release.dir.join("etcdutl")));
    let supplemented = image.clone().install(dir.path(), false, &dir.path().join("other")).unwrap();
    assert!(may_supplement_image(&supplemented.dir.join("etcdutl")));
    assert!(is_from_host(&release.dir) && !is_from_host(&place_of_archive));

    assert_eq!(image.cached(&cache).as_ref(), Some(&release));
    assert!(image.was_installed_as(&release));
    edit_cached(&release, "etcd");
    assert!(!image.was_installed_as(&image.cached(&cache).unwrap()));

    std::fs::rename(&release.dir, &place_of_archive).unwrap();
    std::os::unix::fs::symlink(&place_of_archive, &release.dir).unwrap();
    assert_eq!(image.cached(&cache), None);
}
