//! What passes between a front end and a command: the command, its policy, and its reports and questions.

pub mod command;
pub mod counts;
pub mod policy;
pub mod question;
pub mod reading;
pub mod report;
pub mod view;
