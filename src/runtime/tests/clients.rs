//! Resetting the connections of a member's clients. This process stands in for the member.

use std::io::{ErrorKind, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};

use super::Fixture;
use crate::runtime::clients::drop_clients;

struct Connection {
    port: u16,
    client: TcpStream,
    accepted: TcpStream,
}

impl Connection {
    fn new(address: &str) -> Self {
        let listener = TcpListener::bind((address, 0)).unwrap();
        let port = listener.local_addr().unwrap().port();
        let client = TcpStream::connect(("127.0.0.1", port)).unwrap();
        Self { port, client, accepted: listener.accept().unwrap().0 }
    }

    fn works(&mut self) -> bool {
        let passed = self.accepted.write_all(b"x").and_then(|()| self.client.read_exact(&mut [0]));
        match passed.map_err(|error| error.kind()) {
            Ok(()) => true,
            Err(ErrorKind::ConnectionAborted | ErrorKind::ConnectionReset) => false,
            Err(other) => panic!("{other}"),
        }
    }
}

fn kernel_destroys_sockets() -> bool {
    let mut probe = Connection::new("127.0.0.1");
    let filter = format!("src 127.0.0.1:{}", probe.port);
    let ran = std::process::Command::new("ss").args(["-K", "-tn", "state", "established", &filter]).output();
    ran.is_ok() && !probe.works()
}

#[tokio::test]
async fn only_the_members_own_client_connections_are_reset() {
    let fixture = Fixture::new().await;
    let mut clients = vec![Connection::new("127.0.0.1")];
    // Go listens like this for 0.0.0.0, and then has IPv4 clients at mapped addresses.
    if TcpListener::bind("[::]:0").is_ok() {
        clients.push(Connection::new("::"));
    }
    let mut peer = Connection::new("127.0.0.1");
    let ports: Vec<u16> = clients.iter().map(|client| client.port).collect();

    // A host without `ss` refuses.
    let _ = drop_clients(&fixture.host, std::os::unix::process::parent_id(), &ports).await;
    assert!(clients.iter_mut().all(Connection::works), "the sockets of another process were reset");

    let _ = drop_clients(&fixture.host, std::process::id(), &ports).await;
    assert!(peer.works());
    let is_possible = kernel_destroys_sockets();
    for client in &mut clients {
        assert_eq!(client.works(), !is_possible);
    }
}
