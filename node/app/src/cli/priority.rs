//! Thread priorities, for when there is more to do than the machine has cores.

use tokio::runtime::Builder;

/// How much nicer the threads of the node are than the thread that draws the screen. With 5, a key press is shown at
/// once even while a long history arrives, and the node still gets a third as much processor time as another program.
#[cfg(target_os = "linux")]
const NICE_INCREMENT: i32 = 5;

/// Makes the threads of the runtime, and those that they start, give way to the calling thread. Does nothing where the
/// system has only priorities of whole processes.
#[cfg(target_os = "linux")]
pub(crate) fn give_way(runtime: &mut Builder) {
    // On Linux, `setpriority` of "this process" affects only the calling thread: see setpriority(2), "C library/kernel
    // differences".
    let Ok(own) = rustix::process::getpriority_process(None) else { return };
    runtime.on_thread_start(move || {
        // Anybody may become nicer. If this fails anyway, all threads keep the same priority.
        let _ = rustix::process::setpriority_process(None, own + NICE_INCREMENT);
    });
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn give_way(_runtime: &mut Builder) {}
