//! What the system reports about this process, and the best that the machine can do.

use std::{
    fs::{self, File},
    io::{Seek, Write},
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Context, Result, ensure};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
};

/// The CPU time of this process so far, in steps of a hundredth of a second. Zero if the system does not report it in
/// `/proc`.
pub(crate) fn cpu() -> Duration {
    cpu_of(std::process::id())
}

/// The CPU time of another process.
pub(crate) fn cpu_of(process: u32) -> Duration {
    const UTIME_FIELD: usize = 11;
    times(process, UTIME_FIELD)
}

/// The CPU time of this process's children that have ended.
pub(crate) fn cpu_of_children() -> Duration {
    const CUTIME_FIELD: usize = 13;
    times(std::process::id(), CUTIME_FIELD)
}

/// Adds a user time in `/proc/PID/stat` and the system time next to it. Fields are counted from 0, after the process's name.
fn times(process: u32, user_field: usize) -> Duration {
    const MILLIS_PER_TICK: u64 = 10;
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
    let ticks: u64 = fields.skip(user_field).take(2).filter_map(|field| field.parse::<u64>().ok()).sum();
    Duration::from_millis(ticks * MILLIS_PER_TICK)
}

/// Waits until a process has nothing left to do. A node builds its search index when it has nothing else to do, and
/// checks its history for damage, which takes minutes for a million messages.
pub(crate) async fn at_rest(process: u32) -> Result<()> {
    let start = Instant::now();
    loop {
        let before = cpu_of(process);
        tokio::time::sleep(Duration::from_secs(2)).await;
        if cpu_of(process).saturating_sub(before) <= Duration::from_millis(40) {
            return Ok(());
        }
        ensure!(start.elapsed() < Duration::from_secs(600), "process {process} is never at rest");
    }
}

/// The resident memory of this process, in bytes. Zero if the system does not report it in `/proc`.
pub(crate) fn resident() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kib = line.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok());
    kib.unwrap_or_default() * 1024
}

/// The bytes that a process has sent towards the disk, in whole pages.
pub(crate) fn written_by(process: u32) -> Result<u64> {
    let counts = fs::read_to_string(format!("/proc/{process}/io"))?;
    let count = counts.lines().find_map(|line| line.strip_prefix("write_bytes:"));
    Ok(count.context("the kernel counts no writes")?.trim().parse()?)
}

/// The time that `percent` percent of these times do not exceed.
pub(crate) fn percentile(times: &mut [Duration], percent: usize) -> Duration {
    times.sort_unstable();
    let last = times.len().saturating_sub(1);
    let rank = (times.len() * percent / 100).min(last);
    times.get(rank).copied().unwrap_or_default()
}

/// Measures how long it takes to overwrite a page of a file and sync it to disk.
pub(crate) fn fsync(disk: &Path, count: usize) -> Result<Vec<Duration>> {
    let path = disk.join("fsync");
    let mut file = File::create(&path)?;
    let mut times = Vec::with_capacity(count);
    for _ in 0..count {
        let start = Instant::now();
        file.rewind()?;
        file.write_all(&[7; 8192])?;
        file.sync_data()?;
        times.push(start.elapsed());
    }
    fs::remove_file(path)?;
    Ok(times)
}

/// Measures the round trip of a message of 300 bytes over loopback TCP.
pub(crate) async fn tcp_round_trip(count: usize) -> Result<Vec<Duration>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    let echo = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await?;
        stream.set_nodelay(true)?;
        let mut buffer = [0; 300];
        for _ in 0..count {
            stream.read_exact(&mut buffer).await?;
            stream.write_all(&buffer).await?;
        }
        Ok::<_, std::io::Error>(())
    });
    let mut stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    let mut times = Vec::with_capacity(count);
    let mut buffer = [7; 300];
    for _ in 0..count {
        let start = Instant::now();
        stream.write_all(&buffer).await?;
        stream.read_exact(&mut buffer).await?;
        times.push(start.elapsed());
    }
    echo.await.context("the echo")??;
    Ok(times)
}

/// Measures how long this many bytes take over a bare loopback TCP connection.
pub(crate) async fn raw_copy(bytes: usize) -> Result<Duration> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    let sender = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await?;
        let chunk = vec![7; 64 * 1024];
        let mut left = bytes;
        while left > 0 {
            let part = left.min(chunk.len());
            stream.write_all(chunk.get(..part).unwrap_or_default()).await?;
            left -= part;
        }
        stream.shutdown().await
    });
    let start = Instant::now();
    let mut stream = TcpStream::connect(address).await?;
    let mut buffer = vec![0; 64 * 1024];
    while stream.read(&mut buffer).await? > 0 {}
    let took = start.elapsed();
    sender.await.context("the sender")??;
    Ok(took)
}
