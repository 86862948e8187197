//! One module for each feature, with its actions and its reports. They reach the node through [`crate::rpc`].

pub mod backup;
pub mod catch_up;
pub mod devices;
pub mod files;
pub mod hall;
pub mod handover;
pub mod homes;
pub mod hooks;
pub(crate) mod members;
pub mod nearby;
pub mod notify;
pub mod private;
pub mod search;
pub mod service;
pub mod team;
pub mod undelivered;
