#!/usr/bin/python3
"""Stands in for systemd: runs the relay's unit as its user, with its options, but without its sandbox."""

import os
import pwd
import select
import signal
import socket
import subprocess
import sys
from pathlib import Path

UNIT = Path("/etc/systemd/system/distchat-relay.service")
LOADED = Path("/run/loaded")
ENABLED = Path("/run/enabled")
PID = Path("/run/pid")
NOTIFY = Path("/run/notify")


def assignments(path):
    lines = path.read_text().splitlines() if path.exists() else []
    return dict(line.split("=", 1) for line in lines if "=" in line)


def start():
    if PID.exists():
        return
    unit = assignments(LOADED)
    user = pwd.getpwnam(unit["User"])
    state = Path("/var/lib", unit["StateDirectory"])
    state.mkdir(mode=0o700, exist_ok=True)
    os.chown(state, user.pw_uid, user.pw_gid)
    options = assignments(Path(unit["EnvironmentFile"].lstrip("-"))).get("OPTIONS", "")
    command = unit["ExecStart"].replace("${STATE_DIRECTORY}", str(state)).replace("$OPTIONS", options)

    NOTIFY.unlink(missing_ok=True)
    notify = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    notify.bind(str(NOTIFY))
    NOTIFY.chmod(0o666)
    relay = subprocess.Popen(
        command.split(),
        user=user.pw_uid,
        group=user.pw_gid,
        env={"PATH": "/usr/local/bin", "HOME": user.pw_dir, "NOTIFY_SOCKET": str(NOTIFY)},
        stdin=subprocess.DEVNULL,
        stdout=open("/run/journal", "a"),
        stderr=subprocess.STDOUT,
        start_new_session=True,
    )
    if unit.get("Type") == "notify":
        readable, _, _ = select.select([notify, os.pidfd_open(relay.pid)], [], [])
        if notify not in readable or notify.recv(100) != b"READY=1":
            sys.exit("the job has failed")
    PID.write_text(str(relay.pid))


def stop():
    if PID.exists():
        process = os.pidfd_open(int(PID.read_text()))
        signal.pidfd_send_signal(process, signal.SIGTERM)
        select.select([process], [], [])
        PID.unlink()


match sys.argv[1:]:
    case ["daemon-reload"]:
        LOADED.write_text(UNIT.read_text() if UNIT.exists() else "")
    case ["start", "distchat-relay"]:
        start()
    case ["stop", "distchat-relay"]:
        stop()
    case ["enable", "distchat-relay"]:
        ENABLED.touch()
    case ["disable", "distchat-relay"]:
        ENABLED.unlink(missing_ok=True)
    case ["is-enabled", "distchat-relay"]:
        sys.exit(0 if ENABLED.exists() else 1)
    case ["is-active", "distchat-relay"]:
        sys.exit(0 if PID.exists() else 3)
    case unknown:
        sys.exit(f"unknown arguments: {unknown}")
