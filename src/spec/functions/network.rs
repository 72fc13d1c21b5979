//! Functions on IP networks.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use num_bigint::{BigInt, Sign};

use super::super::value::Value;
use super::{Call, CallError, Function, argument_error, function};

pub const ALL: &[Function] =
    &[function("cidrhost", 2, Some(2), cidr_host), function("cidrsubnet", 3, Some(3), cidr_subnet)];

struct Network {
    /// The length of an address: 32 or 128.
    bits: u32,
    host_bits: u32,
    /// The first address.
    base: u128,
}

impl Network {
    fn parse(text: &str) -> Option<Self> {
        let (address, prefix) = text.split_once('/')?;
        let (bits, address) = match address.parse().ok().or_else(|| padded_ipv4(address))? {
            IpAddr::V4(address) => (32, u128::from(u32::from(address))),
            IpAddr::V6(address) => (128, u128::from(address)),
        };
        let host_bits = u32::checked_sub(bits, decimal(prefix)?)?;
        Some(Self { bits, host_bits, base: address & !low_bits(host_bits) })
    }

    fn of_argument(call: &Call) -> Result<Self, CallError> {
        Self::parse(&call.text(0)?)
            .ok_or_else(|| argument_error(0, "Expected a network prefix in CIDR notation, such as \"10.0.0.0/24\"."))
    }

    fn address(&self, offset: u128) -> String {
        match u32::try_from(self.base | offset) {
            Ok(address) if self.bits == 32 => Ipv4Addr::from(address).to_string(),
            _ => Ipv6Addr::from(self.base | offset).to_string(),
        }
    }
}

/// Returns the number whose lowest `count` bits are set.
fn low_bits(count: u32) -> u128 {
    u128::MAX.checked_shr(128 - count).unwrap_or(0)
}

fn whole_number(call: &Call, index: usize) -> Result<BigInt, CallError> {
    call.number(index)?.to_integer().ok_or_else(|| argument_error(index, "Expected a whole number."))
}

/// `cidrhost("10.0.0.0/24", 5)` is `10.0.0.5`. Negative numbers count from the end.
fn cidr_host(call: &mut Call) -> Result<Value, CallError> {
    let host = whole_number(call, 1)?;
    let network = Network::of_argument(call)?;
    let last = low_bits(network.host_bits);
    let offset = u128::try_from(if host.sign() == Sign::Minus { host + last + 1_u8 } else { host }).ok();
    let offset = offset.filter(|offset| *offset <= last);
    let offset = offset.ok_or_else(|| argument_error(1, "The host number is outside the network's range."))?;
    Ok(network.address(offset).into())
}

/// `cidrsubnet("10.0.0.0/16", 8, 2)` is `10.0.2.0/24`.
fn cidr_subnet(call: &mut Call) -> Result<Value, CallError> {
    let network = Network::of_argument(call)?;
    let added = u32::try_from(call.integer(1)?).ok().filter(|added| *added <= network.host_bits);
    let added = added
        .ok_or_else(|| argument_error(1, format!("This prefix can be extended by 0 to {} bits.", network.host_bits)))?;
    let last = low_bits(added);
    let number = u128::try_from(whole_number(call, 2)?).ok().filter(|number| *number <= last);
    let number = number.ok_or_else(|| argument_error(2, format!("The subnet number must be from 0 to {last}.")))?;
    let host_bits = network.host_bits - added;
    Ok(format!("{}/{}", network.address(number.checked_shl(host_bits).unwrap_or(0)), network.bits - host_bits).into())
}

/// Parses an IPv4 address whose octets may have leading zeros.
fn padded_ipv4(text: &str) -> Option<IpAddr> {
    let octets: Vec<u8> = text.split('.').map(decimal).collect::<Option<_>>()?;
    <[u8; 4]>::try_from(octets).ok().map(IpAddr::from)
}

fn decimal<T: std::str::FromStr>(text: &str) -> Option<T> {
    if text.starts_with('+') {
        return None;
    }
    text.parse().ok()
}
