#!/bin/sh
# Starts Redis as the official image does: root hands over the data directory, and becomes the server's user.
set -e
chown -R server .
exec /usr/bin/setpriv --reuid server --regid server --init-groups "$@"
