//! The profiles that are stored as `data.tar.gz`. Unpacked, their paths would be too long for a checkout on Windows.
