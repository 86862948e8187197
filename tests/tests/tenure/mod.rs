//! A team through the years: people leave, keys are replaced, and rooms need tidying.

mod export;
mod hide;
mod page;
mod people;
mod removal;
mod retire;
mod titles;
