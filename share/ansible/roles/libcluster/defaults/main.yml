# The path of the tarball on the control node. Another tarball upgrades the machines.
libcluster_tarball: ""
libcluster_masters: "{{ groups['libcluster_masters'] }}"
# Options of `cluster create` and `cluster join`: ["--advertise", "10.0.0.5", "--attribute", "rack=a7"].
libcluster_options: []
libcluster_directory: /var/lib/cluster/node
# Agents use these programs for images, networks and volumes.
libcluster_packages: ["openssl", "ca-certificates", "tzdata", "curl", "skopeo", "uidmap", "slirp4netns", "haproxy",
                      "nftables", "iptables", "iproute2", "containernetworking-plugins", "wireguard-tools", "zstd",
                      "xz-utils", "bzip2", "libarchive-tools"]
