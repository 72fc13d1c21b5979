//! The requests to an SSH master that end a connection. They are sent during a drop, where the openssh crate's
//! asynchronous client cannot run. See OpenSSH's PROTOCOL.mux.

use std::io::{self, Read as _, Write as _};
use std::net::Shutdown;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use super::forward::ForwardPaths;

const MUX_MSG_HELLO: u32 = 0x0000_0001;
const MUX_C_TERMINATE: u32 = 0x1000_0005;
const MUX_C_CLOSE_FWD: u32 = 0x1000_0007;
const MUX_FWD_LOCAL: u32 = 1;
const PROTOCOL_VERSION: u32 = 4;
/// No reply is read, so all requests can have the same ID.
const REQUEST_ID: u32 = 0;
/// The port of a forward that listens on a Unix socket.
const PORT_STREAMLOCAL: u32 = 0xffff_fffe;

/// A master cancels a forward without asking the host, so only a suspended one takes this long.
const CANCEL_TIMEOUT: Duration = Duration::from_secs(1);

/// Tells the master to exit. `control` must be a connection on which nothing has been sent.
pub(super) fn terminate(control: &mut UnixStream) -> io::Result<()> {
    let request = with_length(&numbers(&[MUX_C_TERMINATE, REQUEST_ID]));
    control.set_nonblocking(true)?;
    control.write_all(&[hello(), request].concat())
}

/// Has the master close these forwards. `control` must be a connection on which nothing has been sent.
pub(super) fn cancel_forwards(control: &mut UnixStream, forwards: &ForwardPaths) -> io::Result<()> {
    let mut requests = hello();
    for ((address, port), path) in forwards {
        let fields = [
            numbers(&[MUX_C_CLOSE_FWD, REQUEST_ID, MUX_FWD_LOCAL]),
            with_length(path.as_os_str().as_bytes()),
            numbers(&[PORT_STREAMLOCAL]),
            with_length(address.as_bytes()),
            numbers(&[u32::from(*port)]),
        ];
        requests.extend(with_length(&fields.concat()));
    }
    control.set_write_timeout(Some(CANCEL_TIMEOUT))?;
    control.set_read_timeout(Some(CANCEL_TIMEOUT))?;
    control.write_all(&requests)?;
    control.shutdown(Shutdown::Write)?;
    // The master would discard the remaining requests if it could not deliver a reply.
    control.read_to_end(&mut Vec::new())?;
    Ok(())
}

fn hello() -> Vec<u8> {
    with_length(&numbers(&[MUX_MSG_HELLO, PROTOCOL_VERSION]))
}

fn numbers(values: &[u32]) -> Vec<u8> {
    values.iter().flat_map(|value| value.to_be_bytes()).collect()
}

/// Encodes a string or a packet.
fn with_length(bytes: &[u8]) -> Vec<u8> {
    let mut encoded = numbers(&[bytes.len() as u32]);
    encoded.extend_from_slice(bytes);
    encoded
}
