//! The structure and the documents of the project.

mod documented;
mod folders;
#[cfg(target_os = "linux")]
mod guide;
mod layering;
mod links;
mod paths;
mod security;
mod steps;
