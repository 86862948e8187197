//! The structure and the documents of the project.

mod documented;
mod layering;
mod security;
