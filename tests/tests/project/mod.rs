//! The structure and the documents of the project.

mod documented;
mod folders;
mod layering;
mod links;
mod security;
