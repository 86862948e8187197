//! How other devices reach the page: the ports, the listener for guests, a TLS proxy, and the owner's phones. And the
//! owner's devices with a node of their own.

mod devices;
pub(super) mod hosting;
pub(super) mod phones;
pub(super) mod ports;

use distchat_client::rpc::Operation;

use super::calls::Caller;

pub(super) const DEVICES: &[Operation<Caller>] = devices::OPERATIONS;
pub(super) const HOSTING: &[Operation<Caller>] = hosting::OPERATIONS;
pub(super) const PHONES: &[Operation<Caller>] = phones::OPERATIONS;
