#cloud-config
# Installs libcluster on Debian at the first boot, and joins a cluster. Replace the three values below.
# Tasks can usually read a machine's user data, so use a token that is used up or expires soon:
#   cluster join-tokens create agent --uses 1 --for 1h
write_files:
  - path: /usr/local/sbin/cluster-join
    permissions: "0700"
    content: |
      #!/bin/sh
      set -eu
      url='TARBALL_URL'
      sha256='TARBALL_SHA256'
      token='JOIN_TOKEN'

      tarball=$(mktemp)
      trap 'rm -f "$tarball"' EXIT
      curl --fail --silent --show-error --location --retry 5 --retry-connrefused --output "$tarball" "$url"
      echo "$sha256  $tarball" | sha256sum --check --quiet
      tar -xf "$tarball" -C /usr/local --strip-components=1 --no-same-owner --no-overwrite-dir
      # The masters may be booting too. A first boot is slow, and a node that starts too late has used up its token.
      for pause in 0 5 10 30 60 120; do
        sleep "$pause"
        if echo "$token" | /usr/local/bin/cluster join --timeout=5m -; then
          rm "$0"
          exit 0
        fi
      done
      exit 1
packages: ["openssl", "ca-certificates", "tzdata", "curl", "skopeo", "uidmap", "slirp4netns", "haproxy", "nftables",
           "iptables", "iproute2", "containernetworking-plugins", "wireguard-tools", "zstd", "xz-utils", "bzip2",
           "libarchive-tools"]
runcmd:
  - [/usr/local/sbin/cluster-join]
