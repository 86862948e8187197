//! Small file systems: one that a test can fill, and one without links.

use std::{
    fs::{self, File},
    io::{ErrorKind, Write},
    path::{Path, PathBuf},
    process::Command,
};

use tempfile::TempDir;

/// A file system, a few megabytes large. Dropping it unmounts it.
pub struct SmallDisk {
    place: TempDir,
}

impl SmallDisk {
    /// Mounts a disk of `bytes` bytes.
    ///
    /// # Errors
    /// If it cannot be mounted. The text says why.
    pub(crate) fn mount(bytes: u64) -> Result<Self, String> {
        let place = tempfile::Builder::new().prefix("dct-disk-").tempdir().map_err(|error| error.to_string())?;
        let options = format!("size={bytes},mode=0700");
        let mut mount = Command::new("mount");
        mount.args(["-t", "tmpfs", "-o", &options, "distchat-test"]).arg(place.path());
        match mount.output() {
            Ok(output) if output.status.success() => Ok(Self { place }),
            Ok(output) => Err(format!("no disk can be mounted: {}", String::from_utf8_lossy(&output.stderr).trim())),
            Err(error) => Err(format!("no disk can be mounted: {error}")),
        }
    }

    /// Mounts exFAT through FUSE, as on a USB stick: it has no links, and ignores case.
    ///
    /// # Errors
    /// If it cannot be mounted. The text says why.
    pub(crate) fn exfat() -> Result<Self, String> {
        let place = tempfile::Builder::new().prefix("dct-disk-").tempdir().map_err(|error| error.to_string())?;
        // The loop device keeps the image until it is unmounted.
        let image = tempfile::NamedTempFile::new().map_err(|error| error.to_string())?;
        let script = r#"truncate -s 16M "$0" && mkfs.exfat "$0" && mount -t exfat-fuse -o loop "$0" "$1""#;
        match Command::new("sh").args(["-c", script]).args([image.path(), place.path()]).output() {
            Ok(output) if output.status.success() => Ok(Self { place }),
            Ok(output) => Err(format!("needs exFAT through FUSE: {}", String::from_utf8_lossy(&output.stderr).trim())),
            Err(error) => Err(format!("needs exFAT through FUSE: {error}")),
        }
    }

    /// Returns the mount point.
    pub fn path(&self) -> &Path {
        self.place.path()
    }

    fn ballast(&self) -> PathBuf {
        self.path().join("ballast")
    }

    /// Fills the disk to the last byte.
    pub fn fill(&self) {
        let mut ballast = File::options().append(true).create(true).open(self.ballast()).expect("the disk can be used");
        for piece in [64 << 10, 4 << 10, 512, 1] {
            loop {
                match ballast.write(&vec![0xaa; piece]) {
                    Ok(0) => break,
                    Ok(_) => {}
                    Err(error) if error.kind() == ErrorKind::StorageFull => break,
                    Err(error) => panic!("the disk cannot be filled: {error}"),
                }
            }
        }
    }

    /// Removes what [`SmallDisk::fill`] has written.
    pub fn free(&self) {
        fs::remove_file(self.ballast()).expect("the disk was filled");
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // A program that still runs may keep the disk busy. It is then unmounted when that program ends.
        let _ = Command::new("umount").arg("-l").arg(self.path()).status();
    }
}
