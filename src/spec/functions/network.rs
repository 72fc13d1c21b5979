//! Functions on IP networks.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use num_bigint::{BigInt, Sign};

use super::super::value::Value;
use super::{Call, CallError, Function, argument_error, function};

pub const ALL: &[Function] = &[function("cidrhost", 2, Some(2), cidr_host)];

/// `cidrhost("10.0.0.0/24", 5)` is `10.0.0.5`. Negative numbers count from the end.
fn cidr_host(call: &mut Call) -> Result<Value, CallError> {
    let not_a_network = || argument_error(0, "Expected a network prefix in CIDR notation, such as \"10.0.0.0/24\".");
    let network = call.text(0)?;
    let host: BigInt = call.number(1)?.to_integer().ok_or_else(|| argument_error(1, "Expected a whole number."))?;
    let (address, prefix) = network.split_once('/').ok_or_else(not_a_network)?;
    let address: IpAddr = address.parse().ok().or_else(|| padded_ipv4(address)).ok_or_else(not_a_network)?;
    let prefix: u32 = decimal(prefix).ok_or_else(not_a_network)?;
    let (bits, base) = match address {
        IpAddr::V4(address) => (32, u128::from(u32::from(address))),
        IpAddr::V6(address) => (128, u128::from(address)),
    };
    let host_bits = u32::checked_sub(bits, prefix).ok_or_else(not_a_network)?;
    // The mask has all host bits set. A shift by the full width would overflow.
    let mask = if host_bits == 128 { u128::MAX } else { (1_u128 << host_bits) - 1 };
    let out_of_range = || argument_error(1, "The host number is outside the network's range.");
    let offset = u128::try_from(if host.sign() == Sign::Minus { host + mask + 1_u8 } else { host }).ok();
    let offset = offset.filter(|offset| *offset <= mask).ok_or_else(out_of_range)?;
    let result = (base & !mask) | offset;
    Ok(Value::String(if bits == 32 {
        Ipv4Addr::from(u32::try_from(result).map_err(|_| out_of_range())?).to_string()
    } else {
        Ipv6Addr::from(result).to_string()
    }))
}

/// Parses an IPv4 address whose octets may have leading zeros.
fn padded_ipv4(text: &str) -> Option<IpAddr> {
    let octets: Vec<u8> = text.split('.').map(decimal).collect::<Option<_>>()?;
    <[u8; 4]>::try_from(octets).ok().map(IpAddr::from)
}

fn decimal<T: std::str::FromStr>(text: &str) -> Option<T> {
    text.parse().ok().filter(|_| !text.starts_with('+'))
}
