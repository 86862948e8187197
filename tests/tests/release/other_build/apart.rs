//! People who are never online together, with a relay or a member on release 0.6.
