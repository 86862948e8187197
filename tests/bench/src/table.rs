//! Prints figures side by side.

use std::time::Duration;

use cpu_time::ThreadTime;

/// A way of doing something, with its name. Returns how long it took.
pub type Way<'a> = (&'a str, &'a mut dyn FnMut() -> Duration);

/// Does the same in several ways, in turn, so that other load on the machine affects all of them alike. Prints the
/// median of each as items per second of processor time, with its ratio to the last.
pub fn side_by_side(title: &str, items: usize, rounds: usize, ways: &mut [Way<'_>]) {
    let mut times: Vec<Vec<Duration>> = vec![Vec::new(); ways.len()];
    for _ in 0..rounds {
        for ((_, run), times) in ways.iter_mut().zip(&mut times) {
            times.push(run());
        }
    }
    let medians: Vec<f64> = times.iter_mut().map(|times| median(times).as_secs_f64()).collect();
    let last = medians.last().copied().unwrap_or(f64::NAN);
    println!("{title}: medians of {rounds} rounds in turn");
    for ((name, _), median) in ways.iter().zip(medians) {
        println!("  {name:<44} {:>12}/s   {:>5.2} of the last", thousands(items as f64 / median), last / median);
    }
}

/// Measures the processor time that something takes on this thread. Other threads do not count.
pub fn time<T>(run: impl FnOnce() -> T) -> (Duration, T) {
    let start = ThreadTime::now();
    let result = run();
    (start.elapsed(), result)
}

/// Like [`time`], for work without a result.
pub fn duration_of(run: impl FnOnce()) -> Duration {
    let (duration, ()) = time(run);
    duration
}

/// Returns the median.
pub fn median(times: &mut [Duration]) -> Duration {
    times.sort_unstable();
    times.get(times.len() / 2).copied().unwrap_or_default()
}

/// Formats a number with commas between the thousands.
pub fn thousands(number: f64) -> String {
    let digits = format!("{number:.0}");
    let mut grouped = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            grouped.push(',');
        }
        grouped.push(digit);
    }
    grouped
}
