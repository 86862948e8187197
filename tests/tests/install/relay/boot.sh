# Sets up a server in fresh mount and process namespaces, and stays until its input ends.
# Arguments: the program, and the stand-in for systemctl.
for folder in /run /var/lib /var/log /usr/local/bin; do
    mount -t tmpfs -o mode=755 none "$folder"
done
mkdir -p /run/etc /run/overlay /run/root /run/systemd/system
mount -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/overlay none /etc
rm -f /etc/systemd/system/distchat-relay.service* /etc/default/distchat-relay

# The program is where cargo puts it, and the service's user cannot get there.
useradd --system --home-dir /run/ana relay-admin
install -d -m 700 -o relay-admin /run/ana
install -D /dev/null /run/ana/.cargo/bin/distchat
mount --bind -o ro "$1" /run/ana/.cargo/bin/distchat

install "$2" /usr/local/bin/systemctl
printf '#!/bin/sh\ncat /run/journal\n' >/usr/local/bin/journalctl
printf '#!/bin/sh\nSUDO_USER=relay-admin exec "$@"\n' >/usr/local/bin/sudo
chmod +x /usr/local/bin/journalctl /usr/local/bin/sudo
echo ready
cat
